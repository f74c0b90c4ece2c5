"""Reduces a question to the words to search the manual for, in a terminal and on the static site."""

from __future__ import annotations

import re

FILLER_WORDS = (
    "a", "an", "and", "are", "at", "be", "can", "do", "does", "for", "from", "how", "i", "in", "into", "is", "it", "me",
    "my", "of", "on", "or", "own", "should", "the", "their", "there", "to", "we", "what", "when", "where", "which",
    "with", "you",
)  # fmt: skip
ENDING = r"(?<=\w{4})(ing|ies|ed|es|e|y)$|(?<=\w{3})(?<!s)s$"  # It must also be valid in JavaScript.


def stems_of(question: str) -> list[str]:
    """The words to search for, so that "how do I grade submissions?" also finds "Grading a submission"."""
    words = question.lower().replace("?", " ").split()
    nouns_and_verbs = [word for word in words if word not in FILLER_WORDS] or words
    return [re.sub(ENDING, "", word) for word in nouns_and_verbs]
