"""The node lifecycle controller after outages, failed writes and unusual heartbeats."""

import pytest

from kubesim.api.errors import ConflictError
from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.cluster import SimCluster
from kubesim.controllers.node_lifecycle import NodeLifecycleController
from kubesim.controllers.node_lifecycle.controller import plan_beta_labels
from kubesim.controllers.node_lifecycle.health import NodeHealth, is_later
from kubesim.controllers.node_lifecycle.zones import EXCLUDED_LABEL, get_zone_key
from kubesim.flags.configuration import NodeLifecycleConfiguration
from tests.controllers.requests import create, patch, patch_status
from tests.decided import deciding

CONTROLLERS = (NodeLifecycleController,)
ZONE = "topology.kubernetes.io/zone"
OS = "kubernetes.io/os"


def ready(obj):
    return next((each["status"] for each in obj["status"].get("conditions", ()) if each["type"] == "Ready"), "")


def no_execute(node):
    return [each["key"].rpartition("/")[2] for each in node["spec"].get("taints", ()) if each["effect"] == "NoExecute"]


@pytest.mark.parametrize(("label", "key"), [(ZONE, ":\x00:x"), ("topology.kubernetes.io/region", "x:\x00:")])
def test_a_node_moves_to_the_zone_of_its_current_labels(label, key):
    health = NodeHealth(Stored(1, {"metadata": {"name": "a"}}), 0, NodeLifecycleConfiguration())
    health.observe_node(Stored(2, {"metadata": {"name": "a", "labels": {label: "x"}}}), 1)
    assert (health.zone, health.ready) == (key, "Unknown")


def test_the_deprecated_zone_labels_take_precedence():
    labels = {ZONE: "new", "failure-domain.beta.kubernetes.io/zone": "old", "topology.kubernetes.io/region": "eu"}
    assert get_zone_key(Stored(1, {"metadata": {"name": "a", "labels": labels}}).view(Node)) == "eu:\x00:old"


@pytest.mark.parametrize(
    ("labels", "changes"),
    [
        ({"kubernetes.io/arch": "arm64"}, {"beta.kubernetes.io/arch": "arm64"}),
        ({OS: "linux", f"beta.{OS}": "windows"}, {f"beta.{OS}": "linux"}),
        ({OS: "linux", f"beta.{OS}": "linux"}, {}),
        ({f"beta.{OS}": "linux"}, {}),
    ],
)
def test_beta_labels_follow_the_stable_ones(labels, changes):
    assert plan_beta_labels(labels) == changes


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("2024-01-13T09:00:01Z", "2024-01-13T09:00:00.5Z", True),
        ("2024-01-13T09:00:00Z", "2024-01-13T09:00:00.0Z", False),
        ("2024-01-13T09:00:00Z", "", True),
        ("", "2024-01-13T09:00:00Z", False),
    ],
)
def test_timestamps_of_different_formats_are_compared(first, second, expected):
    assert is_later(first, second) == expected


def test_after_a_status_update_a_lease_from_a_clock_that_was_set_back_counts_again():
    def lease(hour):
        return Stored(1, {"metadata": {"name": "a"}, "spec": {"renewTime": f"2024-01-13T{hour}:00:00Z"}})

    conditions = [{"type": "Ready", "status": "True", "lastHeartbeatTime": "x"}]
    node = Stored(1, {"metadata": {"name": "a"}, "status": {"conditions": conditions}})
    health = NodeHealth(node, 0, NodeLifecycleConfiguration())
    health.observe_lease(lease(12), 1)
    health.observe_lease(lease(10), 2)
    assert health.probe_ns == 1
    health.observe_node(node, 3)
    health.observe_lease(lease(11), 4)
    assert health.probe_ns == 4


