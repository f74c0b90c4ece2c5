"""`kubesim component`: what is refused before anything runs."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from kubesim.api.errors import ConflictError
from kubesim.api.resources import NODES
from kubesim.cli.cluster import component
from kubesim.cli.cluster.component_taint import TAINT, taint_existing_nodes
from kubesim.serve.control.components import switch
from kubesim.sim import Simulation, run
from tests.cli.conftest import Call

PRODUCTION = "--context=production --allow-context=production"
KUBECONFIG = """\
current-context: kind-main
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {}}]
contexts: [{name: kind-main, context: {cluster: c, user: u}}, {name: production, context: {cluster: c, user: u}}]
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
        'Error: the cluster of context "kind-main" (https://127.0.0.1:1) cannot be reached: '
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


@pytest.mark.parametrize("name", ["scheduler", "controller-manager", "kubelet", "proxy"])
def test_only_a_test_cluster_or_an_allowed_context_is_used(name: str, call: Call, file: str) -> None:
    command = ("component", name, "--kubeconfig", file, "--context", "production")
    for others in ((), ("--allow-context", "staging")):
        code, _, err = call(*command, *others)
        assert (code, err.endswith("--allow-context production\n")) == (2, True)
    assert "connection refused" in call(*command, "--allow-context", "production").err


@pytest.mark.parametrize(
    ("options", "keys"),
    [
        ("", []),
        ("--allow-context=kind-main", []),
        (PRODUCTION, [TAINT["key"]]),
        (f"{PRODUCTION} --register-with-taints=a:PreferNoSchedule", ["a", TAINT["key"]]),
        (f"{PRODUCTION} --register-with-taints=kubesim.dev/simulated=true:NoSchedule", [TAINT["key"]]),
        (f"{PRODUCTION} --no-taint", []),
    ],
)
def test_a_node_is_tainted_outside_a_test_cluster(
    options: str, keys: list[str], call: Call, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    node = Mock()
    monkeypatch.setattr("kubesim.compare.real_cluster.components.Node", node)
    monkeypatch.setattr(component, "run", lambda _name, _access, install, **_: install(Mock(), Mock(), Mock(), print))
    call("component", "kubelet", "--kubeconfig", file, *options.split())
    assert [taint["key"] for taint in node.call_args.args[2].taints] == keys


@pytest.mark.cluster(nodes=1)
async def test_the_node_of_an_earlier_run_is_tainted_once(cluster) -> None:
    await taint_existing_nodes(cluster.client, ["new", "node-1", "node-1"])
    assert list((await cluster.client.get(NODES, "node-1")).object["spec"]["taints"]) == [TAINT]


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
