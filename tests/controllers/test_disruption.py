"""The status of PodDisruptionBudgets, and the cleanup after evictions that did not happen."""

import pytest

from kubesim.api.errors import ConflictError
from kubesim.api.meta import owner_reference
from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.api.resources import POD_DISRUPTION_BUDGETS as PDBS
from kubesim.api.stored import Stored
from kubesim.api.views import PodDisruptionBudgetSpec as Spec
from kubesim.controllers import disruption_status as status
from kubesim.controllers.disruption import DisruptionController
from kubesim.controllers.disruption_status import ExpectedPodCount
from tests.controllers.requests import create, define_scalable_kind, delete, patch, patch_status
from tests.controllers.workload_world import deployment, replica_set

CONTROLLERS = (DisruptionController,)
SELECTOR = {"matchLabels": {"app": "web"}}
START = "1970-01-01T00:00:00Z"
LATER = "1970-01-01T00:00:30Z"


def pod(name="a", phase="Running", condition=None, **metadata):
    conditions = [{"type": "Ready", "status": "True"}]
    if condition is not None:
        conditions.append({"type": "DisruptionTarget", "status": "True", "lastTransitionTime": START} | condition)
    return Stored(1, {"metadata": {"name": name, **metadata}, "status": {"phase": phase, "conditions": conditions}})


async def counts(cluster):
    found = (await cluster.get(PDBS, "web"))["status"]
    return tuple(found[name] for name in ("expectedPods", "desiredHealthy", "currentHealthy", "disruptionsAllowed"))


async def condition(cluster):
    (found,) = (await cluster.get(PDBS, "web"))["status"]["conditions"]
    return found["reason"], found["message"]


@pytest.mark.parametrize(
    ("spec", "expected", "needs_scale"),
    [
        (Spec(min_available=2), (3, 2), False),
        (Spec(min_available="50%"), (7, 4), True),
        (Spec(max_unavailable=2), (7, 5), True),
        (Spec(max_unavailable="50%"), (7, 3), True),
        (Spec(max_unavailable=9), (7, 0), True),
        (Spec(), (0, 0), False),
    ],
)
def test_percentages_are_rounded_up_and_refer_to_the_scale(spec, expected, needs_scale):
    assert status.get_expected_pod_count(spec, 3, 7) == ExpectedPodCount(*expected)
    assert status.needs_scale(spec) == needs_scale


@pytest.mark.parametrize(("value", "sentence"), [("30%", " 30% of 2 is rounded up to 1."), ("50%", ""), (1, "")])
def test_the_decision_says_if_a_percentage_was_rounded(value, sentence):
    decision = status.decide_budget(Spec(max_unavailable=value), ExpectedPodCount(2, 1), 2, [])
    assert decision.values["rounding"] == sentence


@pytest.mark.parametrize(("expected", "healthy", "allowed"), [((3, 1), 3, 2), ((3, 2), 1, 0), ((0, 0), 2, 0)])
def test_allowed_disruptions(expected, healthy, allowed):
    assert status.allowed_disruptions(ExpectedPodCount(*expected), healthy) == allowed


def test_an_evicted_pod_counts_as_disrupted_for_two_minutes_or_until_it_terminates():
    pods = [pod("late"), pod("early"), pod("terminating", deletionTimestamp=START), pod("other")]
    recorded = {"early": START, "late": LATER, "terminating": START, "gone": START}
    assert status.build_disrupted_pod_map(pods, recorded, 120) == status.DisruptedPods(
        {"early": START, "late": LATER}, (), 0
    )
    assert status.build_disrupted_pod_map(pods, recorded, 121) == status.DisruptedPods({"late": LATER}, (pods[1],), 29)
    assert status.find_unhealthy_pods(pods, {"late": LATER}) == [pods[0], pods[2]]


@pytest.mark.parametrize(
    ("stored", "now", "seconds"),
    [
        (pod(condition={}), 20, 100),
        (pod(condition={}), 200, 0),
        (pod(condition={"lastTransitionTime": None}), 20, 0),
        (pod(), 0, None),
        (pod(condition={"status": "False"}), 0, None),
        (pod(condition={"reason": "TerminationByKubelet"}), 0, None),
        (pod(condition={}, phase="Failed"), 0, None),
        (pod(condition={}, deletionTimestamp=START), 0, None),
    ],
)
def test_when_a_disruption_target_condition_is_stale(stored, now, seconds):
    assert status.seconds_until_stale(stored, now) == seconds


