"""Single syncs of the StatefulSet controller."""

import pytest

from kubesim.api.errors import AlreadyExistsError, ConflictError, ForbiddenError, NotFoundError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import STATEFUL_SETS
from kubesim.controllers.controller import StaleCacheError
from kubesim.controllers.controller_history import get_patch, revision_hash
from kubesim.controllers.stateful_set.controller import StatefulSetController
from kubesim.controllers.stateful_set.pods import get_ordinal
from tests.controllers.harness import KEY, LABELS, Harness, edit, make, pod, template, workload
from tests.decided import deciding

SET = workload("StatefulSet")
PARALLEL = {"podManagementPolicy": "Parallel"}
CLAIMS = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}]}
VOLUME = {"name": "data", "persistentVolumeClaim": {"claimName": "data-web-0"}}
PVC = "PersistentVolumeClaim"
# The state of a Pod, by the letter that the tables use. "-" is a missing Pod.
STATES = {
    "R": {},
    "u": {"ready": None},
    "y": {"ready": 3},
    "P": {"phase": "Pending"},
    "F": {"phase": "Failed"},
    "S": {"phase": "Succeeded"},
    "T": {"deleted": True},
    "X": {"deleted": True, "phase": "Failed"},
    "O": {"revision": "old"},
    "o": {"revision": "old", "ready": None},
    "t": {"revision": "old", "deleted": True},
}


def stateful_set(replicas=3, **spec):
    defaults = {"updateStrategy": partition(0), "status": {"currentRevision": "old"}, "serviceName": "svc"}
    return workload("StatefulSet", replicas=replicas, **(defaults | spec))


def partition(number):
    return {"type": "RollingUpdate", "rollingUpdate": {"partition": number}}


def at_most(limit, **fields):
    return {"updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": limit, **fields}}}


def revision(name, number, image, owner=SET, **options):
    data = get_patch(workload("StatefulSet", template=template(image)))
    return make("ControllerRevision", name, owner=owner, data=data, revision=number, **options)


def member(ordinal, revision="new", **options):
    labels = {"controller-revision-hash": revision, "statefulset.kubernetes.io/pod-name": f"web-{ordinal}"}
    return pod(f"web-{ordinal}", SET, labels=labels, **options)


def harness(sim, owner, states="", *objects):
    pods = [member(ordinal, **STATES[state]) for ordinal, state in enumerate(states) if state != "-"]
    return Harness(
        sim, StatefulSetController, owner, revision("old", 1, "v0"), revision("new", 2, "v1"), *pods, *objects
    )


