"""Planting does nothing but what a patch says: else a hunt could find something other than its mistake.

usage: plant_test.py BIN
"""

import difflib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

BIN = pathlib.Path(sys.argv.pop(1))
PLANT = pathlib.Path(__file__).resolve().parent / "plant.py"
ORIGINAL = """namespace ringfort {

constexpr int kLimit = 1;

int Twice(int value,
          int more) {
  if (value > 0) {
    return 2 * value;
  }
  return more;
}

int Untouched() {
  return kLimit;
}

}  // namespace ringfort
"""


def run(*words, **env):
    return subprocess.run(words, env={**os.environ, **env}, capture_output=True, text=True, check=False)


class PlantTest(unittest.TestCase):
    def plant(self, source=ORIGINAL, **changed):
        """With a patch for each text; returns how it ended, and the copy."""
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            (root / "f.cc").write_text(source)
            for name, text in changed.items():
                diff = difflib.unified_diff(ORIGINAL.splitlines(True), text.splitlines(True), "a/f.cc", "b/f.cc")
                (root / f"{name}.patch").write_text("".join(diff))
            out = root / "out.cc"
            done = run(sys.executable, PLANT, f"--root={root}", "--file=f.cc", f"--out={out}", *sorted(root.glob("*.patch")))
            return done, out.read_text() if out.exists() else None

    def test_two_mistakes_in_one_line_get_a_body_each(self):
        _, copy = self.plant(thrice=ORIGINAL.replace("2 *", "3 *"), never=ORIGINAL.replace("2 *", "0 *"))
        self.assertEqual(re.findall(r'(?<=IsPlanted\(")\w+|\d \*|else', copy), ["never", "0 *", "else", "thrice", "3 *", "else", "2 *"])
        self.assertEqual(copy.count("return kLimit;"), 1)

    def test_a_change_outside_of_a_body_is_refused(self):
        for old, new in ("kLimit = 1", "kLimit = 2"), ("int more", "long more"):
            done, copy = self.plant(wrong=ORIGINAL.replace(old, new))
            self.assertIn("outside the body of a function", done.stderr)
            self.assertIsNone(copy)

    def test_a_patch_that_does_not_fit_is_refused(self):
        for factor in "3 *", "4 *":  # With the first it would fit backwards.
            done, copy = self.plant(ORIGINAL.replace("2 *", factor), thrice=ORIGINAL.replace("2 *", "3 *"))
            self.assertIn("no longer applies", done.stderr)
            self.assertIsNone(copy)

    def test_without_a_mistake_it_is_the_simulator(self):
        flags = ("--seed=1", "--seconds=10", "--spares=2")
        plain, planted = (re.findall(r"ok, .* trace \w+", run(BIN / name, *flags).stdout) for name in ("ringfort-sim", "ringfort-sim-planted"))
        self.assertEqual(len(plain), 1)
        self.assertEqual(planted, plain)

    def test_a_mistake_that_is_not_there_is_refused(self):
        done = run(BIN / "ringfort-sim-planted", RINGFORT_MISTAKE="vote_thrice")
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("no such mistake", done.stderr)


if __name__ == "__main__":
    unittest.main()
