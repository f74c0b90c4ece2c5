"""The commands that manage the background service, in the cases that need no running service."""

import json
import os
import socket
from collections.abc import Iterator
from contextvars import copy_context
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from kubesim.cli.cluster.shell import run_shell
from kubesim.cli.cluster.start import already_running, write_kubeconfig
from kubesim.cli.inspect.etcd import format_value
from kubesim.cli.inspect.why import add_profile
from kubesim.cli.main import main
from kubesim.serve.control.client import IN_PROCESS
from kubesim.serve.control.why import PAUSED
from kubesim.serve.daemon.description import Description
from kubesim.serve.errors import ServiceError, StoppedError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import SimulationError
from kubesim.system import IS_WINDOWS
from tests.cli.conftest import Call


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "profiles"))
    for name in ("KUBECONFIG", "KUBESIM_PROFILE"):
        monkeypatch.delenv(name, raising=False)
    return tmp_path / "profiles"


@pytest.fixture
def taken_port() -> Iterator[int]:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        yield listener.getsockname()[1]


def run(capsys: pytest.CaptureFixture[str], *arguments: str) -> tuple[int, str, str]:
    """Exit code, output and errors of a command."""
    with pytest.raises(SystemExit) as ended:
        main(arguments)
    printed = capsys.readouterr()
    assert isinstance(ended.value.code, int)
    return ended.value.code, printed.out, printed.err


