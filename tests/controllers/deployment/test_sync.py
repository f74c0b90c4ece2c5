"""Single syncs and the event handlers of the Deployment controller."""

import pytest

from kubesim.api.errors import AlreadyExistsError, ForbiddenError, NotFoundError
from kubesim.controllers.deployment.controller import DeploymentController
from kubesim.controllers.deployment.revision import (
    DESIRED_REPLICAS,
    MAX_REPLICAS,
    ROLLBACK_TO,
    compute_hash,
    equal_ignore_hash,
)
from tests.controllers.harness import KEY, LABELS, Harness, ago, edit, make, pod, template, workload
from tests.decided import deciding

OWNER = make("Deployment")
REVISION = "deployment.kubernetes.io/revision"
RECREATE = {"strategy": {"type": "Recreate"}}
COMPLETE = {"observedGeneration": 1, "replicas": 4, "updatedReplicas": 4, "availableReplicas": 4}


def deployment(surge=1, unavailable=0, annotations=None, **spec):
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    defaults = {"replicas": 4, "strategy": strategy, "template": template("v9"), "progressDeadlineSeconds": 600}
    return workload("Deployment", metadata={"annotations": {REVISION: "9", **(annotations or {})}}, **(defaults | spec))


def replica_set(number, replicas=0, available=None, *, annotations=None, status=None, owner=OWNER, **options):
    """Builds the ReplicaSet of a revision. Revision 9 has the Deployment's template."""
    counts = {"replicas": replicas, "availableReplicas": replicas if available is None else available}
    status = {**counts, "observedGeneration": 1, "terminatingReplicas": 0, **(status or {})}
    metadata = {"annotations": {REVISION: str(number), **(annotations or {})}}
    pod_template = template(f"v{number}") | {"metadata": {"labels": {**LABELS, "pod-template-hash": "h"}}}
    options = {"owner": owner, "age": 100 - number, "metadata": metadata, "status": status, **options}
    return workload("ReplicaSet", f"v{number}", replicas=replicas, template=pod_template, **options)


def harness(sim, *objects):
    return Harness(sim, DeploymentController, *objects)


@pytest.mark.parametrize(
    ("owner", "objects", "scaled", "rule"),
    [
        (deployment(), [replica_set(1, 4), replica_set(9)], {"v9": 1}, "deployment.scale-up-new"),
        (deployment(), [replica_set(1, 4), replica_set(9, 1)], {"v1": 3}, "deployment.scale-down-old"),
        (deployment(), [replica_set(1, 4), replica_set(9, 1, 0)], {}, "deployment.rolling-update-waits"),
        (deployment(), [replica_set(1, 4, 3), replica_set(9, 1)], {"v1": 3}, "deployment.scale-down-unavailable"),
        (deployment(), [replica_set(1, 3, 4), replica_set(9, 2)], {}, "deployment.old-status-stale"),
        (
            deployment(),
            [replica_set(1, 0, 1), replica_set(2, 3), replica_set(9, 2)],
            {"v2": 2},
            "deployment.scale-down-old",
        ),
        (deployment(), [replica_set(9, 5)], {"v9": 4}, "deployment.scale"),
        (deployment(), [replica_set(9, 4, 3)], {}, "deployment.unavailable"),
        (deployment(), [replica_set(9, 4)], {}, "deployment.complete"),
        (deployment(), [replica_set(1, 2, annotations={DESIRED_REPLICAS: "2"})], {"v1": 4}, "deployment.scale"),
        (deployment(), [replica_set(9, 4, annotations={DESIRED_REPLICAS: "2"})], {}, "deployment.scaling-unresolved"),
        (deployment(), [replica_set(9, 4, annotations={DESIRED_REPLICAS: "-2"})], {}, "deployment.complete"),
        (deployment(paused=True), [replica_set(1, 4)], {}, "deployment.paused"),
        (deployment(deleted=True), [replica_set(9, 1)], {}, "deployment.being-deleted"),
        (deployment(**RECREATE), [replica_set(1, 1), replica_set(9)], {"v1": 0}, "deployment.recreate-scale-down"),
        (
            deployment(**RECREATE),
            [replica_set(1, status={"replicas": 1}), replica_set(9)],
            {},
            "deployment.recreate-waits",
        ),
        (
            deployment(**RECREATE),
            [replica_set(1), replica_set(9), pod("a", replica_set(1), deleted=True)],
            {},
            "deployment.recreate-waits",
        ),
        (
            deployment(**RECREATE),
            [replica_set(1), replica_set(9), pod("a", replica_set(1), phase="Failed")],
            {"v9": 4},
            "deployment.unavailable",
        ),
    ],
)
async def test_a_sync_takes_one_step(sim, owner, objects, scaled, rule):
    test = harness(sim, owner, *objects)
    await test.sync()
    assert {each["metadata"]["name"]: each["spec"]["replicas"] for each in test.sent("update")} == scaled
    assert (test.sent("create"), test.error) == ([], None)
    deciding(sim, f"Deployment {KEY}", rule)


