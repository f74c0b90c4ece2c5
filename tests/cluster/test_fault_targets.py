"""The targets of faults in a cluster: the error for an invalid one, `etcd-leader`, and what a restart ends."""

import inspect

import pytest

from kubesim.addons.catalogue import ADDONS, Addons
from kubesim.sim import UnknownTargetError
from kubesim.sim.fault_targets import describe_names

MEMBERS = pytest.mark.cluster(nodes=1, etcd_members=3)


async def call(cluster, verb, *arguments):
    if inspect.isawaitable(result := getattr(cluster.faults, verb)(*arguments)):
        await result


def names_in_faults(cluster):
    return [record.fields["name"] for record in cluster.sim.trace.records if record.event == "fault"]


@pytest.mark.cluster(nodes=1)
async def test_an_error_lists_the_targets_of_its_verb_without_addons(cluster):
    await Addons(cluster).enable("dns")
    processes = "kube-proxy/node-1, kubelet/node-1, node-1, runtime/node-1, scheduler. Addons and Pods are not"
    with_network = processes.replace("runtime/node-1, ", "")
    for verb, more, listed in (
        ("crash", (), f"apiserver, control-plane, controller-manager, {processes}"),
        ("stop", (), f"apiserver, control-plane, controller-manager, etcd-0, {processes}"),
        ("partition", ("node-1",), f'"*", apiserver, control-plane, controller-manager, {with_network}'),
        ("skew", (1,), "control-plane, node-1. Only a host"),
        ("wipe", (), "none. Only the hosts of an etcd"),
    ):
        with pytest.raises(UnknownTargetError) as caught:
            await call(cluster, verb, "coredns", *more)
        assert f"valid targets: {listed}" in str(caught.value)


@pytest.mark.cluster(nodes=2, etcd_members=3, apiservers=2)
async def test_a_fault_that_cannot_affect_its_target_is_refused(cluster):
    without_watches = ("runtime/node-1", "apiserver/apiserver-0", "apiserver-0", "etcd-0", "disk/etcd-0", "etcd-leader")
    watchers = "watches nothing; valid targets: control-plane, controller-manager, kube-proxy, kube-proxy/node-1, "
    for verb, arguments, message in (
        *(("late_events", (name, 1), watchers) for name in without_watches),
        ("pause", ("runtime/node-1",), "does not use the network"),
        ("slow", ("*", "runtime/node-1", 1), "does not use the network"),
        ("partition", ("node-1", "scheduler"), 'valid other ends: "*", apiserver-0, apiserver-1, apiserver/'),
        ("hold", ("kubelet/node-1", "kubelet/node-2"), "exchanges no messages"),
        ("drop", ("disk/etcd-0", "etcd/etcd-1", 0.5), 'valid other ends: "*", etcd-0, etcd/etcd-0.'),
    ):
        with pytest.raises(UnknownTargetError) as caught:
            await call(cluster, verb, *arguments)
        assert message in str(caught.value)
    assert not names_in_faults(cluster)
    cluster.faults.repair("node-1", "scheduler")
    cluster.faults.late_events("runtime/node-1", 0)


@pytest.mark.cluster(nodes=1)
async def test_only_needs_a_component_and_a_kind_that_it_can_watch(cluster):
    for name, only, message in (
        ("node-1", "pods", "is a host; valid targets: controller-manager, kube-proxy, "),
        ("scheduler", "Pod", 'Did you mean "pods"?'),
        ("scheduler", "write", 'Did you mean "writes"?'),
        ("scheduler", "leases", "never delays heartbeats"),
        ("kube-proxy", "pods", "valid kinds: endpointslices, nodes, services."),
        ("network-policy/node-1", "writes", "valid kinds: namespaces, networkpolicies, pods."),
    ):
        with pytest.raises(UnknownTargetError) as caught:
            cluster.faults.late_events(name, 1, only=only)
        assert message in str(caught.value)
    with pytest.raises(ValueError, match="from 0"):
        cluster.faults.late_events("scheduler", -1)


@pytest.mark.cluster(nodes=2)
async def test_a_name_without_a_node_stands_for_all_nodes_until_one_is_removed(cluster):
    cluster.faults.late_events("kube-proxy", 1, only="services")
    cluster.faults.late_events("network-policy", 1, only="pods")
    await cluster.remove_node("node-2")
    late = cluster.sim.network.latencies.seconds
    assert late == {("kube-proxy/node-1", "services"): 1, ("network-policy/node-1", "pods"): 1}
    await cluster.kubectl("delete node node-2")


