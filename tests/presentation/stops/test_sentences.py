"""Placeholders in the sentences of a stop."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.presentation.stops.selection import StopSpec
from kubesim.presentation.stops.sentences import SentenceError, code_span, fill_words
from kubesim.web.markdown import render_inline

VALUES = {"n": 1, "zero": 0, "x": 45.10000000001, "pods": ["Pod a", "Pod b"], "none": None, "empty": [], "name": "a_b"}


def fill(template, values=VALUES):
    return fill_words(StopSpec(say=template), values, lambda text: text.removeprefix("Pod ")).say


@pytest.mark.parametrize(
    ("template", "text"),
    [
        ("{n:#Pod} and {zero:#Pod}", "1 Pod and 0 Pods"),
        ("{pods} {pods:?is|are}", "a and b are"),
        ("{n:#Knoten|Knoten}, {pods:#Kopie|Kopien}: {pods:list und}", "1 Knoten, 2 Kopien: a und b"),
        ("{x} s, {x:duration}", "45.1 s, 45 s"),
        ("{n:percent}", "100%"),
        ("{name} `{name}`", r"a\_b `a_b`"),
        ("{n:?**one**|many} {n:?`a`|`b`}", "**one** `a`"),
        ("{pods:?|for {name}}", r"for a\_b"),
        ("{{}} `{{a}}`", "{} `{a}`"),
    ],
)
def test_a_placeholder_is_filled_in(template, text):
    assert fill(template) == text


@pytest.mark.parametrize(
    "template",
    [
        "{none}",
        "{empty}",
        "{name:list}",
        "{name:list und}",
        "{name:#Pod}",
        "{pods:#Pod|Pody|Podów}",
        "{name:?is|are}",
        "{name:duration}",
        "{name.upper}",
        "{}",
        "{n:>9}",
    ],
)
def test_a_placeholder_that_does_not_fit_is_an_error_and_never_a_sentence(template):
    with pytest.raises(SentenceError):
        fill(template)


def test_the_error_for_an_unknown_value_names_the_known_ones():
    with pytest.raises(SentenceError, match=re.escape("(it has n, zero, x, pods")):
        fill("{pod}")


@pytest.mark.parametrize(
    ("template", "problem"),
    [
        ("{x:durations}", 'did you mean "duration"?'),
        ("{name:duration}", "(it is not a number)"),
        ("{name:.1f}", "(it is not a number)"),
        ("`{app: web}`", "{app: web} is not a placeholder; write {{ and }}"),
        ("{.status.phase}", "write {{ and }}"),
        ("`emptyDir: {}`", "write {{ and }}"),
        ("{none}", "{none} is empty at this moment"),
        ("{n:?is}", "needs two words with a bar"),
    ],
)
def test_the_error_says_what_is_wrong_with_a_placeholder(template, problem):
    with pytest.raises(SentenceError, match=re.escape(problem)):
        fill(template)


def test_the_title_is_plain_text_and_every_text_of_a_question_is_filled_in():
    ask = {"question": "{n}?", "answer": "{n}.", "choices": [{"text": "{n}", "say": "{name}", "right": True}]}
    words = fill_words(StopSpec("{name}", note="{n}", ask=ask), VALUES, str)
    assert (words.title, words.note) == ("a_b", "1")
    assert words.ask == {"question": "1?", "answer": "1.", "choices": [{"text": "1", "say": r"a\_b", "right": True}]}


TEXTS = st.text("ab *_`[]()<>&#;~\\!{}:/", min_size=1).filter(lambda text: text == text.strip())


@given(TEXTS)
def test_a_value_is_never_read_as_markup(text):
    assert "".join(render_inline(fill("Value {v}.", {"v": text}))) == f"Value {text}."
    assert render_inline(code_span(text)) == [["code", {}, text]]
