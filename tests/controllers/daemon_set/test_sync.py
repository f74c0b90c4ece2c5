"""Single syncs and the event handlers of the DaemonSet controller."""

import asyncio

import pytest

from kubesim.api.errors import AlreadyExistsError, ForbiddenError
from kubesim.api.meta import with_fields
from kubesim.controllers.controller import StaleCacheError
from kubesim.controllers.controller_history import get_patch
from kubesim.controllers.daemon_set.controller import DaemonSetController
from kubesim.controllers.daemon_set.nodes import daemon_tolerations, replace_node_name_affinity
from kubesim.controllers.deployment.revision import compute_hash
from tests.controllers.harness import KEY, LABELS, Harness, edit, make, pod, template, workload
from tests.decided import deciding

SET = workload("DaemonSet")
HASH = "controller-revision-hash"
NO_SCHEDULE = {"key": "k", "effect": "NoSchedule"}
NO_EXECUTE = {"key": "k", "effect": "NoExecute"}
# The tables have one word for each node: a letter for each Pod, oldest first, or "-" for none. "!" taints the node
# with NoSchedule, "x" taints it with NoExecute, and "?" deletes it. A Pod is named after its node and letter.
STATES = {
    "N": {},
    "M": {},
    "n": {"ready": None, "status": {"conditions": [{"type": "Ready", "status": "False"}]}},
    "w": {"ready": None, "status": {"conditions": [{"type": "Ready", "status": "True"}]}},
    "y": {"ready": 3},
    "O": {"hash_": "old"},
    "Q": {"hash_": "old"},
    "o": {"hash_": "old", "ready": None},
    "z": {"hash_": "old", "ready": 3},
    "T": {"hash_": "old", "deleted": True},
    "X": {"deleted": True, "phase": "Failed"},
    "F": {"phase": "Failed"},
    "S": {"phase": "Succeeded"},
    "P": {"phase": "Pending", "is_bound": False},
}


def rolling(unavailable=1, surge=0):
    return {
        "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": unavailable, "maxSurge": surge}}
    }


def daemon_set(**spec):
    return workload("DaemonSet", **(rolling() | spec))


def revision(name, number, image, owner=SET, labels=None, **options):
    metadata = {"labels": {**LABELS, HASH: name} if labels is None else labels}
    data = get_patch(workload("DaemonSet", template=template(image)))
    return make("ControllerRevision", name, owner=owner, data=data, revision=number, metadata=metadata, **options)


def node(name, *taints, labels=LABELS):
    return make("Node", name, spec={"taints": list(taints)}, metadata={"labels": labels})


def daemon_pod(name, node_name, hash_="new", *, is_bound=True, **options):
    spec = {"affinity": replace_node_name_affinity({}, node_name)}
    return pod(name, SET, node=node_name if is_bound else "", labels={HASH: hash_}, spec=spec, **options)


def harness(sim, owner, nodes="", *objects):
    built = [revision("old", 1, "v0"), revision("new", 2, "v1")]
    for number, word in enumerate(nodes.split()):
        if "?" not in word:
            built.append(
                node(str(number), *({"!": NO_SCHEDULE, "x": NO_EXECUTE}[each] for each in word if each in "!x"))
            )
        for position, state in enumerate(word.strip("!x?-")):
            built.append(daemon_pod(f"{number}{state}", str(number), age=100 - position, **STATES[state]))
    return Harness(sim, DaemonSetController, owner, *built, *objects)


def target_nodes(test):
    affinities = [each["spec"]["affinity"]["nodeAffinity"] for each in test.sent("create Pod")]
    terms = [each["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"] for each in affinities]
    return "".join(term["matchFields"][0]["values"][0] for (term,) in terms)


SURGE = rolling(0, 1)
SLOW = {"minReadySeconds": 5}


