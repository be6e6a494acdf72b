"""Disks that are slow, or stand still. tools/chaos/machine_shim.cc plays them."""

import contextlib
import struct

from measuring.cluster import Cluster, Preloading

# Offset and format of fields of MachineFaults, in tools/chaos/machine_faults.h.
READ_DELAY_US, SYNC_FAULT, SYNC_DELAY_US, PART, DISK_IS_FULL = (0, "I"), (4, "i"), (8, "I"), (12, "256s"), (268, "I")
STALLS = -1


class FaultyDiskCluster(Cluster):
    def __init__(self, **setup):
        self.preloading = Preloading("libringfort_machine_shim.so")
        super().__init__(**setup)
        self.machine = self.home / "machine"
        self.machine.write_bytes(bytes(4096))

    def Do(self, *words, **env):
        if words[0] in ("up", "restart"):
            env |= {"RINGFORT_CHAOS_MACHINE": str(self.machine), **self.preloading}
        super().Do(*words, **env)

    def SetFault(self, field, value):
        offset, layout = field
        with self.machine.open("r+b") as faults:  # The nodes have it mapped.
            faults.seek(offset)
            faults.write(struct.pack(layout, value))

    def SingleOut(self, node):
        """Restarts the node. From now on faults are its alone."""
        self.machine = self.home / f"machine-{node}"
        self.machine.write_bytes(bytes(4096))
        self.Do("restart", str(node))

    @contextlib.contextmanager
    def Stalled(self, node, folder):
        """No sync in that folder of the node ends for as long as the block runs: "data" is RocksDB's, "log" the log's."""
        self.SetFault(PART, f"node-{node}/{folder}/".encode())
        self.SetFault(SYNC_FAULT, STALLS)
        try:
            yield
        finally:
            self.SetFault(SYNC_FAULT, 0)


class SlowDiskCluster(FaultyDiskCluster):
    """A disk as clouds have it: each read takes long, and many go side by side.

    One node: three on one machine would run out of processors first. Its disk is fast while keys are loaded. No read finds the page cache.
    """

    def __init__(self, flags="", read_us=1000, **setup):
        super().__init__(nodes=1, flags=f"--page_cache_reads=false {flags}", **setup)
        self.read_us = read_us

    def Bench(self, *words, **how):
        self.SetFault(READ_DELAY_US, 0 if "--phase=load" in words else self.read_us)
        return super().Bench(*words, **how)


class SlowStartCluster(FaultyDiskCluster):
    """Each read of a table takes 1 ms, from a start until the next writes. The log is read as fast as ever."""

    def __init__(self, **setup):
        super().__init__(flags="--page_cache_reads=false", **setup)

    def Start(self, **env):
        self.SetFault(READ_DELAY_US, 1000)
        super().Start(**env)

    def Bench(self, *words, **how):
        if words[0] == "put" or "--phase=load" in words:
            self.SetFault(READ_DELAY_US, 0)
        return super().Bench(*words, **how)
