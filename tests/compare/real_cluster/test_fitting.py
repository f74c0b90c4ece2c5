"""A scenario is fitted to the nodes that a user's cluster has."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.client.kubeconfig import Access
from kubesim.cluster import SimCluster
from kubesim.compare.real_cluster.batch import Demand, next_to_start
from kubesim.compare.real_cluster.drivers import choose
from kubesim.compare.real_cluster.fitting import (
    RealNode,
    fit_cpu,
    node_map,
    real_nodes,
    seconds_until_start,
    simulated_counterpart,
    with_spec,
)
from kubesim.compare.real_cluster.new_cluster import new_cluster_for
from kubesim.compare.real_cluster.plan import Plan, fit_plan
from kubesim.compare.real_cluster.preparation import missing_images, pull_error, pull_images
from kubesim.compare.real_cluster.requirements import requirements_of
from kubesim.compare.real_cluster.session import describe_replay
from kubesim.compare.real_cluster.static_pods import StaticPod, mirror_names, why_impossible
from kubesim.compare.real_cluster.wanted_images import WantedImages
from kubesim.scenario import Loaded, library, load_scenario, run_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.sim import run

CONTROL_PLANE = "node-role.kubernetes.io/control-plane"


def node(name: str, cpu: str = "2", *, control_plane: bool = False, tainted: bool = False, **status: Any) -> Object:
    resources = {"cpu": cpu, "memory": "8Gi", "pods": "110"}
    ready = [{"type": "Ready", "status": "True"}]
    return {
        "metadata": {"name": name, "labels": {CONTROL_PLANE: ""} if control_plane else {}},
        "spec": {"taints": [{"key": CONTROL_PLANE, "effect": "NoSchedule"}] if tainted else []},
        "status": {"capacity": resources, "allocatable": resources, "conditions": ready, **status},
    }


def minikube(count: int, cpu: str = "2") -> list[RealNode]:
    """Nodes as minikube creates them. The control plane's Pods request 750m."""
    workers = [node(f"minikube-m0{number}", cpu) for number in range(2, count + 1)]
    system = {"spec": {"nodeName": "minikube", "containers": [{"resources": {"requests": {"cpu": "750m"}}}]}}
    finished = {**system, "status": {"phase": "Succeeded"}}
    return real_nodes([node("minikube", cpu, control_plane=True), *workers], [system, finished])


def lesson(name: str) -> Loaded:
    return load_scenario(library()[name])


def plan(name: str, nodes: list[RealNode], tool: str = "minikube") -> Plan:
    loaded = lesson(name)
    driver = choose(tool, Access("minikube", "c", "u", "https://127.0.0.1:1"))
    return fit_plan(loaded, driver, nodes, tool, new_cluster_for(loaded, {}, "minikube"))


def test_on_two_nodes_the_worker_fails_and_not_the_control_plane() -> None:
    found = plan("node-failure", minikube(2))
    assert found.nodes == {"node-2": "minikube-m02", "node-1": "minikube"}
    assert (found.too_few_nodes, found.impossible) == ("", [])
    assert found.steps[1].acts[0].commands == [["minikube", "node", "stop", "minikube-m02", "-p", "minikube"]]


@settings(max_examples=60)
@given(st.lists(st.booleans(), max_size=5), st.sets(st.sampled_from(["node-1", "node-2", "node-3"])))
def test_a_faulted_node_is_never_a_control_plane_node(roles: list[bool], faulted: set[str]) -> None:
    cluster = [node(f"node-{number}", control_plane=role) for number, role in enumerate(roles, 1)]
    workers = {each["metadata"]["name"] for each in cluster if not each["metadata"]["labels"]}
    found = node_map(["node-1", "node-2", "node-3"], cluster, faulted, faulted)
    assert len(set(found.values())) == len(found)
    assert {found[name] for name in faulted if name in found} <= workers
    assert len(faulted & found.keys()) == min(len(faulted), len(workers))


@pytest.mark.parametrize("name", ["node-failure", "drain", "kubelet-down", "bin-packing-or-spreading"])
def test_a_lesson_that_needs_more_nodes_names_the_command(name: str) -> None:
    assert plan(name, minikube(1)).too_few_nodes.endswith(
        "the cluster has 1; create a cluster with `minikube start -p replay-3 --nodes=3`, and use `--context replay-3`"
    )
    assert plan(name, minikube(3)).too_few_nodes == ""


