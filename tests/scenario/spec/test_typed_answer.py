"""Typed answers. tests/js/typed_answer.test.js runs the same cases for the pages."""

import json
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from kubesim.scenario.spec.typed_answer import ASK_AGAIN, judge_answer
from kubesim.web.assets import PAGE

CASES = json.loads((Path(__file__).parents[2] / "js" / "typed_answer.json").read_text("utf-8"))


def test_each_typed_answer_has_its_verdict() -> None:
    misjudged = [
        (case["accept"], text, found)
        for case in CASES
        for verdict in ("right", "wrong", "unclear")
        for text in case[verdict]
        if (found := judge_answer(text, case["accept"], case.get("question", ""))) != verdict
    ]
    assert misjudged == []


@given(st.text("015.,-+ s(\\é²"), st.text("015.,-+ s(\\é²"))
def test_any_text_has_a_verdict_and_an_accepted_text_is_right(text: str, accepted: str) -> None:
    assert judge_answer(text, [accepted]) in ("right", "wrong", "unclear")
    assert judge_answer(accepted, [text, accepted]) == "right"


def test_a_page_asks_again_in_the_words_of_a_terminal() -> None:
    assert f'"{ASK_AGAIN}"' in (PAGE / "shared" / "typed_answer.js").read_text("utf-8")
