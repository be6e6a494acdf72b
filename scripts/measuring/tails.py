"""What the nodes' own work in the background does to the p99 of puts."""

import collections
import json
import pathlib
import statistics
import subprocess
import time

from .cluster import BIN, Cluster

INTERVAL_S = 0.25
BUSY_S = INTERVAL_S / 10
THREADS = {"compaction": "rocksdb:low", "flush": "rocksdb:high"}


def ThreadSeconds(pids):
    """Processor time by the name of the thread."""
    seconds = collections.Counter()
    for pid in pids:
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            seconds[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def Summary(intervals):
    """Where nothing was answered, all requests have waited for the whole interval."""
    p99_ms = sorted(one["p99_us"] / 1000 if one["ok"] else INTERVAL_S * 1000 for one in intervals)
    return {"intervals": len(intervals), "per_second": statistics.fmean(one["ops_per_second"] for one in intervals),
            "median_p99_ms": statistics.median(p99_ms), "ninth_decile_p99_ms": p99_ms[len(p99_ms) * 9 // 10], "worst_p99_ms": p99_ms[-1],
            "errors": sum(sum(one["errors"].values()) for one in intervals)}


def Compaction(programs, seconds):
    """Puts of 1,000 bytes, 64 outstanding. The intervals of one run, sorted by what RocksDB did in them on any node; then all of them."""
    with Cluster(programs=programs, flags="--write_buffer_mb=64") as cluster:  # Or none would begin within a minute.
        words = [BIN / "ringfort-bench", "put", "--outstanding=64", "--value_bytes=1000", "--keys=1000000", "--warmup=1ms",
                 f"--seconds={seconds}s", f"--interval={INTERVAL_S * 1000:.0f}ms", "--format=json"]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=cluster.env) as load:
            began, looks = time.monotonic(), []
            for number in range(int(seconds / INTERVAL_S) + 1):
                time.sleep(max(0, began + number * INTERVAL_S - time.monotonic()))
                looks.append(ThreadSeconds(cluster.Pids()))
            out, said = load.communicate()
        if load.returncode != 0:
            raise subprocess.CalledProcessError(load.returncode, words, stderr=said)
    found = {work: [] for work in ("nothing", *THREADS)}
    for interval, before, after in zip(json.loads(out)["intervals"], looks, looks[1:]):
        found[next((work for work, name in THREADS.items() if after[name] - before[name] > BUSY_S), "nothing")].append(interval)
    found["anything"] = [interval for intervals in found.values() for interval in intervals]
    return [{"beside": work, **Summary(intervals)} for work, intervals in found.items() if intervals]