def test_a_status_is_written_only_if_it_differs():
    def next_status(old, healthy=3, generation=1, now=LATER):
        pdb = Stored(1, {"metadata": {"name": "web", "generation": generation}, "status": old})
        return status.new_status(pdb, ExpectedPodCount(3, 1), healthy, {}, now)

    first = next_status({}, now=START)
    assert next_status(first) is None
    pdb = Stored(1, {"metadata": {"name": "web"}})
    assert status.new_status(pdb, ExpectedPodCount(3, 1), 2, {"a": START}, LATER)["disruptedPods"] == {"a": START}
    assert next_status(first, generation=2)["observedGeneration"] == 2
    assert next_status(first, healthy=2)["conditions"][0]["lastTransitionTime"] == START
    assert next_status(first | {"conditions": [first["conditions"][0] | {"reason": "SyncFailed"}]}) == first


async def test_an_evicted_pod_that_is_not_deleted_counts_again_after_two_minutes(sim, plane):
    async with plane(sim, CONTROLLERS, [PDBS]) as cluster:
        for name in "abc":
            await cluster.pod(name, ready="True")
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "minAvailable": 1})
        await patch_status(cluster, PDBS, "web", disruptedPods={"a": "2024-01-13T09:00:00Z"})
        assert await counts(cluster) == (3, 1, 2, 1)
        await cluster.at(121)
        assert cluster.story("web", lambda pdb: pdb["status"]["disruptionsAllowed"])[-1] == (120.005, 2)
        message = "Pod was expected by PDB default/default to be deleted but it wasn't"
        assert await cluster.events() == [("a", "Warning", message, 1)]
        await delete(cluster, PODS, "a")
        assert await counts(cluster) == (2, 1, 2, 1)


async def test_a_failed_sync_schedules_no_recheck_of_an_evicted_pod(sim, plane):
    async with plane(sim, CONTROLLERS, [PDBS]) as cluster:
        await cluster.pod("a", ready="True")
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "minAvailable": 0})
        await cluster.at(119)
        cluster.refuse("update", PDBS, times=100)
        await patch_status(cluster, PDBS, "web", disruptedPods={"a": "2024-01-13T09:00:00Z"})
        await cluster.at(121)
        assert sorted({at for at in cluster.sent("update", PDBS) if at > 119.5}) == [119.635, 120.275]


async def test_a_stale_disruption_target_condition_is_reset(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod("a")
        target = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler", "message": "m"}
        for second in ("00", "30"):
            await patch_status(
                cluster, PODS, "a", conditions=[target | {"lastTransitionTime": f"2024-01-13T09:00:{second}Z"}]
            )
        cluster.refuse("update", PODS)
        await cluster.at(160)
        assert cluster.sent("update", PODS) == [150, 150.005]
        (found,) = (await cluster.get(PODS, "a"))["status"]["conditions"]
        assert (found["status"], found["observedGeneration"]) == ("False", 1)
        assert "reason" not in found


async def test_the_expected_pods_are_the_replicas_of_the_top_level_controllers(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        parent = await create(cluster, DEPLOYMENTS, "web", spec=deployment(5)["spec"])
        herds = await define_scalable_kind(cluster)
        owned = {"ownerReferences": [owner_reference(parent)]}
        owners = [
            await create(cluster, REPLICA_SETS, "old", owned, spec=replica_set(1)["spec"]),
            await create(cluster, REPLICA_SETS, "new", owned, spec=replica_set(2)["spec"]),
            await create(cluster, REPLICA_SETS, "bare", spec=replica_set(10)["spec"])
            | {"apiVersion": "extensions/v1beta1"},
            await create(cluster, herds, "herd", spec={"size": 100}),
        ]
        for owner in owners:
            await cluster.pod(owner["metadata"]["name"], ready="True", owners=[owner_reference(owner)])
        await cluster.pod("unselected", labels={"app": "other"})
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "maxUnavailable": 112})
        assert await counts(cluster) == (115, 3, 4, 1)
        assert await cluster.events() == []
        await delete(cluster, herds, "herd")
        await create(cluster, herds, "herd", spec={"size": 100})
        await patch(cluster, PDBS, "web", {"spec": {"maxUnavailable": 113}})
        assert await counts(cluster) == (115, 3, 4, 0)
        assert await condition(cluster) == ("SyncFailed", 'found no controllers for pod "herd"')


