"""A disk as clouds have it: each read takes long, and many go side by side. tools/chaos/machine_shim.cc plays it."""

import struct

from measuring.cluster import Cluster, Preloading


class SlowDiskCluster(Cluster):
    """One node: three on one machine would run out of processors first.

    Its disk is fast while keys are loaded. No read finds the page cache.
    """

    def __init__(self, flags="", read_us=1000, **setup):
        self.preloading = Preloading("libringfort_machine_shim.so")
        super().__init__(nodes=1, flags=f"--page_cache_reads=false {flags}", **setup)
        self.read_us = read_us
        self.machine = self.home / "machine"
        self.machine.write_bytes(bytes(4096))

    def Start(self):
        super().Start(RINGFORT_CHAOS_MACHINE=str(self.machine), **self.preloading)

    def Bench(self, *words, **how):
        with self.machine.open("r+b") as faults:  # The nodes have it mapped.
            faults.write(struct.pack("I", 0 if "--phase=load" in words else self.read_us))
        return super().Bench(*words, **how)
