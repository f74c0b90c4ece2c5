"""Each test reads the first remedy of an answer, follows it, and finds that the problem is gone."""

import json
import re

import pytest
import yaml

from kubesim.api.resources import PODS
from kubesim.serve.control.why import explain_object

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
LARGE_IMAGE = "example.com/large:1"

pytestmark = pytest.mark.cluster(nodes=3)


def deployment(name, replicas, image="nginx", cpu="0", **spec):
    labels = {"app": name}
    container = {"name": name, "image": image, "resources": {"requests": {"cpu": cpu}}}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container], **spec}}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name},
        "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template},
    }


def required(app, key=HOSTNAME):
    term = {"labelSelector": {"matchLabels": {"app": app}}, "topologyKey": key}
    return {"requiredDuringSchedulingIgnoredDuringExecution": [term]}


def one_per_node(name, replicas, **spec):
    return deployment(name, replicas, affinity={"podAntiAffinity": required(name)}, **spec)


async def run(cluster, *steps, seconds=40):
    for step in steps:
        await (cluster.kubectl.run(step) if isinstance(step, str) else cluster.apply(step))
        await cluster.run_for(seconds)


async def remedies(cluster, wanted="deploy/web"):
    return (await explain_object(cluster, {"object": wanted}))["summary"]["remedies"]


async def follow(cluster, remedy):
    commands = re.findall(r"`kubectl ([^`]+)`", remedy)
    assert commands, remedy
    await run(cluster, *commands)


def nodes_of(cluster, app="web"):
    pods = (pod for pod in cluster.all(PODS) if pod.metadata.labels.get("app") == app)
    return sorted(pod.object["spec"].get("nodeName", "Pending") for pod in pods)


async def test_a_drained_node_comes_before_a_new_node(cluster):
    await run(cluster, one_per_node("web", 3), "drain node-3 --ignore-daemonsets")
    [remedy] = await remedies(cluster)
    assert remedy.index("kubectl uncordon node-3") < remedy.index("add a node")
    await follow(cluster, remedy)
    assert nodes_of(cluster) == ["node-1", "node-2", "node-3"]


async def test_a_drained_node_that_was_deleted_since_is_not_offered(cluster):
    await run(cluster, one_per_node("web", 3), "drain node-3 --ignore-daemonsets", "delete node node-3", seconds=10)
    [remedy] = await remedies(cluster)
    assert "node-3" not in remedy
    assert "add a node" in remedy


async def test_a_drained_node_that_was_powered_off_since_must_be_started_first(cluster):
    await run(cluster, one_per_node("web", 3), "drain node-3 --ignore-daemonsets")
    cluster.sim.faults.crash("node-3")
    await cluster.run_for(70)
    start, uncordon = await remedies(cluster)
    assert "kubesim node start node-3" in start
    cluster.sim.faults.restart("node-3")
    await follow(cluster, uncordon)
    assert nodes_of(cluster) == ["node-1", "node-2", "node-3"]


async def test_a_failed_node_is_offered_although_it_still_has_a_terminating_replica(cluster):
    await run(cluster, one_per_node("web", 3))
    cluster.sim.faults.crash("node-3")
    await cluster.run_for(450)
    assert nodes_of(cluster) == ["Pending", "node-1", "node-2", "node-3"]
    [pending] = [pod.name for pod in cluster.all(PODS) if "nodeName" not in pod.object["spec"]]
    for wanted in ("deploy/web", f"pod/{pending}"):
        assert "kubesim node start node-3" in (await remedies(cluster, wanted))[0]
    cluster.sim.faults.restart("node-3")
    await cluster.run_for(60)
    assert nodes_of(cluster) == ["node-1", "node-2", "node-3"]


async def test_a_pod_that_lacks_its_cache_needs_a_cache_pod_and_no_new_node(cluster):
    affinity = {"podAffinity": required("cache"), "podAntiAffinity": required("web")}
    await run(cluster, one_per_node("cache", 2), deployment("web", 3, affinity=affinity))
    [remedy] = await remedies(cluster)
    assert "add a node" not in remedy
    node, labels = re.match(r"To make (\S+) available for the Pod, run a Pod with (\S+) on that node", remedy).groups()
    overrides = json.dumps({"spec": {"nodeSelector": {HOSTNAME: node}}})
    await run(cluster, f"run third --image=nginx --labels={labels} --overrides='{overrides}'")
    assert nodes_of(cluster) == ["node-1", "node-2", "node-3"]


@pytest.mark.parametrize(("max_unavailable", "is_advised"), [(0, True), (1, False)])
async def test_max_unavailable_is_advised_only_if_it_blocks_a_rollout(cluster, max_unavailable, is_advised):
    manifest = one_per_node("web", 3)
    manifest["spec"]["strategy"] = {"rollingUpdate": {"maxUnavailable": max_unavailable}}
    await run(cluster, manifest, "set image deploy/web web=nginx:no-such-tag")
    assert "Pending" in nodes_of(cluster)
    assert ("maxUnavailable must be at least 1" in str(await remedies(cluster))) == is_advised


