"""The answer about a healthy object begins with what has happened to it, or with the change that it does not follow."""

from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.testing.checks.explanations import Explanations
from kubesim.why.decisions.recent import DEPENDENTS_MAX
from tests.explained import ask, said
from tests.why.test_questions import run_step

WEB = [{"Deployment/web": {"replicas": 2}}, 10]
SETTINGS = {"ConfigMap/settings": {"top": {"data": {"a": "1", "b": "1"}}}}
NEW_SETTINGS = {"ConfigMap/settings": {"top": {"data": {"a": "2", "b": "1"}}}}
LIMITS = {"LimitRange/limits": {"limits": [{"type": "Container", "default": {"cpu": "1"}}]}}


def with_variable(key: str) -> list[Any]:
    env = [{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": key}}}]
    return [SETTINGS, {"Deployment/web": {"container": {"env": env}}}, 10, NEW_SETTINGS]


def with_mount(**mount: str) -> list[Any]:
    pod = {"volumes": [{"name": "files", "configMap": {"name": "settings"}}]}
    container = {"volumeMounts": [{"name": "files", "mountPath": "/settings", **mount}]}
    return [SETTINGS, {"Deployment/web": {"pod": pod, "container": container}}, 10, NEW_SETTINGS]


CASES: dict[str, tuple[list[Any], str, str]] = {
    "scale-down": ([*WEB, "scale deploy web --replicas=1"], "deploy/web", "for deletion because"),
    "scale-up": ([*WEB, "scale deploy web --replicas=3"], "deploy/web", "spec.replicas of Deployment web to 3"),
    "annotation": ([*WEB, "annotate deploy web a=b"], "deploy/web", "did not change its Pod template"),
    "rollout": ([*WEB, "set env deploy/web A=1"], "deploy/web", "spec.template.spec.containers[0].env"),
    "adoption": ([{"Pod/web": {}}, {"ReplicaSet/web": {}}], "rs/web", "adopted Pod web"),
    "template": ([{"ReplicaSet/web": {}}, 10, "set env rs/web A=1"], "rs/web", "existing Pods are not updated"),
    "variable": (with_variable("a"), "deploy/web", "set only at the start"),
    "other-variable": (with_variable("b"), "deploy/web", "up to date and available"),
    "volume": (with_mount(), "deploy/web", "does not restart the container"),
    "sub-path": (with_mount(subPath="a"), "deploy/web", "never receives updates"),
    "taint": ([*WEB, "taint node node-1 a=b:NoSchedule"], "deploy/web", "evicts no running Pod"),
    "limit-range": ([*WEB, LIMITS], "deploy/web", "LimitRange limits is newer"),
    "node-label": (
        ["label node node-1 a=b", {"Pod/web": {"pod": {"nodeSelector": {"a": "b"}}}}, 10, "label node node-1 a-"],
        "pod/web",
        "no longer matches",
    ),
    "target-port": (
        [{"Pod/web": {"container": {"ports": [{"containerPort": 80}]}}}, "expose pod web --port=8080"],
        "svc/web",
        "only containerPort 80",
    ),
    "shared-label": (
        [*WEB, {"Pod/other": {"metadata": {"labels": {"app": "web"}}}}, "expose deploy web --port=80"],
        "svc/web",
        "Pod other and Deployment web",
    ),
}


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(("steps", "name", "expected"), CASES.values(), ids=CASES)
async def test_the_first_reason_is_the_most_relevant_change(
    cluster: SimCluster, steps: list[Any], name: str, expected: str
) -> None:
    for step in [*steps, 15]:
        await run_step(cluster, step, [])
    assert expected in ask(cluster, name)["reasons"][0]


@pytest.mark.cluster(nodes=2)
async def test_a_toleration_does_not_attract_a_pod(cluster: SimCluster) -> None:
    pod = {"nodeName": "node-1", "tolerations": [{"key": "team", "operator": "Exists"}]}
    for step in ["taint node node-2 team=a:NoSchedule", {"Pod/web": {"pod": pod}}, 10]:
        await run_step(cluster, step, [])
    assert "tolerates the taint team of node-2, but runs on node-1" in ask(cluster, "pod/web")["reasons"][0]


@pytest.mark.cluster(nodes=1)
async def test_a_pod_without_an_owner_is_not_replaced(cluster: SimCluster) -> None:
    for step in [{"Pod/web": {}}, 10, "drain node-1 --force", 10]:
        await run_step(cluster, step, [])
    assert "had no owner" in ask(cluster, "pod/web")["reasons"][-1]


async def test_unrelated_pods_do_not_hide_a_scale_down_in_a_recording() -> None:
    async with SimCluster(nodes=1) as cluster:
        explanations = Explanations(cluster)
        for command in (
            "create deployment web --image=nginx --replicas=2",
            "scale deployment web --replicas=1",
            f"create deployment other --image=nginx --replicas={DEPENDENTS_MAX}",
        ):
            await cluster.kubectl.run(command)
            await cluster.run_for(40)
        assert "for deletion because" in said(cluster, "deployment/web")
        assert await explanations.problems(["deployment/web"]) == []


async def test_a_selector_is_advised_only_for_a_service_without_endpoints(cluster: SimCluster) -> None:
    await cluster.apply(
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": {"ports": [{"port": 80}]}}
    )
    await cluster.run_for(5)
    assert ask(cluster, "svc/db")["remedies"] != []
    addresses = [{"addresses": [{"ip": "192.0.2.1"}], "ports": [{"port": 80}]}]
    await cluster.apply({"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "db"}, "subsets": addresses})
    await cluster.run_for(5)
    assert ask(cluster, "svc/db")["remedies"] == []
