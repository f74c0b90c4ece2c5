"""Properties of the scheduler."""

import math
from collections.abc import Iterator

from kubesim.api.meta import with_fields
from kubesim.sim import DecisionRecord
from kubesim.testing.whole_cluster.generators.pods import is_generated
from kubesim.testing.whole_cluster.state import ApiObject
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.why import ClusterHistory

SELECTIONS = (
    "scheduler.only-node",
    "scheduler.highest-score",
    "scheduler.tie",
    "scheduler.nominated-node",
    "scheduler.first-feasible",
)
RETRY_SECONDS_MAX = 60  # The longest back-off is 10 s, and the flush comes after 5 minutes.


def bindings(write: Write) -> Iterator[str]:
    """Each constraint holds in some state that the scheduler can have seen, together with its own bindings."""
    pod = write.new
    if write.old is None or write.old.node or not pod.node or write.by != "scheduler":
        return
    before = write.views[-1]
    problems = set(before.placement_problems(pod, pod.node, before.all_pods()))
    if not problems:
        return
    selected, later = concurrent_decisions(write)
    for view in write.views:
        if not view.get("Node", pod.node):
            continue
        known = {each.uid: each for each in view.all_pods() if each.node and each.uid not in later}
        # An assumed Pod counts until the scheduler sees its deletion, which can precede a delayed binding.
        pods = (each for state in (before, view) for each in state.all_pods() if each.uid in selected)
        assumed = {
            each.uid: ApiObject(with_fields(each.raw, {"nodeName": selected[each.uid]}, "spec")) for each in pods
        }
        candidates = [assumed | known]
        if not write.is_reliable:
            candidates.append(known)  # A scheduler that has restarted has forgotten its bindings on the way.
        for others in candidates:
            problems &= set(view.placement_problems(view.version_of(pod) or pod, pod.node, list(others.values())))
    if problems:
        yield f"{pod} was bound to {pod.node}: {', '.join(sorted(problems))}"


def concurrent_decisions(write: Write) -> tuple[dict[str, str], set[str]]:
    """By UID, the nodes of the Pods that were scheduled before this one, and the later Pods. Bindings can overtake."""
    history = ClusterHistory(write.history.cluster)

    def selections(pod: ApiObject) -> list[DecisionRecord]:
        records = history.decisions(f"Pod {pod.namespace}/{pod.name}")
        made = (each for each in records if each.uid == pod.uid and each.time_ns / 1e9 <= write.after.seconds)
        return [each for each in made if each.rule.id in SELECTIONS]

    number = max((each.number for each in selections(write.new)), default=math.inf)
    selected = {}
    later = set()
    for pod in {each.uid: each for view in write.views for each in view.all_pods()}.values():
        records = selections(pod)
        if earlier := [each for each in records if each.number < number]:
            selected[pod.uid] = earlier[-1].values["node"]
        elif records:
            later.add(pod.uid)
    return selected, later


def retries(write: Write) -> Iterator[str]:
    """A Pod does not wait for the periodic flush of the scheduler's queue."""
    pod = write.new
    if write.request != "create pods/binding" or not is_generated(pod) or pod.claims():
        return
    if pod.get("spec.affinity.podAffinity"):
        return  # As upstream, it is not retried when the last Pod of its group is deleted, although it then fits.
    begin = write.after.seconds - RETRY_SECONDS_MAX
    if not write.is_reliable or not write.history.faults.is_reliable(begin):
        return
    states = write.history.since(begin)
    versions = ((state, state.version_of(pod)) for state in states)
    if all(each and not state.placement_problems(each, pod.node, state.all_pods()) for state, each in versions):
        yield f"{pod} was bound to {pod.node}, where it had fitted for more than {RETRY_SECONDS_MAX} s"


def preemptions(write: Write) -> Iterator[str]:
    """The scheduler deletes a Pod only for a pending Pod with a higher priority."""
    if not write.deletes("Pod") or write.by != "scheduler":
        return
    pending = (pod for view in write.views for pod in view.all_pods() if not pod.node)
    if not any(pod.spec["priority"] > write.new.spec["priority"] for pod in pending):
        yield f"{write.new} was preempted"