@pytest.mark.parametrize(
    ("api_version", "kind", "message"),
    [
        ("apps/v1", "DaemonSet", "daemonsets.apps does not implement the scale subresource"),
        ("apps/v1", "StatefulSet", 'found no controllers for pod "a"'),
        ("apps/v1", "statefulset", 'found no controllers for pod "a"'),
        ("a.b/v1", "Widget", 'no matches for kind "Widget" in version "a.b/v1"'),
    ],
)
async def test_a_controller_without_replicas_allows_no_disruptions(sim, plane, api_version, kind, message):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod(
            "a", owners=[{"apiVersion": api_version, "kind": kind, "name": "x", "uid": "x", "controller": True}]
        )
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "maxUnavailable": 1})
        assert await condition(cluster) == ("SyncFailed", message)
        (event,) = await cluster.events("CalculateExpectedPodCountFailed")
        assert event[2] == f"Failed to calculate the number of expected pods: {message}"


async def test_a_failed_status_update_blocks_evictions_unless_it_was_a_conflict(sim, plane):
    async with plane(sim, CONTROLLERS, [PDBS]) as cluster:
        await cluster.pod("a", ready="True")
        cluster.refuse("update", PDBS, error=ConflictError("conflict"))
        cluster.refuse("update", PDBS)
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "minAvailable": 0})
        messages = cluster.story("web", lambda pdb: [each["message"] for each in pdb["status"].get("conditions", ())])
        assert messages == [(0, []), (0.005, ["refused"]), (0.005, [""])]


async def test_events_about_missing_unmanaged_and_doubly_selected_pods(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "maxUnavailable": 1})
        assert (await cluster.events("NoPods"))[0][:3] == ("web", "Normal", "No matching pods found")
        other = {"matchExpressions": [{"key": "tier", "operator": "Exists"}]}
        await create(cluster, PDBS, "other", spec={"selector": other, "minAvailable": 1})
        await cluster.pod("a")
        await cluster.at(1)
        assert len(await cluster.events("UnmanagedPods")) == 1
        assert await cluster.events("MultiplePodDisruptionBudgets") == []
        assert (await cluster.get(PDBS, "other"))["status"]["expectedPods"] == 0
        await patch(cluster, PODS, "a", {"metadata": {"labels": {"tier": "x"}}})
        assert len(await cluster.events("MultiplePodDisruptionBudgets")) == 1


async def test_a_terminating_pod_is_expected_until_it_is_removed(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "minAvailable": 1})
        for name in "ab":
            await cluster.pod(name, "node-1", ready="True")
        await patch(cluster, PODS, "a", {"metadata": {"finalizers": ["example.com/hold"]}})
        assert await counts(cluster) == (2, 1, 2, 1)
        await delete(cluster, PODS, "a", grace_period_seconds=0)
        assert await counts(cluster) == (2, 1, 1, 0)
        await patch(cluster, PODS, "a", {"metadata": {"finalizers": None}})  # The only watch event is the deletion.
        assert await counts(cluster) == (1, 1, 1, 0)


async def test_changes_of_readiness_and_of_the_spec_cause_a_sync(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        for name in "ab":
            await cluster.pod(name, ready="True")
        await create(cluster, PDBS, "web", spec={"selector": SELECTOR, "minAvailable": 1})
        await cluster.pod_status("a", "False")
        await cluster.at(1)
        assert await counts(cluster) == (2, 1, 1, 0)
        await patch(cluster, PDBS, "web", {"spec": {"minAvailable": 0}})
        assert await counts(cluster) == (2, 0, 1, 1)
