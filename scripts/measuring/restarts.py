"""How long three nodes with 1 GiB each take from their start until they serve."""

import time

from .cluster import Cluster

# Bytes of a value, and single puts after the load. Many small entries take longest to replay: these are more than a node
# leaves unflushed.
DATA = {"large": (1024, 0), "small": (100, 2_000_000)}


def Start(cluster, programs, keys):
    cluster.env["RINGFORT_BIN_DIR"] = str(programs)
    start = time.monotonic()
    cluster.Start()
    elected = time.monotonic()
    # So many random keys miss one of 64 shards less than once in 100,000 times.
    cluster.BenchWithoutErrors("get", *keys, "--phase=run", "--outstanding=1024", "--warmup=1ms", "--seconds=100ms", "--timeout=2m")
    return {"primaries_s": elected - start, "serving_s": time.monotonic() - start}


def Restarts(name, stores, rounds):
    """Yields how the nodes ended, the store, and the figures. All stores replay the same log, so they need the same feature level."""
    value_bytes, puts = DATA[name]
    keys = f"--value_bytes={value_bytes}", f"--keys={(1 << 30) // value_bytes}"
    with Cluster() as cluster:
        cluster.Bench("get", *keys, "--phase=load")
        while puts > 0:
            puts -= cluster.Bench("put", *keys, "--outstanding=1024", "--seconds=1s", f"--seed={puts}")["answered"]
        for _ in range(rounds):
            for store, programs in reversed(stores.items()):
                cluster.KillAll()
                yield "kill -9", store, Start(cluster, programs, keys)
        # A stop changes the data. So there is only one, by the first store.
        cluster.Ctl("verify", "--wait=10m")  # Until the followers have replayed, too.
        cluster.Do("down")
        yield "a stop", store, Start(cluster, programs, keys)
