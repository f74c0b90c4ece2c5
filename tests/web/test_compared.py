"""Two runs as one page."""

import re
from typing import Any

import msgspec
import pytest

from kubesim.history.compare.findings import KNOWN, Finding
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import RecordedRun, run_of
from kubesim.history.compare.runs import Item, Report, compare_runs
from kubesim.web.compared import basis, notes, render_line, side_by_side, with_command_writes
from kubesim.web.compared_lives import object_part

RUN = run_of([{"t": 0.0, "meta": {"scenario": {"name": "lesson"}}}], "a.jsonl")
SAME = Item(Finding("same", "change", 0, "Pod/web", "is created", "", ""), 1)
LATER = Item(Finding("later", "time", 2, "Pod/web", "is Running", "1.0 s", "9.0 s", 8.0), 1)
EXPLAINED = msgspec.structs.replace(LATER, known=KNOWN[0])


@pytest.mark.parametrize(
    ("found", "what", "why"),
    [
        ((), "The two runs match.", "1 detail is the same."),
        ((EXPLAINED,), "The two runs differ in 1 detail.", "First in step 2: Pod/web, is Running."),
        ((LATER, EXPLAINED), "The two runs differ in 2 details.", "First in step 2: Pod/web, is Running."),
    ],
)
def test_a_known_reason_does_not_change_the_headline(found: tuple[Item, ...], what: str, why: str) -> None:
    report = Report("lesson", (RUN,), (RUN,), found, (), (SAME,))
    assert report.headline == what
    assert basis(report).startswith(why)


def line(text: str, style: str = "change") -> dict[str, Any]:
    return {"seconds": 1.0, "style": style, "text": text}


def test_generated_names_are_not_a_difference() -> None:
    ours = [line("Pod web-6bcd8b7b4c-krrfl is bound to node-1"), line("ok", "output"), line("Pod web is gone")]
    theirs = [
        line("Pod web-6bcd8b7b4c-5lffz is bound to node-12"),
        line("Node node-2 is gone"),
        line("Pod web is gone"),
    ]
    told = side_by_side(ours, theirs, ["node-1", "node-12", "node-2"])
    assert [(len(passage.a), len(passage.b), passage.is_same) for passage in told] == [
        (1, 1, True), (0, 1, False), (1, 1, True),
    ]  # fmt: skip


def test_an_object_that_a_command_creates_is_narrated_once() -> None:
    metadata = {"name": "web", "namespace": "default", "uid": "1", "resourceVersion": "7"}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {}}
    write = {"t": 3.0, "rev": 7, "verb": "ADDED", "kind": "Service", "object": service, **metadata}
    rows = list(with_command_writes([write | {"cause": ["kubectl apply -f web.yaml"]}]))
    assert [(row["line"]["seconds"], row["line"]["text"]) for row in rows[1:]] == [(3.0, "Service web is created")]
    assert list(with_command_writes(rows)) == rows
    earlier = {"t": 3.5, "line": {"seconds": 3.0, "revisions": [6]}}
    later = {"t": 3.5, "line": {"seconds": 3.0, "revisions": [8]}}
    assert list(with_command_writes([rows[0], earlier, later]))[1:] == [earlier, rows[1], later]


def test_the_style_of_a_recorded_line_is_escaped() -> None:
    assert "<b>" not in "".join(render_line(side_by_side([line("a", '"><b>')], [], []), ("A", "B")))


def test_one_varying_detail_is_in_the_singular() -> None:
    assert "1 detail varies" in "".join(notes(Report("lesson", (RUN,), (RUN, RUN), (), (LATER,), ())))


def run_with_pods(*times: float) -> RecordedRun:
    rows: list[dict[str, Any]] = [{"t": 0, "meta": {}}, {"t": 0, "step": {}, "n": 0}]
    for suffix, seconds in zip(("bbbbb", "ccccc"), times, strict=False):
        metadata = {"name": f"web-{suffix}", "generateName": "web-", "namespace": "default", "uid": suffix}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {}, "status": {}}
        rows.append({"t": seconds, "verb": "ADDED", "kind": "Pod", "object": pod, **metadata})
    return run_of(rows, "run")


@pytest.mark.parametrize(
    ("runs_of_b", "verdicts"),
    [
        ([(1, 1)], ["same", "same"]),
        ([(1,)], ["same", "missing"]),
        ([(1, 60)], ["same", "later"]),
        ([(1, 60), (1, 1)], ["same", "later"]),
    ],
)
def test_a_difference_is_shown_only_for_the_replica_that_has_it(runs_of_b: list[Any], verdicts: list[str]) -> None:
    report = compare_runs([run_with_pods(1, 1)], [run_with_pods(*times) for times in runs_of_b], Rules())
    assert re.findall(r'<tr class="(\w+)">.*created', "\n".join(object_part(report))) == verdicts