async def test_replicas_on_the_node_with_their_image_need_a_spread_constraint(cluster):
    for number in (1, 2, 3):
        await run(cluster, f"label node node-{number} {ZONE}=a --overwrite", seconds=1)
    cluster.registries.publish(LARGE_IMAGE, size_bytes=5 * 10**9)
    await run(cluster, deployment("earlier", 1, LARGE_IMAGE, nodeName="node-2"), "delete deploy earlier", seconds=900)
    await run(cluster, deployment("web", 2, LARGE_IMAGE))
    assert nodes_of(cluster) == ["node-2", "node-2"]
    pod = next(each.name for each in cluster.all(PODS) if each.name.startswith("web-"))
    answer = await explain_object(cluster, {"object": f"pod/{pod}"})
    assert "came from ImageLocality (100 against 0)" in answer["summary"]["headline"]
    assert f"`kubesim explain-schedule {pod} -n default`" in str(answer["notes"])

    [remedy] = await remedies(cluster)
    constraint = yaml.safe_load(remedy.split("`")[1])
    await run(cluster, deployment("web", 2, LARGE_IMAGE, topologySpreadConstraints=[constraint]), seconds=900)
    assert len(set(nodes_of(cluster))) == len(nodes_of(cluster)) == 2
    assert await remedies(cluster) == []


async def test_a_restart_is_not_offered_while_the_other_nodes_are_full(cluster):
    await run(cluster, "cordon node-1", one_per_node("other", 2, cpu="1800m"), "uncordon node-1")
    await run(cluster, deployment("web", 2, cpu="500m"))
    assert nodes_of(cluster) == ["node-1", "node-1"]
    assert await remedies(cluster) == []


@pytest.mark.parametrize("labels", ["app=dev", "app=dev,tier=web"])
async def test_a_service_that_also_selects_another_program_needs_a_narrower_selector(cluster, labels):
    await run(cluster, f"run nginx --image=nginx --labels={labels}", "run redis --image=redis --labels=app=dev")
    await run(cluster, "expose pod nginx --port=80 --selector=app=dev")
    [remedy] = await remedies(cluster, "svc/nginx")
    await follow(cluster, remedy)
    summary = (await explain_object(cluster, {"object": "svc/nginx"}))["summary"]
    assert "1 ready endpoint" in summary["headline"]
    assert summary["remedies"] == []


async def test_a_tolerated_taint_is_no_reason_for_a_workload_on_a_failed_node(cluster):
    tolerations = [{"key": "team", "operator": "Exists"}]
    web = deployment("web", 1, tolerations=tolerations, nodeSelector={HOSTNAME: "node-1"})
    await run(cluster, "taint node node-1 team:NoSchedule", web)
    cluster.sim.faults.crash("node-1")
    await cluster.run_for(100)
    assert "team:NoSchedule" in str(await remedies(cluster, "node/node-1"))
    assert await remedies(cluster) == ["Start node-1 again: `kubesim node start node-1`."]
    cluster.sim.faults.restart("node-1")
    await cluster.run_for(60)
    assert "1 of 1 Pod ready" in (await explain_object(cluster, {"object": "deploy/web"}))["now"]


async def test_the_taint_to_remove_is_that_of_a_node_that_would_fit(cluster):
    await run(cluster, "taint node --all team=db:NoSchedule", "label node node-2 disk=ssd", seconds=1)
    await run(cluster, deployment("web", 1, nodeSelector={"disk": "ssd"}))
    [remedy] = await remedies(cluster)
    await follow(cluster, remedy)
    assert nodes_of(cluster) == ["node-2"]


async def test_the_taint_is_no_alternative_to_a_node_that_was_deleted_since(cluster):
    await run(cluster, "taint node node-1 node-2 team=db:NoSchedule", "cordon node-3", seconds=1)
    await run(cluster, deployment("web", 1), "delete node node-3", seconds=10)
    [remedy] = await remedies(cluster)
    assert remedy.startswith("To use node-1, add a toleration")
    await follow(cluster, remedy)
    assert nodes_of(cluster) == ["node-1"]


async def test_the_target_port_is_not_blamed_while_the_old_pods_of_a_stateful_set_have_it_open(cluster):
    manifest = deployment("web", 3) | {"kind": "StatefulSet"}
    manifest["spec"]["updateStrategy"] = {"rollingUpdate": {"partition": 2}}
    await run(cluster, manifest, "create service clusterip web --tcp=80:80", "set image sts/web web=redis", seconds=60)
    [remedy] = await remedies(cluster, "svc/web")
    assert remedy.startswith("Both Pods belong to the same workload.")