@pytest.mark.parametrize(
    ("spec", "states", "created", "deleted", "rule"),
    [
        ({}, "", "0", "", "create-pod"),
        ({}, "R", "1", "", "create-pod"),
        ({}, "R-R", "1", "", "create-pod"),
        ({}, "u", "", "", "ordered-ready"),
        ({}, "P", "", "", "ordered-ready"),
        ({}, "T", "", "", "pod-terminating"),
        ({}, "RRR", "", "", "in-sync"),
        ({}, "RF", "", "1", "replace-terminated"),
        ({}, "SFR", "", "0", "replace-terminated"),
        ({}, "X", "", "", "pod-terminating"),
        ({}, "uF", "", "", "ordered-ready"),
        ({"minReadySeconds": 4}, "y", "", "", "min-ready-seconds"),
        ({"minReadySeconds": 3}, "y", "1", "", "create-pod"),
        ({"deleted": True}, "F", "", "", "being-deleted"),
        ({"ordinals": {"start": 1}}, "RRR", "3", "", "create-pod"),
        ({"ordinals": {"start": 1}}, "RRRR", "", "0", "scale-down"),
        (PARALLEL, "", "012", "", "create-pod"),
        (PARALLEL, "u-F", "1", "2", "replace-terminated"),
        (PARALLEL, "TRR", "", "", "pod-terminating"),
        (PARALLEL, "uRR", "", "", "unavailable"),
        # Scaling down.
        ({}, "RRRRR", "", "4", "scale-down"),
        ({}, "RRRRT", "", "", "pod-terminating"),
        ({}, "RuRRR", "", "", "ordered-ready"),
        ({}, "RRRRu", "", "4", "scale-down"),
        ({}, "RRRuR", "", "4", "scale-down"),
        ({}, "RRRuu", "", "", "ordered-ready"),
        ({}, "RRRTu", "", "", "pod-terminating"),
        ({}, "OOOR", "", "3", "scale-down"),
        (PARALLEL, "uRRuuT", "", "43", "scale-down"),
        # Updating.
        ({}, "OOO", "", "2", "update-pod"),
        ({}, "OOR", "", "1", "update-pod"),
        ({}, "OOu", "", "", "ordered-ready"),
        ({}, "OOo", "", "", "broken-pod-blocks-update"),
        ({}, "OO-", "2", "", "create-pod"),
        ({"updateStrategy": partition(1)}, "OOR", "", "1", "update-pod"),
        ({"updateStrategy": partition(1)}, "ORR", "", "", "partition"),
        ({"updateStrategy": partition(1)}, "oOO", "", "", "ordered-ready"),
        ({"updateStrategy": partition(1), "ordinals": {"start": 1}}, "-ORR", "", "", "partition"),
        ({"updateStrategy": {"type": "RollingUpdate"}}, "ORR", "", "0", "update-pod"),
        ({"updateStrategy": {"type": "OnDelete"}}, "OOO", "", "", "on-delete"),
        ({"updateStrategy": {"type": "OnDelete"}}, "oOO", "", "", "on-delete"),
        (PARALLEL, "ooo", "", "210", "update-unavailable-pod"),
        (PARALLEL, "oOO", "", "0", "update-unavailable-pod"),
        (PARALLEL, "uOO", "", "", "update-waits"),
        (PARALLEL, "-OO", "0", "", "create-pod"),
        (PARALLEL | {"minReadySeconds": 4}, "yOO", "", "", "min-ready-seconds"),
        (PARALLEL | {"updateStrategy": partition(1)}, "oOO", "", "", "update-waits"),
        (PARALLEL | {"updateStrategy": partition(1)}, "ORu", "", "", "unavailable"),
        (PARALLEL, "OOu", "", "", "update-waits"),
        (PARALLEL, "OOt", "", "", "pod-terminating"),
        (PARALLEL, "OOT", "", "", "pod-terminating"),
        (PARALLEL, "OO-", "2", "", "create-pod"),
        (PARALLEL, "OOOR", "", "32", "update-pod"),
        # maxUnavailable.
        (at_most(2), "OOO", "", "21", "update-pod"),
        (at_most(2), "OuR", "", "", "ordered-ready"),
        (at_most(2), "O--", "1", "", "create-pod"),
        (at_most(9, partition=1), "OOO", "", "21", "update-pod"),
        (at_most("99%"), "OOO", "", "21", "update-pod"),
        (at_most("1%"), "OOO", "", "2", "update-pod"),
        (PARALLEL | at_most(2), "OOu", "", "1", "update-pod"),
        (PARALLEL | at_most(2), "oOO", "", "02", "update-pod"),
        (PARALLEL | at_most(2), "OO-", "2", "1", "update-pod"),
        (PARALLEL | at_most(2), "Ouu", "", "", "update-waits"),
        (PARALLEL | at_most(2), "Out", "", "", "pod-terminating"),
    ],
)
async def test_a_sync_creates_and_deletes_pods_in_order(sim, spec, states, created, deleted, rule):
    test = harness(sim, stateful_set(**spec), states)
    await test.sync()
    assert test.error is None
    assert test.names("create") == [f"web-{ordinal}" for ordinal in created]
    assert test.names("delete") == [f"web-{ordinal}" for ordinal in deleted]
    assert test.names("update") == []
    deciding(sim, f"StatefulSet {KEY}", f"statefulset.{rule}")