@pytest.mark.parametrize(
    "command",
    [
        ("stop",), ("status",), ("logs",), ("pause",), ("resume",), ("step",), ("speed", "2"), ("clock",),
        ("node", "list"), ("node", "add"), ("node", "stop", "node-1"), ("node", "start", "node-1"),
        ("node", "delete", "node-1"),
    ],
)  # fmt: skip
def test_an_unknown_profile_gets_a_clear_error(
    home: Path, capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    sentence = 'Error: there is no profile "lesson"; `kubesim start` creates one\n'
    assert run(capsys, *command, "-p", "lesson") == (2, "", sentence)


@pytest.mark.parametrize("command", [("pause",), ("step",), ("clock",), ("node", "list"), ("node", "stop", "node-1")])
def test_a_command_that_needs_a_running_cluster_says_how_to_start_it(
    home: Path, capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    Profile(home, "kubesim").save(Settings())
    code, _, errors = run(capsys, *command)
    assert code == 2
    assert errors == 'Error: profile "kubesim" is not running; `kubesim start -p kubesim` starts it\n'


def test_a_stopped_cluster_is_listed_and_its_status_is_1(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(capsys, "list", "--output", "json")[1] == "[]\n"
    Profile(home, "lesson").save(Settings(nodes=("node-1",), port=1234))
    code, listed, _ = run(capsys, "list", "--output", "json")
    assert (code, json.loads(listed)) == (
        0,
        [{"name": "lesson", "status": "Stopped", "nodes": 1, "server": ""}],
    )
    code, state, _ = run(capsys, "status", "-p", "lesson", "-o", "json")
    assert (code, json.loads(state)) == (1, {"profile": "lesson", "status": "Stopped"})
    assert run(capsys, "stop", "-p", "lesson") == (0, 'Profile "lesson" was not running.\n', "")


def test_a_port_in_use_is_reported_before_anything_is_created(
    home: Path, capsys: pytest.CaptureFixture[str], taken_port: int
) -> None:
    code, _, errors = run(capsys, "start", "--port", str(taken_port))
    assert code == 2
    assert errors == (
        f"Error: port {taken_port} is in use by another program; choose another with --port, or 0 for a free one\n"
    )
    assert not home.exists()


def test_an_unusable_kubeconfig_is_reported_before_anything_is_created(
    home: Path, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (tmp_path / "broken").write_text("kind: Config\nclusters: ]")
    code, _, errors = run(capsys, "start", "--kubeconfig", str(tmp_path / "broken"))
    assert code == 2
    assert errors.startswith(f"Error: {tmp_path / 'broken'}, line 2 is not valid YAML")
    code, _, errors = run(capsys, "start", "--kubeconfig", str(tmp_path / "broken" / "config"))
    assert code == 2
    assert "cannot be" in errors
    assert errors.count("\n") == 1
    assert not home.exists()


def test_a_second_start_reports_that_the_cluster_is_already_running(
    home: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    profile = Profile(home, "kubesim")
    profile.save(Settings())
    lock = profile.lock()
    assert lock is not None
    profile.write_pid(4242)
    try:
        told = 'Profile "kubesim" is already running (process 4242).\n'
        assert run(capsys, "start") == (0, told, "")
        ignored = "Ignored --cpus: this only applies at startup; run `kubesim stop -p kubesim` first.\n"
        assert run(capsys, "start", "--cpus", "5") == (0, told, ignored)
        assert "`kubesim node add`" in run(capsys, "start", "--nodes", "5")[2]
        assert "keeps its 1 member." in run(capsys, "start", "--etcd-members", "3")[2]
        profile.save(Settings(addons=("dns", "ingress"), audit_log=str(Path("audit.log").absolute())))
        assert run(capsys, "start", "--audit-log", "audit.log") == (0, told, "")
        assert run(capsys, "start", "--addons", "ingress") == (0, told, "")
        assert "Ignored --addons" in run(capsys, "start", "--addons", "metallb")[2]
        assert (
            "`kubesim delete -p kubesim`" in run(capsys, "start", "--scenario", "placement", "--set", "replicas=2")[2]
        )
    finally:
        os.close(lock)


def test_stop_and_delete_accept_either_all_or_a_profile(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(capsys, "delete", "--all") == (0, "", "There are no clusters.\n")
    for name in ("a", "b"):
        Profile(home, name).save(Settings())
    assert run(capsys, "stop", "--all") == (0, 'Profile "a" was not running.\nProfile "b" was not running.\n', "")
    assert run(capsys, "delete", "--all", "-p", "a") == (2, "", "Error: specify either -p PROFILE or --all\n")
    assert run(capsys, "delete", "--all") == (0, '"a" is deleted\n"b" is deleted\n', "")
    assert list(home.iterdir()) == []


@pytest.mark.parametrize("speed", ["1e-300", "0", "nan", "1e6"])
def test_a_speed_out_of_range_is_refused(home: Path, capsys: pytest.CaptureFixture[str], speed: str) -> None:
    code, _, said = run(capsys, "speed", speed)
    assert (code, said.count("\n")) == (2, 1)
    assert "0.001<=x<=100000.0" in said or '"nan" is not a number' in said


def test_delete_keeps_a_context_of_the_same_name_that_kubesim_did_not_write(
    home: Path, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    config = tmp_path / "config"
    config.write_text("contexts:\n- {name: lesson, context: {cluster: a, user: b}}\ncurrent-context: lesson\n")
    before = config.read_text()
    profile = Profile(home, "lesson")
    profile.save(Settings(kubeconfig=str(config)))
    assert run(capsys, "delete", "-p", "lesson") == (0, '"lesson" is deleted\n', "")
    assert not profile.folder.exists()
    assert config.read_text() == before


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("--without", "scheduler,etcd"), '"etcd" cannot be disabled; choose from scheduler, controller-'),
        (("-p", "No Name"), '"No Name" is not a valid profile name'),
        (("--nodes", "-1"), "--nodes"),
        (("--speed", "0"), "--speed"),
        (("--behavior", "odd"), "--behavior"),
        (("--etcd-servers", "127.0.0.1"), '"127.0.0.1" is not an etcd URL; use http://HOST:PORT'),
        (("--etcd-servers", "http://127.0.0.1:99999"), "is not an etcd URL"),
        (("--etcd-cafile", __file__), "require --etcd-servers"),
    ],
)
def test_bad_input_to_start_exits_with_2(
    home: Path, capsys: pytest.CaptureFixture[str], arguments: tuple[str, ...], words: str
) -> None:
    code, _, errors = run(capsys, "start", *arguments)
    assert code == 2
    assert words in errors
    assert not home.exists()


def test_etcd_servers_conflicts_with_the_options_and_data_of_the_built_in_etcd(
    home: Path, capsys: pytest.CaptureFixture[str], taken_port: int
) -> None:
    etcd = ("--etcd-servers", f"http://127.0.0.1:{taken_port}")
    for more, words in (
        (("--etcd-members", "3"), "remove --etcd-members"),
        (("--durability", "crash"), "remove --durability"),
        (("--etcd-certfile", __file__), "specify both --etcd-certfile and --etcd-keyfile"),
    ):
        code, _, errors = run(capsys, "start", *etcd, *more)
        assert (code, words in errors) == (2, True), errors
    folder = Profile(home).etcd_folder
    folder.mkdir(parents=True)
    (folder / "0000000000000000.wal").touch()
    assert "stores its objects in the built-in etcd; use -p NAME to create another" in run(capsys, "start", *etcd)[2]


def test_logs_show_the_end_of_the_file(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    profile = Profile(home, "kubesim")
    profile.save(Settings())
    assert run(capsys, "logs") == (0, "", "")
    profile.log_file.write_text("".join(f"line {number}\n" for number in range(100)))
    assert run(capsys, "logs", "-n", "2") == (0, "line 98\nline 99\n", "")
    assert run(capsys, "logs", "-n", "0") == (0, "", "")


@pytest.mark.parametrize(
    ("size", "sentence"),
    [("lots", '"lots" is not a size; use 256MB or 1Gi'), ("10k", "10k is too small; the minimum is 1MB")],
)
def test_an_invalid_history_size_is_refused(
    home: Path, capsys: pytest.CaptureFixture[str], size: str, sentence: str
) -> None:
    code, _, said = run(capsys, "start", "--history", size)
    assert (code, said.count("\n")) == (2, 1)
    assert "--history" in said
    assert said.endswith(f": {sentence}\n")
    assert not home.exists()


def test_a_second_start_keeps_the_settings_that_the_start_of_the_node_has_stored(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    profile = Profile(home, "kubesim")
    profile.save(Settings(minikube_node="minikube", port=1234, off=("minikube",)))
    started = Settings(minikube_node="minikube", port=1234)
    monkeypatch.setattr("kubesim.serve.control.client.ask", lambda *_: profile.save(started))
    monkeypatch.setattr("kubesim.cli.cluster.start.write_kubeconfig", lambda *_: None)
    monkeypatch.setattr("kubesim.cli.cluster.start.print_minikube_notes", lambda _: None)
    already_running(profile, 4242, None)
    assert profile.settings().off == ()


def test_logs_prints_as_many_lines_as_requested(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    profile = Profile(home)
    profile.save(Settings())
    line = "x" * 99 + "\n"
    profile.log_file.write_text(line * 600)
    assert run(capsys, "logs", "-n", "500")[1].count(line) == 500


def test_following_the_log_ends_when_the_cluster_is_deleted(
    home: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    profile = Profile(home)
    profile.save(Settings())
    profile.log_file.touch()
    monkeypatch.setattr(
        "kubesim.cli.inspect.logs.Event", lambda: SimpleNamespace(wait=lambda _: profile.log_file.unlink())
    )
    assert run(capsys, "logs", "-f") == (0, "", "")


def test_minikube_kubectl_exits_with_83_on_a_stopped_cluster(
    home: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    Profile(home).save(Settings())
    monkeypatch.setattr("sys.argv", ["minikube"])
    assert run(capsys, "kubectl", "get", "pods")[0] == 83


@pytest.mark.parametrize("command", [("node", "stop", "node 2"), ("node", "delete", "node/a"), ("service", "")])
def test_a_name_that_cannot_be_part_of_a_url_is_bad_input(
    home: Path, capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    Profile(home).save(Settings())
    assert f'"{command[-1]}" is not a valid name' in run(capsys, *command)[2]


def test_a_saved_scenario_is_not_taken_for_the_built_in_one(
    home: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    Profile(home).save(Settings())
    monkeypatch.chdir(home.parent)
    context = copy_context()
    context.run(IN_PROCESS.set, lambda *_: {"files": {"scenario.yaml": ""}})
    assert "`kubesim run ./drain`" in context.run(run, capsys, "scenarios", "save", "drain")[1]


def test_a_snapshot_is_private_and_needs_an_endpoint_without_tls(call: Call, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.etcd.grpc.client.GrpcClient", lambda *_: Mock(snapshot=AsyncMock(return_value=b"")))
    save = ("etcd", "snapshot", "save", str(tmp_path / "a.db"), "--endpoint")
    assert [call(*save, each).code for each in ("https://a:1", "a:99999", "http://a:1")] == [2, 2, 0]
    assert IS_WINDOWS or (tmp_path / "a.db").stat().st_mode & 0o777 == 0o600


def test_a_value_of_etcd_that_looks_like_a_number_is_printed_unchanged() -> None:
    assert (format_value("1.10"), format_value('{"a":1}')) == ("1.10", '{\n  "a": 1\n}')


def test_delete_reports_a_directory_that_remains(call: Call, tmp_path: Path, monkeypatch) -> None:
    Profile(tmp_path).save(Settings())
    monkeypatch.setattr(Profile, "remove", Mock())
    assert call("delete", "--data-dir", str(tmp_path))[:2] == (2, "")


def test_the_name_of_an_addon_is_escaped_in_the_request(call: Call, tmp_path: Path, monkeypatch) -> None:
    Profile(tmp_path).save(Settings())
    monkeypatch.setattr("kubesim.cli.cluster.addons.ask", ask := Mock())
    call("addons", "enable", "metrics server", "--data-dir", str(tmp_path))
    assert ask.call_args.args[2] == "addons/metrics%20server/enable"


@pytest.fixture
def stored(home: Path) -> Profile:
    profile = Profile(home)
    profile.save(Settings(port=1, kubeconfig=str(home / "first")))
    for name in ("ca.crt", "admin.crt", "admin.key"):
        (profile.folder / name).touch()
    return profile


def test_a_second_start_writes_the_file_of_the_kubeconfig_variable(stored, home, call, monkeypatch):
    monkeypatch.setattr(Profile, "pid", lambda _: 4242)
    call("start")
    assert (home / "first").exists()
    monkeypatch.setenv("KUBECONFIG", str(home / "second"))
    call("start")
    assert "current-context: kubesim" in (home / "second").read_text()


def test_ssh_passes_sudo_to_the_node_and_rejects_an_option_after_its_name(stored, call, monkeypatch):
    relay = AsyncMock(return_value=0)
    monkeypatch.setattr("kubesim.cli.cluster.ssh.ask", Mock(return_value={"mode": "running"}))
    monkeypatch.setattr("kubesim.cli.cluster.ssh.relay_session", relay)
    call("ssh", "node-1", "sudo", "-E", "id")
    assert relay.call_args.args[1].endswith("command=sudo+-E+id")
    call("ssh", "node-1", "--", "sudo", "-i")
    assert relay.call_args.args[1].endswith("command=bash")
    stored.remove()
    assert "before the node's name" in call("ssh", "node-1", "-p", "exercise").err


@pytest.mark.usefixtures("stored")
def test_a_tunnel_keeps_its_ports_while_the_api_server_is_down(call, monkeypatch):
    service = {
        "metadata": {"namespace": "ingress-nginx", "name": "ingress-nginx-controller"},
        "spec": {"type": "NodePort", "ports": [{"port": 443, "protocol": "TCP"}]},
    }
    answers = [{"addons": []}, {}, {"items": []}, {"items": [service]}, ServiceError("down")]
    monkeypatch.setattr("kubesim.cli.cluster.tunnel.ask", Mock(side_effect=answers))

    def poll_twice(_profile, ports, announce, **_):
        for port in (*ports(), *ports()):
            announce(port, "http://127.0.0.1:443")

    monkeypatch.setattr("kubesim.cli.cluster.service_tunnel.run_tunnels", poll_twice)
    assert call("tunnel").out.count("https://127.0.0.1:443") == 2


def test_watch_continues_after_an_exercise_is_reset(stored, call, monkeypatch):
    idle = {"next": 7, "missed": 0, "lines": []}
    ask = Mock(side_effect=[idle, ServiceError("refused"), idle, StoppedError("stopped")])
    monkeypatch.setattr("kubesim.serve.control.client.ask", ask)
    monkeypatch.setattr("kubesim.cli.inspect.watch.ASK_SECONDS", 0)
    assert call("watch").err.endswith(f'"{stored.name}" has stopped.\n')
    assert ask.call_count == 4
    monkeypatch.setattr("kubesim.cli.inspect.watch.RETRY_SECONDS", 0)
    ask.side_effect = [idle, ServiceError("refused")]
    assert call("watch").code == 2


async def test_the_shell_renames_the_files_of_an_earlier_exercise_and_resets_its_context(stored, monkeypatch):
    shells = []

    async def work(student, text, **_):
        shells.append(student)
        for name in ("app.yaml", "answer.txt", "notes.txt", ".kube/config") if text else ():
            student.write(name, text.encode())

    monkeypatch.setattr("kubesim.cli.cluster.shell.relay_terminal", work)
    monkeypatch.setattr("kubesim.serve.host_shell.HttpTransport", Mock())
    monkeypatch.setattr("kubesim.serve.host_shell.ask", lambda *_: {"files": {"app.yaml": "given", "answer.txt": None}})
    for exercise, text in (("first", "old"), ("first", ""), ("second", ""), ("second", "")):
        stored.save(Settings(exercise=exercise))
        await run_shell(stored, text, None)
    assert [each.read("app.yaml") for each in shells] == ["old", "old", "given", "given"]
    files = shells[-1].save()["files"]
    kept = [name for name in files if files[name]["data"] == files["notes.txt"]["data"]]
    assert kept == ["answer.txt.1.bak", "app.yaml.1.bak", "notes.txt"]
    stored.save(Settings(exercise="third"))
    await run_shell(stored, "", None)
    assert [shells[-1].read(f"app.yaml.{number}.bak") for number in (1, 2)] == ["old", "given"]


def test_the_commands_in_the_notes_of_why_name_the_profile_too() -> None:
    answer = {"notes": [PAUSED, "`kubesim explain-schedule a`"]}
    add_profile(answer, "shop")
    assert answer["notes"][1] == "`kubesim explain-schedule -p shop a`"
    assert "`kubesim resume -p shop` or `kubesim step -p shop`" in answer["notes"][0]


@pytest.mark.usefixtures("stored")
def test_a_registry_is_named_by_its_host(call, monkeypatch):
    monkeypatch.setattr("kubesim.cli.cluster.registry.ask", Mock(return_value={"done": ""}))
    names = ("docker.io", "localhost:5000", "https://docker.io", "nginx", "example.com/shop")
    for verb in ("down", "slow", "limit"):
        assert [call("registry", verb, name).code for name in names] == [0, 0, 2, 2, 2]
    assert [call("registry", "private", name, "--username=a", "--password=b").code for name in names[2:]] == [2, 0, 0]


@pytest.mark.usefixtures("stored")
def test_the_runtime_of_a_stopped_node_is_not_reported_as_running(call, monkeypatch):
    monkeypatch.setattr(
        "kubesim.cli.cluster.node.ask", Mock(side_effect=[{"machine": "running"}, {"machine": "stopped"}])
    )
    assert [call("node", "start-runtime", "node-1").code for _ in range(2)] == [0, 2]


@pytest.mark.usefixtures("stored")
def test_the_namespace_of_a_service_is_escaped_in_the_request(call, monkeypatch):
    monkeypatch.setattr("kubesim.cli.cluster.service.ask", ask := Mock(side_effect=ServiceError("not found")))
    call("service", "web", "-n", "my shop")
    assert "/my%20shop/" in ask.call_args.args[2]


def test_delete_also_cleans_the_current_kubeconfig_if_a_later_start_wrote_another(stored, home, call, monkeypatch):
    for name in ("second", "first"):
        write_kubeconfig(stored, 1, home / name)
    monkeypatch.setenv("KUBECONFIG", str(home / "second"))
    assert call("delete").code == 0
    assert "server:" not in (home / "first").read_text() + (home / "second").read_text()


def test_a_component_that_a_later_start_disables_has_no_static_pod(stored):
    pods = Description(Settings(control_plane_pods=True, without=("scheduler",)), stored).control_plane
    names = [pod["metadata"]["name"] for pod in pods.node.configuration.static_pods]
    assert names == ["etcd", "kube-apiserver", "kube-controller-manager"]


def test_trace_packet_reports_a_scenario_that_cannot_finish(call, monkeypatch):
    monkeypatch.setattr("kubesim.serve.control.trace_in_run.run", Mock(side_effect=SimulationError("livelock")))
    assert call("trace-packet", "node-1", "web", "--scenario", "stale-proxy").code == 2
