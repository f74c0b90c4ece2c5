"""Reports that the scheduler chose a node only because its cache lacked a cordon or a taint of that Node."""

from collections.abc import Collection, Iterator

from kubesim.api.meta import field
from kubesim.api.scheduling import taint_text, tolerates
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod, Taint
from kubesim.scheduler.plugins.taints import UNSCHEDULABLE_TAINT
from kubesim.sim import subject_name
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.past.history import History
from kubesim.why.statement import Statement


def stale_binding(past: History, pod: Stored) -> Iterator[Statement]:
    """Compares what the scheduler read of a Node with the Node that was stored at that moment.

    A change that was undone since is not reported, because the Pod may be on that node now.
    """
    node = field(pod.object, "spec.nodeName")
    for record in latest_decisions(past, subject_name(pod)):
        values = record.values
        if "node_taints" not in values or values["node"] != node:
            continue
        stored = past.get("Node", node, record.after)
        now = past.get("Node", node)
        if stored is None or now is None:
            continue
        then, remaining = (
            list(_missed(pod, each, values["node_taints"], is_cordon_known=values["is_cordoned"]))
            for each in (stored, now)
        )
        if missed := next((each for each in then if each in remaining), None):
            yield Statement(
                f"Node {node} {missed} when the scheduler selected it for Pod {pod.name}, but the scheduler's cache "
                "was stale and did not have that change yet.",
                f"The scheduler never moves a bound Pod. To get it off {node}, replace the Pod.",
                is_cause=True,
            )


def _missed(pod: Stored, node: Stored, known_taints: Collection[str], *, is_cordon_known: bool) -> Iterator[str]:
    """Describes what keeps a Pod off a node, without what the scheduler knew."""

    def is_tolerated(taint: Taint) -> bool:
        return any(tolerates(each, taint) for each in pod.view(Pod).spec.tolerations)

    spec = node.view(Node).spec
    if spec.unschedulable and not is_cordon_known and not is_tolerated(UNSCHEDULABLE_TAINT):
        yield "was already cordoned"
    for taint in spec.taints:
        name = taint_text(taint)
        if taint.effect != "PreferNoSchedule" and name not in known_taints and not is_tolerated(taint):
            yield f"already had the taint {name}"