@pytest.mark.parametrize(
    ("spec", "images"),
    [
        ({}, "v1 v1 v1"),
        ({"updateStrategy": partition(2)}, "v0 v0 v1"),
        ({"updateStrategy": partition(1), "ordinals": {"start": 5}}, "v0 v1 v1"),
        (
            {"updateStrategy": {"type": "OnDelete"}, "status": {"currentRevision": "old", "currentReplicas": 1}},
            "v1 v1 v1",
        ),
        (
            {"updateStrategy": {"type": "RollingUpdate"}, "status": {"currentRevision": "old", "currentReplicas": 1}},
            "v0 v1 v1",
        ),
        ({"updateStrategy": partition(2), "status": {}}, "v1 v1 v1"),
    ],
)
async def test_a_pod_below_the_partition_is_created_from_the_current_revision(sim, spec, images):
    test = harness(sim, stateful_set(**PARALLEL, **spec))
    await test.sync()
    pods = test.sent("create Pod")
    assert [each["spec"]["containers"][0]["image"] for each in pods] == images.split()
    revisions = [{"v0": "old", "v1": "new"}[image] for image in images.split()]
    assert [each["metadata"]["labels"]["controller-revision-hash"] for each in pods] == revisions


@pytest.mark.parametrize(
    ("spec", "states", "counts", "current"),
    [
        ({}, "", (0, 0, 0, 0, 0), "old"),
        ({"minReadySeconds": 9}, "yOtPR", (5, 4, 3, 1, 3), "old"),
        ({}, "OOO", (3, 3, 3, 2, 0), "old"),
        ({}, "RRR", (3, 3, 3, 3, 3), "new"),
        ({}, "RRu", (3, 2, 2, 0, 3), "old"),
        ({}, "RRRo", (4, 3, 3, 1, 3), "old"),
        ({"updateStrategy": {"type": "OnDelete"}}, "RRR", (3, 3, 3, 3, 3), "new"),
        ({"updateStrategy": {"type": "OnDelete"}}, "ORR", (3, 3, 3, 1, 2), "old"),
        (at_most(2), "OOO", (3, 3, 3, 1, 0), "old"),
    ],
)
async def test_the_status_counts_pods_and_completes_the_update(sim, spec, states, counts, current):
    test = harness(sim, stateful_set(**spec), states)
    await test.sync()
    names = ("replicas", "readyReplicas", "availableReplicas", "currentReplicas", "updatedReplicas")
    always = {"replicas": 0, "availableReplicas": 0, "collisionCount": 0, "observedGeneration": 1}
    nonzero = {name: count for name, count in zip(names, counts, strict=True) if count}
    assert test.status == {**always, **nonzero, "currentRevision": current, "updateRevision": "new"}


async def test_the_status_is_written_only_if_it_has_changed(sim):
    test = harness(sim, stateful_set(), "RRR")
    await test.sync()
    status = test.status
    assert (await test.sync(), type(test.error)) == ([], StaleCacheError)
    test.deliver()
    assert await test.sync() == []
    for name in status.keys() - {"collisionCount"}:
        test.put(stateful_set(status=with_fields(status, {name: None})))
        assert await test.sync() == ["status"], name


async def test_the_next_sync_is_when_the_first_pod_becomes_available(sim):
    test = harness(sim, stateful_set(minReadySeconds=10, **PARALLEL), "Ry", member(2, ready=1))
    await test.sync()
    assert test.requeues == {7}
    test.put(member(1), member(2, ready=None))
    await test.sync()
    assert test.requeues == set()


async def test_a_new_pod_gets_its_identity_and_copies_of_the_volume_claim_templates(sim):
    metadata = {"name": "data", "labels": {"a": "b", "app": "x"}, "annotations": {"c": "d"}, "finalizers": ["e/f"]}
    pod_template = template(volumes=[{"name": "data", "emptyDir": {}}, {"name": "tmp", "emptyDir": {}}])
    pod_template["metadata"] |= {"annotations": {"g": "h"}, "finalizers": ["i/j"]}
    claims = [{"metadata": metadata, "spec": {"volumeMode": "Block"}}]
    test = harness(sim, stateful_set(template=pod_template, volumeClaimTemplates=claims))
    assert (await test.sync())[1:] == [f"create {PVC} data-web-0", "create Pod web-0", "status"]
    _, claim, created = test.sent("create")
    assert claim["metadata"] == metadata | {
        "name": "data-web-0",
        "namespace": "default",
        "labels": {"a": "b", **LABELS},
    }
    assert claim["spec"] == {"volumeMode": "Block"}
    assert created["spec"]["volumes"] == [VOLUME, {"name": "tmp", "emptyDir": {}}]
    assert (created["spec"]["hostname"], created["spec"]["subdomain"]) == ("web-0", "svc")
    assert (created["metadata"]["annotations"], created["metadata"]["finalizers"]) == ({"g": "h"}, ["i/j"])
    assert created["metadata"]["ownerReferences"] == [owner_reference(SET)]
    assert test.events == [
        "Normal SuccessfulCreate: Create Claim data-web-0 Pod web-0 in StatefulSet web success",
        "Normal SuccessfulCreate: Create Pod web-0 in StatefulSet web successful",
    ]