@pytest.mark.parametrize(
    ("spec", "nodes", "created", "deleted", "rule"),
    [
        ({}, "- N -", "02", "", "sync-nodes"),
        ({}, "N N", "", "", "in-sync"),
        ({}, "N n", "", "", "unavailable"),
        ({}, "! x !N xN xT", "", "3N", "sync-nodes"),
        ({}, "T", "", "", "unavailable"),
        ({}, "X", "0", "", "sync-nodes"),
        ({}, "F S", "", "0F 1S", "sync-nodes"),
        ({}, "MNO", "", "0N 0O", "sync-nodes"),
        ({}, "PN", "", "0P", "sync-nodes"),
        ({}, "?P ?N", "", "0P", "sync-nodes"),
        ({"deleted": True}, "- F", "", "", "being-deleted"),
        # Without a surge.
        ({}, "O O O", "", "0O", "rolling-update"),
        ({}, "O O -", "2", "", "sync-nodes"),
        ({}, "N O O", "", "1O", "rolling-update"),
        ({}, "O O n", "", "", "rolling-update-waits"),
        ({}, "O O T", "", "", "rolling-update-waits"),
        ({}, "O O O o", "", "3o", "rolling-update"),
        ({}, "o o O n", "", "0o 1o", "rolling-update"),
        (SLOW, "w O", "", "", "rolling-update-waits"),
        (SLOW, "y O", "", "", "rolling-update-waits"),
        ({"minReadySeconds": 3}, "y O", "", "1O", "rolling-update"),
        (rolling(3), "O O O n o", "", "4o 0O", "rolling-update"),
        (rolling("34%"), "O O O", "", "0O 1O", "rolling-update"),
        (rolling("50%"), "O O ! ! !", "", "0O", "rolling-update"),
        (rolling(0), "O O", "", "0O", "rolling-update"),
        (rolling("50%"), "!O", "", "", "rolling-update-waits"),
        ({"updateStrategy": {"type": "OnDelete"}}, "O o", "", "", "on-delete"),
        # With a surge.
        (SURGE, "O O O", "0", "", "rolling-update"),
        (rolling(0, "34%"), "O O O", "01", "", "rolling-update"),
        (rolling(0, 2), "On O O", "1", "", "rolling-update"),
        (SURGE, "On O", "", "", "rolling-update-waits"),
        (SURGE, "On o", "1", "", "rolling-update"),
        (SURGE, "o O", "01", "", "rolling-update"),
        (SURGE, "ON O", "", "0O", "sync-nodes"),
        (SURGE, "on", "", "0o", "sync-nodes"),
        (SURGE | SLOW, "Oy", "", "", "rolling-update-waits"),
        (SURGE | SLOW, "zn", "", "", "rolling-update-waits"),
        (SURGE, "nMN", "", "0M 0N", "sync-nodes"),
        (SURGE, "OQ", "", "0Q", "sync-nodes"),
        (SURGE, "T !T", "0", "", "sync-nodes"),
        (SURGE, "OQnM", "", "0M 0Q", "sync-nodes"),
        (SURGE, "N !o", "", "1o", "rolling-update"),
        (SURGE, "N !O", "", "1O", "rolling-update"),
        (SURGE, "n !O", "", "", "unavailable"),
        (SURGE, "n n !O", "", "", "unavailable"),
        (SURGE, "n !O !O", "", "1O", "rolling-update"),
        (SURGE, "O ?O", "", "", "request-failed"),
    ],
)
async def test_a_sync_creates_and_deletes_pods(sim, spec, nodes, created, deleted, rule):
    test = harness(sim, daemon_set(**spec), nodes)
    await test.sync()
    assert (target_nodes(test), test.names("delete")) == (created, deleted.split())
    assert (test.error is not None) == (rule == "request-failed")
    deciding(sim, f"DaemonSet {KEY}", f"daemonset.{rule}")


async def test_the_status_counts_the_oldest_pod_of_each_node(sim):
    test = harness(sim, daemon_set(**SLOW), "N N y O oN - !N x")
    await test.sync()
    assert test.status == {
        "desiredNumberScheduled": 6,
        "currentNumberScheduled": 5,
        "numberReady": 4,
        "numberAvailable": 3,
        "numberUnavailable": 3,
        "updatedNumberScheduled": 3,
        "numberMisscheduled": 1,
        "observedGeneration": 1,
    }
    assert test.requeues == {5}


