"""How long three nodes with 1 GiB each take from their start until they serve."""

import collections
import os
import random
import time

from .cluster import BIN, WARM_S, WINDOW_S, Cluster, Running
from .faulty_disk import SlowStartCluster

# `puts` are single ones, after the load: more than a node leaves unflushed.
Data = collections.namedtuple("Data", "value_bytes puts shards make", defaults=(64, Cluster))
DATA = {"large": Data(1024, 500_000), "small": Data(100, 2_000_000), "many-shards": Data(1024, 300_000, 1024),
        "slow-disk": Data(1024, 500_000, 64, SlowStartCluster), "slow-disk-many-shards": Data(1024, 300_000, 1024, SlowStartCluster)}
# Long enough for a node to flush early what the full load has left (decision 0056).
LIGHT_RATE = 2000
LIGHT_S = 150


def Start(cluster, programs, keys):
    cluster.env["RINGFORT_BIN_DIR"] = str(programs)
    start = time.monotonic()
    cluster.Start()
    elected = time.monotonic()
    # So many random keys miss one of 64 shards less than once in 100,000 times, one of 1,024 once in 8,000.
    cluster.BenchWithoutErrors("get", *keys, "--phase=run", f"--outstanding={16 * cluster.shards}", "--warmup=1ms", "--seconds=100ms", "--timeout=2m")
    serving = time.monotonic()
    cluster.Ctl("status", "--wait=10m")  # The followers have replayed, too.
    return {"primaries_s": elected - start, "serving_s": serving - start, "healthy_s": time.monotonic() - start}


def FullLoad(keys):
    return "put", *keys, "--outstanding=1024", f"--seed={random.getrandbits(31)}"


def Put(cluster, keys, puts):
    while puts > 0:
        puts -= cluster.Bench(*FullLoad(keys), "--seconds=1s")["answered"]


def KillUnderLoad(cluster, keys):
    """Puts are under way, so the nodes' logs differ at their ends, and some may be torn."""
    with Running([BIN / "ringfort-bench", *FullLoad(keys), "--seconds=1m"], env=cluster.env) as load:
        time.sleep(WARM_S)
        if load.poll() is not None:
            raise ChildProcessError(f"the load has ended early (run it by hand: {load.args})")
        cluster.KillAll()


class FilledCluster(Cluster):
    """After a load, its log and its buffers are as full as small puts make them."""

    def Load(self, kind, *words):
        super().Load(kind, *words)
        Put(self, words, DATA["small"].puts)


def Fill(cluster, programs, keys, puts):
    """These programs take over, and fill log and buffers: they gain nothing by what others have flushed or cut."""
    cluster.KillAll()
    Start(cluster, programs, keys)
    Put(cluster, keys, puts)


def Restarts(name, stores, rounds):
    """Yields how the nodes ended, the store, and the figures. All stores use the same data, so they need the same feature level."""
    value_bytes, puts, shards, make = DATA[name]
    keys = f"--value_bytes={value_bytes}", f"--keys={(1 << 30) // value_bytes}"
    with make(shards=shards) as cluster:
        cluster.Load("get", *keys)
        Put(cluster, keys, puts)
        for _ in range(rounds):
            for store, programs in reversed(stores.items()):
                if cluster.env["RINGFORT_BIN_DIR"] != str(programs):
                    Fill(cluster, programs, keys, puts)
                for after, cold in ("kill -9 at full load", False), ("kill -9 at full load, nothing cached", True):
                    Put(cluster, keys, puts // 5)  # More than was flushed early meanwhile.
                    KillUnderLoad(cluster, keys)
                    if cold:  # As after a loss of power.
                        os.sync()
                        cluster.Uncache("**/*")
                    yield after, store, Start(cluster, programs, keys)
        if name == "small":  # Many small entries take longest to replay.
            for store, programs in reversed(stores.items()):
                Fill(cluster, programs, keys, puts)
                for seconds in [LIGHT_S] + [WINDOW_S] * (rounds - 1):
                    cluster.BenchWithoutErrors("put", *keys, f"--rate={LIGHT_RATE}", f"--seconds={seconds}s",
                                               "--outstanding=20000", "--timeout=30s")
                    cluster.KillAll()
                    yield f"kill -9 at {LIGHT_RATE:,} puts/s", store, Start(cluster, programs, keys)
        for _ in range(rounds):
            for store, programs in reversed(stores.items()):
                Fill(cluster, programs, keys, puts)
                cluster.Do("down")
                yield "a stop at full load", store, Start(cluster, programs, keys)
