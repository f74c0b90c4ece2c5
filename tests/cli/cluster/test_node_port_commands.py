"""`service` and `ip` for a cluster that keeps its node ports open on 127.0.0.1."""

import json
import socket
from pathlib import Path
from typing import Any

import click
import pytest

from kubesim.serve.profiles import minikube_port
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call

IN_USE = "127.0.0.1:30443 does not reach the Service default/web"


def service(name: str, kind: str, *ports: dict[str, Any]) -> dict[str, Any]:
    spec = {"type": kind, "ports": [{"protocol": "TCP", **port} for port in ports]}
    return {"metadata": {"namespace": "default", "name": name}, "spec": spec}


WEB = service(
    "web", "NodePort", {"name": "http", "port": 80, "nodePort": 30080}, {"name": "tls", "port": 443, "nodePort": 30443}
)


@pytest.fixture(autouse=True)
def answers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The responses of the cluster's process, by path."""
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path))
    monkeypatch.setenv("KUBESIM_PROFILE", "lab")
    Profile(tmp_path, "lab").save(Settings(minikube_env=True, port=8443))
    services = {"items": [service("kubernetes", "ClusterIP", {"port": 443}), WEB]}
    found = {
        "/api/v1/services": services,
        "/api/v1/namespaces/default/services": services,
        "/api/v1/namespaces/default/services/web": WEB,
        "namespaces/default/services/web/backends": {"isReady": True, "notices": []},
        "clock": {"mode": "running"},
        "node-ports": {
            "ports": [
                {"service": "default/web", "nodePort": 30080, "url": "http://127.0.0.1:30080", "notice": ""},
                {"service": "default/web", "nodePort": 30443, "url": "http://127.0.0.1:41000", "notice": IN_USE},
            ]
        },
        "nodes": {
            "nodes": [
                {"name": "lab", "address": "192.168.49.2", "machine": "running"},
                {"name": "lab-m02", "address": "192.168.49.3", "machine": "running"},
            ]
        },
    }
    for module in ("ip", "service", "service_ports", "service_node_ports"):
        monkeypatch.setattr(f"kubesim.cli.cluster.{module}.ask", lambda _, __, path: found[path])
    return found


def test_the_list_has_the_columns_of_minikube(call: Call) -> None:
    assert call("service", "list") == (
        0,
        "NAMESPACE   NAME         TARGET PORT    URL\n"
        "default     kubernetes   No node port\n"
        "default     web          http/80        http://127.0.0.1:30080\n"
        "default     web          tls/443        http://127.0.0.1:41000\n",
        f"{IN_USE}\n",
    )
    listed = json.loads(call("service", "list", "-o", "json").out)
    assert list(listed[0]) == ["namespace", "name", "type", "ports", "urls"]
    assert [each["urls"] for each in listed] == [[], ["http://127.0.0.1:30080", "http://127.0.0.1:41000"]]


@pytest.mark.parametrize(
    ("arguments", "prefix"),
    [
        (["web"], "http://127.0.0.1:"),
        (["--all", "--wait=5", "--interval=1"], "http://127.0.0.1:"),
        (["web", "--https"], "https://127.0.0.1:"),
        (["web", "--format", "{{.IP}} {{ .Port }}"], "127.0.0.1 "),
    ],
)
def test_the_urls_are_printed_at_once(call: Call, arguments: list[str], prefix: str) -> None:
    assert call("service", "--url", *arguments) == (0, f"{prefix}30080\n{prefix}41000\n", f"{IN_USE}\n")


def test_other_templates_are_rejected(call: Call) -> None:
    assert "only {{.IP}} and {{.Port}}" in call("service", "web", "--format={{.Host}}").err


def test_the_browser_opens_each_url(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    opened: list[str] = []
    monkeypatch.setattr(click, "launch", opened.append)
    assert "TARGET PORT" in call("service", "web").out
    assert opened == ["http://127.0.0.1:30080", "http://127.0.0.1:41000"]


def test_only_the_first_node_has_the_loopback_address(call: Call) -> None:
    assert call("ip") == call("ip", "-n", "lab") == (0, "127.0.0.1\n", f"{IN_USE}\n")
    other = call("ip", "-n", "m02")
    assert (other.out, "this machine cannot" in other.err) == ("192.168.49.3\n", True)


def test_the_ip_command_names_the_ports_that_do_not_work(
    call: Call, answers: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    answers["nodes"]["nodes"][0]["machine"] = "stopped"
    answers["clock"]["mode"] = "paused"
    answers["node-ports"]["ports"][0]["service"] = "ingress-nginx/ingress-nginx-controller"
    with socket.create_server(("127.0.0.1", 0)) as other:
        monkeypatch.setattr(minikube_port, "MINIKUBE_PORT", other.getsockname()[1])
        notices = call("ip").err
    for words in ("lab is not running", "does not reach the API server", "`minikube tunnel`", "clock is paused"):
        assert words in notices
    assert "API server" not in call("ip").err


def test_minikube_lists_services_in_its_json_format(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.argv", ["minikube"])
    first, web = json.loads(call("service", "list", "-o", "json").out)
    assert first == {"Namespace": "default", "Name": "kubernetes", "URLs": [], "PortNames": ["No node port"]}
    assert web["URLs"] == ["http://127.0.0.1:30080", "http://127.0.0.1:41000"]
    assert web["PortNames"] == ["http/80", "tls/443"]
