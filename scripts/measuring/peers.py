"""The stores that Ringfort is measured against: three processes each, on loopback, with syncs.

Each is a context that yields a function (kind, outstanding, seconds) -> figures, for 100,000 keys of 100 bytes.
"""

import contextlib
import csv
import itertools
import os
import re
import subprocess
import tempfile
import time

from .cluster import ROOT, Output, Running, Until

PROGRAMS = ("redis-server", "redis-cli", "redis-benchmark", "etcd", "etcdctl", "cc", "go")


def Load(source):
    """The program of that file beside this one, built if need be."""
    source = ROOT / "scripts/measuring" / source
    program = ROOT / "build/peers" / source.stem
    if not program.exists() or program.stat().st_mtime < source.stat().st_mtime:
        program.parent.mkdir(parents=True, exist_ok=True)
        compiler = ["go", "build"] if source.suffix == ".go" else ["cc", "-std=gnu23", "-O2"]
        Output([*compiler, "-o", program, source], env=dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode"))
    return program


def Figures(line):
    failed = re.search(r"failed (\d+)", line)  # The load for Redis ends at its first error.
    return {"per_second": float(line.split()[0]), **{f"{name}_ms": float(ms) for name, ms in re.findall(r"(p50|p99) (\S+)", line)},
            "errors": int(failed[1]) if failed else 0}


def Answer(words):
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout


@contextlib.contextmanager
def Redis(pin=False):
    """A primary and two replicas. Each SET, or each pipeline of them, is followed by WAIT 1. `pin`: as scripts/cluster does."""
    def Measure(kind, outstanding, seconds):
        connections = min(outstanding, 64)
        pipeline = outstanding // connections
        if kind == "put":
            return Figures(Output([load, "7201", *map(str, (connections, pipeline, seconds, 100, 100000))]))
        requests = seconds * (10000 if connections == 1 else 60000 if pipeline == 1 else 400000)
        words = f"redis-benchmark -p 7201 -t get -r 100000 -c {connections} -P {pipeline} -n {requests} --csv"
        row = next(csv.DictReader(Output(words.split()).splitlines()))
        return {"per_second": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"]), "p99_ms": float(row["p99_latency_ms"])}

    load = Load("redis_wait.c")
    with contextlib.ExitStack() as stack:
        for port, cpu in zip((7201, 7202, 7203), itertools.cycle(sorted(os.sched_getaffinity(0)))):
            words = f"redis-server --port {port} --bind 127.0.0.1 --appendonly yes --appendfsync always --repl-diskless-sync-delay 0"
            words += " --auto-aof-rewrite-percentage 0"  # Or one would fall into some runs, and not into others.
            words += "" if port == 7201 else " --replicaof 127.0.0.1 7201"
            words += f" --server_cpulist {cpu}" if pin else ""
            stack.enter_context(Running([*words.split(), "--save", ""], cwd=stack.enter_context(tempfile.TemporaryDirectory())))
        Until(lambda: Answer("redis-cli -p 7201 info replication".split()).count("state=online") == 2, "Redis had no replicas")
        subprocess.run("redis-cli -p 7201 --pipe".split(), check=True, capture_output=True, text=True,  # Or gets would miss.
                       input="".join(f"SET key:{key:012} {'x' * 100}\r\n" for key in range(100000)))
        Measure("put", 64, 1)  # Replicas acknowledge nothing for up to a second after they are online.
        yield Measure


@contextlib.contextmanager
def Etcd():
    """Three members; gets are linearizable."""
    def Measure(kind, outstanding, seconds):
        # Each read copies a buffer that bulk writes have grown, which halves the gets. A commit without keys makes it small again.
        Output("etcdctl --endpoints=127.0.0.1:7301 lease grant 600".split())
        time.sleep(0.3)  # It commits every 100 ms.
        return Figures(Output([load, kind, *map(str, (outstanding, seconds, 100, 100000))]))

    load = Load("etcd_load.go")
    members = ",".join(f"n{i}=http://127.0.0.1:73{i}2" for i in range(3))
    with contextlib.ExitStack() as stack:
        for i in range(3):
            url = f"http://127.0.0.1:73{i}"
            words = (f"etcd --name n{i} --listen-client-urls {url}1 --advertise-client-urls {url}1 --listen-peer-urls {url}2"
                     f" --initial-advertise-peer-urls {url}2 --initial-cluster {members} --logger zap --log-level error")
            stack.enter_context(Running(words.split(), cwd=stack.enter_context(tempfile.TemporaryDirectory())))
        Until(lambda: "OK" in Answer("etcdctl --endpoints=127.0.0.1:7301 put k v".split()), "etcd did not answer")
        Output([load, "load", "1", "1", "100", "100000"])
        yield Measure
