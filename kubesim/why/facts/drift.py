"""What a running Pod does not follow: its node and its configuration are only evaluated when it is placed or started.

No component decides anything when they change later, so there is no decision to report.
"""

from collections.abc import Iterator
from itertools import takewhile
from pathlib import PurePosixPath

from kubesim.api.conditions import is_active
from kubesim.api.meta import controller_of, field
from kubesim.api.pod_references import pod_references
from kubesim.api.scheduling import tolerates
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, Taint
from kubesim.kubelet.admission import matches_node_affinity
from kubesim.sim import subject_name
from kubesim.why.decisions.stale_binding import stale_binding
from kubesim.why.facts.ownership import (
    is_controlled_by,
    matching_pods,
)
from kubesim.why.facts.reports import container_statuses
from kubesim.why.past.history import History
from kubesim.why.references.placement import BUILT_IN_TAINTS
from kubesim.why.statement import Statement

RECREATE = "To apply the change, replace the Pod, for example with `kubectl rollout restart` on its workload."
PODS_MAX = 20
WORKLOAD_KINDS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet")


def _ignored_changes(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports the changes around a Pod that do not restart or move it."""
    if not is_active(pod.object):
        return
    yield from stale_binding(past, pod)
    if field(pod.object, "status.phase") != "Running":
        return
    for container in (*pod.object["spec"]["containers"], *(pod.object["spec"].get("initContainers") or ())):
        if revision := _start_revision(past, pod, container["name"]):
            for kind in ("ConfigMap", "Secret"):
                yield from _old_environment(past, pod, container, kind, revision)
                yield from _changed_volumes(past, pod, container, kind, revision)
    if node := past.get("Node", pod.object["spec"]["nodeName"]):
        yield from _unsuitable_node(pod, node)
        yield from _unused_toleration(past, pod, node)
    yield from _later_policies(past, pod)


def _started_at(pod: Object, container: str) -> str | None:
    statuses = container_statuses(pod)
    return next((field(each, "state.running.startedAt") for each in statuses if each["name"] == container), None)


def _start_revision(past: History, pod: Stored, container: str) -> int:
    """The revision that first reported a container's current run; 0 if it is not running."""
    started = _started_at(pod.object, container)
    run = takewhile(lambda each: _started_at(each.change.object, container) == started, past.life(subject_name(pod)))
    return min(each.change.revision for each in run) if started else 0


def _has_changed(past: History, kind: str, key: str, revision: int, entries: tuple[str, ...]) -> bool:
    before = past.get(kind, key, revision)
    now = past.get(kind, key)
    if now is None or (before is None and revision <= past.initial_revision):
        return False
    old = {} if before is None else _entries(before)  # An optional one can be created later.
    new = _entries(now)
    return any(old.get(each) != new.get(each) for each in entries) if entries else old != new


def _entries(stored: Stored) -> Object:
    return {**(stored.object.get("data") or {}), **(stored.object.get("binaryData") or {})}


def _old_environment(past: History, pod: Stored, container: Object, kind: str, revision: int) -> Iterator[Statement]:
    for reference in pod_references(pod.object["spec"]):
        is_read = reference.kind == kind and reference.container == container["name"]
        if is_read and _has_changed(past, kind, f"{pod.namespace}/{reference.name}", revision, reference.keys):
            yield Statement(
                f"{kind} {reference.name} has changed since container {container['name']} of Pod {pod.name} "
                "started. Environment variables are set only at the start, and the change restarts nothing.",
                RECREATE,
            )


def _changed_volumes(past: History, pod: Stored, container: Object, kind: str, revision: int) -> Iterator[Statement]:
    references = [each for each in pod_references(pod.object["spec"]) if each.kind == kind]
    for mount in container.get("volumeMounts") or ():
        sub_path = PurePosixPath(mount.get("subPath") or ".").parts[-1:]  # Without `items`, it is a key.
        sources = [(each.name, each.keys or sub_path) for each in references if each.volume == mount["name"]]
        for name, keys in sources:
            if not _has_changed(past, kind, f"{pod.namespace}/{name}", revision, keys):
                continue
            effect = "The kubelet updates the files after a delay, but does not restart the container."
            if mount.get("subPath") or mount.get("subPathExpr"):
                effect = "That mount uses subPath, so the running container never receives updates."
            yield Statement(
                f"{kind} {name}, which Pod {pod.name} mounts at {mount['mountPath']}, has changed since the container "
                f"started. {effect}",
                RECREATE,
            )


def _is_tolerated(pod: Stored, taint: Taint) -> bool:
    return any(tolerates(each, taint) for each in pod.view(Pod).spec.tolerations)


def _custom_taints(node: Stored) -> list[Taint]:
    return [each for each in node.view(Node).spec.taints if not each.key.startswith(BUILT_IN_TAINTS)]


def _unsuitable_node(pod: Stored, node: Stored) -> Iterator[Statement]:
    for taint in _custom_taints(node):
        if taint.effect != "NoExecute" and not _is_tolerated(pod, taint):
            limit = "only applies to scheduling" if taint.effect == "NoSchedule" else "only lowers the node's score"
            yield Statement(
                f"Pod {pod.name} does not tolerate the taint {taint.key}:{taint.effect} of {node.name}, but "
                f"{taint.effect} {limit}, and evicts no running Pod.",
                "A taint with the effect NoExecute also evicts running Pods.",
            )
    is_daemon = (controller_of(pod.object) or {}).get("kind") == "DaemonSet"  # Its controller does delete the Pod.
    if not is_daemon and not matches_node_affinity(pod.view(Pod).spec, node.view(Node)):
        yield Statement(
            f"Node {node.name} no longer matches the nodeSelector or node affinity of Pod {pod.name}. They are ignored "
            "during execution, so the Pod stays.",
            RECREATE,
        )


def _unused_toleration(past: History, pod: Stored, node: Stored) -> Iterator[Statement]:
    if _custom_taints(node) or (controller_of(pod.object) or {}).get("kind") in ("DaemonSet", "Node"):
        return
    keys = [each.key for each in pod.view(Pod).spec.tolerations if not each.key.startswith(BUILT_IN_TAINTS)]
    for other in past.living("Node", naming='"taints"') if keys else ():
        for taint in _custom_taints(other):
            if taint.key in keys and _is_tolerated(pod, taint):
                yield Statement(
                    f"Pod {pod.name} tolerates the taint {taint.key} of {other.name}, but runs on {node.name}. A "
                    "toleration allows a node, but does not attract the Pod to it.",
                    "To require certain nodes, label them and add a nodeSelector or node affinity.",
                )
                return


def _later_policies(past: History, pod: Stored) -> Iterator[Statement]:
    created = pod.object["metadata"].get("creationTimestamp", "")
    for policy in past.living("LimitRange"):
        if policy.namespace == pod.namespace and policy.object["metadata"].get("creationTimestamp", "") > created:
            yield Statement(
                f"LimitRange {policy.name} is newer than Pod {pod.name}. It applies at admission, and does not change "
                "existing Pods.",
                RECREATE,
            )


def drift_of(past: History, stored: Stored) -> list[Statement]:
    """Returns the changes that a Pod does not follow; for a workload, those of the first such Pod."""
    pods = [stored] if stored.object["kind"] == "Pod" else []
    if stored.object["kind"] in WORKLOAD_KINDS:
        pods = [pod for pod in matching_pods(past, stored)[:PODS_MAX] if is_controlled_by(past, pod, stored)]
    return next(filter(None, (list(_ignored_changes(past, pod)) for pod in pods)), [])
