"""What it costs when entries have left the memory, and are read from the log again."""

import contextlib
import pathlib
import time

from measuring.cluster import Cluster, ProcessorSeconds, Until
from measuring.faulty_disk import DISK_IS_FULL, FaultyDiskCluster
from measuring.wire import EnterOwnNetwork, LoopbackBytes, SlowWire

VALUE_BYTES = 16 << 10


def BytesReadBy(pool, pids):
    """Of files, by the threads of that name."""
    threads = [thread for pid in pids for thread in pathlib.Path(f"/proc/{pid}/task").iterdir()]
    read = 0
    for thread in threads:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().strip() == pool:
                read += int((thread / "io").read_text().split()[1])
    return read


def LoadForLog(cluster, mib):
    cluster.Load("get", f"--value_bytes={VALUE_BYTES}", f"--keys={(mib << 20) // VALUE_BYTES}")


def IsLevel(cluster):
    return all(len(shard["replicas"]) == 3 and len({one.get("applied") for one in shard["replicas"]}) == 1 for shard in cluster.Shards())


def Lagging(shard_counts, mib, mbit):
    EnterOwnNetwork()
    for shards in shard_counts:
        with Cluster(shards, flags=f"--memory_mb=1024 --log_mb={4 * mib}") as cluster:
            cluster.Do("kill", "3")
            LoadForLog(cluster, mib)
            with SlowWire(mbit):
                sent, read, start = LoopbackBytes(), BytesReadBy("log-reads", cluster.Pids()[:2]), time.monotonic()
                cluster.Do("restart", "3")
                while LoopbackBytes() - sent < mib << 20 and time.monotonic() < start + 600:  # To ask takes the wire, too.
                    time.sleep(0.1)
                Until(lambda: IsLevel(cluster), "the follower did not catch up", seconds=600)
                passed = time.monotonic() - start
                sent, read = LoopbackBytes() - sent, BytesReadBy("log-reads", cluster.Pids()[:2]) - read
            cluster.KillAll()
        print(f"{shards} shards: {passed:.1f} s; {read / (mib << 20):.2f} x the bytes were read, {sent / (mib << 20):.2f} x were sent", flush=True)


def BusySnapshot(mib, seconds):
    keys = f"--value_bytes={VALUE_BYTES}", f"--keys={(mib << 20) // VALUE_BYTES}"
    with Cluster(shards=1, flags="--log_mb=16 --log_segment_mb=1 --snapshot_bytes_per_second=16000000") as cluster:
        cluster.Do("kill", "3")
        LoadForLog(cluster, mib)
        with cluster.Under(("put", *keys, "--rate=400")):
            cluster.Do("restart", "3")
            time.sleep(seconds)
            snapshots = sum(cluster.Log(node).count("node 3 has its snapshot") for node in (1, 2))
            applied = [one.get("applied", 0) for one in cluster.Shards()[0]["replicas"]]
        cluster.KillAll()
    print(f"after {seconds} s it has had {snapshots} snapshots, and is {max(applied) - min(applied):,} entries behind")


def FullFollower(shard_counts, mib, seconds):
    for shards in shard_counts:
        with FaultyDiskCluster(shards=shards, flags=f"--log_mb={4 * mib}") as cluster:
            cluster.SingleOut(3)  # Then it leads nothing.
            cluster.SetFault(DISK_IS_FULL, 1)
            time.sleep(1)  # Until it has noticed.
            LoadForLog(cluster, mib)
            time.sleep(10)  # Until RocksDB rests.
            others = cluster.Pids()[:2]
            cpu, read = ProcessorSeconds(others), BytesReadBy("log-reads", others)
            time.sleep(seconds)
            cpu, read = ProcessorSeconds(others) - cpu, BytesReadBy("log-reads", others) - read
            cluster.SetFault(DISK_IS_FULL, 0)
            start = time.monotonic()
            Until(lambda: IsLevel(cluster), "the follower did not catch up")
            passed = time.monotonic() - start
            cluster.KillAll()
        print(f"{shards} shards: the others take {100 * cpu / seconds:.1f} % of one core, and read {read / seconds / 1e6:.1f} MB a second; "
              f"with room it has caught up after {passed:.1f} s", flush=True)


def LargePuts(seconds):
    for shards, value_bytes, outstanding in (1, 100_000, 64), (64, 4_000_000, 4), (1024, 1_000_000, 16):
        with Cluster(shards) as cluster:
            load = "put", f"--value_bytes={value_bytes}", f"--outstanding={outstanding}", "--keys=4000", "--timeout=30s", "--warmup=1ms"
            cluster.BenchWithoutErrors(*load, "--seconds=2s")
            cpu, read = ProcessorSeconds(cluster.Pids()), BytesReadBy("apply", cluster.Pids())
            puts = cluster.BenchWithoutErrors(*load, f"--seconds={seconds}s")["answered"]
            cpu, read = ProcessorSeconds(cluster.Pids()) - cpu, BytesReadBy("apply", cluster.Pids()) - read
            cluster.KillAll()
        print(f"{shards} shards, {outstanding} puts of {value_bytes:,} bytes at a time: each is read back {read / puts / value_bytes:.2f} times, "
              f"and takes {1000 * cpu / puts:.1f} ms of processor time", flush=True)
