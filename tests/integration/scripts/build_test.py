"""What scripts/build shows on a terminal, with a cmake that only says what Ninja would. And the presets that CI does not build.

usage: build_test.py ROOT
"""

import os
import pathlib
import pty
import subprocess
import sys
import tempfile
import unittest

BUILD = pathlib.Path(sys.argv.pop(1)).resolve() / "scripts/build"
# Ninja names the first step when it begins, and all others when they have ended.
CMAKE = """#!/bin/sh
printf '%s\\n' '[0/2] Re-checking globbed directories...' '[1/2] Building' '[2/2] Linking'
"""


class BuildTest(unittest.TestCase):
    def testTheBarOnATerminal(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        with tempfile.TemporaryDirectory() as folder, open(terminal, "wb") as out:
            cmake = pathlib.Path(folder, "cmake")
            cmake.write_text(CMAKE)
            cmake.chmod(0o755)
            done = subprocess.run([BUILD], env=dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}"), stdout=out,
                                  stderr=subprocess.PIPE, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"#...............] building: 1 of 2 steps", os.read(screen, 4096))

    def testOtherPresetsCanBeConfigured(self):
        for preset in ("dev", "asan", "tsan"):
            with self.subTest(preset=preset), tempfile.TemporaryDirectory() as folder:
                done = subprocess.run(["cmake", "--preset", preset, "-B", folder], cwd=BUILD.parents[1], capture_output=True,
                                      text=True, timeout=90, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main()
