"""What a stored run needs beside `EARLIER_DEFAULTS` to replay as it was recorded."""

from __future__ import annotations

from kubesim.cluster.sim_cluster import SimCluster


def use_earlier_rules(cluster: SimCluster) -> None:
    """Call it before the cluster starts."""
    cluster.sim.chance.bootstrap_uid_stream = "uid"