@pytest.mark.cluster(nodes=1)
async def test_the_watches_of_an_addon_are_those_of_its_process(cluster):
    for name in ADDONS:
        await Addons(cluster).enable(name)
    await cluster.run_for(1)
    watchers = {name for name, _ in cluster.sim.network.latencies.watches}
    assert watchers - set(cluster.faults.targets()) == {"kube-proxy", "network-policy", "observer"}


def test_consecutive_names_are_listed_as_a_range():
    names = [f"node-{number}" for number in (*range(1, 12), 13)]
    assert describe_names(["etcd-1", "etcd-0", *names]) == "etcd-0, etcd-1, node-1 to node-11, node-13"


@pytest.mark.cluster(nodes=1)
async def test_a_single_etcd_member_stops_and_restarts(cluster):
    await cluster.faults.stop("etcd-0")
    assert cluster.sim.network.is_down("etcd-0")
    cluster.faults.restart("etcd-0")
    assert not cluster.sim.network.is_down("etcd-0")


@MEMBERS
@pytest.mark.parametrize(
    ("fault", "end"),
    [
        (("crash",), ("restart",)),
        (("stop",), ("restart",)),
        (("pause",), ("resume",)),
        (("partition", "*"), ("repair", "*")),
        (("hold", "*"), ("release", "*")),
        (("slow", "*", 5), ("slow", "*", 0)),
    ],
)
async def test_the_end_of_a_fault_of_the_etcd_leader_refers_to_the_former_leader(cluster, fault, end):
    members = cluster.etcd.cluster
    first = members.leader
    await call(cluster, fault[0], "etcd-leader", *fault[1:])
    await cluster.run_for(10)
    assert members.leader not in ("", first)
    await call(cluster, end[0], "etcd-leader", *end[1:])
    assert set(names_in_faults(cluster)) - {"*"} == {first}
    assert cluster.sim.network.is_free
    await cluster.run_for(60)
    await call(cluster, end[0], "etcd-leader", *end[1:])
    assert end[0] == "release" or names_in_faults(cluster)[-1] == members.leader


@MEMBERS
async def test_the_etcd_leader_has_a_disk_and_a_clock(cluster):
    leader = cluster.etcd.cluster.leader
    faults = cluster.faults
    faults.slow("etcd/etcd-leader", "disk/etcd-leader", 0.3)
    assert (f"etcd/{leader}", f"disk/{leader}") in cluster.sim.network.links()
    faults.repair("etcd/etcd-leader", "disk/etcd-leader")
    faults.skew("etcd-leader", 1)
    faults.fill("etcd-leader")
    faults.free("etcd-leader")
    assert names_in_faults(cluster)[-3:] == [leader] * 3
    with pytest.raises(UnknownTargetError, match="the other end of the link"):
        faults.partition("etcd-leader", leader)


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("power_off", ["crash", "stop"])
async def test_a_reboot_ends_a_pause_but_not_the_faults_of_links(cluster, power_off):
    faults = cluster.faults
    for name in ("kube-proxy/node-1", "kubelet/node-1", "node-1"):
        faults.pause(name)
    faults.hold("kubelet/node-1", "apiserver", one_way=True)
    await call(cluster, power_off, "node-1")
    faults.restart("node-1")
    assert set(cluster.sim.network.links()) == {("kubelet/node-1", "apiserver")}
    faults.release("kubelet/node-1", "apiserver")


@pytest.mark.cluster(nodes=1)
async def test_late_events_outlast_a_reboot(cluster):
    cluster.faults.late_events("controller-manager", 5)
    cluster.faults.crash("control-plane")
    cluster.faults.restart("control-plane")
    assert cluster.sim.network.lag("apiserver", "controller-manager") > 0
    cluster.faults.late_events("controller-manager", 0)


@pytest.mark.cluster(nodes=1)
async def test_only_a_new_process_is_no_longer_paused(cluster):
    cluster.faults.pause("scheduler")
    cluster.faults.restart("scheduler")
    cluster.faults.restart("control-plane")
    assert cluster.sim.network.has_rules
    cluster.faults.crash("scheduler")
    cluster.faults.restart("scheduler")
    assert not cluster.sim.network.has_rules