async def test_the_status_is_written_only_if_it_or_the_generation_has_changed(sim):
    test = harness(sim, daemon_set(**SLOW), "N")
    await test.sync()
    status = test.status
    assert (status["numberMisscheduled"], "numberUnavailable" in status) == (0, False)
    assert (await test.sync(), type(test.error)) == ([], StaleCacheError)
    test.deliver()
    assert (await test.sync(), test.requeues) == ([], set())
    test.put(daemon_set(status=status, metadata={"generation": 2}))
    assert await test.sync() == ["status"]
    test.put(daemon_set(status=status | {"numberReady": 0}))
    assert await test.sync() == ["status"]


async def test_unobserved_deletions_allow_only_a_status_without_the_generation(sim):
    test = harness(sim, daemon_set(), "O O")
    await test.sync()
    test.put(daemon_pod("0O", "0", "old", age=100), daemon_set(metadata={"generation": 2}))
    assert await test.sync() == ["status"]
    assert "observedGeneration" not in test.status
    assert test.remove(SET) == {KEY: {0}}
    test.put(daemon_set())
    await test.sync()
    assert len(test.names("delete")) == 1


async def test_the_template_generation_also_marks_a_pod_as_updated(sim):
    owner = daemon_set(metadata={"annotations": {"deprecated.daemonset.template.generation": "7"}})
    labeled = with_fields(daemon_pod("a", "0", "old"), {"pod-template-generation": "7"}, "metadata", "labels")
    test = harness(sim, owner, "- -", labeled)
    await test.sync()
    assert test.status["updatedNumberScheduled"] == 1
    assert test.sent("create")[0]["metadata"]["labels"] == {**LABELS, HASH: "new", "pod-template-generation": "7"}


@pytest.mark.parametrize(("request_", "nodes"), [("create Pod", "- - xN"), ("delete Pod", "xN"), ("delete Con", "")])
async def test_the_status_is_written_after_a_failed_request(sim, request_, nodes):
    test = harness(sim, daemon_set(revisionHistoryLimit=0), nodes)
    test.errors[request_] = ForbiddenError("no")
    assert (await test.sync())[-1] == "status"
    assert (len(test.sent(request_)), len(test.sent("delete"))) == (1, 1)
    assert test.error is not None


async def test_one_sync_creates_at_most_250_pods(sim):
    test = harness(sim, daemon_set(), "- " * 251)
    await test.sync()
    assert len(test.sent("create Pod")) == 250


async def test_the_backoff_for_failed_pods_doubles_for_each_node_and_generation(sim):
    test = harness(sim, daemon_set(), "F S")
    await test.sync()
    assert [event for event in test.events if "Daemon" in event] == [
        "Warning FailedDaemonPod: Found failed daemon pod default/0F on node 0, will try to kill it",
        "Normal SucceededDaemonPod: Found succeeded daemon pod default/1S on node 1, will try to delete it",
    ]

    async def fail_again(seconds=0, owner=None):
        await asyncio.sleep(seconds)
        test.deliver()
        test.put(daemon_pod("0F", "0", phase="Failed"), daemon_pod("1N", "1"), owner or daemon_set())
        await test.sync()
        return test.requeues if not test.names("delete") else "deleted"

    for delay in (1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 900, 900):
        assert await fail_again(delay - 0.5) == {delay}
        assert await fail_again(0.5) == "deleted"
    assert await fail_again(0, daemon_set(status={"observedGeneration": 1})) == "deleted"
    assert [await fail_again(1800), await fail_again()] == ["deleted", {900}]
    assert [await fail_again(1801), await fail_again()] == ["deleted", {1}]


async def test_the_excluded_nodes_are_named_by_reason(sim):
    test = harness(sim, daemon_set(), "N")
    await test.sync()
    deciding(sim, f"DaemonSet {KEY}", "daemonset.nodes.all-eligible", nodes=1)
    test = harness(sim, daemon_set(), "! ! ! ! ! ! N", node("7", NO_EXECUTE | {"value": "v"}))
    await test.sync()
    excluded = ["0, 1, 2, 3, 4 and 5 (untolerated taint k:NoSchedule)", "7 (untolerated taint k=v:NoExecute)"]
    deciding(sim, f"DaemonSet {KEY}", "daemonset.nodes.some-excluded", eligible=1, excluded=excluded)


