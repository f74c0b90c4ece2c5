"""`kubesim run --report` and `kubesim report`: the report of a run."""

from pathlib import Path
from typing import Any

import pytest


def test_run_with_report_writes_an_html_report(call: Any, files: Any, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    done = call("run", files.scenario, "--quiet", "--report", str(page))
    assert done.code == 0
    assert f"The run as an HTML page: {page}" in done.out
    assert page.read_text().startswith("<!doctype html>")


def test_the_recording_of_a_run_gives_the_same_report(call: Any, files: Any, tmp_path: Path) -> None:
    trace, one, two = tmp_path / "run.jsonl.gz", tmp_path / "one.html", tmp_path / "two.html"
    call("run", files.scenario, "--quiet", "--report", str(one), "--trace", str(trace))
    assert call("report", str(trace), str(two)).code == 0
    assert one.read_text() == two.read_text()


def test_a_run_with_failed_expectations_also_writes_a_report(call: Any, files: Any, tmp_path: Path) -> None:
    files.change("scenario.yaml", "status.phase: Running", "status.phase: Succeeded")
    page = tmp_path / "run.html"
    assert call("run", files.scenario, "--quiet", "--report", str(page)).code == 1
    assert page.stat().st_size > 10_000


def test_an_unwritable_report_path_is_refused_before_the_run(call: Any, files: Any, tmp_path: Path) -> None:
    done = call("run", files.scenario, "--report", str(tmp_path / "missing" / "run.html"))
    assert done.code == 2
    assert "cannot write the report (No such file or directory)" in done.err
    assert done.out == ""


def test_an_invalid_recording_gets_a_clear_error(call: Any, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    (tmp_path / "run.jsonl").write_text("hello\n")
    done = call("report", str(tmp_path / "run.jsonl"), str(page))
    assert done.code == 2
    assert "run.jsonl, line 1" in done.err
    assert not page.exists()


def test_the_file_extension_selects_the_report_format(call: Any, tmp_path: Path) -> None:
    file = tmp_path / "run.svg"
    assert call("report", "scale-up-and-down", str(file)).out == f"The run as an animation of 15 s: {file}\n"
    assert "prefers-color-scheme" in file.read_text()
    assert call("report", "scale-up-and-down", "--at", "5s", "--theme", "dark", str(file)).code == 0
    assert "@" not in file.read_text()
    assert call("report", "scale-up-and-down", "-o", "markdown").out.startswith("# ")
    for wrong, told in (("9h", "the run ends after"), ("soon", "expected a duration")):
        done = call("report", "scale-up-and-down", "--at", wrong, str(file))
        assert (done.code, told in done.err) == (2, True)


@pytest.mark.parametrize(
    "command",
    [
        "run . --report scenario.yaml",
        "run . --report pod.yaml",
        "run . --report lesson.md",
        "run . --report pod.json",
        "run . --trace run.jsonl --report new.YML",
        "run . --trace pod.yaml",
        "run . --trace pod.json",
        "run . --trace both --report ./both",
        "run . --report run.svg",
        "run saved --report ./saved",
        "report . scenario.yaml",
        "report . lesson.md",
        "report run.jsonl lesson.md --output html",
        "compare run.jsonl saved --report saved",
        "compare *.jsonl saved --report run.jsonl",
        "compare scenario . --recorded --report scenario.yaml",
        "sweep . --plot scenario.yaml",
        "sweep . --seeds 1 --jobs 1 --plot times.png",
        "test app pod.yaml --junit pod.yaml",
    ],
)
def test_a_report_never_overwrites_an_input(call: Any, files: Any, monkeypatch: Any, command: str) -> None:
    monkeypatch.chdir(files.folder)
    for name in ("lesson.md", "pod.json", "run.jsonl", "saved"):
        Path(name).write_text(Path("scenario.yaml").read_text())
    before = {path: path.read_text() for path in files.folder.iterdir()}
    done = call(*command.split())
    assert (done.code, done.out, "specify another file" in done.err) == (2, "", True)
    assert {path: path.read_text() for path in files.folder.iterdir()} == before


def test_report_and_narrate_accept_a_scenario_file(call: Any, files: Any, tmp_path: Path) -> None:
    assert call("report", files.scenario, str(tmp_path / "run.md")).code == 0
    assert (tmp_path / "run.md").read_text().startswith("# Mine")
    assert "crash node-1" in call("narrate", files.scenario).out
    assert "crash node-1" in call("narrate", str(files.folder)).out


@pytest.mark.parametrize(
    "command",
    [
        "run . --trace old.json --report missing/run.html",
        "run . --trace new.jsonl --report old.html --mqtt nonsense://",
        "compare missing.jsonl missing.jsonl --report old.html",
    ],
)
def test_a_command_that_cannot_start_keeps_earlier_results(
    call: Any, files: Any, monkeypatch: Any, command: str
) -> None:
    monkeypatch.chdir(files.folder)
    for name in ("old.json", "old.html"):
        Path(name).write_text('{"t": 0, "meta": {}}\n')
    before = {path: path.read_text() for path in files.folder.iterdir()}
    done = call(*command.split())
    assert (done.code, "specify another file" in done.err) == (2, False)
    assert {path: path.read_text() for path in files.folder.iterdir()} == before


def test_the_moments_of_a_recorded_namespace_name_its_commands(call: Any, tmp_path: Path) -> None:
    recording = tmp_path / "shop.jsonl"
    recording.write_text(
        '{"t": 0, "meta": {"scenario": {"name": "shop"}, "start": "2026-01-01T00:00:00Z"}}\n'
        '{"t": 0, "step": {"at": "0s", "kubectl": "apply -f a.yaml"}, "n": 0}\n'
        '{"t": 1, "end": true}\n'
    )
    assert "steps.0: kubectl apply -f a.yaml" in call("narrate", str(recording), "--moments").out
