"""`kubesim run --report` and `kubesim report`: the report of a run."""

from __future__ import annotations

from pathlib import Path
from typing import Any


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


def test_an_invalid_recording_gets_a_clear_error(call: Any, files: Any, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    done = call("report", files.scenario, str(page))
    assert done.code == 2
    assert "scenario.yaml, line 1" in done.err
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