def test_a_tainted_control_plane_node_does_not_count_but_is_simulated() -> None:
    kind = real_nodes([node("kind-control-plane", control_plane=True, tainted=True), node("kind-worker")], [])
    assert "`kind create cluster --config`" in plan("node-failure", kind, "kind").too_few_nodes
    replay = describe_replay(plan("rolling-update", kind, "kind"), {}, [])
    nodes = simulated_counterpart(lesson("rolling-update"), replay).scenario.spec.cluster.nodes
    assert isinstance(nodes, list)
    assert {each.name: len(each.taints) for each in nodes} == {"kind-control-plane": 1, "node-1": 0}


def test_a_large_node_is_reserved_and_requests_are_scaled_for_a_small_one() -> None:
    large = plan("pending-for-lack-of-cpu", minikube(1, "8"))
    assert (large.cpu.percent, large.cpu.reserved_milli_cpu) == (100, {"minikube": 8000 - 750 - 3600})
    assert large.adaptations[0].endswith("to be free: 3650m on minikube")
    small = plan("pending-for-lack-of-cpu", minikube(1))
    assert (small.cpu.percent, small.cpu.reserved_milli_cpu) == (34, {"minikube": 1250 - 36 * 34})
    assert small.adaptations[0].startswith("CPU requests are scaled to 34%")
    assert plan("scale-up-and-down", minikube(1, "8")).adaptations == []


@settings(max_examples=60)
@given(st.lists(st.integers(200, 64_000), min_size=1, max_size=4), st.integers(1, 4))
def test_every_node_has_the_same_scaled_share_or_nothing(free: list[int], count: int) -> None:
    nodes = [RealNode(node(f"n{number}"), amount, 0, 0) for number, amount in enumerate(free)]
    used = [each.name for each in nodes[:count]]
    fit = fit_cpu(3600, nodes, used)
    share = 3600 // len(used) * fit.percent // 100
    left = [each.free_milli_cpu - fit.reserved_milli_cpu.get(each.name, 0) for each in nodes]
    assert left == [share if each.name in used else 0 for each in nodes]


@pytest.mark.parametrize(("name", "count"), [("pending-for-lack-of-cpu", 1), ("preemption", 1), ("preemption", 3)])
def test_a_lesson_about_scarce_cpu_meets_its_expectations_on_the_fitted_nodes(name: str, count: int) -> None:
    fitted = simulated_counterpart(lesson(name), describe_replay(plan(name, minikube(count, "8")), {}, []))
    assert run(lambda: run_scenario(fitted, lambda _: None)).ok


@pytest.mark.parametrize(
    ("name", "images"),
    [
        ("rolling-update", ["nginx:1.26", "nginx:1.27"]),
        ("stuck-rollout", ["nginx:1.27", "nginx:1.28"]),
        ("restart-rules", ["busybox:1.37", "nginx:1.29"]),
    ],
)
def test_images_are_found_in_manifests_and_commands(name: str, images: list[str]) -> None:
    assert requirements_of(lesson(name)).images == images


def test_only_images_that_a_node_lacks_are_pulled() -> None:
    nodes = real_nodes([node("a", images=[{"names": ["docker.io/library/nginx:latest"]}]), node("b")], [])
    assert missing_images(nodes, ["nginx", "nginx:1.27"]) == [("a", "nginx:1.27"), ("b", "nginx"), ("b", "nginx:1.27")]


@pytest.mark.parametrize(
    ("state", "error"),
    [
        ({}, None),
        ({"waiting": {"reason": "ContainerCreating"}}, None),
        ({"waiting": {"reason": "ErrImagePull", "message": "not found"}}, "not found"),
        ({"waiting": {"reason": "RunContainerError"}}, ""),
        ({"terminated": {"reason": "Completed"}}, ""),
    ],
)
def test_an_image_is_pulled_once_its_container_was_created(state: Object, error: str | None) -> None:
    assert pull_error({"status": {"containerStatuses": [{"state": state}]}}) == error


