"""How often a value is copied, or room for it filled, outside the kernel. tools/bench/copy_counter.cc counts it."""

import struct

from measuring.cluster import Cluster, Preloading, Until

COUNTER = "libringfort_copy_counter.so"
SIZES = {"4-KB": 4000, "100-KB": 100_000, "1-MB": 1_000_000, "8-MiB": 8 << 20}
WAITING_BYTES_MAX = 8 << 10  # kRecentValueBytes in src/rocks/rocks_shard.cc.


class CountedCluster(Cluster):
    def __init__(self, **setup):
        self.preloading = Preloading(COUNTER)
        super().__init__(**setup)
        self.sums = {who: self.home / f"copied-by-{who}" for who in ("nodes", "client")}
        for file in self.sums.values():
            file.write_bytes(bytes(8))

    def Counting(self, who):
        return self.preloading | {"RINGFORT_COPY_COUNTER": str(self.sums[who])}

    def Start(self):
        super().Start(**self.Counting("nodes"))

    def CopiedBytes(self):
        """Once the followers have applied everything."""
        Until(lambda: all(len({one["applied"] for one in shard["replicas"]}) == 1 for shard in self.Shards()), "the followers did not catch up")
        return {who: struct.unpack("Q", file.read_bytes())[0] for who, file in self.sums.items()}


def Copies(programs, value_bytes):
    """For a put and for a get: of three nodes together, and of the client. They are few and slow, so that nothing is flushed or sent again."""
    words = f"--value_bytes={value_bytes}", "--outstanding=8", "--timeout=30s"
    rate = min(2000, 2 * 10**7 // value_bytes)
    # A value that still waits before RocksDB at the end, or is overwritten there, would miss its last copies (decision 0090).
    with CountedCluster(programs=programs, shards=1 if value_bytes <= WAITING_BYTES_MAX else 64) as cluster:
        cluster.Load("get", *words, "--keys=4")
        for kind, keys in ("get", 4), ("put", 10**6):
            before = cluster.CopiedBytes()
            ran = cluster.BenchWithoutErrors(kind, *words, f"--keys={keys}", "--phase=run", f"--rate={rate}", "--seconds=2s", "--warmup=1ms",
                                             programs=programs, **cluster.Counting("client"))
            yield kind, {who: (copied - before[who]) / (ran["answered"] * value_bytes) for who, copied in cluster.CopiedBytes().items()}
