"""Nodes whose log is not in the page cache, as on a machine that has more data than memory."""

import contextlib
import os

from measuring.cluster import Cluster


class ColdLogCluster(Cluster):
    def Bench(self, *words, **how):
        for path in self.home.glob("cluster/node-*/log/s*-*"):  # Segments and spares.
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # It may have got another name.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return super().Bench(*words, **how)
