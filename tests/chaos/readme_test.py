"""Runs what README.md tells about ringfort-chaos, for less time than it says there.

usage: readme_test.py ROOT PROGRAMS
"""

import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

PROGRAMS = pathlib.Path(sys.argv.pop())
ROOT = pathlib.Path(sys.argv.pop()).resolve()


class ReadmeTest(unittest.TestCase):
    def testEachCommandWorks(self):
        block, = re.findall(r"^<!-- tested: chaos -->\n```sh\n(.*?)^```$", (ROOT / "README.md").read_text(),
                            re.MULTILINE | re.DOTALL)
        with tempfile.TemporaryDirectory(prefix="ringfort-test-") as scratch:
            env = dict(os.environ, RINGFORT_BIN_DIR=str(PROGRAMS), TMPDIR=scratch)
            for line in block.splitlines():
                command = re.sub(r"\s+#.*", "", line)
                for said, tried in (("build/release/bin", shlex.quote(str(PROGRAMS))), ("/tmp/chaos", scratch + "/chaos"),
                                    (r"--seconds=\d+", "--seconds=6"), (r"--times=\d+", "--times=1 --kinds=kill")):
                    command = re.sub(said, tried, command)
                with self.subTest(command=command):
                    done = subprocess.run(command, shell=True, cwd=ROOT, env=env, capture_output=True, text=True,
                                          stdin=subprocess.DEVNULL, timeout=300, check=False)
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def testDisksFailThoughThePathOfTheProgramsHasASpace(self):
        with tempfile.TemporaryDirectory(prefix="ringfort-test-") as scratch:
            os.symlink(PROGRAMS, f"{scratch}/my programs")
            words = ["run", f"--programs={scratch}/my programs", "--faults=failed-sync", "--seconds=6", f"--out={scratch}/out"]
            done = subprocess.run([PROGRAMS / "ringfort-chaos", *words], capture_output=True, text=True, timeout=300, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def testACrashIsNotMeasuredAsAPoliteStop(self):
        with tempfile.TemporaryDirectory(prefix="ringfort-test-") as scratch:
            programs = pathlib.Path(scratch, "programs")
            programs.mkdir()
            for program in PROGRAMS.iterdir():
                if program.name != "ringfortd":
                    (programs / program.name).symlink_to(program)
            (programs / "ringfortd").write_text(f"""#!/bin/sh
                setpriv --pdeathsig KILL {shlex.quote(str(PROGRAMS / "ringfortd"))} "$@" &
                trap 'exit 3' TERM
                wait""")
            (programs / "ringfortd").chmod(0o755)
            words = ["failover", f"--programs={programs}", "--kinds=term", "--times=1"]
            done = subprocess.run([PROGRAMS / "ringfort-chaos", *words], capture_output=True, text=True, timeout=300, check=False,
                                  env=dict(os.environ, TMPDIR=scratch))
            self.assertIn("ended with 3", done.stderr)
            self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    unittest.main()
