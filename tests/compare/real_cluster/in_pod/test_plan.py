"""Which traffic a replay sends, from where, and what a fault of a Pod's node needs."""

import asyncio
import json
from pathlib import Path

import pytest

from kubesim.api import yaml_writer
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.drivers import choose
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.fitting import real_nodes, with_spec
from kubesim.compare.real_cluster.in_pod.container import IMAGE
from kubesim.compare.real_cluster.in_pod.senders import traffic_of
from kubesim.compare.real_cluster.new_cluster import new_cluster_for
from kubesim.compare.real_cluster.plan import fit_plan
from kubesim.compare.real_cluster.session import check_missing_images, describe_replay
from kubesim.compare.real_cluster.wanted_images import WantedImages
from kubesim.scenario import load_scenario
from tests.compare.real_cluster import test_fitting
from tests.compare.real_cluster.test_fitting import minikube, node

SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}
HEADLESS = SERVICE | {"spec": {"clusterIP": "None"}}
POLICY = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": {}}
ENDPOINTS = {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "web"}}
NODE_LOCAL = SERVICE | {"spec": {"internalTrafficPolicy": "Local"}}
CREATE = "create deployment web --image=nginx:1.27"


def shop(image, behavior):
    metadata = {"name": "shop", "annotations": {"kubesim.dev/behavior": json.dumps(behavior)}}
    spec = {"containers": [{"name": "app", "image": image}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


@pytest.fixture
def plan(tmp_path):
    def plan(traffic=None, manifest=SERVICE, crash="node-2", nodes=None, command=CREATE, driver="minikube", **more):
        steps = [{"kubectl": ["apply -f app.yaml", command]}]
        spec = {"title": "T", "until": 60, "steps": [*steps, {"at": 30, "fault": {"crash": crash}}], **more}
        spec["traffic"] = [{"name": "users", "to": "web", "rate": 5, **(traffic or {})}]
        head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "mine"}}
        (tmp_path / "scenario.yaml").write_text(yaml_writer.dump(head | {"spec": spec}))
        (tmp_path / "app.yaml").write_text(yaml_writer.dump_all(manifest if isinstance(manifest, list) else [manifest]))
        loaded = load_scenario(tmp_path / "scenario.yaml")
        driver = choose(driver, Access("minikube", "c", "u", "https://127.0.0.1:1"))
        return fit_plan(loaded, driver, nodes or minikube(3), "minikube", new_cluster_for(loaded, {}, "minikube"))

    return plan


@pytest.mark.parametrize(
    ("traffic", "sender"),
    [
        ({}, "minikube"),
        ({"from": "node-1"}, "minikube-m02"),
        ({"from": "pod/customer"}, "minikube"),
        ({"to": "http://web.default.svc.cluster.local:80/cart?id=1"}, "minikube"),
    ],
)
def test_a_client_runs_on_a_node_that_no_fault_stops(plan, traffic, sender):
    assert plan(traffic).programs.senders == ({"users": sender}, {})


@pytest.mark.parametrize(
    ("traffic", "manifest", "reason"),
    [
        ({"rate": 0, "clients": 2}, SERVICE, "it has `clients` instead of a rate"),
        ({"rate": [{"after": 0, "rate": 1}, {"after": 9, "rate": 51}]}, SERVICE, "its rate is above 50"),
        ({"from": "outside"}, SERVICE, "it comes from outside the cluster"),
        ({"to": "https://web"}, SERVICE, "it is not plain HTTP"),
        ({"to": "node-1:30080"}, SERVICE, "it is not plain HTTP"),
        ({"to": "10.96.0.1"}, SERVICE, "it is not plain HTTP"),
        ({"to": "shop.example.com"}, SERVICE, "it is not plain HTTP"),
        ({"to": "kube-dns.kube-system"}, SERVICE, "it is not plain HTTP"),
        ({"from": "node-2"}, SERVICE, "a fault targets the node that sends it"),
        ({}, HEADLESS, "its Service may have no cluster IP"),
        ({}, [SERVICE, ENDPOINTS], "its Service may lead out of the cluster"),
        ({"from": "pod/customer"}, NODE_LOCAL, "its Service routes by the sender's node"),
        ({}, POLICY, "NetworkPolicies"),
    ],
)
def test_other_traffic_is_skipped_with_its_reason(plan, traffic, manifest, reason):
    found = plan(traffic, manifest)
    assert found.programs.senders.nodes == {}
    assert any(each.startswith(f"the traffic users is skipped: {reason}") for each in found.warnings)


def test_simulated_nodes_get_no_client(plan):
    nodes = real_nodes([node(name, nodeInfo={"machineID": name}) for name in ("node-1", "node-2", "node-3")], [])
    assert plan(nodes=nodes).programs.senders.skipped == {"users": "the cluster's nodes run no real containers"}


