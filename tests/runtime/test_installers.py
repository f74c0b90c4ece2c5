"""Containers that create Secrets and env files for other containers."""

import pytest

from kubesim.api.resources import PODS, SECRETS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
VOLUME = "/var/lib/kubelet/pods/UID/volumes/kubernetes.io~empty-dir/data"
NOT_FOUND = f'environment variable key "COLOR" not found in file "{VOLUME}/app.env"'
MOUNT = [{"name": "data", "mountPath": "/data"}]


def pod(name: str, script: str, **reference: object) -> Object:
    """A Pod whose init container runs a script; the other one says what COLOR is."""
    source = {"volumeName": "data", "path": "app.env", "key": "COLOR", **reference}
    write = {"name": "write", "image": "busybox:1.36", "command": ["sh", "-c", script], "volumeMounts": MOUNT}
    say = {"name": "say", "image": "busybox:1.36", "command": ["sh", "-c", "echo COLOR is $COLOR"]}
    say["env"] = [{"name": "COLOR", "valueFrom": {"fileKeyRef": source}}]
    spec = {"restartPolicy": "Never", "initContainers": [write], "containers": [say],
            "volumes": [{"name": "data", "emptyDir": {}}]}  # fmt: skip
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


async def test_a_variable_comes_from_a_file_that_an_init_container_writes(cluster: SimCluster) -> None:
    await cluster.apply(pod("a", "echo \"COLOR='green' # A note.\nno more is read\" > /data/app.env"))
    await cluster.apply(pod("b", "touch /data/app.env", optional=True))
    await cluster.run_for(20)
    assert await cluster.client.logs("a") == "COLOR is green\n"
    assert await cluster.client.logs("b") == "COLOR is\n"


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("true", "couldn't parse env file"),
        ("echo \"SIZE='1'\" > /data/app.env", NOT_FOUND),
        ("echo COLOR=green > /data/app.env", "couldn't parse env file"),
        ("echo \"COLOR ='x'\" > /data/app.env", "couldn't parse env file"),
        ("echo \"COLOR=''\" > /data/app.env", NOT_FOUND),
    ],
)
async def test_a_container_waits_for_a_missing_env_file_or_key(cluster: SimCluster, script: str, words: str) -> None:
    """It is a CreateContainerConfigError, never an empty value."""
    await cluster.apply(pod("a", script))
    await cluster.run_for(20)
    stored = cluster.get(PODS, "default/a")
    assert stored is not None
    waiting = stored.object["status"]["containerStatuses"][0]["state"]["waiting"]
    assert (waiting["reason"], waiting["message"].replace(stored.uid, "UID")) == ("CreateContainerConfigError", words)


async def test_a_job_writes_the_secret_that_the_next_pod_needs(cluster: SimCluster) -> None:
    """kube-webhook-certgen calls the API server with its ServiceAccount token, so it needs its Role."""
    certgen = {"name": "c", "image": "registry.k8s.io/ingress-nginx/kube-webhook-certgen:v1.6.0",
               "args": ["create", "--host=hook", "--namespace=default", "--secret-name=hook-cert"]}  # fmt: skip
    template = {"spec": {"restartPolicy": "OnFailure", "containers": [certgen]}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "hook"}, "spec": {"template": template}}
    await cluster.apply(job)
    await cluster.run_for(20)
    assert cluster.get(SECRETS, "default/hook-cert") is None
    subject = {"kind": "ServiceAccount", "name": "default", "namespace": "default"}
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "edit"}
    await cluster.apply({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "roleRef": role,
                         "metadata": {"name": "hook"}, "subjects": [subject]})  # fmt: skip
    await cluster.run_for(60)
    secret = cluster.get(SECRETS, "default/hook-cert")
    assert secret is not None
    assert sorted(secret.object["data"]) == ["ca", "cert", "key"]
