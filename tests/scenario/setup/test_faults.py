"""Faults whose target depends on the state of the cluster."""

import json

import pytest

from kubesim.addons.catalogue import ADDONS
from kubesim.api.consent import TRUSTED
from kubesim.cluster import SimCluster
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.fault_checks import targets
from kubesim.scenario.loading.load import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.faults import inject, inject_in_step
from kubesim.scenario.spec.schema import FAULT_VERBS, Fault
from kubesim.sim import UnknownTargetError


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_etcd_leader_names_the_current_leader_if_there_is_one(cluster):
    members = cluster.etcd.cluster
    for running in (2, 1, 1):
        leader = members.leader
        await inject(cluster, Fault(crash="etcd-leader"))
        await cluster.run_for(5)
        assert leader not in members.replicas
        assert len(members.replicas) == running
    for name in members.names:
        cluster.faults.restart(name)
    await cluster.run_for(60)


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_a_step_reboots_the_etcd_leader(cluster):
    members = cluster.etcd.cluster
    leader = members.leader
    before = members.replicas[leader]
    await inject_in_step(cluster, Fault(restart="etcd-leader"))
    await cluster.run_for(60)
    assert members.replicas[leader] is not before


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_a_step_reboots_the_paused_etcd_leader_instead_of_its_successor(cluster):
    await inject_in_step(cluster, Fault(pause="etcd-leader"))
    await cluster.run_for(10)
    await inject_in_step(cluster, Fault(restart="etcd-leader"))
    assert cluster.sim.network.is_free
    await cluster.run_for(60)


def write_scenario(directory, **spec):
    file = directory / "scenario.yaml"
    head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "test"}}
    file.write_text(
        json.dumps(head | {"spec": {"title": "Test", "until": 60, "steps": [{"kubectl": "get nodes"}]} | spec})
    )
    return file


async def play(loaded):
    played = ScenarioRun(loaded, lambda _: None)
    async with played.cluster:
        await played.play()
        return played.cluster.sim.network


async def test_a_stored_scenario_whose_fault_has_no_effect_runs_with_a_warning(tmp_path):
    faults = [{"lateEvents": "apiserver", "seconds": 1}, {"pause": "runtime/node-1"}, {"hold": ["scheduler", "node-1"]}]
    warnings = []
    file = write_scenario(tmp_path, steps=[{"fault": fault} for fault in faults])
    network = await play(load_scenario(file, consent=TRUSTED._replace(warn=warnings.append)))
    assert len(warnings) == 3
    assert 'steps.0.fault.lateEvents: this fault has no effect on "apiserver"' in warnings[0]
    assert len(network.links()) == 5


async def test_a_step_can_delay_a_component_or_a_kind_that_comes_later(tmp_path):
    names = {"kind": "Widget", "plural": "widgets"}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "widgets.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]},
    }
    (tmp_path / "crd.yaml").write_text(json.dumps(definition))
    subjects = [
        ("storage-provisioner", "persistentvolumeclaims"),
        ("metrics-server", "nodes"),
        ("dns", "services"),
        ("kubelet/node-9", "writes"),
        ("network-policy/node-1", "pods"),
        ("controller-manager", "widgets"),
    ]
    install = {"kubectl": "apply -f metrics.yaml"}
    (tmp_path / "metrics.yaml").write_text("\n---\n".join(map(json.dumps, ADDONS["metrics-server"].objects)))
    steps = [{"fault": {"lateEvents": name, "seconds": 1, "only": only}} for name, only in subjects]
    cluster = {"addons": ["dns", "cluster-autoscaler"]}
    file = write_scenario(tmp_path, cluster=cluster, steps=[*steps, install, {"kubectl": "apply -f crd.yaml"}])
    assert list((await play(load_scenario(file))).latencies.seconds) == subjects


@pytest.mark.parametrize("name", ["metrics-server", "storage-provisioner"])
async def test_an_addon_that_is_not_enabled_is_refused_in_a_scenario_as_in_its_cluster(tmp_path, name):
    steps = [{"fault": {"lateEvents": name, "seconds": 1}}]
    with pytest.raises(ScenarioError, match="unknown fault target"):
        load_scenario(write_scenario(tmp_path, cluster={"defaultStorage": False}, steps=steps))
    async with SimCluster(1, default_storage=False) as cluster:
        with pytest.raises(UnknownTargetError):
            cluster.faults.late_events(name, 1)
    load_scenario(write_scenario(tmp_path, cluster={"addons": [name]}, steps=steps))


def test_a_wrong_only_is_an_error_of_the_scenario(tmp_path):
    for fault, message in (
        ({"crash": "scheduler", "only": "pods"}, "applies only to lateEvents"),
        ({"lateEvents": "scheduler", "seconds": 1, "only": "widgets"}, "the plural of a kind"),
        ({"lateEvents": "node-1", "seconds": 1, "only": "pods"}, "is a host"),
        ({"lateEvents": "dns", "seconds": 1, "only": "pods"}, "unknown fault target"),
    ):
        with pytest.raises(ScenarioError, match=message):
            load_scenario(write_scenario(tmp_path, steps=[{"fault": fault}]))


@pytest.mark.parametrize(("members", "servers"), [(1, 1), (3, 2)])
async def test_a_scenario_and_its_cluster_have_the_same_targets(tmp_path, members, servers):
    file = write_scenario(tmp_path, cluster={"nodes": 2, "etcdMembers": members, "apiservers": servers})
    expected = targets(load_scenario(file).scenario)
    async with SimCluster(2, etcd_members=members, apiservers=servers) as cluster:
        for verb in FAULT_VERBS:
            with pytest.raises(UnknownTargetError) as in_cluster:
                cluster.faults.resolve(verb, ["other"])
            with pytest.raises(UnknownTargetError) as in_scenario:
                expected.check(verb, "other")
            assert str(in_cluster.value) == str(in_scenario.value)
