"""Faults that name the node of a Pod."""

import json

import pytest

from kubesim.api.resources import PODS
from kubesim.compare.real_cluster.drivers.driver import operations
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.load import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.spec.schema import Fault

CREATE = [
    "create namespace shop",
    "create deployment db-admin --image=nginx",
    "create deployment db --image=nginx",
    "create deployment db --image=nginx -n shop",
]


def scenario_with(tmp_path, *steps, until="1m"):
    spec = {"title": "A fault", "until": until, "steps": [{"kubectl": CREATE}, *steps]}
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "fault"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(json.dumps(document), encoding="utf-8")
    return load_scenario(tmp_path / "scenario.yaml")


def nodes_of(cluster, namespace, app):
    pods = [pod for pod in cluster.all(PODS) if (pod.namespace, pod.metadata.labels.get("app")) == (namespace, app)]
    return [pod.object["spec"]["nodeName"] for pod in pods]


def powered_off(cluster):
    return [node.name for node in cluster.nodes if cluster.sim.network.is_down(node.name)]


@pytest.mark.parametrize(
    ("target", "namespace", "app"),
    [
        ("deployment/db", "default", "db"),
        ("deployment/shop/db", "shop", "db"),
        ("pod/db-admin-*", "default", "db-admin"),
    ],
)
async def test_a_fault_hits_the_node_of_the_named_pod(tmp_path, target, namespace, app):
    run = ScenarioRun(scenario_with(tmp_path, {"at": "30s", "fault": {"crash": f"node of {target}"}}), lambda _: None)
    async with run.cluster:
        await run.play()
        assert powered_off(run.cluster) == nodes_of(run.cluster, namespace, app)


async def test_a_restart_names_the_same_node_after_the_pod_has_moved(tmp_path):
    crash = {"at": "30s", "fault": {"crash": "node of deployment/db"}}
    restart = {"at": "8m", "fault": {"restart": "node of deployment/db"}}
    run = ScenarioRun(scenario_with(tmp_path, crash, restart, until="9m"), lambda _: None)
    async with run.cluster:
        await run.play()
        assert powered_off(run.cluster) == []


async def test_a_link_of_a_process_on_that_node_is_cut_and_repaired(tmp_path):
    ends = ["kubelet/node of deployment/db", "apiserver"]
    steps = [{"at": "30s", "fault": {"partition": ends}}, {"at": "8m", "fault": {"repair": ends}}]
    run = ScenarioRun(scenario_with(tmp_path, *steps, until="10m"), lambda _: None)
    async with run.cluster:
        await run.play()
        assert len(nodes_of(run.cluster, "default", "db")) == 1  # The kubelet has confirmed the eviction.


async def test_a_target_without_a_pod_ends_the_run(tmp_path):
    run = ScenarioRun(scenario_with(tmp_path, {"at": "30s", "fault": {"crash": "node of pod/x"}}), lambda _: None)
    async with run.cluster:
        with pytest.raises(ScenarioError, match=r"steps\.1\.fault: no Pod of pod/x is on a node"):
            await run.play()


@pytest.mark.parametrize(
    ("target", "advice"),
    [
        ("pod/db-*", 'write "node of pod/db-'),
        ("node of db", "node of KIND/NAME"),
        ("x/node of pod/db", "valid targets"),
    ],
)
def test_a_wrong_target_is_reported_before_the_run(tmp_path, target, advice):
    with pytest.raises(ScenarioError, match=advice):
        scenario_with(tmp_path, {"at": "30s", "fault": {"crash": target}})


def test_a_real_cluster_has_no_operation_for_it():
    assert operations(Fault(crash="node of pod/db")) is None
    assert operations(Fault(partition=("node of pod/db", "apiserver"))) is None
