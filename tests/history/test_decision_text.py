"""The template language of rules."""

import pytest

from kubesim.history.decision_text import describe_decision
from kubesim.sim import DecisionRecord, Effect, Rule


def text(template, now_ns=None, **values):
    rule = Rule("demo.rule", Effect.WAITS, brief="", text=template)
    record = DecisionRecord(1, 10 * 10**9, "demo", "Job shop/backup", "", 0, rule(**values), ())
    return describe_decision(record, now_ns).text


@pytest.mark.parametrize(
    ("template", "values", "expected"),
    [
        ("{kind} {name} in {namespace}", {}, "Job backup in shop"),
        ("{count:#Pod} {count:?is|are}", {"count": 1}, "1 Pod is"),
        ("{count:#Pod} {count:?is|are}", {"count": 0}, "0 Pods are"),
        ("{names:list} {names:?is|are}", {"names": ["a"]}, "a is"),
        ("{names:list}", {"names": list("abcde")}, "a, b, c and 2 more"),
        ("{waits_for}", {"waits_for": ["Pod shop/a", "Node b"]}, "Pod a and Node b"),
        ("{ratio:.2f}", {"ratio": 30 / 14}, "2.14"),
        ("{error}", {"error": "{name} stays text"}, "{name} stays text"),
    ],
)
def test_a_template_is_filled_in(template, values, expected):
    assert text(template, **values) == expected


def test_the_wait_counts_down_to_zero():
    waits = [text("{wait}", now_ns, wait_seconds=212) for now_ns in (None, 210 * 10**9, 999 * 10**9)]
    assert waits == ["3 min 32 s", "12 s", "0 s"]


@pytest.mark.parametrize("template", ["{missing}", "{name.__class__}", "{name:>9999999999}", "{name:duration}", "{"])
def test_a_bad_template_from_a_recording_is_shown_as_it_is(template):
    assert text(template) == template