@pytest.mark.parametrize(
    ("states", "request_", "error", "events"),
    [
        ("", f"create {PVC}", ForbiddenError("no"), ["Warning FailedCreate"] * 2),
        ("", f"create {PVC}", AlreadyExistsError("no"), ["Warning FailedCreate"]),
        ("", "create Pod", ForbiddenError("no"), ["Normal SuccessfulCreate", "Warning FailedCreate"]),
        ("", "create Pod", AlreadyExistsError("no"), ["Normal SuccessfulCreate"]),
        ("F", "delete Pod", ForbiddenError("no"), ["Warning FailedDelete"]),
        ("R", "update Pod", ConflictError("no"), ["Normal SuccessfulCreate", "Warning FailedUpdate"]),
    ],
)
async def test_a_failed_request_is_reported_and_stops_the_slow_start(sim, states, request_, error, events):
    test = harness(sim, stateful_set(**CLAIMS, **PARALLEL), states)
    test.errors[request_] = error
    writes = await test.sync()
    assert (test.reasons, writes[-1]) == (events, "status")
    assert len(test.sent(request_)) == 1
    assert test.error is not None


async def test_deleting_a_pod_that_is_gone_counts_as_a_success(sim):
    test = harness(sim, stateful_set(), "F")
    test.errors["delete"] = NotFoundError("gone")
    await test.sync()
    assert (test.events, test.error) == (
        ["Normal SuccessfulDelete: Delete Pod web-0 in StatefulSet web successful"],
        None,
    )


@pytest.mark.parametrize("kind", ["Pod", PVC, "ControllerRevision"])
async def test_a_sync_waits_until_the_cache_has_the_objects_that_it_created(sim, kind):
    test = harness(sim, stateful_set(template=template("v2"), **CLAIMS))
    await test.sync()
    for _, informer in test.informers.all():
        if informer.resource.kind != kind:
            informer.revision = test.revision
    assert (await test.sync(), type(test.error)) == ([], StaleCacheError)


async def test_the_deleted_pvc_of_a_pending_pod_is_recreated(sim):
    test = harness(sim, stateful_set(**CLAIMS), "P")
    assert await test.sync() == [f"create {PVC} data-web-0", "status"]
    test.put(make(PVC, "data-web-0", deleted=True))
    await test.sync()
    assert str(test.error) == "pvc data-web-0 is being deleted"


async def test_the_identity_labels_and_volumes_of_a_pod_are_restored(sim):
    unlabeled = with_fields(member(0), {"statefulset.kubernetes.io/pod-name": None}, "metadata", "labels")
    test = harness(sim, stateful_set(1), "", unlabeled)
    await test.sync()
    assert test.sent("update")[0]["metadata"]["labels"]["statefulset.kubernetes.io/pod-name"] == "web-0"
    assert test.events == ["Normal SuccessfulUpdate: Update Pod web-0 in StatefulSet web successful"]
    test.put(stateful_set(1, **CLAIMS))
    await test.sync()
    assert test.sent("update")[0]["spec"]["volumes"] == [VOLUME]


OWN_POD = member(0, spec={"volumes": [VOLUME]})
REFERENCES = {
    "set": owner_reference(SET),
    "pod": owner_reference(OWN_POD),
    "weak-set": with_fields(owner_reference(SET), {"controller": None}),
    "earlier-set": owner_reference(edit(SET, uid="earlier")),
    "earlier-pod": owner_reference(edit(OWN_POD, uid="earlier")),
    "other": owner_reference(make("Job")),
    "weak-other": with_fields(owner_reference(make("Job")), {"controller": None}),
}


