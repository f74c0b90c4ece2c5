"""Input that `start` and the commands that use the bus reject before they start anything."""

import asyncio
from collections import defaultdict
from pathlib import Path
from unittest.mock import Mock

import click
import pytest

from kubesim.cli.cluster.etcd_servers import check_etcd_servers, is_address
from kubesim.cli.shared.bus_options import classroom_settings
from kubesim.cli.teach.classroom import gather
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call

NO_BROKER = '"http://x" is not a broker URL; use mqtt://HOST:1883/classroom, or mqtts:// for TLS'


@pytest.mark.parametrize(
    "arguments",
    [("run", "node-failure", "--mqtt", "http://x"), ("start", "--mqtt", "http://x"), ("classroom", "http://x")],
)
def test_an_invalid_broker_url_is_refused(call: Call, tmp_path: Path, arguments: tuple[str, ...]) -> None:
    where = ("--data-dir", str(tmp_path)) if arguments[0] == "start" else ()
    code, _, err = call(*arguments, *where)
    assert (code, NO_BROKER in err) == (2, True)
    assert not list(tmp_path.glob("*/state"))


def test_classroom_exits_with_2_if_the_broker_is_unreachable(call: Call) -> None:
    code, _, err = call("classroom", "mqtt://127.0.0.1:1/room", "--once")
    assert code == 2
    assert "cannot reach the broker mqtt://127.0.0.1:1/room: [Errno 111] Connection refused" in err


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("--nodes", "5"), "--scenario describes the whole cluster; remove --nodes"),
        (("--behavior", "hollow"), "--scenario describes the whole cluster; remove --behavior"),
        (("--set", "replicas=0"), "--set replicas=0: expected a whole number from 1 to 60"),
    ],
)
def test_start_refuses_options_that_conflict_with_a_scenario(
    call: Call, tmp_path: Path, arguments: tuple[str, ...], sentence: str
) -> None:
    code, _, err = call("start", "--data-dir", str(tmp_path), "--scenario", "node-failure", *arguments)
    assert (code, sentence in err) == (2, True)


def test_start_refuses_settings_without_a_scenario(call: Call, tmp_path: Path) -> None:
    code, _, err = call("start", "--data-dir", str(tmp_path), "--set", "replicas=2")
    assert (code, "--set requires --scenario" in err) == (2, True)


def test_start_refuses_an_unknown_scenario(call: Call, tmp_path: Path) -> None:
    code, _, err = call("start", "--data-dir", str(tmp_path), "--scenario", "no-such-thing")
    assert (code, "no-such-thing" in err) == (2, True)


def test_a_restart_explains_why_it_needs_a_scenario_that_was_moved(call: Call, tmp_path: Path) -> None:
    Profile(tmp_path).save(Settings(scenario=str(tmp_path / "moved.yaml")))
    code, _, err = call("start", "--data-dir", str(tmp_path))
    assert (code, "no such file" in err, "`kubesim delete -p kubesim`" in err) == (2, True, True)


def test_an_audit_log_that_cannot_be_written_is_refused_and_leaves_no_profile(call: Call, tmp_path: Path) -> None:
    code, _, err = call("start", "--data-dir", str(tmp_path), "--audit-log", "/no/dir/log")
    assert (code, "the audit log /no/dir/log cannot be written" in err) == (2, True)
    assert list(tmp_path.iterdir()) == []


async def test_a_broker_that_never_responds_is_not_an_empty_classroom(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.serve.bridge.classroom_listener.listen", lambda *_: asyncio.sleep(3600))
    with pytest.raises(click.UsageError, match="no response"):
        await gather(Mock(is_teacher=False), Mock())


def test_a_user_without_a_login_name_gets_a_default_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("getpass.getuser", Mock(side_effect=KeyError))
    assert classroom_settings("", None)["student"].startswith("student@")


def test_a_stored_external_etcd_also_excludes_the_options_of_the_built_in_one(tmp_path: Path) -> None:
    Profile(tmp_path).save(Settings(etcd_servers="http://etcd.invalid:2379"))
    check_etcd_servers(Profile(tmp_path), defaultdict(lambda: None, etcd_members=3, etcd_servers=""))
    with pytest.raises(ServiceError, match="remove --etcd-members"):
        check_etcd_servers(Profile(tmp_path), defaultdict(lambda: None, etcd_members=3))
    assert not is_address("http://:2379")