@pytest.mark.parametrize(
    ("spec", "oldest", "deleted"),
    [
        ({"status": COMPLETE}, replica_set(1), "v1 v2"),
        ({"status": COMPLETE, "revisionHistoryLimit": 4}, replica_set(1), ""),
        ({"status": COMPLETE}, replica_set(1, deleted=True), "v2"),
        ({"status": COMPLETE}, replica_set(1, status={"replicas": 1}), "v2"),
        ({"status": COMPLETE}, replica_set(1, status={"observedGeneration": 0}), "v2"),
        ({"status": COMPLETE}, replica_set(1, annotations={REVISION: "5"}), "v2 v3"),
        ({}, replica_set(1), ""),
        ({"paused": True}, replica_set(1), "v1 v2"),
        ({"paused": True, "annotations": {ROLLBACK_TO: "1"}}, replica_set(1), ""),
    ],
)
async def test_empty_replica_sets_beyond_the_limit_are_deleted_after_a_rollout(sim, spec, oldest, deleted):
    test = harness(
        sim, deployment(**({"revisionHistoryLimit": 1} | spec)), oldest, *map(replica_set, (2, 3)), replica_set(9, 4)
    )
    test.errors["delete"] = NotFoundError("gone")
    await test.sync()
    assert (test.names("delete"), test.error) == (deleted.split(), None)


@pytest.mark.parametrize(
    ("number", "old", "image", "event"),
    [
        ("1", (1, 2), "v1", 'Normal DeploymentRollback: Rolled back deployment "web" to revision 1'),
        ("0", (1, 2), "v2", 'Normal DeploymentRollback: Rolled back deployment "web" to revision 2'),
        ("0", (), "v9", "Warning DeploymentRollbackRevisionNotFound: Unable to find last revision."),
        ("5", (1,), "v9", "Warning DeploymentRollbackRevisionNotFound: Unable to find the revision to rollback to."),
        ("9", (1,), "v9", "Warning DeploymentRollbackTemplateUnchanged: The rollback revision contains the same"),
    ],
)
async def test_the_rollback_annotation_restores_a_revision(sim, number, old, image, event):
    sets = [replica_set(each, annotations={"cause": f"v{each}"}) for each in (*old, 9)]
    test = harness(sim, deployment(annotations={ROLLBACK_TO: number, "cause": "v9"}), *sets)
    await test.sync()
    (updated,) = test.sent("update")
    assert updated["spec"]["template"] == template(image)
    assert updated["metadata"]["annotations"] == {REVISION: "9", "cause": image}
    assert [each[: len(event)] for each in test.events] == [event]
    deciding(sim, f"Deployment {KEY}", "deployment.rollback-requested", is_restored=image != "v9")


def sized(number, replicas, desired, maximum, available=None):
    return replica_set(
        number, replicas, available, annotations={DESIRED_REPLICAS: str(desired), MAX_REPLICAS: str(maximum)}
    )


