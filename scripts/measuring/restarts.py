"""How long three nodes with 1 GiB each take from their start until they serve."""

import random
import time

from .cluster import WINDOW_S, Cluster

# Bytes of a value, and single puts after the load: more than a node leaves unflushed.
DATA = {"large": (1024, 500_000), "small": (100, 2_000_000)}
# Long enough for a node to flush early what the full load has left (decision 0056).
LIGHT_RATE = 2000
LIGHT_S = 150


def Start(cluster, programs, keys):
    cluster.env["RINGFORT_BIN_DIR"] = str(programs)
    start = time.monotonic()
    cluster.Start()
    elected = time.monotonic()
    # So many random keys miss one of 64 shards less than once in 100,000 times.
    cluster.BenchWithoutErrors("get", *keys, "--phase=run", "--outstanding=1024", "--warmup=1ms", "--seconds=100ms", "--timeout=2m")
    serving = time.monotonic()
    cluster.Ctl("status", "--wait=10m")  # The followers have replayed, too.
    return {"primaries_s": elected - start, "serving_s": serving - start, "healthy_s": time.monotonic() - start}


def Put(cluster, keys, puts):
    """At full load."""
    while puts > 0:
        puts -= cluster.Bench("put", *keys, "--outstanding=1024", "--seconds=1s", f"--seed={random.getrandbits(31)}")["answered"]


class FilledCluster(Cluster):
    """After a load, its log and its buffers are as full as small puts make them."""

    def Load(self, kind, *words):
        super().Load(kind, *words)
        Put(self, words, DATA["small"][1])


def Fill(cluster, programs, keys, puts):
    """These programs take over, and fill log and buffers: they gain nothing by what others have flushed or cut."""
    cluster.KillAll()
    Start(cluster, programs, keys)
    Put(cluster, keys, puts)


def Restarts(name, stores, rounds):
    """Yields how the nodes ended, the store, and the figures. All stores use the same data, so they need the same feature level."""
    value_bytes, puts = DATA[name]
    keys = f"--value_bytes={value_bytes}", f"--keys={(1 << 30) // value_bytes}"
    with Cluster() as cluster:
        cluster.Load("get", *keys)
        Put(cluster, keys, puts)
        for _ in range(rounds):
            for store, programs in reversed(stores.items()):
                if cluster.env["RINGFORT_BIN_DIR"] != str(programs):
                    Fill(cluster, programs, keys, puts)
                Put(cluster, keys, puts // 5)  # More than was flushed early meanwhile.
                cluster.KillAll()
                yield "kill -9 at full load", store, Start(cluster, programs, keys)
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
