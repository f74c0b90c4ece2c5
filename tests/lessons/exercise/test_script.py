"""The environment in which third-party scripts run."""

import os
from pathlib import Path

import pytest

from kubesim.lessons.exercise.script import ScriptEnvironment
from kubesim.lessons.exercise.virtual_time import scale_timeout, seconds_of


@pytest.fixture
def place(tmp_path: Path) -> ScriptEnvironment:
    place = ScriptEnvironment(tmp_path / "task")
    place.make("/bin/echo", str(tmp_path))
    return place


def script(folder: Path, text: str) -> Path:
    path = folder / "script.sh"
    path.write_text(text)
    return path


def test_a_script_sees_the_exercise_but_not_the_environment_of_the_user(
    place: ScriptEnvironment, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Environment variables and the home directory may contain secrets."""
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
    ended = place.run(script(tmp_path, "env; pwd; kubectl get pods"), tmp_path, 60)
    assert ended.code == 0
    assert "secret" not in ended.output
    assert f"HOME={place.home}\n" in ended.output
    assert f"KUBECONFIG={place.home}/.kube/config\n" in ended.output
    assert ended.output.endswith(f"\n{tmp_path}\nget pods\n")


@pytest.mark.parametrize(("text", "seconds", "code"), [("cat /dev/zero > /dev/null", 0.5, None), ("exit 3", 60, 3)])
def test_all_processes_that_a_script_started_end_with_it(
    place: ScriptEnvironment, tmp_path: Path, text: str, seconds: float, code: int | None
) -> None:
    os.mkfifo(tmp_path / "held")
    reader = os.open(tmp_path / "held", os.O_RDONLY | os.O_NONBLOCK)
    held = "exec 3<> held; cat /dev/zero > /dev/null &"
    assert place.run(script(tmp_path, f"{held}\n{text}"), tmp_path, seconds).code == code
    os.set_blocking(reader, True)
    assert os.read(reader, 1) == b""  # This returns when no process has it open for writing any more.
    os.close(reader)


def test_the_shebang_selects_the_interpreter(place: ScriptEnvironment, tmp_path: Path) -> None:
    """A file from an archive is often not executable."""
    assert place.run(script(tmp_path, "#!/usr/bin/env python3\nprint(6 * 7)"), tmp_path, 60).last_line == "42"


@pytest.mark.parametrize(
    ("given", "real"),
    [
        ("wait pod/a --for=condition=Ready --timeout=10m", "wait pod/a --for=condition=Ready --timeout=10.000s"),
        ("rollout status deploy/a --timeout 1h30m", "rollout status deploy/a --timeout 90.000s"),
        ("wait pod/a --timeout=5s", "wait pod/a --timeout=2.000s"),
        ("-n shop wait pod/a", "-n shop wait pod/a --timeout=2.000s"),
        ("-n wait get pods", "-n wait get pods"),
        ("wait pod/a", "wait pod/a --timeout=2.000s"),
        ("get pods", "get pods"),
        ("delete pod a --timeout=0", "delete pod a --timeout=0"),
        ("exec a -- app --timeout=60s", "exec a -- app --timeout=60s"),
    ],
)
def test_kubectl_waits_in_cluster_time(given: str, real: str) -> None:
    """While scripts run, a minute of cluster time passes in one second."""
    assert " ".join(scale_timeout(given.split())) == real


def test_durations_use_the_formats_of_go_and_sleep() -> None:
    texts = ["5", "1m30s", "1.5h", "250ms", "soon", ""]
    assert [seconds_of(text) for text in texts] == [5, 90, 5400, 0.25, None, None]


def test_an_interpreter_at_another_path_is_found_by_its_name(place: ScriptEnvironment, tmp_path: Path) -> None:
    assert place.run(script(tmp_path, "#!/nonexistent/homebrew/bin/bash -e\necho 42"), tmp_path, 60).last_line == "42"