async def test_no_pod_is_created_until_the_previous_creation_is_observed(sim):
    test = harness(sim, daemon_set(), "-")
    await test.sync()
    test.live = {key: stored for key, stored in test.live.items() if key[0] != "Pod"}  # The watch missed the Pod.
    test.deliver()
    assert await test.sync() == []
    deciding(sim, f"DaemonSet {KEY}", "daemonset.expectations", pending=1)


async def test_an_empty_selector_is_only_reported(sim):
    test = harness(sim, daemon_set(selector={}), "-")
    assert (await test.sync(), test.reasons) == ([], ["Warning SelectingAll"])


def affinity(value):
    term = {"matchExpressions": [{"key": "app", "operator": "In", "values": [value]}]}
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}


@pytest.mark.parametrize(
    ("spec", "taints", "gets_pod", "keeps_pod"),
    [
        ({"nodeName": "0"}, [], True, True),
        ({"nodeName": "other"}, [], False, False),
        ({"nodeSelector": LABELS}, [], True, True),
        ({"nodeSelector": {"app": "db"}}, [], False, False),
        ({"affinity": affinity("web")}, [], True, True),
        ({"affinity": affinity("db")}, [], False, False),
        ({}, [{"key": "k", "effect": "PreferNoSchedule"}], True, True),
        ({}, [NO_SCHEDULE], False, True),
        ({}, [NO_SCHEDULE, NO_EXECUTE], False, False),
        ({"tolerations": [{"key": "k", "operator": "Exists"}]}, [NO_SCHEDULE, NO_EXECUTE], True, True),
        ({}, [{"key": "node.kubernetes.io/network-unavailable", "effect": "NoSchedule"}], False, True),
        (
            {"hostNetwork": True},
            [{"key": "node.kubernetes.io/network-unavailable", "effect": "NoSchedule"}],
            True,
            True,
        ),
    ],
)
async def test_the_template_and_the_taints_decide_whether_a_node_is_eligible(sim, spec, taints, gets_pod, keeps_pod):
    owner = daemon_set(template=template(**spec), updateStrategy={"type": "OnDelete"})
    test = harness(sim, owner, "", node("0", *taints))
    await test.sync()
    assert target_nodes(test) == ("0" if gets_pod else "")
    test = harness(sim, owner, "N", node("0", *taints))
    await test.sync()
    assert test.names("delete") == ([] if keeps_pod else ["0N"])


def test_a_daemon_pod_tolerates_node_problems_without_a_time_limit():
    timed = {
        "key": "node.kubernetes.io/unreachable",
        "operator": "Exists",
        "effect": "NoExecute",
        "tolerationSeconds": 5,
    }
    tolerations = daemon_tolerations({"tolerations": [timed, NO_SCHEDULE]})
    assert [f"{each['key'].split('/')[-1]}:{each['effect']}" for each in tolerations] == [
        "unreachable:NoExecute",
        "k:NoSchedule",
        "not-ready:NoExecute",
        "disk-pressure:NoSchedule",
        "memory-pressure:NoSchedule",
        "pid-pressure:NoSchedule",
        "unschedulable:NoSchedule",
    ]
    assert "tolerationSeconds" not in tolerations[0]


def test_only_the_required_node_affinity_is_replaced():
    replaced = replace_node_name_affinity({"podAffinity": {}, "nodeAffinity": {"preferred": 1}}, "0")
    assert (replaced["podAffinity"], replaced["nodeAffinity"]["preferred"]) == ({}, 1)


async def test_a_new_template_gets_the_next_revision_and_a_rollback_renumbers(sim):
    test = harness(sim, daemon_set(template=template("v2")))
    hash_ = compute_hash(template("v2"), None)
    assert await test.sync() == [f"create ControllerRevision web-{hash_}", "status"]
    assert (test.bodies[0]["revision"], test.bodies[0]["metadata"]["labels"]) == (3, {**LABELS, HASH: hash_})
    test.put(daemon_set(template=template("v0")))
    assert await test.sync() == ["update ControllerRevision old", "status"]
    assert test.bodies[0]["revision"] == 4


