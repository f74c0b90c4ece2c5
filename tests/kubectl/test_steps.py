"""A step and a command at a terminal are the same kubectl."""

import json
import re
from base64 import b64encode

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from kubesim.api.errors import ApiError
from kubesim.api.resources import RESOURCES
from kubesim.cluster import SimCluster
from kubesim.history.scenario_writer import ScenarioWriter, UserAction, files_of, write_files
from kubesim.kubectl import Kubectl, KubectlError, parse_command, parse_manifests
from kubesim.kubectl.earlier_rules import ALL_EARLIER_RULES
from kubesim.kubectl.kubectl import NO_STEPS
from kubesim.kubectl.verbs import root
from kubesim.serve.profiles import certificates
from kubesim.sim import run

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers: [{name: migrate, image: "nginx:1.26", resources: {requests: {cpu: 0.1}}}]
      containers: [{name: web, image: "nginx:1.26", env: [{name: HOST, value: db}]}]
"""
ROLE = """
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: reader}
rules: [{apiGroups: [""], resources: [secrets], verbs: [get]}]
"""
WIDGETS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: between}}
---
{apiVersion: example.com/v1, kind: Widget, metadata: {name: one}}
"""
SCRATCH = """--overrides='{"spec": {"volumes": [{"name": "scratch", "emptyDir": {}}]}}'"""
# Every other verb needs a row in WRITES.
STORE_NOTHING = {
    "api-resources", "api-versions", "apply view-last-applied", "attach", "auth can-i", "auth whoami", "cluster-info",
    "cluster-info dump", "completion", "create token", "describe", "diff", "events", "exec", "explain", "get", "help",
    "kustomize", "logs", "options", "rollout history", "rollout status", "top node", "top pod", "version", "wait",
}  # fmt: skip
NEED_AN_EDITOR = {"apply edit-last-applied"}
WRITES = """
apply -f web.yaml
apply -f web.yaml
set env deployment/web URL=$(HOST):80 A=1
set env deployment/web A=1
set image deployment/web *=nginx:1.27
set resources deployment/web --limits=memory=1Gi
create serviceaccount robot
set serviceaccount deployment/web robot
rollout undo deployment/web
rollout pause deployment/web
rollout resume deployment/web
scale deployment/web --replicas=2 --timeout=10s
patch deployment/web -p '{"spec": {"minReadySeconds": 1}}'
label deployment/web a=1 b=2
label deployment/web d=3 b- c-
label deployment/web a=3 --overwrite
annotate deployment/web a=1 --overwrite --record
replace -f web.yaml
apply set-last-applied -f web.yaml --create-annotation
apply -f web.yaml --server-side --force-conflicts
expose deployment/web --port=80
set selector service/web app=other
autoscale deployment/web --max=3
create namespace shop
create configmap settings -n shop --from-literal=a=1 --save-config
create quota pods -n shop --hard=pods=1
create secret generic password --from-literal=a=1
create secret docker-registry login --docker-username=a --docker-password=b
create secret tls site --cert=ca.crt --key=ca.key
create service clusterip a --tcp=80
create service nodeport b --tcp=80
create service loadbalancer c --tcp=80
create service externalname d --external-name=example.com
create ingress web --rule=example.com/=web:80
create job once --image=busybox
create cronjob yearly --image=busybox --schedule=@yearly
create poddisruptionbudget other --selector=app=other --min-available=1
create priorityclass high --value=10
create role reader --verb=get --resource=pods
create rolebinding reader --role=reader --user=ann
create clusterrole reader --verb=get --resource=pods
create clusterrolebinding reader --clusterrole=reader --user=ann
set subject rolebinding/reader --user=bob
auth reconcile -f role.yaml
create -f requests.json
certificate approve ann
certificate deny bob
run tool --image=nginx
debug tool --image=busybox --container=debugger --profile=general
delete pod tool --grace-period=0 --wait=false
delete pods -l app=none
delete deployment web --cascade=foreground --wait=false
taint node node-1 a=1:PreferNoSchedule
taint node node-1 b=2:PreferNoSchedule --overwrite
cordon node-1
uncordon node-1
drain node-1 --force
create deployment paused --image=nginx --replicas=0
rollout restart deployment/paused
""".strip().splitlines()
RESTART_STAMP = re.compile(r'(?<=restartedAt": ")[^"]+')
REJECTED = {
    "rollout pause deployment/web": "is already paused",
    "rollout resume deployment/running": "is not paused",
    "rollout restart deployment/web": "can't restart paused deployment",
    "rollout undo deployment/web": "cannot rollback a paused deployment",
    "rollout status deployment/missing": "not found",
    "rollout status node/node-1": "no status viewer",
    "scale deployments -l app=none --replicas=1": "no objects passed to scale",
    "patch deployment/web -p '{spec: {replicas: 1}}'": "invalid JSON patch",
    "label deployments b=1 --all -l a=1": "cannot set --all and --selector",
    "apply -f web.yaml -n kube-public": "does not match the namespace",
    "taint node/node-1 a=1:PreferNoSchedule": "doesn't have a resource type",
    "taint node node-1 a=2:PreferNoSchedule a-": "both modify and remove",
    "run tool --image=NGINX": "invalid image name",
    "delete pod tool --force --grace-period=5": "cannot be specified together",
    "create namespace shop --force": "unknown flag:? --force",
    "delete deployment/web --cascade orphan": "resource/name form",
    "apply -f widgets.yaml": "ensure CRDs are installed first",
    "scale deployment/web --replicas=-1": "greater than or equal to 0",
}


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "web.yaml").write_text(WEB)
    (tmp_path / "role.yaml").write_text(ROLE)
    (tmp_path / "widgets.yaml").write_text(WIDGETS)
    certificates.ensure(tmp_path)
    request = x509.CertificateSigningRequestBuilder(x509.Name([])).sign(Ed25519PrivateKey.generate(), None)
    pem = b64encode(request.public_bytes(Encoding.PEM)).decode()
    spec = {"request": pem, "signerName": "example.com/signer", "usages": ["client auth"]}
    head = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "spec": spec}
    items = [{**head, "metadata": {"name": name}} for name in ("ann", "bob")]
    (tmp_path / "requests.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    return tmp_path


async def results_of_writes(folder, *, as_steps):
    """For each command, its output and the objects that it stored."""
    results = []
    async with SimCluster(1, folder=folder, behavior="healthy", without=["leader-election"]) as cluster:
        await cluster.observer.follow_all(row for row in RESOURCES if "watch" in row.verbs and not row.stored_as)
        changes = []
        cluster.observer.listen(changes.append)
        for line in WRITES:
            changes.clear()
            if as_steps:
                lines = await cluster.kubectl.run(line)
            else:
                output = await cluster.kubectl(line)
                lines = [each for each in repr(output).splitlines() if not each.startswith(("Warning: ", "Flag "))]
            await cluster.run_for(1)
            own = [each for each in changes if cluster.sim.trace.origins[each.revision].by == cluster.client.name]
            stored = json.dumps([(each.verb, each.object) for each in own], indent=1, sort_keys=True)
            results.append((sorted(lines), RESTART_STAMP.sub("", stored)))
    return results


def test_every_writing_verb_stores_and_prints_the_same_as_a_step_and_at_a_terminal(folder):
    steps = run(lambda: results_of_writes(folder, as_steps=True))
    commands = run(lambda: results_of_writes(folder, as_steps=False))
    compared = set()
    for line, step, command in zip(WRITES, steps, commands, strict=True):
        assert step == command, line
        if json.loads(step[1]):
            compared.add(parse_command(line).verb.name)
    verbs = {verb.name for verb in root().walk() if verb.function and verb.path[0] not in NO_STEPS}
    assert compared == verbs - STORE_NOTHING - NEED_AN_EDITOR


@pytest.mark.cluster(nodes=1, settle=False)
async def test_a_step_fails_with_a_command_that_kubectl_refuses(cluster, folder):
    cluster.kubectl.folder = folder
    for line in (
        "apply -f web.yaml",
        "create deployment running --image=nginx --replicas=0",
        "set image deployment/web web=nginx:1.27",
        "rollout pause deployment/web",
    ):
        await cluster.kubectl.run(line)
        await cluster.run_for(1)
    for line, message in REJECTED.items():
        with pytest.raises((KubectlError, ApiError), match=message):
            await cluster.kubectl.run(line)
        with pytest.raises(KubectlError, match=message):
            await cluster.kubectl(line)


@pytest.mark.cluster(nodes=1)
async def test_rollout_status_waits_in_a_step_and_fails_at_the_progress_deadline(cluster):
    await cluster.kubectl.run("create deployment web --image=nginx")
    assert (await cluster.kubectl.run("rollout status deployment/web"))[-1].endswith("successfully rolled out")
    await cluster.kubectl.run("set resources deployment/web --requests=cpu=100")
    began = cluster.sim.clock.now()
    assert (await cluster.kubectl.run("rollout status deployment/web --watch=false"))[0].startswith("Waiting")
    assert cluster.sim.clock.now() == began
    with pytest.raises(KubectlError, match="exceeded its progress deadline"):
        await cluster.kubectl.run("rollout status deployment/web")
    assert int(cluster.sim.clock.now() - began) in (600, 601)


@pytest.mark.cluster(nodes=0)
async def test_rollout_status_fails_without_progress_if_the_rollout_has_no_deadline(cluster):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "nginx"}]}}
    spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec})
    for kubectl in (cluster.kubectl.run, cluster.kubectl):
        began = cluster.sim.clock.now()
        with pytest.raises(KubectlError, match="no progress for 30m0s: Waiting for 1 pods to be ready"):
            await kubectl("rollout status statefulset/db")
        assert cluster.sim.clock.now() - began == pytest.approx(1800)
    with pytest.raises(KubectlError, match="timed out waiting"):
        await cluster.kubectl.run("rollout status statefulset/db --timeout=1h")