def claim_harness(sim, replicas, when_deleted, when_scaled, references, *pods):
    policy = {"whenDeleted": when_deleted, "whenScaled": when_scaled}
    owner = stateful_set(replicas, persistentVolumeClaimRetentionPolicy=policy, **CLAIMS)
    metadata = {"ownerReferences": [REFERENCES[name] for name in references.split()]}
    return harness(sim, owner, "", make(PVC, "data-web-0", metadata=metadata), *pods)


@pytest.mark.parametrize(
    ("replicas", "when_deleted", "when_scaled", "before", "after"),
    [
        (1, "Retain", "Retain", "", None),
        (1, "Retain", "Retain", "set other", "other"),
        (0, "Retain", "Retain", "pod", ""),
        (1, "Delete", "Retain", "weak-other", "weak-other set"),
        (1, "Delete", "Retain", "set weak-other", None),
        (1, "Delete", "Retain", "weak-set", "set"),
        (0, "Delete", "Retain", "", "set"),
        (1, "Retain", "Delete", "pod", ""),
        (0, "Retain", "Delete", "", "pod"),
        (0, "Delete", "Delete", "set", "pod"),
        (1, "Delete", "Delete", "pod", "set"),
        (1, "Delete", "Retain", "other", None),
        (1, "Delete", "Retain", "other weak-set", "other"),
        (1, "Delete", "Retain", "earlier-set", None),
        (1, "Retain", "Retain", "earlier-pod", None),
    ],
)
async def test_the_retention_policy_sets_the_owner_of_a_pvc(sim, replicas, when_deleted, when_scaled, before, after):
    test = claim_harness(sim, replicas, when_deleted, when_scaled, before, OWN_POD)
    await test.sync()
    written = [claim["metadata"].get("ownerReferences", []) for claim in test.sent(f"update {PVC}")]
    assert written == ([] if after is None else [[REFERENCES[name] for name in after.split()]])
    assert ("Normal SuccessfulUpdate" in test.reasons) == (after is not None and replicas == 1)


@pytest.mark.parametrize(
    ("when_deleted", "when_scaled", "references", "reasons"),
    [
        ("Delete", "Retain", "other", ["Warning ConflictingController", "Normal SuccessfulCreate"]),
        ("Retain", "Delete", "earlier-set", ["Warning ConflictingController", "Normal SuccessfulCreate"]),
        ("Delete", "Retain", "weak-other", ["Normal SuccessfulCreate"]),
        ("Retain", "Retain", "other", ["Normal SuccessfulCreate"]),
        ("Retain", "Retain", "earlier-pod", ["Normal SuccessfulCreate"]),
        ("Retain", "Delete", "earlier-pod", []),
    ],
)
async def test_a_pvc_with_another_owner_is_reported_or_awaited(sim, when_deleted, when_scaled, references, reasons):
    surplus = member(1)  # It is not deleted before the desired Pod is available.
    test = claim_harness(sim, 1, when_deleted, when_scaled, references, surplus)
    await test.sync()
    assert test.reasons == reasons
    assert test.names("delete") == []


async def test_a_failed_update_of_a_pvc_is_reported_and_protects_the_pod(sim):
    test = claim_harness(sim, 0, "Retain", "Delete", "", OWN_POD)
    test.errors["update"] = ConflictError("stale")
    assert await test.sync() == [f"update {PVC} data-web-0", "status"]
    assert str(test.error) == "could not update claim data-web-0 for delete policy ownerRefs: stale"
    test = claim_harness(sim, 1, "Delete", "Retain", "", member(0, phase="Pending"))
    test.errors["update"] = ConflictError("stale")
    await test.sync()
    assert test.reasons == ["Warning FailedUpdate"]


@pytest.mark.parametrize(("deleted", "patched"), [(False, ["db-0", "web-x", "web-0"]), (True, [])])
async def test_a_pod_must_match_by_name_too(sim, deleted, patched):
    pods = (pod("db-0", SET), pod("web-x", SET), pod("web-0", ready=None), pod("db-1"))
    test = harness(sim, stateful_set(deleted=deleted), "", *pods)
    await test.sync()
    assert test.names("patch") == patched
    assert test.status["replicas"] == (0 if deleted else 1)


