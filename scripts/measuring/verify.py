"""What `ringfortctl verify` does to gets that need a slow disk."""

import concurrent.futures
import random
import statistics
import threading
import time

from .faulty_disk import SlowDiskCluster

KEYS = "--keys=1500000"


def Verifies(cluster, over):
    """Verifies again and again until `over` is set. Returns the seconds of each."""
    took = []
    while not took or not over.is_set():
        began = time.monotonic()
        cluster.Ctl("verify")
        took.append(time.monotonic() - began)
    return took


def BesideVerify(programs, rounds, seconds):
    """For each round: 500 gets a second, alone and beside it. One node with eight shards, and over ten times more data than cache."""
    def Gets():
        return cluster.BenchWithoutErrors("get", KEYS, "--phase=run", "--rate=500", "--warmup=300ms", f"--seconds={seconds}s",
                                          f"--seed={random.getrandbits(31)}")

    with SlowDiskCluster(shards=8, programs=programs, flags="--cache_mb=12 --write_buffer_mb=32") as cluster:
        cluster.Load("get", KEYS)
        for _ in range(rounds):
            alone, over = Gets(), threading.Event()
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                verifies = pool.submit(Verifies, cluster, over)
                try:
                    beside = Gets()
                finally:
                    over.set()
            yield {"alone_p50_ms": alone["p50_us"] / 1000, "alone_p99_ms": alone["p99_us"] / 1000, "beside_p50_ms": beside["p50_us"] / 1000,
                   "beside_p99_ms": beside["p99_us"] / 1000, "verify_s": statistics.median(verifies.result())}
