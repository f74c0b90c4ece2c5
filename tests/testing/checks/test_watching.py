"""Every invariant that is checked during a run reports a violation when it is broken on purpose, and only then."""

from collections.abc import Iterable
from typing import Any

import pytest

from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS, NODES, PODS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.history.recording import Change
from kubesim.sim import Origin
from kubesim.testing.checks import Watching

SCHEDULER = Origin(0, "scheduler", ())
KUBECTL = Origin(0, "kubectl", ())


def stored(kind: str, name: str, revision: int, *, uid: str = "1", generation: int = 1, **fields: Any) -> Stored:
    namespace = {} if kind == "Node" else {"namespace": "default"}
    metadata = {"name": name, "uid": uid, "generation": generation, "resourceVersion": str(revision), **namespace}
    return Stored(revision, {"kind": kind, "metadata": metadata, **fields})


def pod(revision: int, node: str = "", *, name: str = "web-1", cpu: str = "1", phase: str = "", **more: Any) -> Stored:
    containers = [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]
    spec: Object = {"containers": containers, **({"nodeName": node} if node else {})}
    return stored("Pod", name, revision, spec=spec, status={"phase": phase}, **more)


def node(revision: int, cpu: str = "2", pods: str = "110") -> Stored:
    return stored("Node", "node-1", revision, uid="n", status={"allocatable": {"cpu": cpu, "pods": pods}})


def change(new: Stored, old: Stored | None = None, verb: str = "", resource: Resource = PODS) -> Change:
    return Change(5_000_000_000, verb or (ADDED if old is None else MODIFIED), resource, old, new)


def bound(revision: int, name: str, *, cpu: str = "1") -> list[Change]:
    """A Pod that appears and is bound."""
    waiting, placed = pod(revision, name=name, cpu=cpu), pod(revision + 1, "node-1", name=name, cpu=cpu)
    return [change(waiting), change(placed, waiting)]


def complaints(changes: Iterable[Change], by: Origin = KUBECTL) -> list[str]:
    watching = Watching(lambda _: by)
    for each in changes:
        watching.see(each)
    return [f"{found.about}: {found.text}" for found in watching.violations]


def test_a_pod_that_moves_to_another_node_is_found() -> None:
    before, after = pod(2, "node-1"), pod(3, "node-2")
    assert complaints([change(before), change(after, before)]) == [
        "Pod default/web-1: it was on node-1 and is now on node-2"
    ]


def test_a_pod_that_loses_its_node_is_found() -> None:
    before, after = pod(2, "node-1"), pod(3)
    assert complaints([change(before), change(after, before)]) == [
        "Pod default/web-1: it was on node-1 and is now on no node"
    ]


def test_another_pod_of_the_same_name_may_run_elsewhere() -> None:
    first, second = pod(2, "node-1"), pod(4, "node-2", uid="2")
    gone = pod(3, "node-1")
    assert complaints([change(first), change(gone, first, DELETED), change(second)]) == []


@pytest.mark.parametrize("later", [4, 5])
def test_a_revision_that_does_not_increase_is_found(later: int) -> None:
    first, second = pod(5), pod(later)
    assert complaints([change(first), change(second, first)]) == [f"Pod default/web-1: revision {later} came after 5"]


def test_an_older_revision_that_arrived_later_in_one_instant_is_found() -> None:
    newer, older = pod(9), pod(7)
    assert complaints([change(older, newer)]) == ["Pod default/web-1: revision 7 came after 9"]


def test_a_deletion_detected_by_a_relist_may_repeat_a_revision() -> None:
    """An object that was deleted while the watch was broken is reported with its last known state."""
    known = pod(5)
    assert complaints([change(known), change(known, known, DELETED)]) == []


def test_revision_order_is_checked_per_object() -> None:
    assert complaints([change(pod(9, name="a")), change(pod(7, name="b"))]) == []


def test_a_generation_that_decreases_is_found() -> None:
    before = stored("Deployment", "web", 2, generation=3)
    after = stored("Deployment", "web", 3, generation=2)
    assert complaints([change(before, resource=DEPLOYMENTS), change(after, before, resource=DEPLOYMENTS)]) == [
        "Deployment default/web: it was 3 and is now 2"
    ]


