"""The event handlers and the Pod requests that the ReplicaSet, StatefulSet and DaemonSet controllers share."""

import pytest

from kubesim.api.errors import ConflictError, ForbiddenError, InvalidError, NotFoundError
from kubesim.api.meta import owner_reference
from kubesim.controllers.controller import StaleCacheError
from kubesim.controllers.cron_job import CronJobController
from kubesim.controllers.daemon_set.controller import DaemonSetController
from kubesim.controllers.deployment.controller import DeploymentController
from kubesim.controllers.job.controller import JobController
from kubesim.controllers.replica_set import ReplicaSetController
from kubesim.controllers.stateful_set.controller import StatefulSetController
from kubesim.controllers.ttl_after_finished import TTLAfterFinishedController
from tests.controllers.harness import KEY, LABELS, Harness, edit, make, pod, template, workload
from tests.decided import deciding

SET = workload("ReplicaSet")
SET_NAME = f"ReplicaSet {KEY}"
OTHER = workload("ReplicaSet", "db", selector={"matchLabels": {"app": "db"}})
TERMINATING = ForbiddenError("no", {"causes": [{"reason": "NamespaceTerminating"}]})


def harness(sim, replicas, *objects, **spec):
    return Harness(sim, ReplicaSetController, workload("ReplicaSet", replicas=replicas, **spec), *objects)


@pytest.mark.parametrize(
    ("before", "after", "synced"),
    [
        (None, pod("a", SET), "web"),
        (None, pod("a", SET, deleted=True), "web"),
        (None, pod("a"), "web"),
        (None, pod("a", deleted=True), ""),
        (None, pod("a", labels={"app": "x"}), ""),
        (None, pod("a", edit(SET, uid="earlier")), ""),
        (pod("a", SET), pod("a", SET), "web"),
        (pod("a", SET), pod("a", OTHER), "web db"),
        (pod("a", SET), pod("a", labels={"app": "x"}), "web"),
        (pod("a", SET), pod("a", SET, deleted=True), "web"),
        (pod("a", OTHER), pod("a"), "db web"),
        (pod("a", SET), pod("a", edit(SET, uid="earlier")), "web"),
        (pod("a", SET), pod("a", edit(SET, name="other")), "web"),
        (pod("a"), pod("a"), ""),
        (pod("a"), pod("a", labels={"app": "db"}), "db"),
        (pod("a", SET), None, "web"),
        (pod("a"), None, ""),
        (SET, SET, "web"),
        (OTHER, None, "db"),
    ],
)
async def test_an_event_syncs_the_owners_that_it_affects(sim, before, after, synced):
    test = harness(sim, 1, OTHER, *filter(None, [before]))
    assert (test.put(after) if after else test.remove(before)) == {f"default/{name}": {0} for name in synced.split()}


@pytest.mark.parametrize(
    ("controller", "delay"), [(ReplicaSetController, 10), (StatefulSetController, 10), (DaemonSetController, 11)]
)
async def test_a_pod_that_becomes_ready_syncs_its_owner_again_after_min_ready_seconds(sim, controller, delay):
    owner = workload(controller.resource.kind, minReadySeconds=10)
    test = Harness(sim, controller, owner, pod("a", owner, ready=None))
    unready = {"conditions": [{"type": "Ready", "status": "False"}]}
    assert test.put(pod("a", owner, ready=None, status=unready)) == {KEY: {0}}
    assert test.put(pod("a", owner)) == {KEY: {0, delay}}
    assert test.put(pod("a", owner)) == {KEY: {0}}
    assert test.put(owner) == {KEY: {0}}


@pytest.mark.parametrize("is_graceful", [False, True])
async def test_no_pod_is_deleted_until_the_previous_deletion_is_observed(sim, is_graceful):
    victim = pod("a", SET, ready=None)
    test = harness(sim, 1, victim, pod("b", SET))
    assert await test.sync() == ["delete Pod a", "status"]
    test.put(victim, workload("ReplicaSet", replicas=0))
    assert await test.sync() == ["status"]
    deciding(sim, SET_NAME, "replicaset.expectations", pending=1)
    if is_graceful:
        test.put(pod("a", SET, deleted=True))
    else:
        test.remove(victim)
    assert await test.sync() == ["delete Pod b", "status"]


