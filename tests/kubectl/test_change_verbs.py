"""Verbs that change or delete existing objects."""

from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import ApiError
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.kubectl.command import parse_words, resource_named
from kubesim.kubectl.shell import StudentShell
from kubesim.system import IS_WINDOWS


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
        ("patch deployment web -p '['", "unable to parse"),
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
    ("events --watch --request-timeout=1s", 0, "ScalingReplicaSet"),
    ("rollout history deploy/web --template=[{{.metadata.name}}]", 0, "[web]"),
    ("""patch deploy/web --record -p '{"spec":{"replicas":2}}' -o jsonpath={..annotations}""", 0, "change-cause"),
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


ROLE = "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: r}, %s}"
FILES = {
    "empty": "",
    "crd": "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: cats.a.io}, spec: "
    "{group: a.io, scope: Cluster, names: {kind: Cat, plural: cats}, versions: "
    "[{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}",
    "cat": "{apiVersion: a.io/v1, kind: Cat, metadata: {name: a}}",
    "nulls": "{contexts: [{name: dev, context: {namespace: null}}], users: [{name: a, user: {client-key: null}}]}",
    "number": "contexts: [{name: a}, {name: 2}]",
    "latin1": b"A=p\xe4ss\n",
    "separators": "A=a\fb\r\n",
    "utf16": "data: {a: b}".encode("utf-16"),
    "held": "{apiVersion: v1, kind: ConfigMap, metadata: {name: held, finalizers: [a.b/c]}}",
    "pod": "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: "
    "[{name: p, image: a, securityContext: {capabilities: {add: [CHOWN]}}}]}}",
    "wide": ROLE % "rules: [{verbs: [get], nonResourceURLs: [/a/*]}]",
    "narrow": ROLE % "rules: [{verbs: [get], nonResourceURLs: [/a/b]}]",
    "scalar": ROLE % "rules: [{verbs: get, nonResourceURLs: [/b]}]",
    "null": ROLE % "rules: [{verbs: [get], apiGroups: [null], resources: [pods]}]",
    "aggregated": ROLE % "aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}",
    "float": "{apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: c}, revision: 1, data: {a: 1500000.5}}",
}
# Commands that run in this order, and a part of their output.
UNUSUAL_FORMS = {
    "k create cm a; k delete cm --all -- a": "name cannot be provided",
    "k label cm a -- x=1": "a labeled",
    "k create deploy web --image=a; k delete all web": "only one resource",
    "k delete all/web": 'resource type "all"',
    "k create role r --verb=get --resource=cm,deploy; k create rolebinding r --role=r --user=ann": "created",
    "k create role s --verb=get,patch --resource=deploy/scale; k create rolebinding s --role=s --user=ann": "created",
    "k label cm a x=1 --as=ann": "not labeled",
    "k label cm --field-selector=metadata.name=a --list": "Listing labels",
    "k scale deploy web --replicas=2 --current-replicas=1 --as=ann": "cannot update",
    "k create deploy b --image=a --dry-run=client -o yaml | k scale -f - --replicas=2 --dry-run=client": "b scaled",
    "k patch -f held -p 'data: {a: b}' --dry-run=client": "held patched",
    "k patch cm a --patch-file=utf16": "a patched",
    "echo -n x | k create cm piped --from-file=k=/dev/stdin -o yaml": "k: x",
    "k create -f /dev/stdin --dry-run=client < held": "held created",
    "k set env deploy/web --from=cm/piped; k create cm other --from-literal=k=y": "env updated",
    "echo 'kind: Pod\napiVersion: v1\nmetadata: {name: a}\nspec: {initContainers: ~, containers: [{name: a, env: ~}]}'"
    " | k set env --local -f - --list": "# Pod a, container a",
    "k set env deploy/web --from=cm/other --overwrite=false": "env updated",
    "k patch -f empty -p {}": "no objects passed",
    "k replace -f empty --force": "no objects passed",
    "k create -f held; k replace cm held -f held": "held replaced",
    "k delete -f held --wait=false; k apply --server-side -f held": "currently being deleted",
    "k diff -f held --server-side --prune --prune-allowlist=core/v1/Pod": "currently being deleted",
    "k diff --typo; echo code $?": "code 2",
    "k create cm b --from-env-file=latin1": "invalid utf8 bytes at line 1",
    "k create cm b --from-env-file=separators -o jsonpath=[{.data.A}]": "[a\fb]",
    "k create cm c --from-file=empty,": "error reading :",
    "k create ingress a --rule='a/=web:80, tls=key' -o yaml": "secretName: key",
    "k create sa default; k create -f pod; k debug p --copy-to=q --set-image=p=A": "invalid image name",
    "k debug p --copy-to=q -c p --env=A=a,b -- sh; k get pod q -o jsonpath='{..add[*]} {..value}'": "N SYS_PTRACE a,b",
    "k create -f wide; k auth reconcile -f narrow -o jsonpath='[{..nonResourceURLs[*]}]'": "[/a/*]",
    "k auth reconcile -f scalar": "cannot unmarshal string",
    "k auth reconcile -f null": "Resources:[pods]",
    "k auth reconcile -f aggregated -o yaml": "clusterRoleSelectors",
    "k auth reconcile -f aggregated --remove-extra-permissions -o yaml": "/a/*",
    "k create -f float; k describe -f float": "1.5000005e+06",
    "k __complete kustomize ''; k __complete --certificate-authority ''": ":0\n:0",
    "k apply -f crd; k apply -f cat": "cat.a.io/a created",
    "k replace --force -f crd; k get cats": "No resources found",
    "k replace --force -f crd; k create role cats --verb=get --resource=cats": "/cats created",
    "echo errors: $(k replace --force -f pod --as=ann 2>&1 | grep -c Forbidden)": "errors: 1",
    "k debug p --image=a --replace=0": "Defaulting debug container",
    "echo [$(k __complete explain pods '')]": "[:4]",
    "k __complete auth can-i l": "list",
    "k config get-contexts --kubeconfig=nulls": "dev",
    "k config view --flatten --kubeconfig=nulls": "user: {}",
    "k config get-contexts --kubeconfig=number": "must be a string",
    "k config set users.a.client-key-data %": "illegal base64",
    "k config unset userz; k config unset users.; k config get-users": "kubesim",
    "export KUBECONFIG=first:$HOME/.kube/config; k config set-context b; cat first": "No such file",
    "touch first; k config unset current-context; k config current-context": "is not set",
}


