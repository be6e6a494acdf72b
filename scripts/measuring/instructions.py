"""Instructions of three nodes for one put and one get, counted by callgrind: nearly the same on a busy machine."""

import contextlib
import re
import subprocess

from .cluster import Cluster, Output, Running, Until


class CountedCluster(Cluster):
    """Its nodes are fifty times slower, and so are their timers."""

    def __init__(self, programs):
        super().__init__(shards=1, programs=programs)
        self.programs = programs
        self.stack = contextlib.ExitStack()
        self.processes = []

    def __exit__(self, *_):
        self.stack.close()
        super().__exit__()

    def Start(self):
        for node in (1, 2, 3):
            words = ["valgrind", "--tool=callgrind", "--fair-sched=yes", self.programs / "ringfortd", f"--config={self.config}",
                     f"--node={node}", f"--data_dir=node-{node}", "--io_threads=1", "--log_segment_mb=16", "--heartbeat_ms=500",
                     "--lease_ms=2000", "--election_timeout_ms=6000"]
            self.processes.append(self.stack.enter_context(Running(words, cwd=self.home)))
        Until(self.TakesKeys, "the nodes did not serve under callgrind", 180)

    def TakesKeys(self):
        with contextlib.suppress(subprocess.CalledProcessError):
            self.Bench("get", "--keys=1000", "--phase=load")
            return True
        return False

    def TakeCount(self):
        """Since it was taken last."""
        for process in self.processes:
            Output(["vgdb", f"--pid={process.pid}", "dump"])
        count = 0
        for dump in self.home.glob("callgrind.out.*.*"):
            count += int(re.search(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[1])
            dump.unlink()
        return count


def Instructions(programs):
    counts = {}
    with CountedCluster(programs) as cluster:
        for kind in ("put", "get"):
            cluster.TakeCount()
            answered = cluster.Bench(kind, "--keys=1000", "--phase=run", "--seconds=6s")["answered"]
            counts[kind] = cluster.TakeCount() / answered
    return counts
