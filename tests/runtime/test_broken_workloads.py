"""The broken workloads of exercises fail with the messages of a real cluster, and work once they are fixed."""

from typing import Any

import pytest

from kubesim.api.resources import EVENTS, PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
NGINX: Object = {"image": "nginx:1.27"}
SHELL: Object = {"image": "busybox:1.36"}


def deployment(**container: Any) -> Object:
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", **container}]}}
    spec = {"selector": {"matchLabels": labels}, "template": template, "strategy": {"type": "Recreate"}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


def config(**data: str) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": data}


async def container(cluster: SimCluster) -> Object:
    """The status of the only Pod's container."""
    pods = (await cluster.client.list(PODS, "default")).items
    status: Object = pods[-1].object["status"]["containerStatuses"][0]
    return status


async def told(cluster: SimCluster) -> str:
    events = (await cluster.client.list(EVENTS, "default")).items
    return "\n".join(str(event.object.get("message", "")) for event in events)


def from_key(key: str) -> Object:
    reference = {"configMapKeyRef": {"name": "settings", "key": key}}
    return {**NGINX, "env": [{"name": "MODE", "valueFrom": reference}]}


CASES: dict[str, tuple[Object, Object, str, str]] = {
    "a wrong tag": ({"image": "nginx:1.161"}, NGINX, "ImagePullBackOff", "docker.io/library/nginx:1.161: not found"),
    "a typo in a name": ({"image": "ngnix"}, NGINX, "ImagePullBackOff", "pull access denied, repository does not"),
    "a command that is not there": (
        {**NGINX, "command": ["ngnix-server"]}, {**NGINX, "command": ["nginx", "-g", "daemon off;"]},
        "CrashLoopBackOff",
        'exec: "ngnix-server": executable file not found in $PATH',
    ),
    "a missing key": (
        from_key("mood"), from_key("mode"), "CreateContainerConfigError",
        "couldn't find key mood in ConfigMap default/settings",
    ),
    "a script with a syntax error": (
        {**SHELL, "command": ["sh", "-c", "while true; do date; sleep 5"]},
        {**SHELL, "command": ["sh", "-c", "while true; do date; sleep 5; done"]},
        "CrashLoopBackOff", "Back-off restarting failed container c",
    ),
    "a memory limit too small": (
        {"image": "mysql:8.4", "env": [{"name": "MYSQL_ROOT_PASSWORD", "value": "x"}],
         "resources": {"limits": {"memory": "64Mi"}}},
        {"image": "mysql:8.4", "env": [{"name": "MYSQL_ROOT_PASSWORD", "value": "x"}],
         "resources": {"limits": {"memory": "1Gi"}}},
        "CrashLoopBackOff", "Back-off restarting failed container c",
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", list(CASES))
async def test_a_broken_container_waits_until_it_is_repaired(cluster: SimCluster, name: str) -> None:
    broken, repaired, reason, words = CASES[name]
    await cluster.apply(config(mode="test"))
    await cluster.apply(deployment(**broken))
    await cluster.run_for(60)
    status = await container(cluster)
    assert status["state"]["waiting"]["reason"] == reason
    assert words in await told(cluster)
    await cluster.apply(deployment(**repaired))
    await cluster.run_for(60)
    assert (await container(cluster))["ready"] is True


@pytest.mark.parametrize(
    ("broken", "code", "reason"),
    [
        ("a script with a syntax error", 2, "Error"),
        ("a memory limit too small", 137, "OOMKilled"),
        ("a command that is not there", 128, "StartError"),
    ],
)
async def test_last_state_has_the_exit_code_and_reason_of_the_failure(
    cluster: SimCluster, broken: str, code: int, reason: str
) -> None:
    await cluster.apply(deployment(**CASES[broken][0]))
    await cluster.run_for(40)
    last = (await container(cluster))["lastState"]["terminated"]
    assert (last["exitCode"], last["reason"]) == (code, reason)


async def test_a_probe_on_the_wrong_port_keeps_a_pod_unready(cluster: SimCluster) -> None:
    await cluster.apply(deployment(**NGINX, readinessProbe={"httpGet": {"path": "/", "port": 8080}}))
    await cluster.run_for(40)
    assert (await container(cluster))["ready"] is False
    assert 'Readiness probe failed: Get "http://10.244.1.' in await told(cluster)
    assert ":8080: connect: connection refused" in await told(cluster)
    await cluster.apply(deployment(**NGINX, readinessProbe={"httpGet": {"path": "/", "port": 80}}))
    await cluster.run_for(40)
    assert (await container(cluster))["ready"] is True


async def test_a_service_with_the_wrong_target_port_refuses_connections(cluster: SimCluster) -> None:
    def service(port: int) -> Object:
        spec = {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": port}]}
        return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}

    await cluster.apply(deployment(**NGINX))
    await cluster.apply(service(8080))
    await cluster.run_for(10)
    ask = {"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", "while true; do wget -qO- web; sleep 5; done"]}
    client = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": {"containers": [ask]}}
    await cluster.apply(client)
    await cluster.run_for(10)
    assert "Connection refused" in (await cluster.client.logs("client")).splitlines()[-1]
    await cluster.apply(service(80))
    await cluster.run_for(10)
    assert (await cluster.client.logs("client")).splitlines()[-1] == "</html>"
