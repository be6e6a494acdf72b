"""The load from which a profile-guided build learns what is hot."""

from .cluster import Cluster, Output

LOADS = ["put --outstanding=64", "put --outstanding=1024", "get --outstanding=64", "get --outstanding=1024", "ycsb --workload=a",
         "ycsb --workload=e", "ycsb --workload=f", "put --outstanding=8 --value_bytes=100000 --keys=100 --prefix=large/"]


def Train(programs):
    """The programs in that folder write their profiles when they end. Without TLS and with."""
    for secure in (False, True):
        with Cluster(programs=programs, secure=secure) as cluster:
            for load in LOADS:
                Output([programs / "ringfort-bench", *load.split(), "--seconds=1s", "--warmup=1ms", "--timeout=30s"], env=cluster.env)
