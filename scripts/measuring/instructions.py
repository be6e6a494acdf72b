"""Instructions of three nodes for one put and one get, counted by callgrind: within 3 % on a quiet machine."""

import contextlib
import re
import subprocess

from .cluster import Cluster, Output, Running, Until

# Requests a second, and how many begin together. In a closed loop the machine's speed would decide how many there are,
# and how many share a turn: counts of one binary then differ by more than a tenth. Larger bursts let it decide, too:
# gets wait for a turn after 64 KiB of answers, and a put costs more where its session has many outcomes.
RATES = {"put": 512, "get": 2048}
BURSTS = {"put": 128, "get": 256}


class CountedCluster(Cluster):
    """Its nodes are fifty times slower, and so are their timers."""

    def __init__(self, programs):
        super().__init__(shards=1, programs=programs)
        self.pipes = f"--vgdb-prefix={self.home}/vgdb"  # Valgrind is killed, and cannot remove them.
        self.stack = contextlib.ExitStack()
        self.processes = []

    def __exit__(self, *_):
        self.stack.close()
        super().__exit__()

    def Start(self):
        for node in (1, 2, 3):
            words = ["valgrind", "--tool=callgrind", "--fair-sched=yes", self.pipes, self.programs / "ringfortd", f"--config={self.config}",
                     f"--node={node}", f"--data_dir=node-{node}", "--io_threads=1", "--log_segment_mb=16", "--heartbeat_ms=500",
                     "--lease_ms=2000", "--election_timeout_ms=6000", *self.flags]
            self.processes.append(self.stack.enter_context(Running(words, cwd=self.home)))
        Until(self.TakesKeys, "the nodes did not serve under callgrind", 180)

    def TakesKeys(self):
        with contextlib.suppress(subprocess.CalledProcessError):
            self.Load("get", "--keys=1000")
            return True
        return False

    def TakeCount(self):
        """Since it was taken last."""
        for process in self.processes:
            Output(["vgdb", self.pipes, f"--pid={process.pid}", "dump"])
        count = 0
        for dump in self.home.glob("callgrind.out.*.*"):
            count += int(re.search(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[1])
            dump.unlink()
        return count

    def Bursts(self, kind):
        """Returns how many requests there were."""
        rate = RATES[kind]
        return self.BenchWithoutErrors(kind, "--keys=1000", "--phase=run", "--seconds=12s", "--timeout=30s", f"--burst={BURSTS[kind]}",
                                       f"--rate={rate}", f"--outstanding={16 * rate}")["answered"]

    def Settle(self):
        """Writes go to RocksDB late, in lumps (decision 0032). To verify, every replica has to catch up on that."""
        self.Ctl("verify", "--timeout=60s")


def Instructions(programs):
    """Those of a put include its share of one Settle."""
    with CountedCluster(programs) as cluster:
        cluster.Settle()
        cluster.TakeCount()
        puts = cluster.Bursts("put")
        cluster.Settle()
        put = cluster.TakeCount() / puts
        gets = cluster.Bursts("get")
        return {"put": put, "get": cluster.TakeCount() / gets}