def test_the_node_of_a_pod_can_be_any_worker_but_never_the_control_plane(plan):
    found = plan({"from": "node-1"}, crash="node of deployment/web")
    assert (found.impossible, found.too_few_nodes, found.tainted) == ([], "", ["minikube"])
    assert [act.commands[0][3] for act in found.steps[1].acts] == ["minikube-m02", "minikube-m03"]
    assert found.disrupts == [
        "before the first step: tainting minikube",
        "step 1 (at 30s): crash node of deployment/web",
    ]
    assert found.programs.senders.nodes == {"users": "minikube"}
    taints = {each["name"]: len(each["taints"]) for each in describe_replay(found, {}, [])["nodes"]}
    assert taints == {"minikube": 1, "node-1": 0, "node-2": 0}


def test_the_node_of_a_pod_needs_two_workers(plan):
    found = plan(crash="node of deployment/web", nodes=minikube(2))
    assert found.too_few_nodes.startswith("needs 2 worker nodes, since the control plane must keep running; ")
    assert "--nodes=3" in found.too_few_nodes


@pytest.mark.parametrize(("nodes", "driver"), [(1, "minikube"), (2, "minikube"), (3, "none")])
def test_a_skipped_fault_of_the_node_of_a_pod_disrupts_nothing(plan, nodes, driver):
    found = plan(crash="node of deployment/web", nodes=minikube(nodes), driver=driver)
    assert (found.tainted, found.disrupts, found.left_out) == ([], [], ["crash node of deployment/web"])
    assert all(each.is_schedulable for each in found.real_nodes)


def test_the_node_of_a_pod_can_be_a_worker_that_the_scenario_does_not_have(plan):
    found = plan(crash="node of deployment/web", nodes=minikube(5))
    assert [act.commands[0][3] for act in found.steps[1].acts] == [f"minikube-m0{number}" for number in range(2, 6)]


def test_an_image_that_is_its_own_stand_in_runs_without_its_behavior(plan):
    image = "nginx:1.27"
    found = plan(cluster={"images": {image: {"readyAfter": 5}}}, replay={"standIns": {image: {"image": image}}})
    assert not any(image in each for each in found.adaptations)
    assert any(f"containers of {image} run the real images" in each for each in found.warnings)


def test_a_new_image_keeps_the_behavior_of_its_container(plan):
    found = plan(manifest=shop("nginx:1.26", {"readyAfter": 5}), command="set image pod/shop app=nginx:1.27")
    assert (found.images, found.programs.imitated) == ([IMAGE], ["nginx:1.26", "nginx:1.27"])


@pytest.fixture
def fail_to_pull(plan, tmp_path):
    def fail_to_pull(image, manifest):
        found = plan(manifest=manifest, until=31)
        wanted = WantedImages([(load_scenario(tmp_path / "scenario.yaml"), found)], "minikube")
        asyncio.run(check_missing_images(found, [("minikube", image)], wanted))
        return found

    return fail_to_pull


@pytest.mark.parametrize("behavior", [{"requestCpu": "50ms"}, {"calls": ["https://pay.example.com"]}])
def test_an_image_that_is_neither_pulled_nor_imitated_ends_the_run(fail_to_pull, behavior):
    fail_to_pull("nginx:1.27", shop("shop:1", behavior))
    with pytest.raises(RealClusterError, match="the nodes lack the image shop:1"):
        fail_to_pull("shop:1", shop("shop:1", behavior))


def test_a_pod_that_is_never_scheduled_needs_no_image(fail_to_pull):
    pod = shop("shop:1", {"requestCpu": "50ms"})
    pod["spec"]["nodeSelector"] = {"disk": "ssd"}
    assert fail_to_pull("shop:1", pod).programs.missing == ["shop:1"]


def test_the_nodes_pull_the_image_of_the_stand_ins_instead_of_fictional_ones():
    found = test_fitting.plan("canary", minikube(3))
    assert (found.images, found.programs.imitated) == ([IMAGE], ["example.com/shop:1", "example.com/shop:2"])
    assert not any("real images" in each for each in found.warnings)
    assert describe_replay(found, {}, [])["nodes"][0]["images"] == found.programs.imitated


def test_an_experiment_sends_only_the_traffic_of_its_case():
    loaded = load_scenario(Path(__file__).parents[4] / "scenarios/experiments/04-failure-timers/scenario.yaml")
    (users,) = loaded.scenario.spec.traffic
    traffic = [users.model_copy(update={"case": case}) for case in ("", "power", "network")]
    assert [each.case for each in traffic_of(with_spec(loaded, traffic=traffic))] == ["", "power"]
