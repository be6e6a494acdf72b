"""What puts cost once shards are large. A few shards with little memory get there in a minute."""

import re
import time
import urllib.request

from .cluster import Cluster, ProcessorSeconds

# Shards and --write_buffer_mb. They flush as much at a time as about 64 and 256 replicas do with 256 MiB.
FLUSHES = {"8-MiB": (8, 40), "2-MiB": (4, 8)}
RATE = 6000


def Written():
    """Bytes by flushes and by compactions."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:7111/metrics", timeout=60) as page:
        text = page.read().decode()
    return [float(re.search(rf"^ringfort_{how}_bytes_total\S* (\S+)", text, re.MULTILINE)[1]) for how in ("flushed", "compacted")]


def LongLoad(name, programs, seconds, keys=800_000):
    """One node is loaded with values of 1,000 bytes as fast as it takes them. Then they are overwritten at a fixed rate, and read."""
    shards, buffer_mb = FLUSHES[name]
    load = "put", f"--keys={keys}", "--value_bytes=1000", "--timeout=60s"
    steady = *load, "--phase=run", f"--rate={RATE}", "--burst=12", "--warmup=1ms"
    with Cluster(nodes=1, shards=shards, programs=programs, flags=f"--write_buffer_mb={buffer_mb}") as cluster:
        began = time.monotonic()
        cluster.Load(*load)
        loaded = keys / (time.monotonic() - began)
        cluster.Bench(*steady, f"--seconds={250 * seconds}ms", "--seed=2")  # Compactions catch up with the load.
        written, cpu = Written(), ProcessorSeconds(cluster.Pids())
        ran = cluster.BenchWithoutErrors(*steady, f"--seconds={seconds}s")
        flushed, compacted = (after - before for before, after in zip(written, Written()))
        if flushed == 0:
            raise TimeoutError(f"RocksDB did not flush within {seconds} s (give more --seconds)")
        cpu_us = (ProcessorSeconds(cluster.Pids()) - cpu) * 1e6 / ran["answered"]
        gets = cluster.BenchWithoutErrors("get", *load[1:], "--phase=run", f"--warmup={100 * seconds}ms", f"--seconds={200 * seconds}ms", "--seed=3")
        return {"loaded_per_second": loaded, **{f"{what}_ms": ran[f"{what}_us"] / 1000 for what in ("p50", "p99", "max")},
                "node_cpu_us": cpu_us, "compacted_per_flushed": compacted / flushed, "gets_per_second": gets["ops_per_second"]}
