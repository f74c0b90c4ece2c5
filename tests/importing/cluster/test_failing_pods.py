"""A Pod that was failing stays unready in the copy, and one that was starting becomes ready."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.conditions import is_ready
from kubesim.api.resources import PODS
from kubesim.cli.test.what_if_table import summary
from kubesim.cluster import SimCluster
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, annotated_behaviours
from kubesim.importing.cluster import ImportingError, assemble, write_scenario
from kubesim.scenario import load_scenario
from kubesim.testing.what_if import ask, drain
from kubesim.testing.what_if.baseline import pods_not_running
from tests.decided import deciding

Object = dict[str, Any]
MAIN = {"name": "main", "image": "acme/shop:2"}
PROBE = {"readinessProbe": {"httpGet": {"port": 8080}}}


def ago(seconds: int) -> str:
    minutes, second = divmod(12 * 3600 - seconds, 60)
    return f"2026-01-01T{minutes // 60:02}:{minutes % 60:02}:{second:02}Z"


def node(name: str) -> Object:
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": ago(0)}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": {"conditions": [ready]}}


def running(seconds: int) -> Object:
    return {"running": {"startedAt": ago(seconds)}}


def waiting(reason: str, message: str = "") -> Object:
    return {"waiting": {"reason": reason, "message": message}}


def exited(code: int = 1, seconds: int = 20, reason: str = "Error") -> Object:
    return {"terminated": {"exitCode": code, "reason": reason, "startedAt": ago(900 + seconds), "finishedAt": ago(900)}}


def pod(state: Object, unready_seconds: int = 30, *, init: Object | None = None, probe: Object = PROBE, **more: Any):
    """With `init`, the state is that of an init container with those fields."""
    spec = {"nodeName": "b", "containers": [MAIN | probe]}
    statuses = {"containerStatuses": [{"name": "main", "state": state, **more}]}
    if init is not None:
        spec["initContainers"] = [{**MAIN, "name": "init", **init}]
        statuses = {
            "initContainerStatuses": [{"name": "init", "state": state, **more}],
            "containerStatuses": [{"name": "main", "state": waiting("PodInitializing")}],
        }
    ready = {"type": "Ready", "status": str(more.get("ready", False)), "lastTransitionTime": ago(unready_seconds)}
    return {"apiVersion": "v1", "kind": "Pod", "spec": spec, "status": {"conditions": [ready], **statuses}}


def named(name: str, obj: Object, **metadata: Any) -> Object:
    return {**obj, "metadata": {"name": name, "labels": {"app": "shop"}, **metadata}}


LOOP = waiting("CrashLoopBackOff")
HEALTHY = pod(running(3600), ready=True)
# The Pod, its phase in the copy, and words of its explanation.
FAILING = {
    "crash-loop": (pod(LOOP, lastState=exited(3)), "Running", ("CrashLoopBackOff", "code 3")),
    "no-probe": (pod(LOOP, probe={}), "Running", ("CrashLoopBackOff",)),
    "memory": (pod(LOOP, lastState=exited(137, reason="OOMKilled")), "Running", ("OOMKilled",)),
    "just-exited": (pod(exited(2)), "Running", ("CrashLoopBackOff", "code 2")),
    "just-restarted": (pod(running(3), restartCount=9, lastState=exited()), "Running", ("CrashLoopBackOff",)),
    "slow-startup-loop": (
        pod(running(700), 7200, started=False, restartCount=8, lastState=exited(137, 900)),
        "Running",
        ("CrashLoopBackOff",),
    ),
    "never-ready": (pod(running(3600), 3601), "Running", ("readiness probe",)),
    "no-longer-ready": (pod(running(120), 10), "Running", ("readiness probe",)),
    "pull": (pod(waiting("ImagePullBackOff", "Back-off pulling image")), "Pending", ("ImagePullBackOff",)),
    "config": (
        pod(waiting("CreateContainerConfigError", 'secret "db" not found')),
        "Pending",
        ("CreateContainerConfigError", 'secret "db" not found'),
    ),
    "volume": (pod(waiting("ContainerCreating"), 3600), "Pending", ("ContainerCreating",)),
    "init-loop": (pod(LOOP, init={}, lastState=exited()), "Pending", ("CrashLoopBackOff",)),
    "init-pull": (pod(waiting("ErrImagePull"), init={}), "Pending", ("ErrImagePull",)),
    "init-hangs": (pod(running(3600), 3601, init={}), "Pending", ("init container",)),
}
STARTING = {
    "creating": pod(waiting("ContainerCreating")),
    "first-probe": pod(running(20)),
    "long-delay": pod(
        running(700), 701, probe={"readinessProbe": PROBE["readinessProbe"] | {"initialDelaySeconds": 300}}
    ),
    "startup-probe": pod(running(3600), 3601, started=False),
    "after-a-reboot": pod(running(20), restartCount=7, lastState=exited(255, 7200)),
    "rare-crash": pod(exited(137, 7200), restartCount=7),
    "recovered": pod(running(120), ready=True, restartCount=7, lastState=exited()),
    "just-recovered": pod(running(3), ready=True, restartCount=9, lastState=exited()),
    "initializing": pod(running(20), init={}),
    "initialized": pod(exited(0), init={}),
    "healthy": HEALTHY,
}


async def in_copy(folder: Path, objects: list[Object], question: Any) -> Any:
    return await ask(load_scenario(write_scenario(assemble([node("a"), node("b"), *objects]), folder)), question)


async def test_a_failing_pod_is_never_ready_and_is_explained_by_its_original_reason(tmp_path: Path) -> None:
    async def check(cluster: SimCluster) -> None:
        readiness = []
        cluster.observer.listen(lambda change: readiness.append(change.resource is PODS and is_ready(change.object)))
        await cluster.run_for(700)
        assert set(readiness) == {False}
        found = {each.pod: each for each in pods_not_running(cluster)}
        for name, (_, phase, words) in FAILING.items():
            result = found[f"default/{name}"]
            assert result.state == phase, name
            assert all(word in result.why for word in words), result.why
            assert "kubesim" not in result.why

    await in_copy(tmp_path, [named(name, row[0]) for name, row in FAILING.items()], check)


async def test_a_pod_that_was_starting_becomes_ready(tmp_path: Path) -> None:
    async def ready_names(cluster: SimCluster) -> set[str]:
        return {each.name for each in cluster.all(PODS) if is_ready(each.object)}

    assert await in_copy(tmp_path, [named(*each) for each in STARTING.items()], ready_names) == set(STARTING)


@pytest.mark.parametrize("failure", ["no-probe", "pull"])
async def test_a_drain_respects_the_pod_disruption_budget_of_a_failing_pod(tmp_path: Path, failure: str) -> None:
    healthy = named("healthy", {**HEALTHY, "spec": {**HEALTHY["spec"], "nodeName": "a"}})
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "shop"}}}
    budget = named("shop", {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "spec": spec})
    objects = [healthy, named("failing", FAILING[failure][0]), budget]
    answer = await in_copy(tmp_path, objects, lambda cluster: drain(cluster, ("a",), 700))
    assert [(each.pod, each.seconds) for each in answer.blocked] == [("default/healthy", None)]
    assert summary(answer).startswith("drain a: blocked; 1 never evicted")
    assert not answer.ok


async def test_a_container_that_could_not_start_starts_with_another_image(tmp_path: Path) -> None:
    async def check(cluster: SimCluster) -> None:
        deciding(
            cluster.sim,
            "Pod default/pull",
            "kubelet.container.imported-error",
            error="ImagePullBackOff: Back-off pulling image",
        )
        await cluster.kubectl.run("set image pod/pull main=acme/shop:3")
        await cluster.run_for(60)
        assert cluster.count("pods", ready=True) == 1

    await in_copy(tmp_path, [named("pull", FAILING["pull"][0])], check)


@pytest.mark.parametrize(("own", "name"), [({"cpu": "1"}, ""), ({"other": {"cpu": "1"}}, "other")])
def test_the_other_containers_of_a_failing_pod_keep_their_behavior(own: Object, name: str) -> None:
    failing = named("p", pod(LOOP), annotations={BEHAVIOUR_ANNOTATION: json.dumps(own)})
    [copy] = assemble([node("b"), failing]).stages["30-pods.yaml"]
    behaviours = annotated_behaviours(copy["metadata"]["annotations"][BEHAVIOUR_ANNOTATION])
    assert (behaviours[name].cpu_milli, behaviours["main"].exit_code) == (1000, 1)


def test_a_pod_with_a_malformed_status_is_rejected() -> None:
    with pytest.raises(ImportingError, match="Pod/default/p is not a valid Kubernetes object"):
        assemble([node("b"), named("p", pod(running(1), restartCount="many"))])
