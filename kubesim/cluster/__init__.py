"""`SimCluster`: a whole simulated cluster in one process. It builds all components and connects them."""

from kubesim.cluster.credentials import ADMIN
from kubesim.cluster.reader import UnknownKindError
from kubesim.cluster.sim_cluster import CONTROL_PLANE, Component, SimCluster
from kubesim.cluster.waiting import NotReachedError

__all__ = ["ADMIN", "CONTROL_PLANE", "Component", "NotReachedError", "SimCluster", "UnknownKindError"]
