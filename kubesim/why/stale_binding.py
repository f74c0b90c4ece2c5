"""Reports that the scheduler chose a node only because its cache lacked a change to that Node."""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.scheduling import tolerates
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod, PodSpec, Taint
from kubesim.kubelet.admission import matches_node_affinity
from kubesim.sim import subject_name
from kubesim.why.past import History
from kubesim.why.standing import latest_decisions
from kubesim.why.statement import Statement

CORDON = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")


def stale_binding(past: History, pod: Stored) -> Iterator[Statement]:
    """Compares the Node that the scheduler read with the one that was stored at that moment.

    A change that was undone since is not reported, because the Pod may be on that node now.
    """
    node = field(pod.object, "spec.nodeName")
    for record in latest_decisions(past, subject_name(pod)):
        if not record.values.get("node_revision") or record.values["node"] != node:
            continue
        cached = past.get("Node", node, record.values["node_revision"])
        stored = past.get("Node", node, record.after)
        now = past.get("Node", node)
        if cached is None or stored is None or now is None:
            continue
        spec = pod.view(Pod).spec
        new = set(_obstacles(spec, now.view(Node))) - set(_obstacles(spec, cached.view(Node)))
        if missed := next((each for each in _obstacles(spec, stored.view(Node)) if each in new), None):
            yield Statement(
                f"Node {node} {missed} when the scheduler selected it for Pod {pod.name}, but the scheduler's cache "
                "was stale and did not have that change yet.",
                f"The scheduler never moves a bound Pod. To get it off {node}, replace the Pod.",
                is_cause=True,
            )


def _obstacles(spec: PodSpec, node: Node) -> Iterator[str]:
    def is_tolerated(taint: Taint) -> bool:
        return any(tolerates(each, taint) for each in spec.tolerations)

    if node.spec.unschedulable and not is_tolerated(CORDON):
        yield "was already cordoned"
    for taint in node.spec.taints:
        if taint.effect != "PreferNoSchedule" and not is_tolerated(taint):
            yield f"already had the taint {taint.key}:{taint.effect}"
    if not matches_node_affinity(spec, node):
        yield "no longer matched the nodeSelector or node affinity"
