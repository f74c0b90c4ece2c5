"""Reduces text to the terms of the search index. The index passes these rules on to JavaScript."""

import re
from functools import lru_cache
from itertools import pairwise

FILLER_WORDS = (
    "a", "about", "am", "an", "and", "any", "are", "as", "at", "be", "between", "but", "by", "can", "could", "did",
    "difference", "do", "does", "explained", "for", "from", "happen", "happens", "has", "have", "how", "i", "if", "in",
    "into", "is", "it", "its", "k8s", "keeps", "kubernetes", "m", "me", "mean", "means", "my", "need", "of", "on", "or",
    "our", "own", "s", "should", "so", "than", "that", "the", "their", "them", "there", "they", "this", "to", "use",
    "using", "versus", "vs", "want", "was", "we", "what", "when", "where", "which", "why", "will", "with", "work",
    "working", "works", "would", "you", "your",
)  # fmt: skip
NEGATION = r"\b(?:\w+n['\u2019]t|cannot|cant|wont|doesnt|dont|isnt)\b"
# Each is removed in turn, so that "schedulers", "scheduling" and "schedule" have one stem.
ENDINGS = (
    r"(?<=\w{3})(?:ies|ied|(?<![su])s)$",
    r"(?<=\w{3})(?:ing|ed)$|(?<=\w{5})(?:er|ly)$|(?<=\w{4}t)ion$|(?<=\w{4})(?:ure|ison)$",
    r"(?<=\w{3})[ey]$",
    r"(?<=\w{5})at$",
    r"(?<=\w\w([bglmnpt]))\1$",
)
WORD = re.compile(r"[^\W_]+")
CAMEL_CASE_PART = re.compile(r"[A-Z]+s?(?![a-z])|[A-Z]?[a-z]+")


def stems_of(text: str) -> list[str]:
    """The stems of the words, without the filler words unless there are no others."""
    words = WORD.findall(re.sub(NEGATION, "not", text.lower()))
    meaningful = [word for word in words if word not in FILLER_WORDS]
    return [stem_of(word) for word in meaningful or words]


@lru_cache(maxsize=20_000)
def stem_of(word: str) -> str:
    """A word in lower case, without its endings."""
    for ending in ENDINGS:
        word = re.sub(ending, "", word, flags=re.ASCII)  # As in JavaScript.
    return word


def part_stems_of(text: str) -> list[str]:
    """The stems within names such as NetworkPolicy."""
    names = [word for word in WORD.findall(text) if re.search(r".[A-Z][a-z]", word)]
    return stems_of(" ".join(CAMEL_CASE_PART.findall(" ".join(names))))


def pairs_of(stems: list[str]) -> list[str]:
    """Adjacent stems as one term, which rewards a phrase, and lets "config map" find ConfigMap."""
    return [first + second for first, second in pairwise(stems)]


def whole_title(stems: list[str]) -> str:
    """The term that only a document with exactly this title has."""
    return "=" + "".join(stems)
