"""The log of the service."""

from pathlib import Path

import pytest

from kubesim.serve.daemon import log as service_log
from kubesim.serve.daemon.log import Log
from kubesim.sim import Simulation


async def test_faults_are_logged_and_scheduling_attempts_are_not(sim: Simulation, tmp_path: Path) -> None:
    path = tmp_path / "log"
    with path.open("a") as out:
        sim.trace.subscribe(Log(out).record(sim.clock))
        sim.trace.emit("fault", verb="crash", name="node-2")
        sim.trace.emit("scheduling_attempt", pod="default/web")
        sim.trace.emit("reconcile_failed", key="default/web", error="not now")
        sim.trace.emit("reconcile_failed", error='Operation cannot be fulfilled on deployments.apps "web"')
    assert path.read_text().splitlines() == [
        "2024-01-13T09:00:00Z fault verb=crash name=node-2",
        '2024-01-13T09:00:00Z reconcile_failed key=default/web error="not now"',
    ]


def test_a_log_that_grows_too_long_starts_over(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service_log, "BYTES_MAX", 1000)
    path = tmp_path / "log"
    with path.open("a") as out:
        log = Log(out, truncates=True)
        for number in range(100):
            log.write("said", number=number)
    assert path.stat().st_size <= 1000
    assert path.read_text().splitlines()[-1].endswith("said number=99")


def test_a_file_to_which_the_user_redirects_the_log_is_not_truncated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service_log, "BYTES_MAX", 10)
    path = tmp_path / "log"
    path.write_text("earlier\n")
    with path.open("a") as out:
        Log(out).write("said")
    assert path.read_text().startswith("earlier\n")


def test_control_characters_are_escaped() -> None:
    assert service_log.format_value("a\n\x1b") == r'"a\n\u001b"'
