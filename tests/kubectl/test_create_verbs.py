"""`kubectl create` and `kubectl run`."""

from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError


@pytest.mark.cluster(nodes=0)
async def test_a_deployment_is_created_without_a_file(cluster: SimCluster, hands: Any) -> None:
    line = "create deployment web --image=registry.example/team/nginx:1.26 --replicas=2 --port=80 -- nginx -g x"
    assert await hands(cluster).kubectl(line) == "deployment.apps/web created"
    spec = hands(cluster).object("Deployment", "web")["spec"]
    container = spec["template"]["spec"]["containers"][0]
    assert (spec["replicas"], spec["selector"]) == (2, {"matchLabels": {"app": "web"}})
    assert (container["name"], container["command"]) == ("nginx", ["nginx", "-g", "x"])
    assert container["ports"][0]["containerPort"] == 80
    assert len(hands(cluster).names("Pod")) == 2


@pytest.mark.cluster(nodes=0)
async def test_a_deployment_can_be_created_with_zero_replicas(cluster: SimCluster, hands: Any) -> None:
    await hands(cluster).kubectl("create deployment none --image=nginx --replicas=0")
    await hands(cluster).kubectl("create deployment one --image=nginx")
    assert hands(cluster).object("Deployment", "none")["spec"]["replicas"] == 0
    assert hands(cluster).object("Deployment", "one")["spec"]["replicas"] == 1


@pytest.mark.cluster(nodes=0)
async def test_namespaces_and_config_maps_are_created_without_a_file(cluster: SimCluster, hands: Any) -> None:
    assert await hands(cluster).kubectl("create ns team") == "namespace/team created"
    told = await hands(cluster).kubectl("create cm settings -n team --from-literal=a=1 --from-literal=b=c=d")
    assert told == "configmap/settings created"
    assert hands(cluster).object("ConfigMap", "settings", "team")["data"] == {"a": "1", "b": "c=d"}


@pytest.mark.cluster(nodes=0)
async def test_run_creates_a_bare_pod(cluster: SimCluster, hands: Any) -> None:
    line = "run hello --image=busybox --restart=Never --labels=a=b,c=d --env=X=y -- echo hi"
    assert await hands(cluster).kubectl(line) == "pod/hello created"
    pod = hands(cluster).object("Pod", "hello")
    container = pod["spec"]["containers"][0]
    assert pod["metadata"]["labels"] == {"a": "b", "c": "d"}
    assert pod["spec"]["restartPolicy"] == "Never"
    assert (container["args"], container["env"]) == (["echo", "hi"], [{"name": "X", "value": "y"}])
    await hands(cluster).kubectl("run other --image=busybox --command -- sleep 1")
    assert hands(cluster).object("Pod", "other")["spec"]["containers"][0]["command"] == ["sleep", "1"]
    assert hands(cluster).object("Pod", "other")["metadata"]["labels"] == {"run": "other"}


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(("flags", "policy"), [("", "Always"), ("-i --attach=false", "OnFailure")])
async def test_run_accepts_an_empty_restart_policy(cluster: SimCluster, hands: Any, flags: str, policy: str) -> None:
    await hands(cluster).kubectl(f"run a --image=busybox --restart= {flags}")
    assert hands(cluster).object("Pod", "a")["spec"]["restartPolicy"] == policy


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("create deployment web", '"image" not set; for example: create deployment'),
        ("run a --image=nginx --labels='a=b c=d' --dry-run=client", "unexpected label spec: a=b c=d"),
        ("create secret x", "(available: docker-registry, generic, tls)"),
        ("create configmap x --from-literal=a", "source a, expected key=value"),
        ("create", "must specify one of -f and -k"),
        ("run hello", '"image" not set; for example: run hello'),
        ("create deployment web --image", "flag needs an argument: --image"),
        ("create deployment web --image=x --replicas=two", 'invalid argument "two" for "-r, --replicas"'),
    ],
)
async def test_a_missing_argument_is_reported_in_one_sentence(cluster: SimCluster, line: str, words: str) -> None:
    with pytest.raises(KubectlError) as caught:
        await cluster.kubectl.run(line)
    assert words in str(caught.value)
    assert "\n" not in str(caught.value)


@pytest.mark.cluster(nodes=0)
async def test_create_fails_if_the_name_already_exists(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    with pytest.raises(ApiError, match=r'deployments\.apps "web" already exists'):
        await cluster.kubectl.run(web)


@pytest.mark.cluster(nodes=0)
async def test_a_dry_run_in_a_step_prints_the_namespace(cluster: SimCluster) -> None:
    for words in ("role reader --verb=list --resource=pods", "configmap settings", "deployment web --image=nginx"):
        assert "namespace: one" in str(await cluster.kubectl(f"create {words} -n one --dry-run=client -o yaml"))
        assert "namespace:" not in str(await cluster.kubectl(f"create {words} --dry-run=client -o yaml"))
