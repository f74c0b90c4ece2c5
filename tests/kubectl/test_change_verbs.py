"""Verbs that change or delete existing objects."""

from __future__ import annotations

from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError


@pytest.mark.cluster(nodes=0)
async def test_scale_changes_only_the_replica_count(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    assert await hands(cluster).kubectl("scale deployment/web --replicas=4") == "deployment.apps/web scaled"
    assert len(hands(cluster).names("Pod")) == 4
    assert await hands(cluster).kubectl("scale deploy web --replicas 0") == "deployment.apps/web scaled"
    assert hands(cluster).names("Pod") == []


@pytest.mark.cluster(nodes=0)
async def test_set_image_changes_one_container(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    told = await hands(cluster).kubectl("set image deployment/web nginx=nginx:1.27")
    assert told == "deployment.apps/web image updated"
    containers = hands(cluster).object("Deployment", "web")["spec"]["template"]["spec"]["containers"]
    assert [container["image"] for container in containers] == ["nginx:1.27"]
    assert len(hands(cluster).names("ReplicaSet")) == 2


@pytest.mark.cluster(nodes=0)
async def test_set_image_never_adds_a_container(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    with pytest.raises(KubectlError, match=r'unable to find container named "ngnix" in deployment\.apps/web'):
        await cluster.kubectl.run("set image deployment/web ngnix=nginx:1.27")


@pytest.mark.cluster(nodes=0)
async def test_set_env_adds_a_variable_or_changes_it(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    assert await hands(cluster).kubectl("set env deployment/web A=1 B=2") == "deployment.apps/web env updated"
    await hands(cluster).kubectl("set env deploy web B=3")
    container = hands(cluster).object("Deployment", "web")["spec"]["template"]["spec"]["containers"][0]
    assert {each["name"]: each["value"] for each in container["env"]} == {"A": "1", "B": "3"}


@pytest.mark.cluster(nodes=0)
async def test_set_resources_changes_requests_and_limits(cluster: SimCluster, hands: Any, web: str) -> None:
    """Without -c, the command changes every container."""
    await hands(cluster).kubectl(web)
    line = "set resources deployment web --requests=cpu=200m,memory=64Mi --limits=memory=128Mi"
    assert await hands(cluster).kubectl(line) == "deployment.apps/web resource requirements updated"
    container = hands(cluster).object("Deployment", "web")["spec"]["template"]["spec"]["containers"][0]
    assert container["resources"] == {
        "requests": {"cpu": "200m", "memory": "64Mi"},
        "limits": {"memory": "128Mi"},
    }


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(
    ("kind", "patch"),
    [
        ("strategic", '{"spec":{"template":{"spec":{"containers":[{"name":"nginx","image":"x:2"}]}}}}'),
        ("json", '[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"x:2"}]'),
        ("merge", "spec: {template: {spec: {containers: [{name: nginx, image: x:2}]}}}"),
    ],
)
async def test_every_patch_type_is_accepted_as_json_or_yaml(
    cluster: SimCluster, hands: Any, web: str, kind: str, patch: str
) -> None:
    await hands(cluster).kubectl(web)
    told = await hands(cluster).kubectl(f"patch deployment web --type={kind} -p '{patch}'")
    assert told == "deployment.apps/web patched"
    containers = hands(cluster).object("Deployment", "web")["spec"]["template"]["spec"]["containers"]
    assert [container["image"] for container in containers] == ["x:2"]


@pytest.mark.cluster(nodes=0)
async def test_labels_are_set_overwritten_and_removed(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    assert await hands(cluster).kubectl("label deployment web tier=front") == "deployment.apps/web labeled"
    with pytest.raises(KubectlError, match=r"'tier' already has a value \(front\), and --overwrite is false"):
        await cluster.kubectl.run("label deployment web tier=back")
    await hands(cluster).kubectl("label deployment/web tier=back --overwrite")
    assert hands(cluster).object("Deployment", "web")["metadata"]["labels"] == {"app": "web", "tier": "back"}
    assert await hands(cluster).kubectl("label deployment web tier-") == "deployment.apps/web unlabeled"
    assert hands(cluster).object("Deployment", "web")["metadata"]["labels"] == {"app": "web"}


@pytest.mark.cluster(nodes=0)
async def test_annotations_are_set_and_removed(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    told = await hands(cluster).kubectl("annotate deployments --all example.com/owner=ada")
    assert told == "deployment.apps/web annotated"
    assert hands(cluster).object("Deployment", "web")["metadata"]["annotations"]["example.com/owner"] == "ada"
    await hands(cluster).kubectl("annotate deployment web example.com/owner-")
    assert "example.com/owner" not in hands(cluster).object("Deployment", "web")["metadata"]["annotations"]


@pytest.mark.cluster(nodes=0)
async def test_delete_by_name_and_by_selectors(cluster: SimCluster, hands: Any) -> None:
    for name in ("a", "b", "c", "d"):
        await hands(cluster).kubectl(f"run {name} --image=nginx --labels=app={name}")
    assert await hands(cluster).kubectl("delete pod/a") == 'pod "a" deleted from default namespace'
    assert await hands(cluster).kubectl("delete pods -l app=b") == 'pod "b" deleted from default namespace'
    assert (
        await hands(cluster).kubectl("delete pods --field-selector metadata.name=c")
        == 'pod "c" deleted from default namespace'
    )
    assert hands(cluster).names("Pod") == ["d"]
    assert (
        await hands(cluster).kubectl("delete pods -A --all --force") == 'pod "d" force deleted from default namespace'
    )
    assert hands(cluster).names("Pod") == []


@pytest.mark.cluster(nodes=0)
async def test_deleting_a_missing_object_fails_without_ignore_not_found(cluster: SimCluster) -> None:
    with pytest.raises(ApiError, match='pods "a" not found'):
        await cluster.kubectl.run("delete pod a")
    assert await cluster.kubectl.run("delete pod a --ignore-not-found") == []


@pytest.mark.cluster(nodes=1)
async def test_delete_honors_grace_period_and_force(cluster: SimCluster, hands: Any) -> None:
    for name in ("slow", "quick", "now"):
        await hands(cluster).kubectl(f"run {name} --image=busybox --command -- sleep infinity")
    await cluster.run_for(30)
    await cluster.kubectl.run("delete pod slow")
    await cluster.kubectl.run("delete pod quick --grace-period=5")
    await cluster.kubectl.run("delete pod now --force")
    await cluster.run_for(0.001)
    seconds = {
        name: hands(cluster).object("Pod", name)["metadata"]["deletionGracePeriodSeconds"] for name in ("slow", "quick")
    }
    assert seconds == {"slow": 30, "quick": 5}
    assert "default/now" not in cluster.observer.latest["Pod"], "forced: gone at once"


@pytest.mark.cluster(nodes=0)
async def test_cascade_orphan_keeps_the_replica_set(cluster: SimCluster, hands: Any, web: str) -> None:
    await hands(cluster).kubectl(web)
    await hands(cluster).kubectl("delete deployment web --cascade=orphan")
    await cluster.run_for(5)
    assert hands(cluster).names("Deployment") == []
    (name,) = hands(cluster).names("ReplicaSet")
    assert not hands(cluster).object("ReplicaSet", name)["metadata"].get("ownerReferences")


@pytest.mark.cluster(nodes=0)
@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("scale deployment/web", '"replicas" not set; for example: scale deployment/web --replicas=3'),
        ("set replicas deployment/web", "available: env, image, resources"),
        ("set image deployment/web nginx", "at least one image update is required"),
        ("set resources deployment/web", "--requests/--limits"),
        ("patch deployment web", "must specify --patch"),
        ("patch deployment web --type=json -p '{}'", "a list of operations"),
        ("patch deployment web --type=fancy -p '{}'", r'one of \[json merge strategic\], not "fancy"'),
        ("patch deployment web -p '{'", "unable to parse"),
        ("label deployment web", "at least one label update"),
        ("delete pods", "no name was specified"),
        ("delete pod a --cascade=maybe", "invalid cascade value"),
        ("delete podz a", 'unknown resource type "podz"; did you mean "pod'),
        ("delete", "one or more resources"),
        ("descibe pod a", 'unknown kubectl verb "descibe"; did you mean "describe"'),
        ("scale deployment/web --replica=3", 'unknown flag --replica; did you mean "replicas"?'),
        ("", "the command is empty"),
        ("patch deployment web -p '", "does not parse as shell words"),
    ],
)
async def test_an_invalid_command_gets_a_one_line_error(cluster: SimCluster, line: str, words: str) -> None:
    with pytest.raises(KubectlError, match=words) as caught:
        await cluster.kubectl.run(line)
    assert "\n" not in str(caught.value)


VARIABLES = """\
apiVersion: v1
kind: Pod
metadata: {name: a, labels: {app.io/name: web}}
spec:
  containers:
  - name: a
    env:
    - {name: P, value: a}
    - {name: P, value: "$(P):b"}
    - {name: L, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.io/name']"}}}
    - {name: C, valueFrom: {configMapKeyRef: {name: kube-root-ca.crt, key: none}}}
    - {name: S, valueFrom: {secretKeyRef: {name: none, key: none}}}
"""
# Commands in order, each with its exit code and a part of its output.
UNUSUAL_COMMANDS = (
    ("set env --local -f - X=1 -o jsonpath={..env[*].value}", 0, "a $(P):b 1"),
    ("set env --local -f - --list --resolve", 0, "L=web\n"),
    ("set env --local -f - --list --resolve", 0, "reference for C: key none not found in config map kube-root-ca.crt"),
    ("set env deploy/web svc/kubernetes --list", 0, "# Deployment web"),
    ("set image deploy/web nginx:1.27", 1, "no need to specify a resource type"),
    ("set image deploy/web deploy/none nginx=httpd", 1, '"none" not found'),
    ("get deploy/web -o jsonpath={..image}", 0, "nginx:1.26"),
    ("create rolebinding a --role=a", 0, "created"),
    ("set subject rolebinding/a --user=b --user=b -o jsonpath=[{.subjects[*].name}]", 0, "[b]"),
    ("run kubernetes --image=a --port=80 --expose", 1, "pod/kubernetes created"),
    ("run a --image=a --env=A=1 --env=A=2 --dry-run=client -o jsonpath={..value}", 0, "1 2"),
    ("run a --image=a --record --dry-run=client -o json -- sleep 1", 0, "kubectl run a sleep 1 --image=a"),
    ("run a --image=a --dry-run --kubeconfig=none", 0, "created (dry run)"),
    ("expose deploy/web --port=80 --external-ip=", 0, "exposed"),
    ("get deploy --sort-by=.metadata.labels -o name", 0, "deployment.apps/web"),
    ("get deploy -n default --kubeconfig=.", 1, "error loading config file"),
    (f"apply -f {'a' * 300}", 1, "error: "),
    ("annotate rs --all --overwrite deployment.kubernetes.io/revision=v1", 0, "annotated"),
    ("rollout history deploy/web", 0, "No rollout history found."),
)


@pytest.mark.cluster(nodes=0)
async def test_unusual_forms_of_commands_have_the_results_of_the_real_kubectl(cluster: SimCluster, web: str) -> None:
    await cluster.kubectl(web)
    await cluster.run_for(1)
    for line, code, expected in UNUSUAL_COMMANDS:
        output = await cluster.kubectl(line, stdin=VARIABLES, check=False)
        assert (output.code, expected in repr(output)) == (code, True), (line, output)