def test_an_image_that_no_node_can_pull_gets_one_warning() -> None:
    pulls = [(node, image) for node in ("node-1", "node-2") for image in ("nginx:no-such-tag", "redis:no-such-tag")]
    messages: list[str] = []

    async def main() -> None:
        async with SimCluster(nodes=2, strict_images=True) as cluster:
            failed = await pull_images(cluster.client, "default", pulls, WantedImages([], "test"), messages.append)
            assert sorted(failed) == pulls

    run(main)
    warnings = [message for message in messages if message.startswith("warning:")]
    assert len(warnings) == 2
    assert any("cannot pull nginx:no-such-tag" in warning for warning in warnings)
    assert any("cannot pull redis:no-such-tag" in warning for warning in warnings)


def test_lessons_run_together_only_if_they_do_not_disturb_each_other() -> None:
    alone = Demand("alone", 900, 0, runs_alone=True)
    large = Demand("large", 300, 1000, runs_alone=False)
    medium = Demand("medium", 200, 500, runs_alone=False)
    free = Demand("free", 100, 0, runs_alone=False)
    assert next_to_start([alone, free, large], [], 1250) is large
    assert next_to_start([alone, medium, free], [large], 1250) is free
    assert next_to_start([alone, medium], [large], 1500) is medium
    assert next_to_start([alone], [free], 1250) is None
    assert next_to_start([free], [alone], 1250) is None
    assert next_to_start([alone], [], 1250) is alone


def test_a_static_pod_is_on_both_sides_and_affects_the_whole_cluster() -> None:
    found = plan("static-pod", minikube(2))
    assert found.disrupts[0] == "before the first step: writing the static Pod gateway on node-1"
    assert mirror_names(found.static_pods, found.nodes) == {"gateway-node-1": "gateway-minikube-m02"}
    fitted = simulated_counterpart(lesson("static-pod"), describe_replay(found, {}, []))
    assert fitted.scenario.spec.cluster.nodes[0].kubelet.static_pods == ["manifests/gateway.yaml"]


def test_a_static_pod_needs_a_driver_that_writes_files_and_stays_in_the_namespace() -> None:
    found = plan("static-pod", minikube(2), "k3d")
    assert not found.static_pods
    assert "the driver k3d cannot write files" in found.impossible[0]
    foreign = StaticPod("node-1", {"metadata": {"name": "a", "namespace": "kube-system"}})
    driver = choose("kind", Access("kind-a", "c", "u", "https://127.0.0.1:1"))
    assert why_impossible(foreign, driver, found.nodes) == "it is outside the replay's namespace"


@pytest.mark.parametrize(("runtime", "is_refused"), [("containerd://1.7.27", False), ("docker://28.1.1", True)])
def test_only_containerd_is_stopped(runtime: str, is_refused: bool) -> None:
    nodes = real_nodes([node(name, nodeInfo={"containerRuntimeVersion": runtime}) for name in "ab"], [])
    assert ("--container-runtime=containerd" in "".join(plan("container-runtime-crash", nodes).lacks)) == is_refused


@pytest.mark.parametrize("addons", ["[]", "[default-storageclass]"])
async def test_a_replay_starts_at_the_same_point_of_a_cron_period_as_a_simulation(addons: str) -> None:
    loaded = load_scenario(library()["cronjob-catch-up"], [f"cluster.addons={addons}"])
    played = ScenarioRun(with_spec(loaded, steps=[], expect=[], until=0), lambda _: None)
    async with played.cluster:
        await played.play()
        start = played.cluster.sim.clock.unix_seconds()
    assert seconds_until_start(loaded.scenario.spec, start + 3600 - 7) == 7


def test_an_unused_node_does_not_share_its_name_with_a_node_of_the_scenario() -> None:
    nodes = real_nodes([node("node-1", control_plane=True, tainted=True), node("node-2")], [])
    replay = describe_replay(plan("rolling-update", nodes), {}, [])
    assert [each["name"] for each in replay["nodes"]] == ["node-1", "other-node-1"]


def test_the_overhead_of_a_pod_is_not_free() -> None:
    pod = {"spec": {"nodeName": "a", "containers": [], "overhead": {"cpu": "250m"}}}
    assert real_nodes([node("a")], [pod])[0].free_milli_cpu == 1750
