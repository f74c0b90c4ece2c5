"""The frames between the stops of a recording."""

import gzip
from pathlib import Path
from types import SimpleNamespace

import kubesim_fidelity
from kubesim.history.narration.narrator import fault_line
from kubesim.history.recording import decode_lines
from kubesim.presentation.past import recorded
from kubesim.presentation.past.marks import MARKS_MAX, Mark, MarkFinder, limited
from kubesim.presentation.past.sampling import Position
from kubesim.presentation.stops.storyboard import storyboard_of
from kubesim.sim import Record
from kubesim.web import data_of
from kubesim.web.past_data import patch_of
from tests.presentation.stops.lessons import lesson_rows


def past_of(rows):
    storyboard = storyboard_of(rows)
    return storyboard.draw_past(storyboard.take(is_complete=True))


def test_a_mark_has_a_true_frame_even_if_all_others_are_left_out(monkeypatch):
    monkeypatch.setattr(recorded, "FRAMES_MAX", 0)
    frames, (command, fault) = past_of(lesson_rows("node-failure"))
    assert (command.text, fault.text) == ("kubectl apply -f manifests/web.yaml", "node-2 crashes")
    assert len(frames) < 40  # Two for each stop, and one for each mark.
    frame = [each for each in frames if each.position <= fault.position][-1]
    assert (frame.figure, frame.position) == ("node-failure", fault.position)
    assert "powered off" in frame.description
    assert frame.outdated > fault.position


def test_the_whole_cluster_replaces_a_figure_that_shows_nothing_of_its_interval_and_the_stops_stay_the_same():
    rows = lesson_rows("life-of-a-request")
    data = data_of(rows)
    assert {stop["figure"] for stop in data["stops"]} == {"request"}
    assert {row["figure"] for row in data["past"]} == {"request", "cluster"}
    assert data["stops"] == data_of(rows, has_slider=False)["stops"]


def test_a_run_without_stops_is_drawn_as_the_whole_cluster():
    path = Path(kubesim_fidelity.__file__).parent / "lessons" / "canary.jsonl.gz"
    rows = decode_lines(gzip.decompress(path.read_bytes()).splitlines())
    frames, _ = past_of([row for row in rows if "verb" in row])
    assert {frame.figure for frame in frames} == {"cluster"}
    assert "Pod A" not in frames[0].description
    assert any("Pod A (Ready)" in frame.description for frame in frames)


def test_a_repair_is_not_marked_as_a_fault():
    faults = [Record(0, "fault", {"verb": verb, "name": "node-2"}) for verb in ("stop", "restart", "pause", "resume")]
    moments = [SimpleNamespace(source=fault_line(each)) for each in faults]
    marks = MarkFinder().find(moments, [Position(second, 0) for second in range(4)])
    assert [mark.kind for mark in marks] == ["fault", "repair", "fault", "repair"]


def test_many_commands_do_not_displace_the_mark_of_a_fault():
    marks = [Mark(0, 0, "fault", ""), *(Mark(second, 0, "command", "") for second in range(1, 1000))]
    assert limited(marks) == [marks[0], *marks[1 - MARKS_MAX :]]


def test_a_patch_replaces_deletes_and_descends():
    old = {"pods": ["A", "B", "C"], "gone": 1, "same": 2}
    assert patch_of(old, {"pods": ["A", None], "same": 2}) == {"pods": {"1": [None], "2": []}, "gone": []}
