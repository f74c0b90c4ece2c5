"""Makes a simulated run place its Pods as a real one did, until a fault stops the node of a Pod.

Which other Pods that node takes down is a matter of chance, and decides everything that follows.
"""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.history.user_objects import stable_name_of
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, Handle, ReservePlugin, ScorePlugin
from kubesim.scheduler.framework.status import SUCCESS, Status
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.registry import Registration
from kubesim.scheduler.pod_info import PodInfo

WEIGHT = 100  # More than all other plugins together.
Bindings = dict[str, list[str]]  # The nodes of the Pods in the order of their binding, by the name of their workload.


class RecordedPlacement(ScorePlugin, ReservePlugin):
    """Prefers the node of the workload's next binding, and then those of later ones. The filters still apply."""

    name = "RecordedPlacement"

    def __init__(self, missing: Bindings, handle: Handle) -> None:
        super().__init__(handle)
        self._missing = missing  # It outlives a restart of the scheduler.
        self._reserved: set[str] = set()  # The UIDs of the Pods that have taken a binding.

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:  # noqa: ARG002
        """See `ScorePlugin`."""
        nodes = list(dict.fromkeys(self._missing.get(workload_of(pod.stored), ())))
        return NODE_SCORE_MAX // (1 + nodes.index(node.name)) if node.name in nodes else 0

    def reserve(self, state: CycleState, pod: PodInfo, node: str) -> Status:  # noqa: ARG002
        """See `ReservePlugin`."""
        if node in (nodes := self._missing.get(workload_of(pod.stored), [])):
            nodes.remove(node)
            self._reserved.add(pod.stored.uid)
        return SUCCESS

    def unreserve(self, state: CycleState, pod: PodInfo, node: str) -> None:  # noqa: ARG002
        """See `ReservePlugin`."""
        if pod.stored.uid in self._reserved:
            self._reserved.remove(pod.stored.uid)
            self._missing[workload_of(pod.stored)].insert(0, node)


def follow_placement(cluster: SimCluster, bindings: Bindings) -> None:
    """Adds the plugin to a cluster that has not booted yet."""
    missing = {workload: list(nodes) for workload, nodes in bindings.items()}
    plugin = Registration(RecordedPlacement.name, partial(RecordedPlacement, missing), WEIGHT)
    configuration = cluster.scheduler_configuration
    profiles = tuple(replace(each, plugins=(*each.plugins, plugin)) for each in configuration.profiles)
    cluster.scheduler_configuration = replace(configuration, profiles=profiles)


def bindings_before(rows: Sequence[Object], step: int) -> Bindings:
    """The Pods that a recording has bound before a step."""
    bound: dict[str, tuple[str, str]] = {}
    for row in rows:
        if "step" in row and row["n"] == step:
            break
        if row.get("kind") == "Pod" and (node := row["object"]["spec"].get("nodeName")):
            pod = Stored(0, row["object"])
            bound[pod.uid] = workload_of(pod), node
    bindings: Bindings = {}
    for workload, node in bound.values():
        bindings.setdefault(workload, []).append(node)
    return bindings


def workload_of(pod: Stored) -> str:
    """The Pods of a StatefulSet are not interchangeable."""
    return pod.key if "statefulset.kubernetes.io/pod-name" in pod.metadata.labels else stable_name_of(pod)
