"""Fault targets that name the node of a Pod: `node of deployment/db`, `kubelet/node of pod/shop/db-*`."""

import re
from collections.abc import Callable, Iterable, Sequence
from fnmatch import fnmatchcase
from functools import partial
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.ownership import controllers_of
from kubesim.api.resources import PODS, REPLICA_SETS
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.scenario.setup.faults import is_zero
from kubesim.scenario.spec.schema import Fault

NODE_OF = "node of "
REFERENCE = re.compile(r"(pod|deployment|statefulset|daemonset|replicaset|job)/(?:([a-z0-9-]+)/)?([a-z0-9.*-]+)")
ENDING_VERBS = ("restart", "resume", "repair", "release")
GetByKey = Callable[[str], Stored | None]


class PodNodeError(LookupError):
    """A target with `node of` is malformed, or selects no Pod."""


class PodReference(NamedTuple):
    """Pods, or the workload that owns them. The name may contain `*`."""

    kind: str
    namespace: str
    name: str


def pod_reference(target: str) -> PodReference | None:
    """The Pods whose node a target names; None for any other target. Raises PodNodeError."""
    if REFERENCE.fullmatch(target):
        raise PodNodeError(f'a fault cannot target "{target}"; for its node, write "{NODE_OF}{target}"')
    _, found, text = target.partition(NODE_OF)
    if not found:
        return None
    if (match := REFERENCE.fullmatch(text)) is None:
        raise PodNodeError(
            f'"{target}" names no Pod; write "{NODE_OF}KIND/NAME" or "{NODE_OF}KIND/NAMESPACE/NAME", where KIND is '
            "pod, deployment, statefulset, daemonset, replicaset or job"
        )
    return PodReference(match[1], match[2] or "default", match[3])


def names_node_of_pod(fault: Fault | None) -> bool:
    """Whether a fault has such a target."""
    return fault is not None and any(map(pod_reference, fault.names))


def on_node(target: str, node: str) -> str:
    """Replaces `node of …` in a target with a node's name."""
    return target.partition(NODE_OF)[0] + node


def with_node(fault: Fault, node: str) -> Fault:
    """The fault if its Pod runs on this node."""
    return _with_targets(fault, [on_node(name, node) if pod_reference(name) else name for name in fault.names])


def _with_targets(fault: Fault, names: Sequence[str]) -> Fault:
    return fault.model_copy(update={fault.verbs[0]: tuple(names) if len(names) == 2 else names[0]})


class PodNodes:
    """Resolves such targets for one run. A fault that ends another one gets the same node, wherever the Pod is now."""

    def __init__(self, find_node: Callable[[PodReference], str]) -> None:
        self._find_node = find_node
        self._faulted: dict[PodReference, str] = {}

    def resolve(self, fault: Fault) -> Fault:
        """The fault with the names of nodes. Raises PodNodeError."""
        is_ending = fault.verbs[0] in ENDING_VERBS or is_zero(fault)
        return _with_targets(fault, [self._resolve_target(name, is_ending=is_ending) for name in fault.names])

    def _resolve_target(self, target: str, *, is_ending: bool) -> str:
        reference = pod_reference(target)
        if reference is None:
            return target
        if is_ending and reference in self._faulted:
            return on_node(target, self._faulted[reference])
        node = self._find_node(reference)
        if not is_ending:
            self._faulted[reference] = node
        return on_node(target, node)


def node_of(cluster: SimCluster, reference: PodReference) -> str:
    """The node of the first such Pod by name that is scheduled, and is not ending. Raises PodNodeError."""
    return node_among(cluster.all(PODS), partial(cluster.get, REPLICA_SETS), reference)


def node_among(pods: Iterable[Stored], get_replica_set: GetByKey, reference: PodReference) -> str:
    """The same among these Pods."""
    for pod in sorted(pods, key=lambda each: each.key):
        node: str = pod.object["spec"].get("nodeName", "")
        is_ending = pod.metadata.deletion_timestamp or field(pod.object, "status.phase") in TERMINAL_PHASES
        if node and not is_ending and _is_selected(pod, get_replica_set, reference):
            return node
    raise PodNodeError(
        f"no Pod of {reference.kind}/{reference.name} is on a node in the namespace {reference.namespace}; "
        "check the name, or give the step a later time"
    )


def _is_selected(pod: Stored, get_replica_set: GetByKey, reference: PodReference) -> bool:
    def find(kind: str, key: str) -> Stored | None:
        return get_replica_set(key) if kind == REPLICA_SETS.kind else None

    if pod.namespace != reference.namespace:
        return False
    names = {"pod": pod.name} | {owner.kind.lower(): owner.name for owner in controllers_of(pod.object, find)}
    return reference.kind in names and fnmatchcase(names[reference.kind], reference.name)
