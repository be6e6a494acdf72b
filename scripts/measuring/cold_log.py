"""Nodes whose log is not in the page cache, as on a machine that has more data than memory."""

from measuring.cluster import Cluster


class ColdLogCluster(Cluster):
    def Bench(self, *words, **how):
        self.Uncache("log/s*-*")  # Segments and spares.
        return super().Bench(*words, **how)
