"""Random clusters with random faults: every Pod has a reason, and the trace confirms it."""

import asyncio

from hypothesis import example, given, settings
from hypothesis import strategies as st

from kubesim.api.meta import controller_of
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.causes import POD_LOSSES
from kubesim.history.narration.events import What, name_of
from kubesim.sim import run
from kubesim.testing.strategies import FaultAt, fault_schedules
from kubesim.testing.workloads import made, selected, template, workloads
from kubesim.why import ClusterHistory, why
from kubesim.why.decisions.changes import Chain, Link, own_changes

troubles = st.sampled_from([5.0, 60.0, 400.0]).flatmap(
    lambda seconds: fault_schedules(until_seconds=seconds, processes=("scheduler", "controller-manager", "apiserver"))
)
SHORT_POD = {
    "metadata": {"annotations": {"kubesim.dev/behavior": '{"runSeconds": 1}'}},
    "spec": {**template("w1")["spec"], "restartPolicy": "Never"},
}
# With these workloads and restarts, the Job's first Pod succeeds while a sync is already queued.
QUEUED_SYNC = [
    made("apps/v1", "Deployment", "w0", selected("w0", replicas=0)),
    made("batch/v1", "Job", "w1", {"completions": 2, "template": SHORT_POD}),
    made("apps/v1", "Deployment", "w2", selected("w2", replicas=0)),
    made("policy/v1", "PodDisruptionBudget", "w2", {"selector": {"matchLabels": {"app": "w2"}}, "minAvailable": 1}),
]
RESTARTS = [
    FaultAt(seconds, verb, target)
    for seconds, verb in ((0.0, "crash"), (0.1, "restart"))
    for target in ("controller-manager", "node-1", "scheduler")
]


@settings(max_examples=20)
@example(QUEUED_SYNC, RESTARTS, 3, 0, 0)
@given(workloads(), troubles, st.integers(3, 5), st.integers(0, 5), st.integers(0, 400))
def test_every_pod_has_a_reason_that_the_trace_confirms(
    wanted: list[Object], faults: list[FaultAt], nodes: int, replicas: int, seconds: int
) -> None:
    run(lambda: live_and_ask(wanted, faults, nodes, replicas, seconds))


async def live_and_ask(wanted: list[Object], faults: list[FaultAt], nodes: int, replicas: int, seconds: int) -> None:
    async with SimCluster(nodes=nodes, seed=1) as cluster:
        for workload in wanted:
            await cluster.apply(workload)
        began = cluster.sim.clock.now()
        for fault in faults:
            await asyncio.sleep(max(0.0, began + fault.seconds - cluster.sim.clock.now()))
            fault.inject(cluster.faults)
        await cluster.run_for(60)  # An apiserver that was crashed is back, and has been found.
        for workload in wanted:
            if workload["kind"] in ("Deployment", "StatefulSet"):
                kind, name = workload["kind"].lower(), workload["metadata"]["name"]
                await cluster.kubectl.run(f"scale {kind} {name} --replicas={replicas}")
        await cluster.run_for(seconds)
        past = ClusterHistory(cluster)
        for key in past.keys("Pod"):
            check(cluster, past, key)


def check(cluster: SimCluster, past: ClusterHistory, key: str) -> None:
    """One Pod, living or gone."""
    answer = why(past, PODS, key)
    assert answer is not None, key
    assert answer.said, key
    assert answer.lines, key
    chain = Chain(past)
    created = next(
        link for link in own_changes(past, chain, name_of("Pod", *reversed(key.split("/")))) if is_made(link)
    )
    *_, root = created.path()
    assert root.event.actor == "kubectl" or root.interpretation.silence or root.event.because.reasons, (key, root)
    for link in chain.links():
        if link.cause is not None:
            assert link.cause.change.revision < link.change.revision, (key, "goes in a circle")
            assert is_confirmed(cluster, past, link, link.cause), (key, link, link.cause)


def is_made(link: Link) -> bool:
    return link.fact.what is What.CREATED


def is_confirmed(cluster: SimCluster, past: ClusterHistory, effect: Link, cause: Link) -> bool:
    """Whether the writer had, by way of others, been reacting to the object that is named as the cause."""
    origins, todo, seen = cluster.sim.trace.origins, [effect.change.revision], set[int]()
    while todo:
        revision = todo.pop()
        if revision in seen or (written := past.written(revision)) is None:
            continue
        seen.add(revision)
        change = written.change
        about = name_of(change.kind, change.new.name, change.new.namespace)
        if about == cause.fact.object and revision != effect.change.revision:
            return True
        causes = origins[revision].causes
        if "timer node-lifecycle/monitor" in causes:  # It looks at the nodes themselves.
            return cause.fact.kind == "Node"
        todo += [each for each in causes if isinstance(each, int)]
    return about_itself(effect, cause) or is_first_sync_after_loss(cluster, past, effect, cause)


def is_first_sync_after_loss(cluster: SimCluster, past: ClusterHistory, effect: Link, cause: Link) -> bool:
    """A sync that was already queued also sees that a Pod has ended, although the Pod did not trigger it."""
    decision = cluster.sim.trace.origins[effect.change.revision].decision
    owner = controller_of(cause.change.object)
    if decision is None or owner is None or not is_made(effect) or cause.fact.what not in POD_LOSSES:
        return False
    later = [each.time_ns for each in past.decisions(decision.subject) if each.after >= cause.change.revision]
    return owner["uid"] == decision.uid and later[:1] == [decision.time_ns]


def about_itself(effect: Link, cause: Link) -> bool:
    """An object's own past needs no trace."""
    return effect.fact.object == cause.fact.object