@pytest.mark.parametrize(("name", "ordinal"), [("a-b-12", 12), ("12", -1), ("a-", -1), ("a-2147483648", -1)])
def test_the_ordinal_is_the_suffix_of_the_pod_name(name, ordinal):
    assert get_ordinal(name) == ordinal


@pytest.mark.parametrize(("limit", "deleted"), [(0, "a b"), (1, "a"), (2, ""), (3, ""), (-1, "")])
async def test_only_unused_revisions_beyond_the_limit_are_deleted(sim, limit, deleted):
    unused = (revision("b", -1, "b"), revision("used", -3, "used"), revision("a", -2, "a"))
    test = harness(sim, stateful_set(revisionHistoryLimit=limit), "", member(0, "used", ready=None), *unused)
    await test.sync()
    assert test.names("delete") == deleted.split()


async def test_a_rollback_renumbers_the_old_revision(sim):
    test = harness(sim, stateful_set(0, template=template("v0")))
    assert await test.sync() == ["update ControllerRevision old", "status"]
    assert (test.bodies[0]["revision"], test.status["updateRevision"]) == (3, "old")


@pytest.mark.parametrize(("existing_image", "collisions"), [("other", 1), ("v2", 0)])
async def test_only_a_revision_with_other_data_is_a_hash_collision(sim, existing_image, collisions):
    owner = stateful_set(0, template=template("v2"), metadata={"annotations": {"a": "b"}})
    hashes = [revision_hash(get_patch(owner), count) for count in (0, 1)]
    test = harness(sim, owner, "", revision(f"web-{hashes[0]}", 1, existing_image, owner=make("Job")))
    test.errors[f"create ControllerRevision web-{hashes[0]}"] = AlreadyExistsError("exists")
    await test.sync()
    assert (test.status["collisionCount"], test.status["updateRevision"]) == (collisions, f"web-{hashes[collisions]}")
    created = test.sent("create")[-1]
    assert created["metadata"]["labels"] == {**LABELS, "controller.kubernetes.io/hash": hashes[0]}
    assert (created["revision"], created["metadata"]["annotations"]) == (3, {"a": "b"})


async def test_orphan_revisions_are_adopted_and_those_that_do_not_match_are_ignored(sim):
    relabeled = revision("relabeled", 9, "x", metadata={"labels": {}})
    test = harness(sim, stateful_set(0, revisionHistoryLimit=0), "", relabeled, revision("orphan", 0, "y", owner=None))
    assert await test.sync() == ["patch ControllerRevision orphan", "status", "delete ControllerRevision orphan"]
    test.put(stateful_set(0, deleted=True), revision("orphan", 0, "y", owner=None))
    assert await test.sync() == []
    assert "can't adopt ControllerRevisions" in str(test.error)


@pytest.mark.parametrize(("error", "owners"), [(ForbiddenError("quota"), ["set"]), (AlreadyExistsError("exists"), [])])
async def test_the_retention_policy_applies_to_the_pvc_of_a_rejected_pod(sim, error, owners):
    test = claim_harness(sim, 1, "Delete", "Retain", "")
    test.errors["create Pod"] = error
    await test.sync()
    written = [claim["metadata"]["ownerReferences"] for claim in test.sent(f"update {PVC}")]
    assert (written, test.error) == ([[REFERENCES[name]] for name in owners], error)


@pytest.mark.cluster(nodes=1)
async def test_the_conditions_of_another_client_are_kept(cluster):
    spec = {"selector": {"matchLabels": LABELS}, "template": template("nginx")}
    await cluster.client.create(STATEFUL_SETS, {"metadata": {"name": "web"}, "spec": spec}, "default")
    await cluster.run_for(10)
    owner = (await cluster.client.get(STATEFUL_SETS, "web", "default")).object
    conditions = [{"type": "BackedUp", "status": "True"}]
    await cluster.client.update_status(STATEFUL_SETS, with_fields(owner, {"conditions": conditions}, "status"))
    await cluster.kubectl.run("scale statefulset web --replicas=2")
    await cluster.run_for(10)
    status = (await cluster.client.get(STATEFUL_SETS, "web", "default")).object["status"]
    assert (status["readyReplicas"], [each["type"] for each in status["conditions"]]) == (2, ["BackedUp"])
