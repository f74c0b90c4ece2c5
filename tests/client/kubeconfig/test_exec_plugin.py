"""Exec credential plugins, as managed clusters use them."""

import asyncio
import sys
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

import pytest

from kubesim.client.kubeconfig import Access, ExecConfig, KubeconfigError
from kubesim.client.kubeconfig.exec_plugin import ExecPlugin, parse
from kubesim.sim import Simulation
from kubesim.sim.clock import wall_now
from kubesim.sim.real_time import run_in_wall_time

V1 = "client.authentication.k8s.io/v1"
Plugin = Callable[..., ExecPlugin]


@pytest.fixture
def plugin(tmp_path: Path) -> Plugin:
    """A plugin whose program is a few lines of Python; it keeps a count of its runs in the file `runs`."""

    def make(script: str, **config: object) -> ExecPlugin:
        file = tmp_path / "login.py"
        runs = f"open({str(tmp_path / 'runs')!r}, 'a').write('x')"
        file.write_text(f"import json, os, sys\n{runs}\n{script}\n")
        options = {"args": (str(file),), "interactive_mode": "Never", **config}
        command = str(options.pop("command", sys.executable))
        access = Access("main", "c", "u", "https://10.0.0.1:6443", authority=b"CA", plugin_config={"audience": 7})
        return ExecPlugin(ExecConfig(V1, command, **options), access)  # type: ignore[arg-type]

    return make


def answer(status: str, version: str = V1) -> str:
    return f"print(json.dumps({{'kind': 'ExecCredential', 'apiVersion': '{version}', 'status': {status}}}))"


def test_a_token_is_cached_until_it_expires_or_is_rejected(plugin: Plugin, tmp_path: Path) -> None:
    later = (wall_now() + timedelta(hours=1)).isoformat()
    asked = plugin(answer(f"{{'token': 'abc', 'expirationTimestamp': '{later}'}}"))

    async def main(_: Simulation) -> None:
        first = await asked.credential()
        assert first.token == "abc"
        assert await asked.credential() is first
        asked.forget(first)
        assert await asked.credential() is not first

    run_in_wall_time(main)
    assert (tmp_path / "runs").read_text() == "xx"


def test_an_expired_token_is_requested_again(plugin: Plugin, tmp_path: Path) -> None:
    asked = plugin(answer("{'token': 'abc', 'expirationTimestamp': '2020-01-01T00:00:00Z'}"))

    async def main(_: Simulation) -> None:
        await asked.credential()
        await asked.credential()

    run_in_wall_time(main)
    assert (tmp_path / "runs").read_text() == "xx"


def test_the_plugin_receives_kubernetes_exec_info_and_its_env(plugin: Plugin) -> None:
    script = (
        "info = json.loads(os.environ['KUBERNETES_EXEC_INFO'])\n"
        "words = [info['kind'], str(info['spec']['interactive']), info['spec']['cluster']['server'], os.environ['A'],"
        " str(info['spec']['cluster']['config'])]\n"
    )
    asked = plugin(script + answer("{'token': ' '.join(words)}"), provide_cluster_info=True, env=(("A", "1"),))

    async def main(_: Simulation) -> str:
        return (await asked.credential()).token

    assert run_in_wall_time(main) == "ExecCredential False https://10.0.0.1:6443 1 {'audience': 7}"


def test_plugin_messages_are_shown_to_the_user_immediately(
    plugin: Plugin, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    """A device login prints a code and then waits until the user has entered it."""
    typed = tmp_path / "typed"
    words = "open https://login.example/device and type ABCD"
    waits = f"while not os.path.exists({str(typed)!r}): time.sleep(0.01)"
    asked = plugin(f"import time\nprint({words!r}, file=sys.stderr, flush=True)\n{waits}\n" + answer("{'token': 'a'}"))

    async def main(_: Simulation) -> None:
        credential = asyncio.create_task(asked.credential())
        seen = ""
        while words not in seen:
            await asyncio.sleep(0.01)
            seen += capfd.readouterr().err
        assert not credential.done()
        typed.touch()
        assert (await credential).token == "a"

    run_in_wall_time(main)


def test_a_plugin_can_return_a_client_certificate(plugin: Plugin) -> None:
    asked = plugin(answer("{'clientCertificateData': 'CERT', 'clientKeyData': 'KEY'}"))

    async def main(_: Simulation) -> tuple[bytes, bytes]:
        issued = await asked.credential()
        return issued.certificate, issued.key

    assert run_in_wall_time(main) == (b"CERT", b"KEY")


@pytest.mark.parametrize(
    ("script", "config", "words"),
    [
        ("sys.exit('who are you?')", {}, "failed with exit code 1$"),
        ("print('{hello')", {}, "its output is neither JSON nor YAML"),
        ("print('kind: ExecCredential\\napiVersion: v9')", {}, "plugin returned version v9"),
        ("print('[]')", {}, "its output is not an ExecCredential"),
        (answer("{'token': 'a'}", "v9"), {}, f"is configured to use API version {V1}, plugin returned version v9"),
        (answer("None"), {}, "didn't return a status field"),
        (answer("{'clientKeyData': 'b'}"), {}, "returned only certificate or key, not both"),
        (answer("{'clientCertificateData': 1, 'clientKeyData': 1}"), {}, "must be strings"),
        (answer("{}"), {}, "didn't return a token or cert/key pair"),
        (answer("{'token': 'a', 'clientKeyData': 'b'}"), {}, "returned only certificate or key, not both"),
        (
            "",
            {"command": "/no/such/login", "install_hint": "get it at x"},
            r"\(No such file or directory\); get it at x",
        ),
        ("", {"interactive_mode": "Always"}, "standard input is not a terminal"),
    ],
)
def test_a_plugin_failure_gets_a_clear_error(script: str, config: dict[str, str], words: str, plugin: Plugin) -> None:
    asked = plugin(script, **config)

    async def main(_: Simulation) -> None:
        with pytest.raises(KubeconfigError, match=words):
            await asked.credential()

    run_in_wall_time(main)


def test_the_output_needs_no_kind() -> None:
    assert parse(f"apiVersion: {V1}\nstatus: {{token: a}}".encode(), ExecConfig(V1, "login")).token == "a"


def test_the_plugin_is_looked_up_as_a_shell_does(plugin: Plugin, monkeypatch: pytest.MonkeyPatch) -> None:
    """On Windows, `which` also finds `login.cmd`, which the operating system would not."""
    monkeypatch.setattr("shutil.which", {"login-plugin": sys.executable}.get)
    asked = plugin(answer("{'token': 'abc'}"), command="login-plugin")
    assert run_in_wall_time(lambda _: asked.credential()).token == "abc"
