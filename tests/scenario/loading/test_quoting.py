"""Sentences that need quotes in YAML."""

import pytest

from kubesim.api.consent import TRUSTED
from kubesim.cli.teach.new_templates import EXERCISE, HEAD, START
from kubesim.lessons.exercise.load import load_exercise
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.loading.documents import read_document

SCENARIO = HEAD.format(kind="Scenario", name="x") + '  until: 1s\n  steps:\n    - STEP\n    - say: b\n  title: "x"\n'


@pytest.fixture
def report(tmp_path):
    """The warnings and the error about a step, which begins on line 8."""

    def load(step):
        path = tmp_path / "scenario.yaml"
        path.write_text(SCENARIO.replace("STEP", step.replace("\n", "\n      ")), encoding="utf-8")
        messages = []
        try:
            load_scenario(path, consent=TRUSTED._replace(warn=messages.append))
        except ScenarioError as error:
            messages.append(str(error))
        return "\n".join(messages).replace(f"{path}, ", "")

    return load


@pytest.mark.parametrize(
    ("written", "fixed"),
    [
        ("say: {pods} are ready.", 'say: "{pods} are ready."'),
        ("say: {pods:?Pod|Pods} {pods}", 'say: "{pods:?Pod|Pods} {pods}"'),
        ("say: Note: it waits.", 'say: "Note: it waits."'),
        ("say: It has\n  two lines: see?", 'say: "It has two lines: see?"'),
        ("say:\n  `web` waits.", 'say: "`web` waits."'),
        ("say: Run this:", 'say: "Run this:"'),
        ("say: `web` waits.", 'say: "`web` waits."'),
        ("say: **Pods** wait.", 'say: "**Pods** wait."'),
        ("say: [Pods](https://a.test) wait.", 'say: "[Pods](https://a.test) wait."'),
        ('say: "Ready" isn\'t true.', "say: '\"Ready\" isn''t true.'"),
        ('say: "It waits.', 'say: "It waits."'),
        ("say: 'It's ready.'", 'say: "It\'s ready."'),
        ("kubectl: annotate pod a b='c: d'", "kubectl: \"annotate pod a b='c: d'\""),
    ],
)
def test_a_syntax_error_in_a_text_shows_a_line_that_works(report, written, fixed):
    assert report(written) == f"line 8: this is not valid YAML; put the text in quotes: - {fixed}"
    assert report(fixed) == ""


@pytest.mark.parametrize(
    ("written", "line"),
    [
        ("say: {pods}", 8),
        ("say: [web]", 8),
        ("say: #1 is ready.", 8),
        ("{say: {pods} are ready.}", 8),
        ("{say: It waits, and then it runs.}", 8),
        ("ask:\n  question: a\n  choices: [`a`, b]", 10),
        ("ask:\n  question: a\n  choices:\n  - text: b\n  - `a` waits", 12),
        ("ask:\n  question: a\n  choices:\n  - b\n  - Never: it waits", 12),
        ("say: |\n  title: a: b\nask: `a`?", 10),
    ],
)
def test_other_misread_sentences_suggest_quotes(report, written, line):
    assert any(each.startswith(f"line {line}: ") and "in quotes" in each for each in report(written).splitlines())


@pytest.mark.parametrize(
    "written",
    [
        "say: a\n  at: 1s",
        'say: "a"\n  at: 1s',
        "fault: {crash: a",
        "sya: a b",
        "say: |\n  say: a: b\nat: [",
        "say: a\nsay: b",
    ],
)
def test_other_mistakes_do_not_suggest_quotes(report, written):
    assert report(written).startswith("line ")
    assert "quotes" not in report(written)


def test_a_sentence_that_loses_its_end_to_a_comment_gets_a_warning(report):
    assert report("say: Größe 🙂 of Pod #1 grows.").startswith('line 8: YAML reads "#1 grows." as a comment; put')
    for harmless in ("say: a  # b", "say: It waits. # b", 'say: "a #1" # b', "say: a {n:#Pod}", "say: a\nat: 1s #b"):
        assert report(harmless) == ""


def test_an_exercise_gets_the_same_advice(tmp_path):
    path = tmp_path / "exercise.yaml"
    (tmp_path / "start.yaml").write_text(START)
    text = HEAD.format(kind="Exercise", name="x") + EXERCISE
    for hint in ("`spec`", "Think: which field"):
        path.write_text(text.replace("Which field", hint), encoding="utf-8")
        with pytest.raises(ScenarioError, match=r"exercise.yaml, line 25: .* in quotes"):
            load_exercise(path)
    path.write_text(text.replace("Which field", "Field #2"), encoding="utf-8")
    warnings = []
    load_exercise(path, TRUSTED._replace(warn=warnings.append))
    assert "line 25: YAML reads" in warnings[0]


def test_too_many_aliases_are_not_mistaken_for_missing_quotes(report):
    lists = [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}' if n else 'x'] * 9)}]" for n in range(3)]
    assert "aliases (*NAME) expand to too many values" in report("\n".join([*lists, "ask:", *["  - *a2"] * 9]))


@pytest.mark.parametrize("field", ["outcome", "rule"])
def test_the_sentences_of_a_chapter_and_of_a_level_get_the_same_advice(tmp_path, field):
    (tmp_path / "file.yaml").write_text(f"parts:\n  - title: A\n    {field}: Now: you can.\n", encoding="utf-8")
    with pytest.raises(ScenarioError, match=f'line 3: .* put the text in quotes: {field}: "Now: you can."'):
        read_document(tmp_path / "file.yaml", "course")