@pytest.mark.parametrize(
    ("owner", "sets", "scaled"),
    [
        (deployment(3, replicas=15), [sized(1, 8, 10, 13), sized(9, 5, 10, 13)], {"v1": 11, "v9": 7}),
        (deployment(3, replicas=5), [sized(1, 8, 10, 13), sized(9, 5, 10, 13, 0)], {"v1": 5, "v9": 3}),
        (deployment(0, 1, replicas=5), [sized(1, 2, 4, 4), sized(9, 2, 4, 4)], {"v9": 3, "v1": 2}),
        (deployment(0, 1, replicas=3), [sized(1, 2, 4, 4), sized(9, 2, 4, 4)], {"v1": 1, "v9": 2}),
        (
            deployment(0, 1, replicas=8),
            [sized(1, 2, 6, 6), sized(2, 2, 6, 6), sized(3, 2, 6, 6), replica_set(9)],
            {"v3": 3, "v2": 3, "v1": 2},
        ),
        (deployment(0, 1, replicas=4), [sized(1, 3, 6, 12), sized(2, 3, 6, 12)], {"v1": 1, "v2": 3}),
        (deployment(replicas=0), [sized(1, 2, 4, 5), sized(9, 3, 4, 5)], {"v9": 0, "v1": 0}),
        (
            deployment(0, 1, replicas=8, status={"replicas": 4}),
            [sized(1, 3, 4, 0), sized(9, 1, 4, 0)],
            {"v1": 6, "v9": 2},
        ),
        (deployment(0, 1, replicas=8), [sized(1, 3, 4, 0), sized(9, 1, 4, 0)], {"v1": 7, "v9": 1}),
        (deployment(paused=True), [sized(1, 3, 4, 5), sized(9, 2, 4, 5)], {}),
        (deployment(paused=True), [sized(1, 1, 4, 5), sized(9, 4, 4, 5)], {"v1": 0}),
        (deployment(paused=True), [replica_set(1), replica_set(2)], {"v2": 4}),
        (deployment(paused=True), [replica_set(9, age=500), replica_set(2)], {"v9": 4}),
        (deployment(paused=True), [], {}),
        (deployment(**RECREATE), [sized(1, 1, 2, 2), sized(9, 1, 2, 2)], {}),
        (deployment(), [sized(1, 0, 2, 3), sized(2, 4, 4, 5), sized(9, 1, 4, 5)], {"v2": 3}),
        (deployment(), [replica_set(1, 4), replica_set(9, 2, 0)], {}),
        (deployment(1, 1), [replica_set(1, 2, 0), replica_set(2, 3, 1), replica_set(9)], {"v1": 0}),
        (deployment(1, 1), [replica_set(1, 1, 0), replica_set(2, 4, 1), replica_set(9)], {"v1": 0, "v2": 3}),
    ],
)
async def test_replicas_are_divided_among_the_replica_sets(sim, owner, sets, scaled):
    test = harness(sim, owner, *sets)
    assert (await test.sync())[-1] == "status"
    assert [(each["metadata"]["name"], each["spec"]["replicas"]) for each in test.sent("update")] == list(
        scaled.items()
    )
    for each in test.sent("update"):
        assert each["metadata"]["annotations"][DESIRED_REPLICAS] == str(owner["spec"]["replicas"])
    before = {each["metadata"]["name"]: each["spec"]["replicas"] for each in sets}
    resized = [(name, before[name], after) for name, after in scaled.items() if after != before[name]]
    assert test.events == [
        f"Normal ScalingReplicaSet: Scaled {'up' if new > old else 'down'} replica set {name} from {old} to {new}"
        for name, old, new in resized
    ]


def progressing(reason):
    times = {"lastUpdateTime": ago(5), "lastTransitionTime": ago(5)}
    return {"conditions": [{"type": "Progressing", "status": "True", "reason": reason, **times}]}


@pytest.mark.parametrize(
    ("spec", "sets", "reason"),
    [
        ({}, [], "NewReplicaSetCreated"),
        ({"progressDeadlineSeconds": 2**31 - 1}, [], None),
        ({"progressDeadlineSeconds": None, "paused": True}, [], None),
        ({}, [replica_set(9, 4, 0, status={"replicas": 0})], "FoundNewReplicaSet"),
        ({"paused": True}, [], "DeploymentPaused"),
        ({"paused": True, "status": progressing("ProgressDeadlineExceeded")}, [], "ProgressDeadlineExceeded"),
        ({"status": progressing("DeploymentPaused")}, [], "DeploymentResumed"),
        ({"status": progressing("Earlier")}, [replica_set(9, 4, 0)], "ReplicaSetUpdated"),
        ({"status": progressing("Earlier")}, [replica_set(9, 4)], "NewReplicaSetAvailable"),
        ({"status": progressing("NewReplicaSetAvailable")}, [replica_set(9, 4, 0)], "NewReplicaSetAvailable"),
        ({"status": progressing("Earlier"), "deleted": True}, [replica_set(9, 4)], "Earlier"),
    ],
)
async def test_the_progressing_condition_follows_the_rollout(sim, spec, sets, reason):
    test = harness(sim, deployment(**spec), *sets)
    await test.sync()
    assert {each["type"]: each["reason"] for each in test.status["conditions"]}.get("Progressing") == reason


