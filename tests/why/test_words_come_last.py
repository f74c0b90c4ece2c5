"""No code parses narration text: shuffling all wording changes no other result."""

import io
import random
import re
from typing import Any

import pytest

from kubesim.api.resources import DEPLOYMENTS, NODES, PODS
from kubesim.cli.inspect.top.story import Story
from kubesim.history.narration import words
from kubesim.history.narration.events import TYPE_OF_STYLE, What, Why
from kubesim.history.recording import decode_lines
from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.dashboard.feed import FeedUpdates
from kubesim.sim import run
from kubesim.web import data_of
from kubesim.why import ClusterHistory, RecordingHistory, why

TABLES = (words.PREDICATES, words.DETAILS, words.REASONS, words.TIMERS, words.FAULTS, words.HEADLINES)
WORD = re.compile(r"(\{.*?\})|([A-Za-z]+)")


def shuffle(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every word becomes another one of the narrator's, and every sentence begins with one more."""
    chance = random.Random(1)
    known = [word for table in TABLES for text in table.values() for _, word in WORD.findall(text) if word]
    for table in TABLES:
        for key, text in table.items():
            monkeypatch.setitem(table, key, WORD.sub(lambda found: found[1] or chance.choice(known), f"so {text}"))


def wordless(line: dict[str, Any]) -> dict[str, Any]:
    return line | {"text": "", "headline": "", "because": bool(line.get("because"))}


async def found_in(lesson: str) -> tuple[dict[str, Any], list[str]]:
    """All that is known of a run but the words, and the words."""
    out = io.BytesIO()
    scenario = ScenarioRun(load_scenario(find_scenario(lesson)), lambda _: None, trace_to=out)
    async with scenario.cluster as cluster:
        verdicts = [(each.verdict, each.at_seconds) for each in (await scenario.play()).judged]
        top = Story(await FeedUpdates(cluster, "").everything())
        rows = list(decode_lines(out.getvalue().splitlines()))
        pasts = ClusterHistory(cluster), RecordingHistory(rows, 95)
        answers = [
            why(past, row, key) for past in pasts for row in (PODS, NODES, DEPLOYMENTS) for key in past.keys(row.kind)
        ]
    page = data_of(rows)
    return {
        "verdicts": verdicts,
        "why": [(len(each.said), [wordless(line._asdict()) for line in each.lines]) for each in answers],
        "deadlines": [due._replace(text="") for each in answers for due in each.awaited],
        "page": (list(map(wordless, page["lines"])), page["changes"]),
        "top": [(beat, top.at(top.end_of(beat)).shown) for beat in top.beats()],
    }, [line["text"] for line in page["lines"] if line.get("revisions") or line.get("verb") or line.get("due")]


@pytest.mark.parametrize("lesson", ["node-failure", "rolling-update", "eager-liveness-probe"])
def test_rewording_the_narration_changes_only_its_text(lesson: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The narration can be reworded or translated by changing only words.py."""
    found, texts = run(lambda: found_in(lesson))
    shuffle(monkeypatch)
    again, others = run(lambda: found_in(lesson))
    assert set(texts).isdisjoint(others)
    assert any(line["reasons"] for _, lines in found["why"] for line in lines)
    assert again == found


def test_every_fact_type_and_reason_has_wording() -> None:
    """A new type needs a row in words.py, unless its text comes from the scenario or from `why`."""
    assert {*words.PREDICATES, *TYPE_OF_STYLE.values(), What.REMARK, What.QUESTION, What.REQUEST_FAILED} == set(What)
    assert set(words.REASONS) == set(Why)