async def test_no_pod_is_created_until_the_previous_creation_is_observed(sim):
    test = harness(sim, 1)
    await test.sync()
    del test.live["Pod", "default/web-1"]  # The watch missed this Pod.
    test.deliver()
    assert await test.sync() == []
    test.put(pod("a", SET, phase="Failed"))
    assert await test.sync() == ["create Pod web-"]


async def test_a_deleted_owner_leaves_no_expectations_behind(sim):
    test = harness(sim, 1)
    await test.sync()
    del test.live["Pod", "default/web-1"]
    test.put(workload("ReplicaSet", replicas=1, metadata={"uid": "second"}))
    assert await test.sync() == ["create Pod web-", "status"]


@pytest.mark.parametrize(
    ("replicas", "request_", "error", "requests", "reasons", "failure"),
    [
        (9, "create", ForbiddenError("no"), 1, ["Warning FailedCreate"], "FailedCreate: no"),
        (9, "create", TERMINATING, 7, [], None),
        (0, "delete", ForbiddenError("no"), 2, ["Warning FailedDelete"] * 2, "FailedDelete: unable to delete pods: no"),
        (0, "delete", NotFoundError("gone"), 2, [], None),
    ],
)
async def test_a_failed_request_is_reported_and_retried(sim, replicas, request_, error, requests, reasons, failure):
    test = harness(sim, replicas, pod("a", SET), pod("b", SET))
    test.errors[request_] = error
    await test.sync()
    assert (len(test.sent(request_)), test.reasons) == (requests, reasons)
    conditions = [f"{each['reason']}: {each['message']}" for each in test.status.get("conditions", ())]
    assert conditions == ([failure] if failure else [])
    assert (test.error is None) == (failure is None)
    test.deliver()
    await test.sync()
    assert test.sent("status") == []  # The condition keeps its first message and time.
    assert len(test.sent(request_)) == (0 if error is TERMINATING else requests)


async def test_a_pod_is_built_from_the_template_unless_that_has_no_labels(sim):
    metadata = {"labels": LABELS, "annotations": {"a": "b"}, "finalizers": ["c/d"]}
    test = harness(sim, 1, template=template() | {"metadata": {**metadata, "name": "ignored"}})
    await test.sync()
    assert test.bodies[0]["metadata"] == {**metadata, "generateName": "web-", "ownerReferences": [owner_reference(SET)]}
    test = harness(sim, 1, template=template() | {"metadata": {}})
    assert await test.sync() == ["status"]
    assert (str(test.error), test.events) == ("unable to create pods, no labels", [])


async def test_only_pods_that_name_the_owner_exactly_and_match_are_counted(sim):
    foreign = (
        pod("a", SET, metadata={"namespace": "other"}),
        pod("b", edit(SET, name="other")),
        pod("c", SET, deleted=True, labels={"app": "x"}),
        pod("d", phase="Failed"),
    )
    test = harness(sim, 1, *foreign, pod("own", SET), pod("terminating", SET, deleted=True))
    assert await test.sync() == ["status"]
    assert (test.status["replicas"], test.status["terminatingReplicas"]) == (1, 1)


async def test_a_scale_down_counts_the_pods_that_a_sibling_selects_without_owning_them(sim):
    deployment = make("Deployment")
    selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["db"]}]}
    sibling = workload("ReplicaSet", "db", owner=deployment, selector=selector)
    selected = pod("selected", make("Job"), node="n2", labels={"app": "db"})
    unrelated = pod("unrelated", make("Job"), labels={"app": "x"})
    test = harness(sim, 1, sibling, pod("a", SET), pod("b", SET, node="n2"), selected, unrelated, owner=deployment)
    assert await test.sync() == ["delete Pod b", "status"]


