"""`kubesim replay` and `kubesim record`: what is refused before anything is done."""

import asyncio
import signal
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubesim.cli.comparison.real_options import print_message
from tests.cli.conftest import Call, Files

KUBECONFIG = """\
current-context: kind-a
clusters:
- {name: a, cluster: {server: "https://127.0.0.1:1"}}
- {name: b, cluster: {server: "https://127.0.0.1:1"}}
users:
- {name: u, user: {}}
- {name: old, user: {client-certificate-data: CERT, client-key-data: KEY}}
contexts:
- {name: kind-a, context: {cluster: a, user: u}}
- {name: kind-old, context: {cluster: a, user: old}}
- {name: production, context: {cluster: b, user: u}}
"""


@pytest.fixture
def file(tmp_path: Path) -> str:
    path = tmp_path / "kubeconfig"
    path.write_text(KUBECONFIG)
    return str(path)


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (("replay", "node-failure", "--context", "nope"), 'there is no context "nope" in '),
        (("replay", "node-failure", "--context", "production"), "--allow-context production"),
        (("replay", "node-failure"), 'context "kind-a" (https://127.0.0.1:1) cannot be reached: dial 127.0.0.1:1'),
        (("replay", "no-such-scenario"), 'there is no scenario named "no-such-scenario"'),
        (("replay",), "specify a scenario"),
        (("replay", "node-failure", "--driver", "vagrant"), 'there is no driver "vagrant"'),
        (("replay", "drain", "--trace", "/no/folder/x"), "cannot write the trace"),
        (("replay", "--slack", "nan"), '"nan" is not a number'),
        (("replay", "--clean-up"), "cannot be reached"),
        (("record", "-o", "never.jsonl"), "specify either --scenario FILE_OR_NAME or --attach"),
        (("record", "--attach", "--scenario", "drain", "-o", "never.jsonl"), "specify either --scenario"),
        (("record", "--scenario", "drain", "-n", "a", "-o", "never.jsonl"), "require --attach"),
        (("record", "--attach", "--for", "soon", "-o", "never.jsonl"), '"soon" is not a duration; use 90s or 5m'),
        (("record", "--attach", "-o", "/no/folder/x"), "cannot write the trace"),
    ],
)
def test_bad_input_is_one_sentence_and_exit_code_2(
    arguments: tuple[str, ...], words: str, call: Call, file: str
) -> None:
    code, _, err = call(*arguments, "--kubeconfig", file)
    assert code == 2
    assert words in err
    assert err.count("\n") == 1


def test_a_scenario_that_is_not_marked_replayable_needs_force(call: Call, file: str, tmp_path: Path) -> None:
    scenario = tmp_path / "mine.yaml"
    spec = "{title: T, until: 1s, steps: [{say: hello}]}"
    scenario.write_text(f"{{apiVersion: kubesim.dev/v1alpha1, kind: Scenario, metadata: {{name: mine}}, spec: {spec}}}")
    code, _, err = call("replay", str(scenario), "--kubeconfig", file)
    assert code == 2
    assert "is not marked replayable; set `replayable: true`" in err
    code, _, err = call("replay", str(scenario), "--force", "--kubeconfig", file)
    assert (code, "cannot be reached" in err) == (2, True)


def test_an_expired_certificate_is_reported(call: Call, file: str) -> None:
    """The server would only close the connection, without giving a reason."""
    import base64
    from datetime import timedelta

    from tests.client.http.test_tls import pair

    certificate, key = (base64.b64encode(part).decode() for part in pair(-timedelta(days=2), -timedelta(days=1)))
    path = Path(file)
    path.write_text(path.read_text().replace("CERT", certificate).replace("KEY", key))
    code, _, err = call("replay", "drain", "--context", "kind-old", "--kubeconfig", file)
    assert code == 2
    assert 'the client certificate of user "old" (context "kind-old") has expired on ' in err


@pytest.mark.parametrize("command", ["replay drain --dry-run --trace", "record --scenario drain -o"])
def test_a_refused_run_keeps_the_earlier_recording(call: Call, file: str, tmp_path: Path, command: str) -> None:
    recording = tmp_path / "real.jsonl"
    recording.write_text("earlier")
    done = call(*command.split(), str(recording), "--driver", "vagrant", "--kubeconfig", file)
    assert ("there is no driver" in done.err, recording.read_text()) == (True, "earlier")


@pytest.fixture
def ctrl_c_while_connecting(monkeypatch: pytest.MonkeyPatch) -> None:
    async def connect(_: object) -> None:
        signal.raise_signal(signal.SIGINT)
        await asyncio.sleep(5)
        raise AssertionError("Ctrl-C was ignored")

    monkeypatch.setattr("kubesim.compare.real_cluster.namespace_recording.get_server_version", connect)


@pytest.mark.usefixtures("ctrl_c_while_connecting")
def test_ctrl_c_ends_a_recording_that_has_not_begun(call: Call, file: str, tmp_path: Path) -> None:
    assert call("record", "--attach", "-o", str(tmp_path / "a.jsonl"), "--kubeconfig", file).code == 130


@pytest.mark.usefixtures("ctrl_c_while_connecting")
def test_a_draft_does_not_overwrite_a_scenario(call: Call, file: str, files: Files) -> None:
    options = ("--draft", str(files.folder), "-o", str(files.folder / "a.jsonl"), "--kubeconfig", file)
    assert (
        "already contains a scenario or manifests; choose another directory, or add --replace"
        in call("record", "--attach", *options).err
    )


def test_replace_overwrites_a_draft(call: Call, file: str, files: Files, monkeypatch: pytest.MonkeyPatch) -> None:
    async def attach(*_: object, **__: object) -> SimpleNamespace:
        return SimpleNamespace(lines=[{"t": 0.0, "end": True}])

    monkeypatch.setattr("kubesim.compare.real_cluster.namespace_recording.attach", attach)
    command = ("record", "--attach", "--replace", "-o", str(files.folder / "a.jsonl"), "--kubeconfig", file)
    assert "--replace requires --draft" in call(*command).err
    assert call(*command, "--draft", str(files.folder)).code == 0
    assert "What happened in default" in Path(files.scenario).read_text()
    assert (files.folder / "pod.yaml").exists()


def test_a_scenario_cannot_erase_a_warning_with_escape_codes(capsys: pytest.CaptureFixture[str]) -> None:
    print_message("warning: a\r\x1bc")
    assert capsys.readouterr().err == "warning: a^M^[c\n"
