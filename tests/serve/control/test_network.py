"""The network through the control endpoint: the kube-proxy rules of a node, and packet traces."""

from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import ApiError, BadRequestError, NotFoundError
from kubesim.api.stored import Object
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.history.scenario_writer import files_of, scenario_named, write_files
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.serve.control.trace_in_run import trace_in_run
from kubesim.serve.daemon.control_api import PREFIX, Control

ADMIN = User("kubernetes-admin", (MASTERS,))
WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"clusterIP": "10.96.7.7", "selector": {"app": "web"}, "ports": [{"port": 80}]},
}


async def ask(cluster: SimCluster, path: str, **body: Any) -> dict[str, Any]:
    return await Control(cluster).handle(ADMIN, "POST", PREFIX + path, body)


async def test_rules_are_available_in_every_kube_proxy_mode(cluster: SimCluster) -> None:
    await cluster.apply(WEB)
    await cluster.run_for(2)
    for mode, line in (
        ("iptables", "*filter"), ("ipvs", "# ipvsadm -Ln"), ("nftables", "table ip kube-proxy {"),
    ):  # fmt: skip
        answer = await ask(cluster, "proxy/rules", node="node-1", mode=mode, service="web")
        assert (answer["mode"], answer["rules"][0]) == (mode, line)
        assert [each["name"] for each in answer["services"]] == ["default/web"]
        assert (answer["kubeProxy"], answer["staleSeconds"]) == ("running", None)


async def test_the_rules_of_a_crashed_kube_proxy_report_how_stale_they_are(cluster: SimCluster) -> None:
    cluster.faults.crash("kube-proxy/node-1")
    await cluster.run_for(30)
    answer = await ask(cluster, "proxy/rules", node="node-1")
    assert (answer["kubeProxy"], answer["staleSeconds"]) == ("crashed", 30.0)


@pytest.mark.parametrize(
    ("path", "body", "error", "words"),
    [
        ("proxy/rules", {"node": "node-9"}, NotFoundError, 'no node "node-9"; available: node-1, node-2'),
        ("proxy/rules", {"node": "node-1", "mode": "ebpf"}, BadRequestError, '"ebpf" is not a kube-proxy mode'),
        ("proxy/rules", {"node": "node-1", "service": "x"}, NotFoundError, 'no rules for a Service "default/x"'),
        ("trace-packet", {"from": "node-1"}, BadRequestError, "specify a source and a destination"),
        ("trace-packet", {"from": "nobody", "to": "web"}, NotFoundError, 'there is no Pod "default/nobody"'),
    ],
)  # fmt: skip
async def test_invalid_requests_for_rules_and_packet_traces_are_rejected(
    cluster: SimCluster, path: str, body: dict[str, Any], error: type[ApiError], words: str
) -> None:
    with pytest.raises(error, match=words):
        await ask(cluster, path, **body)


def trace_after(folder: Path, command: str, addons: list[str]) -> Object:
    steps = [{"at": "0s", "kubectl": command}]
    spec = {"title": "x", "until": "20s", "cluster": {"nodes": 1, "addons": addons}, "steps": steps}
    loaded = load_scenario(write_files(files_of(scenario_named("x", spec, "record"), {}), folder))
    return trace_in_run(loaded, 20, {"from": "node-1", "to": "pod/web"})


def test_the_time_of_a_trace_in_a_scenario_excludes_the_start_of_addons(tmp_path: Path) -> None:
    assert trace_after(tmp_path, "run web --image=nginx", ["dns"])["arrived"]


def test_a_trace_in_a_scenario_reports_a_failed_step(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="was refused"):
        trace_after(tmp_path, "delete pod web", [])
