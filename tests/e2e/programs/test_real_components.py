"""The real kube-scheduler and kube-controller-manager on kubesim's apiserver: Go programs, which speak protobuf."""

import json
import subprocess
from collections.abc import Iterator

import pytest

from tests.e2e.conftest import Served

pytestmark = pytest.mark.e2e

SECONDS_MAX = 60
PROTOBUF = "--kube-api-content-type=application/vnd.kubernetes.protobuf"  # Their default, too.
VASES = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: vases.example.com}
spec:
  group: example.com
  names: {plural: vases, kind: Vase}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""


@pytest.fixture
def cluster(unstarted: Served) -> Iterator[Served]:
    """A cluster of ours whose scheduler and controller manager are the real ones."""
    unstarted.kubesim("start", "--nodes", "3", "--without", "scheduler,controller-manager")
    unstarted.kubectl("get", "--raw", "/openid/v1/jwks")  # Makes the key that signs tokens.
    folder = unstarted.home / "profiles" / "kubesim"
    config = unstarted.environment["KUBECONFIG"]
    access = [f"--{what}kubeconfig={config}" for what in ("", "authentication-", "authorization-")]
    keys = {
        "service-account-private-key-file": "sa.key",
        "root-ca-file": "ca.crt",
        "cluster-signing-cert-file": "ca.crt",
        "cluster-signing-key-file": "ca.key",
    }
    files = [f"--{option}={folder / name}" for option, name in keys.items()]
    running = []
    try:
        for name, options in (("kube-scheduler", []), ("kube-controller-manager", files)):
            with (unstarted.home / f"{name}.log").open("w") as log:
                command = [name, *access, "--secure-port=0", PROTOBUF, *options]
                running.append(subprocess.Popen(command, env=unstarted.environment, stderr=log))
        yield unstarted
    finally:
        for process in running:
            process.terminate()
            process.wait(SECONDS_MAX)


def test_the_real_components_roll_out_and_clean_up_a_deployment(cluster: Served) -> None:
    cluster.kubectl("create", "deployment", "web", "--image=nginx", "--replicas=3")
    cluster.kubectl("wait", "--for=condition=Available", "deployment/web", f"--timeout={SECONDS_MAX}s")
    cluster.kubectl("set", "image", "deployment/web", "nginx=nginx:1.27")
    cluster.kubectl("rollout", "status", "deployment/web", f"--timeout={SECONDS_MAX}s")
    images = cluster.kubectl("get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].spec.containers[0].image}")
    assert set(images.split()) >= {"nginx:1.27"}
    cluster.kubectl("delete", "deployment", "web", "--cascade=foreground", f"--timeout={SECONDS_MAX}s")
    assert cluster.kubectl("get", "replicasets,pods", "-o", "name") == ""


@pytest.mark.full("programs")
def test_a_namespace_with_custom_resources_is_emptied(cluster: Served) -> None:
    """The namespace controller requests only metadata, which is protobuf even for custom resources."""
    cluster.kubectl("create", "-f", "-", stdin=VASES)
    cluster.kubectl("wait", "--for=condition=Established", "crd/vases.example.com", f"--timeout={SECONDS_MAX}s")
    cluster.kubectl("create", "namespace", "museum")
    vase = {"kind": "Vase", "apiVersion": "example.com/v1", "metadata": {"name": "ming", "namespace": "museum"}}
    cluster.kubectl("create", "-f", "-", stdin=json.dumps(vase))
    cluster.kubectl("delete", "namespace", "museum", f"--timeout={SECONDS_MAX}s")
    assert cluster.kubectl("get", "vases", "-A", "-o", "name") == ""
