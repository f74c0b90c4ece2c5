"""A step and a command at a terminal are the same kubectl."""

import json
import re
from base64 import b64encode

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from kubesim.api.resources import RESOURCES
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError, KubectlWarning, parse_command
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
    "rollout restart deployment/web": "can't restart paused deployment",
    "rollout undo deployment/web": "cannot rollback a paused deployment",
    "rollout status deployment/missing": "not found",
    "rollout status node/node-1": "no status viewer",
    "scale deployments -l app=none --replicas=1": "no objects passed to scale",
    "patch deployment/web -p '{spec: {replicas: 1}}'": "invalid character",
    "label deployments b=1 --all -l a=1": "cannot set --all and --selector",
    "apply -f web.yaml -n kube-public": "does not match the namespace",
    "taint node/node-1 a=1:PreferNoSchedule": "doesn't have a resource type",
    "taint node node-1 a=2:PreferNoSchedule a-": "both modify and remove",
    "run tool --image=NGINX": "Invalid image name",
    "delete pod tool --force --grace-period=5": "cannot be specified together",
    "create namespace shop --force": "unknown flag: --force",
    "delete deployment/web --cascade orphan": "resource/name form|--cascade=orphan",
}


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "web.yaml").write_text(WEB)
    (tmp_path / "role.yaml").write_text(ROLE)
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
                lines = await cluster.kubectl.run(line, warn=print if "--grace-period=0" in line else None)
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
async def test_a_step_warns_about_a_command_that_kubectl_rejects(cluster, folder):
    cluster.kubectl.folder = folder
    for line in (
        "apply -f web.yaml",
        "set image deployment/web web=nginx:1.27",
        "rollout pause deployment/web",
    ):
        await cluster.kubectl.run(line)
        await cluster.run_for(1)
    for line, message in REJECTED.items():
        with pytest.raises(KubectlError, match=message):
            await cluster.kubectl(line)
        with pytest.warns(KubectlWarning, match=message) as caught:
            await cluster.kubectl.run(line)
        assert [each.filename for each in caught] == [__file__]


@pytest.mark.cluster(nodes=1, settle=False)
async def test_a_step_warns_that_a_grace_period_of_zero_needs_force(cluster):
    await cluster.kubectl.run("create configmap settings")
    await cluster.kubectl.run("delete configmap settings --grace-period=0")
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(5)
    cluster.faults.crash("node-1")
    with pytest.warns(KubectlWarning, match="add --force"):
        await cluster.kubectl.run("delete pod web --grace-period=0")
    await cluster.kubectl.run("delete pod web --grace-period=0 --force")
