"""minikube compatibility: its command names and options."""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.shell_completion import ShellComplete

from kubesim.cli.cluster import node  # noqa: F401 (imported during a test, it would keep the stand-in for `ask`)
from kubesim.cli.cluster.minikube_start_options import MemoryType
from kubesim.cli.main import kubesim
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call

SERVICES = [
    {"metadata": {"namespace": "default", "name": "web"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}},
    {"metadata": {"namespace": "shop", "name": "db"}, "spec": {"type": "ClusterIP"}},
]


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "profiles"))
    monkeypatch.delenv("KUBESIM_PROFILE", raising=False)
    return tmp_path / "profiles"


@pytest.fixture
def running(home: Path) -> Iterator[Profile]:
    """A profile that looks as if its service ran."""
    profile = Profile(home, "lesson")
    profile.save(Settings(port=4321))
    certificates.ensure(profile.folder)
    lock = profile.lock()
    assert lock is not None
    profile.write_pid(4242)
    yield profile
    os.close(lock)


def test_kubectl_is_pointed_at_the_profile(
    call: Call, running: Profile, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It uses a separate kubeconfig, so the user's current context is neither used nor changed."""
    seen: list[Any] = []
    monkeypatch.setattr(os, "execvpe", lambda *arguments: seen.append(arguments))
    monkeypatch.setenv("PATH", str(tmp_path))
    first, second = (call("kubectl", "-p", "lesson", "config", "current-context") for _ in range(2))
    assert (first.code, first.out, "the built-in one is used" in first.err) == (0, "lesson\n", True)
    assert (second.out, second.err, seen) == ("lesson\n", "", []), "it says so once"
    call("kubectl", "-p", "lesson", "config", "set-context", "--current", "--namespace=shop")
    assert "namespace: shop" in call("kubectl", "-p", "lesson", "config", "view").out, "what was set stays"
    (tmp_path / "kubectl").write_text("#!/bin/sh\n")
    (tmp_path / "kubectl").chmod(0o755)
    assert (call("kubectl", "-p", "lesson", "--builtin", "gte").code, seen) == (1, [])
    assert call("kubectl", "-p", "lesson", "--", "get", "pods", "-n", "shop").code == 0
    program, arguments, environment = seen[0]
    assert (program, arguments) == ("kubectl", ["kubectl", "get", "pods", "-n", "shop"])
    written = Path(environment["KUBECONFIG"]).read_text()
    assert "current-context: lesson" in written
    assert "https://127.0.0.1:4321" in written


def test_services_are_listed_for_all_namespaces_or_one(
    call: Call, running: Profile, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.cli.cluster.service.ask", lambda *_: {"items": SERVICES})
    assert call("service", "list", "-p", "lesson").out == (
        "NAMESPACE   NAME   TYPE        PORTS\ndefault     web    NodePort    80\nshop        db     ClusterIP\n"
    )
    listed = json.loads(call("service", "list", "-p", "lesson", "-n", "shop", "--output", "json").out)
    assert listed == [{"namespace": "shop", "name": "db", "type": "ClusterIP", "ports": []}]


def test_the_ip_command_prints_the_address_of_a_node(
    call: Call, running: Profile, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = [{"name": "node-1", "address": "192.168.49.2"}, {"name": "node-2", "address": "192.168.49.3"}]
    monkeypatch.setattr("kubesim.cli.cluster.ip.ask", lambda *_: {"nodes": nodes})
    assert call("ip", "-p", "lesson").out == "192.168.49.2\n"
    assert "this machine cannot. Use `kubesim service NAME`" in call("ip", "-p", "lesson").err
    assert call("ip", "-p", "lesson", "-n", "node-2").out == "192.168.49.3\n"
    assert call("ip", "-p", "lesson", "-n", "x").err == (
        'Error: there is no node "x"; `kubesim node list` lists the nodes\n'
    )


def test_minikube_command_names_are_aliases(call: Call, home: Path) -> None:
    Profile(home, "lesson").save(Settings())
    assert call("profile", "list", "-o", "json") == call("list", "-o", "json")
    assert call("--version") == call("version")
    assert call("unpause").err == call("resume").err != ""


@pytest.mark.parametrize(
    ("text", "quantity"),
    [("4096", "4096Mi"), ("8g", "8192Mi"), ("2GB", "2048Mi"), ("1Gi", "1024Mi"), ("2.5g", "2560Mi")],
)
def test_memory_is_written_as_for_minikube(text: str, quantity: str) -> None:
    """As in minikube, a bare number means megabytes."""
    assert MemoryType().convert(text, None, None) == quantity


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("--memory", "lots"), '"lots" is not a memory size; use 4096 (MB), 4g or 4Gi'),
        (("--memory", "4"), "4 is too small for a node; the minimum is 512m"),
        (("--addons", "dns,nope"), 'unknown addon "nope"; available: metrics-server'),
        (("--driver", "docker", "--speed", "0"), "--driver docker has no effect: the nodes are simulated"),
        (("--kubernetes-version", "v1.30.1", "--speed", "0"), "v1.30.1 has no effect: kubesim emulates v1.37.0"),
    ],
)
def test_minikube_start_options_are_validated_or_explained(
    call: Call, home: Path, arguments: tuple[str, ...], words: str
) -> None:
    outcome = call("start", *arguments)
    assert (outcome.code, words in outcome.err) == (2, True)
    assert not home.exists()


