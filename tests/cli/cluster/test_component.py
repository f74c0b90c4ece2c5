"""`kubesim component`: what is refused before anything runs."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest

from kubesim.api.errors import ConflictError
from kubesim.cli.cluster import component
from kubesim.serve.control.components import switch
from kubesim.sim import Simulation, run
from tests.cli.conftest import Call

KUBECONFIG = """\
current-context: main
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {}}]
contexts: [{name: main, context: {cluster: c, user: u}}]
"""


@pytest.fixture
def file(tmp_path: Path) -> str:
    path = tmp_path / "kubeconfig"
    path.write_text(KUBECONFIG)
    return str(path)


def test_an_unreachable_cluster_is_reported_in_one_sentence(call: Call, file: str) -> None:
    code, _, err = call("component", "scheduler", "--kubeconfig", file)
    assert code == 2
    assert err == (
        'Error: the cluster of context "main" (https://127.0.0.1:1) cannot be reached: '
        "dial 127.0.0.1:1: connect: connection refused\n"
    )


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("scheduler", "--context", "other"), 'there is no context "other" in '),
        (("scheduler", "--config", "/no/file"), "/no/file"),
        (("controller-manager", "--controllers", "x"), '"x" is not in the list of known controllers: '),
        (("controller-manager", "--root-ca-file", "/no/ca"), "/no/ca cannot be read (No such file or directory)"),
        (
            ("controller-manager", "--service-account-private-key-file", "/no/key"),
            "/no/key does not contain a PEM-encoded RSA private key",
        ),
        (("kubelet", "--node-labels", "a"), '--node-labels: "a" has no value; write KEY=VALUE'),
        (("kubelet", "--capacity", "memory=8GB"), '--capacity: "8GB" is not a quantity'),
        (("kubelet", "--pod-cidr", "10.0"), "Invalid value for '--pod-cidr'"),
        (("kubelet", "--node-ip", "abc"), "Invalid value for '--node-ip'"),
        (("proxy", "--cluster-cidr", "x"), "Invalid value for '--cluster-cidr'"),
        (("kubelet", "--node-name=a", "--node-name=b", "--pod-cidr=10.1.0.0/24"), "only one --node-name"),
        (("kubelet", "--register-with-taints", "a"), '"a" is not a valid taint; write key=value:effect'),
    ],
)
def test_bad_options_are_refused(arguments: tuple[str, ...], words: str, call: Call, file: str) -> None:
    code, _, err = call("component", *arguments, "--kubeconfig", file)
    assert code == 2
    assert words in err
    assert err.count("\n") == 1


@pytest.mark.parametrize("flags", [(), ("--strict-images",), ("--no-strict-images",)])
def test_strict_images_reach_the_runtime_of_a_kubelet(
    flags: tuple[str, ...], call: Call, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    has_image = []

    def install_only(_name, _access, install, **_) -> int:
        async def main() -> None:
            host = Mock()
            install(Simulation(1), host, Mock(), print)
            runtime = host.add.call_args_list[0].args[1].__self__
            has_image.append(runtime.registries.has("nginx:1.161"))

        run(main)
        return 0

    monkeypatch.setattr(component, "run", install_only)
    assert call("component", "kubelet", "--node-name", "a", *flags, "--kubeconfig", file).code == 0
    assert has_image == ["--no-strict-images" in flags]


def test_a_missing_kubeconfig_is_rejected(call: Call) -> None:
    code, _, err = call("component", "kubelet", "--kubeconfig", "/no/kubeconfig")
    assert (code, err) == (2, "Error: the kubeconfig /no/kubeconfig does not exist\n")


def test_the_nodes_flag_is_rejected_without_kubelets(call: Call, tmp_path: Path) -> None:
    code, _, err = call("start", "--data-dir", str(tmp_path), "--without", "kubelet", "--nodes", "2")
    assert (code, err) == (2, "Error: a cluster without kubelets has no nodes; remove --nodes\n")


@pytest.mark.cluster(nodes=1)
async def test_a_start_reports_a_powered_off_node_and_no_wait_for_a_running_leader(cluster) -> None:
    cluster.faults.crash("node-1")
    with pytest.raises(ConflictError, match="node-1 is powered off"):
        await switch(cluster, None, "kubelet", "start", {"node": "node-1"})
    assert (await switch(cluster, None, "scheduler", "start", {}))["lease_seconds"] == 0
