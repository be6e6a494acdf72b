"""Types at a terminal, as a person does: the programs take other ways there than in a pipe.

usage: terminal_test.py ROOT       (RINGFORT_BIN_DIR names the folder of the binaries)
"""

import os
import pty
import select
import subprocess
import sys
import time
import unittest

sys.path.insert(0, sys.argv.pop(1) + "/scripts")
from measuring.cluster import BIN, ROOT, Cluster, Until  # noqa: E402

CTRL_C, CTRL_D, CTRL_Z, CTRL_BACKSLASH = "\x03", "\x04", "\x1a", "\x1c"
OTHER_SCREEN, OWN_SCREEN, CLEAR_LINE = "\x1b[?1049h", "\x1b[?1049l", "\r\x1b[K"


class Shell:
    """A shell with job control on a terminal of its own."""

    def __init__(self, env):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            os.execvpe("bash", ["bash", "--norc", "--noediting"], dict(env, TERM="xterm", HISTFILE="", PATH=f"{BIN}:{env['PATH']}"))
        self.unread = ""
        self.Type("PS1=rea''dy; ulimit -c 0\n")
        self.Expect("ready")

    def Close(self):
        os.close(self.terminal)  # It hangs up.
        os.waitpid(self.pid, 0)

    def Type(self, keys):
        os.write(self.terminal, keys.encode())

    def Expect(self, text):
        """What was shown before it."""
        deadline = time.monotonic() + 60
        while text not in self.unread:
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.terminal], [], [], left)[0]:
                raise TimeoutError(f"no {text!r} after {self.unread[-2000:]!r}")
            self.unread += os.read(self.terminal, 1 << 16).decode(errors="replace")
        before, self.unread = self.unread.split(text, 1)
        return before


class TerminalTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(shards=4))

    def setUp(self):
        self.shell = Shell(self.cluster.env)
        self.addCleanup(self.shell.Close)

    def test_top_gives_the_screen_back(self):
        self.shell.Type("ringfortctl top\n")
        self.shell.Expect(OTHER_SCREEN)
        self.shell.Type(CTRL_Z)
        self.assertIn(OWN_SCREEN, self.shell.Expect("ready"))
        self.shell.Type("fg\n")
        self.shell.Expect(OTHER_SCREEN)
        self.shell.Type(CTRL_BACKSLASH)
        self.assertIn(OWN_SCREEN, self.shell.Expect("ready"))
        self.shell.Type("TERM=dumb ringfortctl top\n")
        self.assertNotIn("\x1b", self.shell.Expect("ready"))

    def test_top_gives_it_back_while_no_node_answers(self):
        self.shell.Type("ringfortctl top --interval=200ms --timeout=30s\n")
        self.shell.Expect(OTHER_SCREEN)
        self.addCleanup(self.cluster.Ctl, "status", "--wait=60s")
        with self.cluster.Frozen():
            for _ in range(2):
                time.sleep(0.4)
                self.shell.Type(CTRL_C)
            self.assertIn(OWN_SCREEN, self.shell.Expect("ready"))

    def test_no_progress_stands_between_data(self):
        self.shell.Type("ringfortctl import -\n")
        time.sleep(0.5)
        self.shell.Type(f"typed\t1\nlast\t2{CTRL_D}{CTRL_D}")
        self.assertNotIn(CLEAR_LINE, self.shell.Expect("imported 2 entries"))
        self.cluster.Bench("get", "--keys=20000", "--phase=load")
        self.shell.Type("ringfortctl export\n")
        time.sleep(0.5)  # The terminal is full meanwhile.
        self.assertNotIn(CLEAR_LINE, self.shell.Expect("exported"))

    def test_a_benchmark_of_failover_leaves_no_node_dead(self):
        self.addCleanup(self.cluster.Start)
        self.shell.Type(f"ringfort-bench failover --kills=100 --cluster-script='{ROOT}/scripts/cluster'\n")
        self.shell.Expect("killed")
        self.shell.Type(CTRL_C)
        self.shell.Expect("ready")
        self.cluster.Ctl("status", "--wait=20s")

    def test_a_reader_that_has_seen_enough_is_no_error(self):
        with subprocess.Popen([ROOT / "scripts/cluster", "status"], env=self.cluster.env, stdout=subprocess.PIPE) as status:
            Until(lambda: status.stdout.readline() == b"\n", "no empty line")
            status.stdout.close()
        self.assertEqual(status.returncode, 0)


if __name__ == "__main__":
    unittest.main()