@pytest.mark.cluster(nodes=1)
async def test_a_drain_in_a_step_needs_the_flag_for_an_empty_dir(cluster):
    await cluster.kubectl.run(f"run cache --image=nginx {SCRATCH}")
    await cluster.run_for(10)
    with pytest.raises(KubectlError, match="use --delete-emptydir-data"):
        await cluster.kubectl.run("drain node-1 --force")
    assert "pod/cache evicted" in await cluster.kubectl.run("drain node-1 --force --delete-emptydir-data")


@pytest.mark.cluster(nodes=1, settle=False)
async def test_the_steps_of_a_stored_run_keep_the_earlier_rules(cluster, folder):
    kubectl = Kubectl(cluster.client, folder)
    kubectl.earlier_rules = ALL_EARLIER_RULES
    await kubectl.run(f"run cache --image=nginx {SCRATCH}")
    await kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(10)
    await kubectl.run("set resources deployment/web --requests=cpu=100")
    await cluster.run_for(10)
    for line, printed in {
        "rollout status deployment/web": "Waiting",
        "rollout status deployment/missing": "",
        "rollout resume deployment/web": "resumed",
        "rollout pause deployment/web": "paused",
        "rollout undo deployment/web": "rolled back",
        "rollout restart deployment/web": "restarted",
        "scale deployments -l app=none --replicas=1": "",
        "apply -f widgets.yaml": "widget.example.com/one created",
        "drain node-1 --force": "pod/cache evicted",
    }.items():
        assert printed in "\n".join(await kubectl.run(line)), line
    with pytest.raises(KubectlError, match="can't restart paused deployment"):
        await kubectl("rollout restart deployment/web")


@pytest.mark.cluster(nodes=0, settle=False)
async def test_a_written_scenario_applies_a_definition_before_its_objects(cluster, tmp_path):
    writer = ScenarioWriter()
    writer.deeds = [UserAction(0, applied=each.object) for each in parse_manifests(WIDGETS)[::2]]
    [(_, step)] = writer.steps(1, "first", lambda *_: "widgets")
    write_files(files_of({}, writer.manifests), tmp_path)
    printed = [await Kubectl(cluster.client, tmp_path).run(line) for line in step["kubectl"]]
    assert printed[1:] == [["widget.example.com/one created"]]
