"""Applies the rule for typed answers to a file that the student writes from scratch.

Such a file may also be a saved log, in which "or" and other numbers are no further guesses.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubesim.lessons.scenario.typed_answer import is_number, is_unclear, states

TYPED_LENGTH_MAX = 2000


def states_term(text: str, part: str) -> bool:
    """Whether a word or number is stated. A phrase may be quoted from an error: cannot `list resource`."""
    return len(part.split()) != 1 or states(text, part)


def has_several_answers(text: str, expected: Sequence[str]) -> bool:
    """Whether a file guesses. `expected` has what all goals require of it."""
    is_short = len(text) <= TYPED_LENGTH_MAX
    if expected and all(map(is_number, expected)):
        return not is_short or is_unclear(text, expected)
    is_one_term = len(" ".join(expected).split()) == 1
    return is_one_term and is_short and "\n" not in text.strip() and is_unclear(text, expected)
