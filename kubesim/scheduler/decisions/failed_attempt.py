"""A scheduling attempt that found no feasible node, and the explanation of one node's rejection."""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubesim.scheduler.explain.rejections import Rejection, explain_with_nominated_pods
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Diagnosis
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

NODES_EXAMINED_MAX = 8  # For each reason.
THE_NODE = re.compile(r"(?<![^\s(])(it(?= has | is | can )|the node(?= has )|this node)")


class FailedAttempt(NamedTuple):
    """An attempt that found no feasible node. `events` are those that the rejecting plugins registered for."""

    framework: Framework
    snapshot: Snapshot
    state: CycleState
    pod: PodInfo
    diagnosis: Diagnosis
    events: Sequence[ClusterEvent]

    def nodes(self, names: Iterable[str]) -> list[NodeInfo]:
        """The nodes with these names. A node can be deleted while an extender is called."""
        return [node for name in names if (node := self.snapshot.get(name))]


class Cause(NamedTuple):
    """One reason of one Filter plugin, and the nodes that it rejected. An extender has no plugin name."""

    plugin: str
    reason: str
    nodes: list[str]


def explain_by_name(attempt: FailedAttempt, rejection: Rejection) -> str:
    """Explains a rejection in a clause that names the node."""
    return THE_NODE.sub(rejection.node.name, explain_with_nominated_pods(attempt.framework, rejection))