async def test_after_a_total_outage_every_node_gets_a_new_grace_period(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        for name in "ab":
            await cluster.node(name, ready="False", beating=False)
        await cluster.at(41)
        await cluster.post_status("a")
        await cluster.at(99)
        assert cluster.story("b", ready)[-1] == (95, "Unknown")


async def test_neither_the_controllers_own_write_nor_an_unchanged_lease_is_a_heartbeat(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await create(cluster, NODES, "a")
        await create(cluster, LEASES, "a", {"namespace": "kube-node-lease"}, spec={})
        await cluster.at(71)
        conditions = (await cluster.get(NODES, "a"))["status"]["conditions"]
        await patch_status(cluster, NODES, "a", conditions=[conditions[0] | {"status": "True"}])
        await cluster.at(76)
        assert cluster.story("a", ready)[1:] == [(65, "Unknown"), (71, "True"), (75, "Unknown")]


async def test_taints_are_swapped_at_once_and_removed_when_the_last_counted_node_fails(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        await cluster.node("a", ready="False", beating=False)
        await cluster.node("b")
        await cluster.node("excluded", **{EXCLUDED_LABEL: ""})
        await cluster.at(61)
        await cluster.post_status("b", Ready="False")
        await cluster.at(80)
        assert cluster.story("a", no_execute)[1:] == [
            (5.1, ["not-ready"]),
            (55, ["not-ready", "unreachable"]),
            (55, ["unreachable"]),
            (65, []),
        ]
        assert cluster.story("b", no_execute) == [(1, [])]
        await patch(cluster, NODES, "excluded", {"metadata": {"labels": {OS: "linux"}}})
        assert (await cluster.get(NODES, "excluded"))["metadata"]["labels"][f"beta.{OS}"] == "linux"


async def test_failed_writes_are_repeated(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        await cluster.node("a", beating=False)
        await cluster.node("b")
        await cluster.pod("web", "a", ready="True")
        await cluster.pod("unready", "a", ready="False")
        await cluster.at(50)
        cluster.refuse("update", NODES, times=5)
        cluster.refuse("update", PODS)
        await cluster.at(71)
        assert cluster.sent("update", NODES) == [55, 55.02, 55.04, 55.06, 55.08, 60.1]
        assert cluster.sent("update", PODS) == [60.1, 65.1]
        assert (await cluster.events("NodeNotReady"))[-1] == ("web", "Warning", "Node is not ready", 2)
        await cluster.post_status("a")
        await cluster.at(72)
        cluster.refuse("patch", NODES, error=ConflictError("conflict"))
        cluster.refuse("patch", NODES)
        await cluster.at(81)
        assert cluster.sent("patch", NODES)[-3:] == [75.1, 75.2, 80.2]
        assert no_execute(await cluster.get(NODES, "a")) == []


async def test_a_pod_is_not_marked_unready_after_its_node_has_recovered(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("a", ready="False")
        await cluster.pod("web", ready="True")
        await cluster.at(6)
        cluster.refuse("update", PODS, times=10)
        await cluster.client.bind("default", "web", "", "a")
        await cluster.post_status("a")
        await cluster.at(20)
        assert len(cluster.sent("update", PODS)) == 10
        assert ready(await cluster.get(PODS, "web")) == "True"


async def test_a_queued_node_can_change_its_zone_and_recover(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        for name, status in (("a", "False"), ("b", "False"), ("c", "True")):
            await cluster.node(name, ready=status)
        await cluster.at(6)
        await patch(cluster, NODES, "b", {"metadata": {"labels": {ZONE: "east"}}})
        await cluster.post_status("b")
        await cluster.at(20)
        await cluster.post_status("c", Ready="False")
        await cluster.at(26)
        assert [no_execute(await cluster.get(NODES, name)) for name in "abc"] == [["not-ready"], [], ["not-ready"]]


@pytest.mark.parametrize("seconds_of_undone_renewals", [0, 30])
async def test_a_failed_node_is_marked_again_after_an_etcd_restore(seconds_of_undone_renewals):
    async with SimCluster(nodes=2, etcd_members=3, without=["leader-election"]) as cluster:
        snapshot = cluster.etcd.cluster.take_snapshot()
        await cluster.run_for(seconds_of_undone_renewals)
        cluster.faults.crash("node-2")
        await cluster.run_for(60)
        await cluster.etcd.cluster.restore(snapshot, bump=1000)
        await cluster.run_for(70)
        node = (await cluster.client.get(NODES, "node-2")).object
        assert (ready(node), no_execute(node)) == ("Unknown", ["unreachable"])


async def test_idle_time_is_skipped_while_a_lease_keeps_a_failed_node_ready():
    async with SimCluster(nodes=2) as cluster:
        await cluster.run_for(20)
        cluster.faults.skew("node-2", -90)
        await cluster.run_for(20)
        cluster.faults.crash("node-2")
        await cluster.run_for(3600)
        assert sum(end_ns - start_ns for start_ns, end_ns in cluster.sim.loop.idle.skips) / 1e9 > 3000
        deciding(cluster.sim, "Node node-2", "node.heartbeat.lease-not-later")
        await cluster.client.delete(LEASES, "node-2", "kube-node-lease")
        await cluster.run_for(6)
        assert ready((await cluster.client.get(NODES, "node-2")).object) == "Unknown"