@pytest.mark.parametrize("version", ["stable", "latest", "v1.37.0", "1.37.2", "v1.37"])
def test_requesting_the_emulated_version_prints_no_warning(call: Call, home: Path, version: str) -> None:
    assert "has no effect" not in call("start", "--kubernetes-version", version, "--speed", "0").err


def test_completion_suggests_names_from_the_running_cluster(running: Profile, monkeypatch: pytest.MonkeyPatch) -> None:
    answers = {"nodes": {"nodes": [{"name": "node-1"}, {"name": "gpu"}]}, "/api/v1/services": {"items": SERVICES}}
    monkeypatch.setattr("kubesim.serve.control.client.ask", lambda profile, _, path: answers[path])
    for words, completed in {
        ("stop", "-p", ""): ["lesson"],
        ("node", "stop", "-p", "lesson", "g"): ["gpu"],
        ("node", "stop", "-p", "nope", ""): [],
        ("service", "-p", "lesson", ""): ["web", "db"],
    }.items():
        completer = ShellComplete(kubesim, {}, "kubesim", "_KUBESIM_COMPLETE")
        assert [item.value for item in completer.get_completions(list(words[:-1]), words[-1])] == completed


def test_invoked_as_minikube_it_has_minikube_exit_codes_and_output(
    call: Call, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Profile(home, "lesson").save(Settings(nodes=("node-1",)))
    asked = (("status",), ("status", "-p", "lesson"), ("ip", "-p", "lesson"), ("delete",))
    assert [call(*words).code for words in asked] == [2, 1, 2, 0]
    assert call("profile").out == "kubesim\n"
    stopped = dict.fromkeys(("Host", "Kubelet", "APIServer", "Kubeconfig"), "Stopped")
    told = call("status", "-p", "lesson", "-o", "minikube")
    assert (told.code, json.loads(told.out)) == (7, {"Name": "node-1", **stopped, "Worker": False})
    monkeypatch.setattr("sys.argv", ["/usr/local/bin/minikube"])
    assert [call(*words).code for words in asked] == [85, 7, 83, 0]
    assert call("status", "-p", "lesson", "-o", "json") == told
    assert call("status", "-p", "lesson", "--format", "{{.Name}}: {{ .Host }}").out == "node-1: Stopped"
    assert call("status", "-p", "lesson", "--format", "{{.Nothing}}").code == 2
    assert call("version", "--short").out == "v1.38.1\n"
    (listed,) = json.loads(call("profile", "list", "-o", "json").out)["valid"]
    assert (listed["Name"], listed["Status"]) == ("lesson", "Stopped")


@pytest.mark.parametrize("words", ["version", "list", "status -p lesson", "scenarios list"])
def test_yaml_and_json_output_have_the_same_data(call: Call, home: Path, words: str) -> None:
    Profile(home, "lesson").save(Settings())
    text = call(*words.split(), "-o", "yaml").out
    assert text[0] not in "[{"
    assert yaml.safe_load(text) == json.loads(call(*words.split(), "-o", "json").out)


@pytest.mark.parametrize("leading", [("-p", "lesson"), ("--profile=lesson",), ("-plesson",)])
def test_the_profile_may_come_before_the_command(
    leading: tuple[str, ...], call: Call, running: Profile, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KUBESIM_PROFILE", "other")
    monkeypatch.setattr("kubesim.cli.cluster.addons.ask", lambda profile, *_: print(profile.name))
    assert call(*leading, "addons", "enable", "dns").out == "lesson\naddon dns is enabled\n"
    assert call(*leading, "kubectl", "--builtin", "--", "config", "current-context").out == "lesson\n"
    assert call(*leading, "version").code == 0
    assert "`replay` does not use a profile" in call(*leading, "replay", "hello").err
    assert "either -p PROFILE or --all" in call(*leading, "delete", "--all").err


@pytest.mark.parametrize(
    ("line", "code", "advice"),
    [
        ("-p lab docker-env --shell bash", 0, "kubesim image load"),
        ("podman-env -u -p lab", 0, "kubesim image load"),
        ("config set driver docker", 0, "has no effect"),
        ("config set memory 4096", 0, "pass --memory to `kubesim start`"),
        ("addons enable dashboard", 0, "kubesim dashboard"),
        ("addons enable ingress-dns", 0, "kubesim tunnel"),
        ("profile demo", 2, "KUBESIM_PROFILE=demo"),
        ("mount .:/data", 2, "kubectl create configmap"),
        ("service", 2, "the name of a Service, `list` or --all"),
    ],
)
def test_a_minikube_command_without_an_effect_names_the_alternative(
    line: str, code: int, advice: str, call: Call, home: Path
) -> None:
    done = call(*line.split())
    assert (done.code, done.out) == (code, "")
    assert advice in done.err


def test_scripts_get_minikubes_formats_also_from_a_stopped_cluster(
    call: Call, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Profile(home).save(Settings(nodes=("minikube", "minikube-m02"), minikube_node="minikube", addons=("dns",)))
    monkeypatch.setattr("sys.argv", ["minikube"])
    assert call("status", "--format", "{{.Host}}").out == "Stopped"
    assert call("status", "--format", "{{.Name}}", "-n", "m02").out == "minikube-m02"
    assert 'there is no node "m03"' in call("status", "-n", "m03").err
    assert '"Host":"Stopped"' in call("status", "-o", "json").out
    assert call("node", "list").out == "minikube\t192.168.49.2\nminikube-m02\t192.168.49.3\n"
    addons = json.loads(call("addons", "list", "-o", "json").out)
    assert addons["dns"] == {"Profile": "kubesim", "Status": "enabled"}
    assert addons["ingress"]["Status"] == "disabled"


def test_kubesim_prints_a_status_template_for_each_node(call: Call, home: Path) -> None:
    Profile(home).save(Settings(nodes=("a", "b")))
    assert call("status", "--format", "{{.Name}} ").out == "a b "
    assert call("status", "--format", "{{.Name}} ", "--node", "b").out == "b "
    assert call("status", "--format", "{{.Name}} ", "--node", "").out == "a b "


def test_minikube_lists_only_the_names_of_images(call: Call, running: Profile, monkeypatch: pytest.MonkeyPatch) -> None:
    images = [{"name": f"docker.io/library/{name}:1"} for name in "ab"]
    monkeypatch.setattr("kubesim.cli.cluster.registry.ask", lambda *_: {"images": images})
    monkeypatch.setattr("sys.argv", ["minikube"])
    assert call("image", "ls", "-p", running.name).out == "docker.io/library/b:1\ndocker.io/library/a:1\n"
