"""What succeeds where twice as much is offered as a cluster takes."""

import contextlib
import os
import sys
import time
import typing

from measuring.cluster import WARM_S, Cluster


class Case(typing.NamedTuple):
    kind: str
    value_bytes: int
    keys: int
    clients: int
    timeout_ms: int
    apart: bool = True  # Nodes and load have half of the processors each. Else the load takes from the capacity.

    def __str__(self):
        return f"{self.kind}, {self.value_bytes:,} bytes, keys {self.keys:,}, clients {self.clients}, {self.timeout_ms} ms"


CASES = (
    Case("get", 100, 10_000, 1, 300, apart=False),  # In these two the client's threads are the limit, and run side by side.
    Case("put", 100, 10_000, 1, 300, apart=False),
    Case("put", 4000, 1, 1, 300),
    Case("put", 4000, 10_000, 1, 300),
    Case("put", 4000, 10_000, 1, 30),
    Case("put", 4000, 10_000, 30, 300),
    Case("put", 1_000_000, 1000, 20, 300),
    Case("scan", 100, 100_000, 1, 50),
    Case("get", 100_000, 1000, 100, 300),
)


@contextlib.contextmanager
def ClusterFor(case):
    """A new one for each run: an old one flushes and compacts more."""
    cpus = sorted(os.sched_getaffinity(0))
    half = len(cpus) // 2 if case.apart else 0
    try:
        os.sched_setaffinity(0, cpus[:half] or cpus)
        with Cluster() as cluster:
            os.sched_setaffinity(0, cpus[half:])
            yield cluster
    finally:
        os.sched_setaffinity(0, cpus)


def Run(case, seconds, *words):
    data = case.kind, f"--value_bytes={case.value_bytes}", f"--keys={case.keys}"
    with ClusterFor(case) as cluster:
        if case.kind != "put":
            cluster.Load(*data)
        with cluster.Under((*data, "--phase=run", f"--clients={case.clients}", f"--warmup={WARM_S}s", *words)) as ran:
            time.sleep(seconds)
    return ran


def Goodput(seconds, only):
    """`only`: the number of a case, from 1; 0: all."""
    if only > len(CASES):
        sys.exit(f"error: there is no case {only} (give 1 to {len(CASES)})")
    for number, case in enumerate(CASES, 1):
        if only not in (0, number):
            continue
        outstanding = min(1024, 20_000_000 // case.value_bytes)
        capacity = max(1, round(Run(case, seconds, f"--outstanding={outstanding}")["ops_per_second"]))
        burst = 10 if capacity > 1000 else 1  # Or the load would do little but wake up.
        ran = Run(case, seconds, f"--rate={2 * capacity}", f"--burst={burst}", f"--timeout={case.timeout_ms}ms")
        served = ran["ops_per_second"]
        offered = 2 - ran["not_begun"] / (ran["warmup_seconds"] + ran["seconds"]) / capacity  # The load may not keep its rate.
        print(f"{number}. {case}: {served:,.0f} a second, {served / capacity:.2f} of the {capacity:,} at {outstanding:,} outstanding;"
              f" {offered:.1f} x were offered", flush=True)
