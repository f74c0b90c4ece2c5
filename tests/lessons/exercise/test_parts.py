"""The parts of a practice, and their predictions."""

import re
from pathlib import Path

import pytest

from kubesim.lessons.course import file_of, files
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.parts import parse_parts, printed_text
from kubesim.scenario import ScenarioError

TEXT = """## Create a Pod

```sh
## A comment, not a heading
kubectl run hello --image=nginx
```

## Delete it

The Pod has no owner.

**Predict:** Is it
replaced?

- [ ] Yes
- [x] No

    kubectl delete pod hello

**Watch:** Nothing replaces it.

**Your turn:** Create it again.
"""


def test_a_prediction_separates_its_part_from_the_commands_and_their_result() -> None:
    first, second = parse_parts(TEXT)
    assert (first.title, first.prediction, first.after) == ("Create a Pod", None, "")
    assert "## A comment" in first.before
    assert second.before == "The Pod has no owner."
    assert second.prediction is not None
    assert second.prediction.as_data() == {
        "question": "Is it replaced?",
        "choices": [{"text": "Yes"}, {"text": "No", "right": True}],
    }
    assert second.after.startswith("    kubectl delete pod hello\n\n**Watch:**")


def test_the_printed_text_has_the_results_at_its_end() -> None:
    assert printed_text(parse_parts(TEXT)).endswith(
        "**Predict:** Is it replaced?\n\n(a) Yes\n\n(b) No\n\n    kubectl delete pod hello\n\n"
        "The result is at the end of this text.\n\n**Your turn:** Create it again.\n\n"
        "**Results of the predictions**\n\nPart 2: (b) Nothing replaces it.\n"
    )


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("## Scale the ReplicaSet", "Scale the ReplicaSet", "must begin with a heading"),
        ("[x]", "[ ]", 'the prediction in "Resume the cluster" needs'),
        ("## Make a change that lasts", "**Predict:** Why?", "has two predictions"),
    ],
)
def test_a_mistake_in_the_parts_is_reported_with_its_file(tmp_path: Path, old: str, new: str, message: str) -> None:
    file = tmp_path / "exercise.yaml"
    file.write_text(file_of("practice/change-the-spec").read_text().replace(old, new))
    with pytest.raises(ScenarioError, match=rf"exercise\.yaml, line \d+.*{message}"):
        load_exercise(file)


def test_a_question_without_in_parts_stays_as_it_is_written(tmp_path: Path) -> None:
    file = tmp_path / "exercise.yaml"
    file.write_text(file_of("practice/change-the-spec").read_text().replace("  inParts: true\n", ""))
    exercise = load_exercise(file)
    assert not exercise.parts
    assert exercise.spec.question.startswith("## Scale the ReplicaSet\n")


def test_the_text_of_a_practice_is_true_in_a_terminal() -> None:
    """Without an object, `kubesim why` lists only problems. kube-proxy needs time to write the rules of a Service."""
    texts = {step: load_exercise(path).spec.question for step, path in files().items() if step.startswith("practice/")}
    for step, text in texts.items():
        words = " ".join(text.split())
        assert "`kubesim why`" not in words, step
        for sentence in words.split(". "):
            if re.search(r"\b(?:[Tt]he figure (?:now )?\w+s|ring|bars|card|upper line|drawn)\b", sentence):
                assert "In a browser" in sentence or "closes the details" in sentence, (step, sentence)
    assert "--port=80\nsleep 2\n" in texts["practice/service-rules"]


def test_a_choice_can_continue_on_the_next_line() -> None:
    _, part = parse_parts(TEXT.replace("- [x] No\n", "- [x] No,\n  never\n- [ ] Later\n"))
    assert part.prediction is not None
    assert [choice.text for choice in part.prediction.choices] == ["Yes", "No, never", "Later"]