async def test_unusual_forms_of_commands_are_handled() -> None:
    async with SimCluster(0, without=("scheduler", "controller-manager")) as cluster:
        shell = StudentShell(cluster.kubectl, files=FILES)
        outputs = {line: "".join((await shell.run(line))[:2]) for line in UNUSUAL_FORMS}
    assert {line: text for line, text in outputs.items() if UNUSUAL_FORMS[line] not in text} == {}


def test_a_check_accepts_a_kind_as_kubectl_prints_it() -> None:
    assert resource_named("deployment.apps") == resource_named("deploy")


def test_a_literal_keeps_bytes_that_are_not_utf8() -> None:
    command = parse_words(["create", "cm", "a", "--from-literal", "a=\udcff"])
    assert command.flag("from-literal") == "a=\udcff"


@pytest.mark.skipif(IS_WINDOWS, reason="Windows has no file modes")
@pytest.mark.cluster(nodes=0)
async def test_only_its_owner_can_read_a_new_kubeconfig(cluster: SimCluster, tmp_path: Path) -> None:
    cluster.kubectl.folder = tmp_path
    await cluster.kubectl("config set-credentials ann --token=secret --kubeconfig=new")
    assert (tmp_path / "new").stat().st_mode & 0o777 == 0o600


@pytest.mark.cluster(nodes=0)
async def test_delete_with_a_selector_ignores_missing_objects_of_a_file(cluster: SimCluster) -> None:
    manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, labels: {app: web}}"
    for flags, code in (("", 1), ("-l app=web", 0), ("--all", 0), ("--all --ignore-not-found=false", 1)):
        assert (await cluster.kubectl(f"delete -f - {flags}", stdin=manifest, check=False)).code == code, flags
