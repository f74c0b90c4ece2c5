"""`kubesim compare --recorded`: lessons compared with the bundled recordings of a real minikube."""

from __future__ import annotations

import gzip
import json
import re
from pathlib import Path

import pytest
from msgspec import structs

from kubesim.history.compare.lesson_results import LessonResult, is_success, verdict_of
from kubesim.history.compare.pair import Rules
from kubesim.interop.comparison.recordings import compared, shipped_recordings, simulate_beside, write_shipped
from kubesim.lessons.scenario import library, load_scenario
from tests.cli.conftest import Call

DOCS = Path(__file__).parents[2] / "docs" / "comparing.md"


def test_a_lesson_is_compared_with_a_real_minikube_without_a_cluster(call: Call, tmp_path: Path) -> None:
    done = call("compare", "--scenario", "missing-volume", "--recorded", "--report", str(tmp_path / "report.html"))
    assert done.code == 0
    assert re.search(r"A  real  \(Kubernetes v1.34.3 with 1 node on minikube .*locally built images", done.out)
    assert "✔ no differences in behavior" in done.out
    assert "the Kubernetes versions differ in this message or field" in done.out
    assert "notes below" in (tmp_path / "report.html").read_text(encoding="utf-8")
    assert call("compare", "--scenario", "missing-volume", "--recorded", "--strict").code == 1


def test_several_lessons_get_one_table_and_one_report(call: Call, tmp_path: Path) -> None:
    page = tmp_path / "report.html"
    done = call("compare", "--lessons", "job-retries,eager-liveness-probe", "--recorded", "--report", str(page))
    assert done.code == 0
    assert re.search(r"✔ job-retries +agrees: .*\n≈ eager-liveness-probe +explained: ", done.out)
    assert "behaves like kubesim in 1 of the 2 lessons that it ran. Different for known reasons: 1 lesson." in done.out
    assert re.search(r"On the real cluster: busybox:1.36 .* example.com/flaky:1<", page.read_text(encoding="utf-8"))


def test_a_skipped_lesson_is_no_failure_but_an_unmet_expectation_or_an_error_is(tmp_path: Path) -> None:
    (real := tmp_path / "real").mkdir()
    write_shipped("life-of-a-request", real)
    simulate_beside(load_scenario(library()["life-of-a-request"]), real, tmp_path)
    report = compared((str(real),), (str(tmp_path),), Rules())
    agrees = LessonResult("a", report)
    unmet = LessonResult("b", structs.replace(report, a=(structs.replace(report.a[0], unmet=("✘ it runs",)),)))
    skipped = LessonResult("c", skipped="needs 2 schedulable nodes")
    assert [result.status for result in (agrees, unmet, skipped)] == ["agrees", "differs", "skipped"]
    assert is_success([agrees, skipped])
    assert not any(map(is_success, ([skipped], [agrees, unmet], [agrees, LessonResult("d", problem="lost")])))
    assert verdict_of([skipped]) == "No lesson could be compared. Skipped on this cluster: 1 lesson."


def test_the_recordings_are_small_and_do_not_identify_their_machine() -> None:
    packed = [file.read_bytes() for file in shipped_recordings().values()]
    assert sum(map(len, packed)) < 1_100_000
    for content in packed:
        assert not re.search(
            rb'"(machineID|bootID)":"\w|/tmp/\w+/|/root/|/home/|BEGIN \w+ KEY', gzip.decompress(content)
        )


@pytest.mark.timeout(600)
def test_the_documented_results_are_those_of_the_recordings(call: Call) -> None:
    lessons = json.loads(call("compare", "--all-lessons", "--recorded", "--output", "json").out)["lessons"]
    rows = re.findall(
        r"^\| (agrees|explained|differs) \| ([a-z, -]+) \|", DOCS.read_text(encoding="utf-8"), re.MULTILINE
    )
    documented = {name: status for status, names in rows for name in names.split(", ")}
    assert {name: result["status"] for name, result in lessons.items()} == documented