@pytest.mark.parametrize("spec", [{}, {"paused": True}, {"deleted": True}, RECREATE])
async def test_an_old_replica_set_with_the_current_template_gets_the_next_revision(sim, spec):
    owner = deployment(template=template("v1"), status={"collisionCount": 2}, minReadySeconds=5, **spec)
    test = harness(sim, owner, replica_set(1, 4), replica_set(9))
    await test.sync()
    (updated,) = test.sent("update")
    assert updated["metadata"]["annotations"] == {REVISION: "10", "deployment.kubernetes.io/revision-history": "1"}
    assert (updated["spec"]["minReadySeconds"], test.status["collisionCount"]) == (5, 2)
    deciding(sim, f"Deployment {KEY}", "deployment.revision.rollback", previous=1, revision=10)


async def test_an_empty_selector_is_only_reported(sim):
    test = harness(sim, deployment(selector={}))
    assert (await test.sync(), test.reasons) == (["status"], ["Warning SelectingAll"])
    assert test.status == {"observedGeneration": 1}
    test.deliver()
    assert test.put(replica_set(1, owner=None)) == {}


async def test_a_long_name_is_shortened_to_fit_the_hash(sim):
    test = harness(sim, edit(deployment(), name="w" * 253))
    await test.sync("default/" + "w" * 253)
    (created,) = test.sent("create")
    assert len(created["metadata"]["name"]) == 253
    assert created["metadata"]["name"].endswith("w-" + created["metadata"]["labels"]["pod-template-hash"])


async def test_a_new_replica_set_selects_only_its_own_revision(sim):
    test = harness(sim, deployment(progressDeadlineSeconds=None, **RECREATE))
    await test.sync()
    spec = test.sent("create")[0]["spec"]
    labels = {**LABELS, "pod-template-hash": compute_hash(template("v9"), None)}
    assert (spec["replicas"], spec["selector"], spec["template"]["metadata"]) == (
        4,
        {"matchLabels": labels},
        {"labels": labels},
    )
    assert "Progressing" not in str(test.sent("status"))


@pytest.mark.parametrize(
    ("existing", "collisions"), [(replica_set(9), None), (replica_set(8), 1), (replica_set(9, owner=None), 1)]
)
async def test_only_a_foreign_replica_set_of_the_same_name_is_a_collision(sim, existing, collisions):
    test = harness(sim, deployment())
    test.store(edit(existing, name=f"web-{compute_hash(template('v9'), None)}"))
    test.errors["create"] = AlreadyExistsError("exists")
    await test.sync()
    assert (test.status.get("collisionCount"), test.error is None) == (collisions, collisions is None)


async def test_a_failed_creation_is_reported_and_retried_unless_the_namespace_is_terminating(sim):
    test = harness(sim, deployment())
    test.errors = {"create": ForbiddenError("no"), "status": ForbiddenError("no status")}
    await test.sync()
    assert (test.reasons, str(test.error)) == (["Warning ReplicaSetCreateError"], "no")
    test.errors = {"create": ForbiddenError("no", {"causes": [{"reason": "NamespaceTerminating"}]})}
    assert (len(await test.sync()), test.events, test.error) == (1, [], None)


@pytest.mark.parametrize(
    ("status", "count"),
    [
        ({"terminatingReplicas": 2}, 3),
        ({"terminatingReplicas": None}, None),
        ({"terminatingReplicas": None, "observedGeneration": 0}, 1),
    ],
)
async def test_the_terminating_count_is_unknown_if_a_synced_replica_set_has_none(sim, status, count):
    test = harness(
        sim, deployment(), replica_set(1, status=status), replica_set(9, 4, status={"terminatingReplicas": 1})
    )
    await test.sync()
    assert test.status.get("terminatingReplicas") == count


