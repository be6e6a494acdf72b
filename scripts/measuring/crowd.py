"""Thousands of connections ask one node at once (decision 0089)."""

import re
import resource
import subprocess
import time
import urllib.request

from measuring.cluster import Cluster, Until
from measuring.peers import Load

CONNECTIONS = 9000
# What they ask, how many requests each has outstanding, and how many clients they belong to.
CASES = (("get", 1, CONNECTIONS), ("put", 1, CONNECTIONS), ("get", 30, CONNECTIONS), ("put", 30, CONNECTIONS), ("put", 500, 1))


def LoopDelay():
    """The bound of the highest bucket that has a delay of node 1, in seconds."""
    with urllib.request.urlopen("http://127.0.0.1:7111/metrics", timeout=60) as page:
        buckets = re.findall(r'ringfort_loop_delay_seconds_bucket{.*le="(.*)"} (\S+)', page.read().decode())
    return next(bound for bound, count in buckets if count == buckets[-1][1])


def Terms(cluster):
    """Of all shards, as soon as the nodes answer again."""
    for _ in range(20):
        try:
            return [shard["term"] for shard in cluster.Shards()]
        except subprocess.CalledProcessError:
            continue
    raise ChildProcessError("the nodes do not answer after the load (look at their logs)")


def Run(shards, seconds, kind, outstanding, clients):
    with Cluster(shards, flags="--memory_mb=4096") as cluster:
        def Led():
            return [number for number, shard in enumerate(cluster.Shards()) if shard["primary"] == 1]

        Until(lambda: len(Led()) >= shards // 3, "node 1 does not lead its shards")
        cluster.Load("get", "--keys=1000")
        time.sleep(2)  # Until the others lead theirs.
        before = Terms(cluster)
        words = (Load("crowd_load.c"), 7101, CONNECTIONS, clients, outstanding, seconds, kind, shards, *Led())
        with subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, text=True) as load:
            if not load.stdout.readline():
                raise ChildProcessError("the load has not begun (its message is above)")
            # Another client, which leaves before the crowd does.
            cluster.Bench("get", "--keys=1000", "--phase=run", "--outstanding=3", "--timeout=60s", "--warmup=1ms", f"--seconds={seconds * 700}ms")
            served, failed = map(int, load.stdout.readline().split())
        time.sleep(1)
        elected = sum(now != then for now, then in zip(Terms(cluster), before))
        print(f"{shards:6} {kind:>4} {outstanding:11} {clients:7} {served // seconds:9} {failed // seconds:9} {LoopDelay():>12} {elected:7}", flush=True)


def Crowd(shard_counts, seconds):
    needed = 2 * CONNECTIONS
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < needed:
        raise ChildProcessError(f"a process may open {most} files, and a node needs {needed} for this (raise ulimit -Hn)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    print("shards kind outstanding clients  served/s  failed/s loop late, s elected")
    for shards in shard_counts:
        for case in CASES:
            Run(shards, seconds, *case)
