"""Keeps RocksDB flushing and compacting, under mixed loads and faults. ringfort-chaos writes too little for that."""

import contextlib
import json
import random
import shutil
import subprocess
import time

from measuring.cluster import BIN
from measuring.faulty_disk import FaultyDiskCluster

PORTS = range(7401, 7404)
LARGE_LOADS = ["put --value_bytes=20000 --keys=3000", "put --value_bytes=1000000 --keys=100 --outstanding=4", "put --value_bytes=5000 --ttl=2s"]
OTHER_LOADS = ["pattern --name=queue", "pattern --name=carts", "pattern --name=counters", "put --outstanding=1024 --prefix=small/",
               "ycsb --workload=e --keys=3000 --value_bytes=4000 --prefix=scans/", "mixed --keys=5000 --value_bytes=1500 --keep_ttl --prefix=mixed/"]
FLAGS = {"write_buffer_mb": (8,), "log_segment_mb": (4,), "log_mb": (64, 1024), "cache_mb": (4, 64), "background_mb_per_s": (8, 32, 256),
         "io_threads": (1, 2)}


@contextlib.contextmanager
def Killed(cluster, node):
    cluster.Do("kill", str(node))
    yield
    cluster.Do("restart", str(node))


FAULTS = {"killed": Killed, "stalled": lambda cluster, node: cluster.Stalled(node, "data")}


def Play(cluster, loads, dice, seconds):
    """Returns the longest wait in seconds, of the loads that tell it. Raises SubprocessError where a request fails, or replicas differ."""
    with contextlib.ExitStack() as stack:
        benches = []
        for load in loads:
            words = [BIN / "ringfort-bench", *load.split(), f"--seconds={seconds}s", "--timeout=60s", "--format=json"]
            benches.append(stack.enter_context(subprocess.Popen(words, env=cluster.env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)))
            stack.callback(benches[-1].kill)
        for _ in range(2):
            time.sleep(dice.uniform(seconds / 8, seconds / 4))
            fault, node, lasts = dice.choice(list(FAULTS)), dice.randint(1, 3), dice.uniform(0, seconds / 4)
            print(f"  {time.strftime('%T')} node {node} is {fault} for {lasts:.1f} s", flush=True)
            with FAULTS[fault](cluster, node):
                time.sleep(lasts)
        longest_us = 0
        for bench in benches:
            out, said = bench.communicate(timeout=seconds + 300)
            if bench.returncode != 0 or json.loads(out).get("errors"):
                raise subprocess.CalledProcessError(bench.returncode, bench.args, out, said)
            longest_us = max(longest_us, json.loads(out).get("max_us", 0))
    cluster.Ctl("status", "--wait=2m")
    cluster.Ctl("verify", "--timeout=2m")  # Each replica has to apply all of its log for that.
    return longest_us / 1e6


def Round(out, seed, seconds=40):
    """One cluster, with flags, loads and faults by the seed. Whether nothing was wrong; else its logs and data are left in `out`."""
    dice = random.Random(seed)
    shards = dice.choice((1, 4, 16, 128))
    flags = " ".join(f"--{name}={dice.choice(values)}" for name, values in FLAGS.items())
    loads = [dice.choice(LARGE_LOADS), *dice.sample(OTHER_LOADS, 2), "ledger --clients=2 --final-check"]
    print(f"seed {seed}: {shards} shards, {flags}", *loads, sep="\n  ", flush=True)
    with FaultyDiskCluster(shards=shards, flags=flags, first_port=PORTS[0]) as cluster:
        cluster.env["RINGFORT_SEEDS"] = ",".join(f"127.0.0.1:{port}" for port in PORTS)  # Any node may be down when a load connects.
        try:
            print(f"  the longest wait: {Play(cluster, loads, dice, seconds):.1f} s", flush=True)
            return True
        except subprocess.SubprocessError as error:
            print(f"  wrong: {error}", error.stdout, error.stderr, sep="\n", flush=True)
            for node in "123":
                with contextlib.suppress(subprocess.CalledProcessError):  # It may have ended.
                    cluster.Do("kill", node)
            shutil.copytree(cluster.home / "cluster", out, dirs_exist_ok=True)
            return False


def Soak(out, seed, rounds=15):
    """Ends with the first round in which something is wrong."""
    print(f"== {out.name}", flush=True)
    return all(Round(out, seed + number) for number in range(rounds))