@pytest.mark.parametrize(("seconds", "requeues"), [(100, {501}), (599, {2}), (600, {"backoff"}), (601, set())])
async def test_a_stuck_rollout_is_synced_again_just_after_its_deadline(sim, seconds, requeues):
    times = {"lastUpdateTime": ago(seconds), "lastTransitionTime": ago(seconds)}
    progressing = {"type": "Progressing", "status": "True", "reason": "ReplicaSetUpdated", **times}
    status = {"replicas": 4, "updatedReplicas": 4, "conditions": [progressing]}
    test = harness(sim, deployment(status=status), replica_set(9, 4, 0))
    await test.sync()
    assert test.requeues == set()  # The status update triggers the next sync.
    test.deliver()
    assert (await test.sync(), test.requeues) == ([], requeues)


@pytest.mark.parametrize(
    ("first", "second", "is_equal"),
    [
        ({"resources": {"limits": {"memory": "1Gi"}}}, {"resources": {"limits": {"memory": "1073741824"}}}, True),
        ({"resources": {"limits": {"memory": "1Gi"}}}, {"resources": {"limits": {"memory": "1G"}}}, False),
        ({"nodeSelector": {"size": "1k"}}, {"nodeSelector": {"size": "1000"}}, False),
        ({"nodeSelector": {"limits": "a"}}, {"nodeSelector": {"limits": "b"}}, False),
        ({"tolerations": [{}]}, {"tolerations": [{}, {}]}, False),
        ({}, {"hostname": "a"}, False),
    ],
)
def test_templates_compare_quantities_by_their_amount(first, second, is_equal):
    assert equal_ignore_hash(template(**first), template(**second)) == is_equal


ORPHAN = replica_set(1, owner=None)
POD = pod("a", replica_set(1))


@pytest.mark.parametrize(
    ("before", "after", "is_synced"),
    [
        ([], replica_set(1), True),
        ([], ORPHAN, True),
        ([], replica_set(1, owner=make("Job")), False),
        ([], edit(ORPHAN, labels={}), False),
        ([], replica_set(1, owner=None, deleted=True), False),
        ([replica_set(1)], replica_set(1), True),
        ([replica_set(1)], edit(ORPHAN, labels={}), True),
        ([edit(ORPHAN, labels={})], ORPHAN, True),
        ([replica_set(1, owner=make("Job"))], ORPHAN, True),
        ([ORPHAN], ORPHAN, False),
        ([replica_set(1)], None, True),
        ([replica_set(1), POD], None, False),
        ([deployment(**RECREATE), replica_set(1), POD], None, True),
        ([deployment(**RECREATE), replica_set(1), pod("b", replica_set(1)), POD], None, True),
    ],
)
async def test_an_event_syncs_the_deployment_that_it_affects(sim, before, after, is_synced):
    test = harness(sim, deployment(), *before)
    assert (test.put(after) if after else test.remove(before[-1])) == ({KEY: {0}} if is_synced else {})


@pytest.mark.parametrize(("labels", "delays"), [({}, {}), (LABELS, {KEY: {0}})])
async def test_an_orphan_enqueues_a_deployment_only_if_it_has_labels(sim, labels, delays):
    selector = {"matchExpressions": [{"key": "canary", "operator": "DoesNotExist"}]}
    test = harness(sim, deployment(selector=selector))
    assert test.put(edit(replica_set(1, owner=None), labels=labels)) == delays


async def test_unavailable_pods_long_after_a_rollout_cause_no_further_syncs(sim):
    finished = {"type": "Progressing", "status": "True", "reason": "NewReplicaSetAvailable", "lastUpdateTime": ago(700)}
    test = harness(sim, deployment(status=COMPLETE | {"conditions": [finished]}), replica_set(9, 4, 3))
    await test.sync()
    test.deliver()
    assert (await test.sync(), test.requeues) == ([], set())


@pytest.mark.parametrize(("available", "reason"), [(0, "ProgressDeadlineExceeded"), (1, "ReplicaSetUpdated")])
async def test_conditions_that_a_client_wrote_need_no_timestamps(sim, available, reason):
    status = {"replicas": 4, "updatedReplicas": 4, "conditions": [{"type": "Progressing", "status": "True"}]}
    failure = {"conditions": [{"type": "ReplicaFailure", "status": "True"}]}
    test = harness(sim, deployment(status=status), replica_set(9, 4, available, status=failure))
    await test.sync()
    _, progressing, copied = test.status["conditions"]
    assert progressing["reason"] == reason
    assert progressing["lastTransitionTime"] != ""
    assert copied["lastTransitionTime"] is None
    test.deliver()
    assert await test.sync() == []