def test_a_uid_that_changes_without_a_deletion_is_found() -> None:
    assert complaints([change(pod(2)), change(pod(3, uid="2"))]) == ["Pod default/web-1: uid 2 took the place of 1"]


def test_a_binding_beyond_the_cpu_of_a_node_is_found() -> None:
    changes = [change(node(1), resource=NODES), *bound(2, "a"), *bound(4, "b"), *bound(6, "c")]
    assert complaints(changes, by=SCHEDULER) == [
        "Pod default/c: node-1 has 2000 milli-units of cpu, but 3000 are requested"
    ]


def test_a_binding_beyond_the_number_of_pods_is_found() -> None:
    changes = [change(node(1, pods="1"), resource=NODES), *bound(2, "a", cpu="0"), *bound(4, "b", cpu="0")]
    assert complaints(changes, by=SCHEDULER) == [
        "Pod default/b: node-1 has 1000 milli-units of pods, but 2000 are requested"
    ]


def test_only_bindings_by_the_scheduler_are_checked_against_capacity() -> None:
    """Setting spec.nodeName bypasses the scheduler. The kubelet then admits or rejects the Pod."""
    changes = [change(node(1), resource=NODES), *bound(2, "a", cpu="3")]
    assert complaints(changes, by=KUBECTL) == []


@pytest.mark.parametrize("verb", ["ended", "deleted"])
def test_a_terminal_pod_uses_no_capacity(verb: str) -> None:
    held = pod(3, "node-1", name="a", cpu="2")
    ended = pod(4, "node-1", name="a", cpu="2", phase="Succeeded")
    gone = change(ended, held) if verb == "ended" else change(pod(4, "node-1", name="a", cpu="2"), held, DELETED)
    changes = [change(node(1), resource=NODES), *bound(2, "a", cpu="2"), gone, *bound(5, "b", cpu="2")]
    assert complaints(changes, by=SCHEDULER) == []


def test_sidecars_and_pod_level_requests_use_capacity() -> None:
    sidecar = {"name": "s", "restartPolicy": "Always", "resources": {"requests": {"cpu": "2"}}}
    for fields in ({"initContainers": [sidecar]}, {"resources": {"requests": {"cpu": "3"}}}):
        large = Stored(2, with_fields(pod(2, "node-1").object, fields, "spec"))
        [text] = complaints([change(node(1), resource=NODES), change(large)], by=SCHEDULER)
        assert "3000 are requested" in text


def test_a_request_of_zero_fits_on_an_overcommitted_node() -> None:
    changes = [change(node(1), resource=NODES), *bound(2, "a", cpu="2"), change(node(4, cpu="1"), resource=NODES)]
    assert complaints([*changes, *bound(5, "b", cpu="0")], by=SCHEDULER) == []


def test_the_scheduler_need_not_know_a_pod_that_has_just_bypassed_it() -> None:
    changes = [change(node(1), resource=NODES), change(pod(2, "node-1", cpu="2")), *bound(3, "b")]
    for time_ns, has_gaps, count in ((0, False, 0), (1, False, 1), (1, True, 0)):
        origins = {2: KUBECTL, 4: Origin(time_ns, "scheduler", ())}
        watching = Watching(origins.get, has_gaps=lambda answer=has_gaps: answer)
        for each in changes:
            watching.see(each)
        assert len(watching.violations) == count


def test_a_restore_of_etcd_may_undo_changes() -> None:
    watching = Watching(lambda _: None, is_restored=lambda: True)
    newer = pod(5, "node-1", generation=2)
    for each in (change(newer), change(pod(3), newer), change(pod(2, uid="2"))):
        watching.see(each)
    assert watching.violations == []


def test_a_violation_names_the_time_the_rule_and_the_writer() -> None:
    watching = Watching(lambda _: None)
    before = pod(2, "node-1")
    watching.see(change(pod(3, "node-2"), before))
    assert [str(found) for found in watching.violations] == [
        "5.000 s: a Pod is never bound twice: Pod default/web-1: it was on node-1 and is now on node-2"
    ]
