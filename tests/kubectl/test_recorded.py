"""The built-in kubectl against what real ones have printed. No kubectl is needed on the machine."""

from pathlib import Path

import pytest

from kubesim_fidelity.kubectl import Case, compare_case, read_transcripts
from kubesim_fidelity.kubectl.builtin import NODES, play_case
from kubesim_fidelity.kubectl.reference import DIFFERENT, RECORDED, reference
from tests.kubectl.recorded import NAMES, case_of, text_in, text_of

ROOT = Path(__file__).parents[2]
CASES = read_transcripts(ROOT / "tests" / "golden" / "kubectl" / "transcripts.json.gz").cases


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.id)
def test_a_recorded_case_differs_only_as_the_manual_says(case: Case) -> None:
    found = compare_case(case, play_case(case), recorded_nodes=NODES, nodes=NODES).differences
    texts = ["\n".join(difference.lines) for difference in found]
    signs = [next((known.sign for known in DIFFERENT if known.sign in text), text) for text in texts]
    assert sorted(signs) == sorted(known.sign for known in DIFFERENT for name in known.cases.split() if name == case.id)


def test_at_least_600_recorded_commands_are_answered_word_for_word() -> None:
    assert sum(command.compare for case in CASES for command in case.commands) == RECORDED
    assert RECORDED - sum(len(known.cases.split()) for known in DIFFERENT) >= 600


@pytest.mark.parametrize("name", NAMES)
def test_a_session_has_the_same_output_as_with_the_real_kubectl(name: str) -> None:
    case = case_of(name)
    assert text_of(case, play_case(case)) == text_in(name)


def test_the_page_is_up_to_date() -> None:
    """`make reference` generates the page from the table of verbs."""
    assert (ROOT / "docs" / "reference" / "kubectl.md").read_text(encoding="utf-8") == reference()