@pytest.mark.parametrize(
    ("existing_image", "live_count", "statuses", "fails"),
    [("v2", None, [None], False), ("other", None, [1], True), ("other", 1, [], True)],
)
async def test_a_hash_collision_is_counted_once(sim, existing_image, live_count, statuses, fails):
    test = harness(sim, daemon_set(template=template("v2")))
    test.store(revision(f"web-{compute_hash(template('v2'), None)}", 1, existing_image))
    test.store(daemon_set(status={"collisionCount": live_count}))
    test.errors["create"] = AlreadyExistsError("exists")
    await test.sync()
    assert [each["status"].get("collisionCount") for each in test.sent("status")] == statuses
    assert (test.error is not None) == fails


async def test_revisions_are_released_labeled_and_deduplicated(sim):
    others = (revision("relabeled", 9, "x", labels={}), revision("copy", 3, "v1", owner=None, labels=LABELS))
    test = harness(sim, daemon_set(updateStrategy={"type": "OnDelete"}), "N -", *others, daemon_pod("a", "1", "copy"))
    assert await test.sync() == [
        "patch ControllerRevision relabeled",
        "patch ControllerRevision copy",
        "update ControllerRevision copy",
        "patch Pod 0N",
        "delete ControllerRevision new",
        "status",
    ]
    assert test.bodies[2]["metadata"]["labels"][HASH] == test.bodies[3]["metadata"]["labels"][HASH] == "copy"


@pytest.mark.parametrize(("limit", "deleted"), [(0, "a b"), (1, "a b"), (2, "a"), (3, "")])
async def test_only_unused_revisions_beyond_the_limit_are_deleted(sim, limit, deleted):
    owner = daemon_set(revisionHistoryLimit=limit, updateStrategy={"type": "OnDelete"})
    test = harness(sim, owner, "O", revision("b", 4, "b"), revision("a", 3, "a"))
    await test.sync()
    assert test.names("delete") == deleted.split()


async def test_a_changed_deleted_or_orphaned_revision_syncs_the_daemon_set(sim):
    test = harness(sim, daemon_set())
    owned = revision("a", 3, "a")
    orphan = revision("b", 4, "b", owner=None)
    synced = {KEY: {0}}
    assert test.put(owned) == {}
    assert test.put(owned) == synced
    assert test.put(edit(owned, ownerReferences=None, labels={})) == synced
    assert test.put(edit(owned, ownerReferences=None)) == synced
    assert test.put(orphan) == synced
    assert test.put(orphan) == {}
    assert test.put(revision("c", 5, "c", deleted=True)) == synced
    assert test.remove(revision("new", 2, "v1")) == synced
    assert (await test.sync())[2].startswith("create ControllerRevision")


@pytest.mark.parametrize(
    ("nodes", "changed", "status", "is_synced"),
    [
        ("", node("0"), {}, True),
        ("", node("0", NO_SCHEDULE), {}, False),
        ("-", node("0"), {}, False),
        ("-", node("0", labels={}), {}, True),
        ("!", node("0"), {}, True),
        ("N", node("0", labels={}), {}, False),
        ("N", node("0", NO_SCHEDULE), {}, False),
        ("N", node("0", NO_EXECUTE), {}, True),
        ("!N", node("0"), {"numberMisscheduled": 1}, True),
    ],
)
async def test_a_node_event_syncs_the_daemon_sets_that_it_affects(sim, nodes, changed, status, is_synced):
    test = harness(sim, daemon_set(status=status), nodes)
    assert test.put(changed) == ({KEY: {0}} if is_synced else {})


@pytest.mark.parametrize(("surge", "creations"), [("00%", 0), ("1%", 1)])
async def test_a_terminating_pod_is_replaced_at_once_only_with_a_surge_above_zero(sim, surge, creations):
    test = harness(sim, daemon_set(**rolling(1, surge)), "T")
    await test.sync()
    assert len(test.sent("create Pod")) == creations