@pytest.mark.parametrize("live", [edit(SET, uid="second"), workload("ReplicaSet", deleted=True)])
async def test_an_owner_that_is_only_in_the_cache_adopts_nothing(sim, live):
    test = harness(sim, 1, pod("a"))
    test.store(live)
    assert await test.sync() == []
    assert test.error is not None


@pytest.mark.parametrize(
    ("name", "error", "fails"),
    [
        ("a", ForbiddenError("no"), True),
        ("a", InvalidError("replaced"), False),
        ("a", NotFoundError("gone"), False),
        ("b", ForbiddenError("no"), True),
        ("b", NotFoundError("gone"), False),
    ],
)
async def test_a_failed_patch_does_not_prevent_other_adoptions(sim, name, error, fails):
    test = harness(sim, 2, pod("a", SET, labels={"app": "x"}), pod("b"), pod("c"))
    test.errors[f"patch Pod {name}"] = error
    await test.sync()
    assert (test.names("patch"), test.error is not None) == (["a", "b", "c"], fails)
    assert [body["metadata"]["uid"] for body in test.sent("patch")] == ["Pod-a", "Pod-b", "Pod-c"]


@pytest.mark.parametrize("pods", [(), (pod("a"),)], ids=["creation", "adoption"])
async def test_a_sync_waits_until_the_cache_has_its_own_pod_writes(sim, pods):
    test = harness(sim, 1, *pods)
    await test.sync()
    test.controller.sets.revision = test.revision
    assert (await test.sync(), type(test.error)) == ([], StaleCacheError)


@pytest.mark.parametrize(
    "controller",
    [
        ReplicaSetController,
        StatefulSetController,
        DaemonSetController,
        DeploymentController,
        JobController,
        CronJobController,
        TTLAfterFinishedController,
    ],
)
async def test_a_sync_of_a_deleted_object_does_nothing(sim, controller):
    test = Harness(sim, controller)
    assert (await test.sync(), test.error, test.requeues) == ([], None, set())


async def test_a_pod_that_loses_its_owner_while_it_terminates_fulfills_the_expectation(sim):
    test = harness(sim, 0, pod("a", SET))
    await test.sync()
    test.put(pod("a", deleted=True), pod("b", SET))
    await test.sync()
    assert test.names("delete") == ["b"]


async def test_a_pod_that_stops_matching_is_released_wherever_it_is_in_the_cache(sim):
    test = harness(sim, 2, pod("a", SET), pod("b", SET, labels={"app": "x"}), pod("c", SET))
    assert await test.sync() == ["patch Pod b", "status"]
    assert test.bodies[0]["metadata"].keys() == {"uid", "ownerReferences"}


async def test_the_status_counts_labeled_ready_and_available_pods(sim):
    unready = pod("a", SET, ready=None, status={"conditions": [{"type": "Ready", "status": "False"}]})
    ready = [pod(f"ready-{seconds}", SET, ready=seconds, labels={"tier": "x"}) for seconds in (3, 9, 5, 10)]
    labeled = template() | {"metadata": {"labels": {**LABELS, "tier": "x"}}}
    test = harness(sim, 6, unready, pod("b", SET), *ready, minReadySeconds=10, template=labeled)
    await test.sync()
    counts = {"replicas": 6, "fullyLabeledReplicas": 4, "readyReplicas": 5, "availableReplicas": 2}
    assert (test.status, test.requeues) == ({**counts, "terminatingReplicas": 0, "observedGeneration": 1}, {1})
    deciding(sim, SET_NAME, "replicaset.availability.not-ready", ready=5)
    test.put(pod("a", SET))
    await test.sync()
    deciding(sim, SET_NAME, "replicaset.availability.min-ready-seconds", available=3)


async def test_a_status_update_is_retried_once(sim):
    test = harness(sim, 1, pod("a", SET, ready=3), minReadySeconds=10)
    test.errors["status"] = ConflictError("stale")
    assert (await test.sync(), type(test.error)) == (["status", "status"], ConflictError)
    assert test.requeues == set()  # As upstream, a failed sync schedules no check of minReadySeconds; its retry does.
