"""`kubesim minikube-env` from an installed wheel, in real shells."""

import shutil
from pathlib import Path

import pytest

from tests.wheels import install
from tests.wheels import wheel as wheel

pytestmark = pytest.mark.e2e

REAL_KUBECONFIG = b"""\
apiVersion: v1
clusters:
- cluster:
    certificate-authority: /home/ada/.minikube/ca.crt
    extensions:
    - extension: {provider: minikube.sigs.k8s.io, version: v1.38.1}
      name: cluster_info
    server: https://127.0.0.1:1
  name: minikube
contexts:
- context: {cluster: minikube, namespace: default, user: minikube}
  name: minikube
current-context: minikube
kind: Config
users:
- name: minikube
  user: {token: secret}
"""
SHEET = """
eval "$(kubesim minikube-env)"
minikube start
kubectl get nodes
kubectl config set-context minikube --namespace=kube-system
minikube kubectl -- get pods
minikube node add
minikube node stop m02
minikube start
minikube status
minikube node stop m02
minikube stop
minikube start
minikube status -p minikube
minikube delete --all --purge
eval "$(kubesim minikube-env --unset)"
minikube start
"""
# Each applies the environment twice, and undoes it once.
POSIX = """
PS1='> '
eval "$(kubesim minikube-env)"; eval $(kubesim minikube-env)
echo "$PS1$(minikube version --short) $KUBECONFIG"
eval "$(kubesim minikube-env -u)"
echo "$PS1$(minikube) $KUBECONFIG $PATH"
"""
FISH = """
function fish_prompt; printf '> '; end
kubesim minikube-env | source; kubesim minikube-env | source
echo (fish_prompt)(minikube version --short) $KUBECONFIG
kubesim minikube-env -u | source
echo (fish_prompt)(minikube) $KUBECONFIG "$PATH"
"""


@pytest.fixture(scope="module")
def installed(wheel, tmp_path_factory):
    return install(wheel, tmp_path_factory.mktemp("my environment"))


@pytest.fixture
def student(installed, unstarted):
    """A user with a real minikube, and without kubectl."""
    programs = unstarted.home / "bin"
    programs.mkdir()
    (programs / "minikube").write_text("#!/bin/sh\necho the real minikube\n")
    (programs / "minikube").chmod(0o755)
    (programs / "kubesim").symlink_to(installed / "kubesim")
    (unstarted.home / ".kube").mkdir()
    (unstarted.home / ".kube/config").write_bytes(REAL_KUBECONFIG)
    del unstarted.environment["KUBECONFIG"]
    unstarted.environment |= {"PATH": str(programs), "KUBESIM_HOME": str(unstarted.home / "Zoë's $profiles")}
    return unstarted


@pytest.mark.parametrize("has_kubectl", [True, False])
def test_a_sheet_runs_beside_a_real_minikube(student, has_kubectl):
    if has_kubectl:
        (student.home / "bin/kubectl").symlink_to(shutil.which("kubectl"))
    output = student.run(shutil.which("bash"), "-ec", SHEET, seconds=240)
    words = " ".join(output.split())
    assert "minikube Ready control-plane" in words
    assert "kube-scheduler-minikube" in words
    assert "apiserver: Running" in words
    assert ("`kubectl` runs the built-in one" in words) != has_kubectl
    assert words.endswith("the real minikube")
    assert [path.name for path in (student.home / ".kube").iterdir() if path.name != "cache"] == ["config"]
    assert (student.home / ".kube/config").read_bytes() == REAL_KUBECONFIG
    assert not (student.home / ".minikube").exists()


@pytest.mark.parametrize("shell", ["bash", "zsh", "sh", "fish"])
def test_the_calling_shell_applies_it_and_undoes_it(student, shell):
    student.environment |= {"KUBECONFIG": "/my file", "SHELL": "/bin/tcsh"}
    lines = student.run(shutil.which(shell), "-c", FISH if shell == "fish" else POSIX).splitlines()
    separate = Path(student.environment["KUBESIM_HOME"], "minikube_env", "kubeconfig")
    assert f"(minikube=kubesim) > v1.38.1 {separate}" in lines
    assert lines[-1] == f"> the real minikube /my file {student.environment['PATH']}"
