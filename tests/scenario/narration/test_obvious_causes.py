"""Which causes the printed narration omits."""

from typing import Any

from kubesim.cli.shared.timeline import lay_out_line
from kubesim.history.narration.events import Because, Event, Fact, What, Why, reason
from kubesim.history.narration.obvious_causes import has_obvious_cause
from kubesim.history.narration.old_recordings import add_line_types

DELETED = Fact(What.DELETED, kind="Pod", name="a")
GONE = Fact(What.GONE, kind="Pod", name="a")
READY = Fact(What.POD_READY, kind="Pod", name="a")
ENDPOINTS = Fact(What.ENDPOINTS_COUNTED, kind="EndpointSlice", name="web")


def is_obvious(effect: Fact, trigger: Fact, seconds: float = 0.1) -> bool:
    return has_obvious_cause(Event(effect, "", Because(facts=(trigger,), seconds=seconds)))


def test_the_previous_step_of_the_same_object_is_obvious_except_after_a_long_wait() -> None:
    assert is_obvious(GONE, DELETED)
    assert not is_obvious(GONE, DELETED, seconds=30)


def test_a_change_to_another_object_is_obvious_only_if_it_is_the_ordinary_step() -> None:
    assert is_obvious(ENDPOINTS, READY)
    assert not is_obvious(ENDPOINTS, DELETED)


def test_a_readiness_probe_is_mentioned_only_when_it_makes_a_pod_unready() -> None:
    probe = Because(reason(Why.TIMER, timer="kubelet/readiness-probe"))
    assert has_obvious_cause(Event(Fact(What.REPORTED, kind="Pod", name="a"), "", probe))
    assert has_obvious_cause(Event(READY, "", probe))
    assert not has_obvious_cause(Event(Fact(What.POD_UNREADY, kind="Pod", name="a"), "", probe))


def test_a_cause_that_two_lines_about_the_same_pods_share_is_printed_once(played: Any) -> None:
    lines = [line for line in played("node-failure").lines if line.rule == "taint-eviction.toleration-expired"]
    assert [line.obvious for line in lines] == [False, True]


def test_an_obvious_cause_stays_in_the_data_but_is_not_printed(played: Any) -> None:
    line = next(line for line in played("node-failure").lines if line.type == What.IMAGE_PRESENT)
    assert line.as_row()["because"].startswith("after ")
    assert lay_out_line(line, 120)[2] == ""


def test_an_expected_error_in_an_old_recording_gets_the_current_wording() -> None:
    (line,) = add_line_types([{"style": "output", "text": "refused, as expected: not found"}])
    assert line["text"] == "kubectl failed: not found"
