"""Decides whether the text of a file states the entries of a `file` goal.

A file can be saved output, in which an entry only has to occur. One line without columns was probably typed, so the
words beside an entry count too, as in `kubesim.scenario.spec.typed_answer`.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.lessons.exercise.whole_words import find_entry, pattern_of
from kubesim.scenario.spec.typed_answer import CONTEXT, Mention, Verdict, is_beside_or, is_bound, is_negated

COLUMN_GAPS = re.compile(r"\t| {3}| {2}.+ {2}")
KUBECTL_LINE = re.compile(r"kubectl |Error from server|No resources found")  # A command, or its message.
NAME = re.compile(r"[^\W\d_][\w -]*")
WORDS = re.compile(r"[^\W\d_]+(?:[ -](?:[^\W\d_]+|[0-9]+))*")  # Case matters in anything else: -A, 100M or S3cret.
NOT_INSIDE_A_WORD = r"(?!(?<=[^\W_])[^\W_])"

QUANTITY = re.compile(r"[0-9]+(?:\.[0-9]+)?[A-Za-z%]*")
RANGE = re.compile(rf"(?:{QUANTITY.pattern})?-{QUANTITY.pattern}\.?")  # Also a negative number.
# The rest of the term that contains an entry, such as `lobby/` in lobby/greeter.
TERM_START = re.compile(r"[\w/.:-]*$")
TERM_END = re.compile(r"[\w/.:-]*")
REMARK = re.compile(r"(?is)\((?!\s*or\b).*")  # In brackets after an entry. But "4 (or 5)" offers a choice.
QUOTES_AND_BRACKETS = re.compile(r"""["`*“”()\[\]]|\B'|'\B""")

# A hyphen continues a name. But `kube-scheduler` is the scheduler, and a generated suffix names a Pod of a workload.
NAME_BEFORE = re.compile(r"\w(?<!\bkube)-$")
NAME_AFTER = re.compile(r"-(?![bcdfghjklmnpqrstvwxz2456789]{5,10}\b|[0-9]{8}\b)\w")

LISTED_MIN = 3
LIST_SEPARATORS = re.compile(r"[\s,;]+")
LIST_FILLERS = frozenset(("", "-", "*", "and", "or"))


class Entry(NamedTuple):
    """A text that a file must contain."""

    text: str
    is_answer: bool  # Unlike a part of a command or of a log line, it must not be negated or one of several.


def judge_text(text: str, entries: Sequence[Entry], forbidden: Sequence[str]) -> Verdict:
    """Whether a text states all entries and has no forbidden word. It is unclear if it only mentions an entry."""
    text = text.strip()
    is_typed = "\n" not in text and not COLUMN_GAPS.search(text) and not KUBECTL_LINE.match(text)
    required = [entry.text for entry in entries]
    ignores_case = is_typed and not all(any(find_entry(text, each)) for each in required)
    found = {entry: _mentions(text, entry.text, ignores_case=ignores_case) for entry in entries}
    if not all(found.values()):
        return "wrong"
    if any(_contains_forbidden(text, word, required, ignores_case=ignores_case) for word in forbidden):
        return "wrong"
    if _lists_candidates(text, required):
        return "unclear"
    verdicts = {_judge_line(text, found[entry], required) for entry in entries if is_typed and entry.is_answer}
    if "wrong" in verdicts:
        return "wrong"
    return "unclear" if "unclear" in verdicts else "right"


def _mentions(text: str, entry: str, *, ignores_case: bool) -> list[Mention]:
    """The occurrences of an entry. A field path such as `.spec.nodeName` needs its exact spelling."""
    mentions = []
    for match in find_entry(text, entry, ignores_case=ignores_case and WORDS.fullmatch(entry) is not None):
        start, end = match.span()
        before = text[max(0, start - CONTEXT) : start]
        if not (ignores_case and before.endswith(".") and entry not in match[0]):
            mentions.append(Mention(match[0], before, text[end : end + CONTEXT]))
    return mentions


def _contains_forbidden(text: str, word: str, required: Sequence[str], *, ignores_case: bool) -> bool:
    """Whether the word occurs other than inside a required text, as `web` does in `web-1`."""
    flags = re.IGNORECASE if ignores_case else re.NOFLAG
    whole_word = re.compile(NOT_INSIDE_A_WORD + pattern_of(word) + NOT_INSIDE_A_WORD, flags)
    for part in required:
        if whole_word.search(part):
            text = re.sub(pattern_of(part), " ", text, flags=flags)
    return whole_word.search(text) is not None


def _lists_candidates(text: str, required: Sequence[str]) -> bool:
    """Whether the text has only items that differ in their numbers, like `3 4 5`, and not all of them are required."""
    items = {item.removesuffix(".") for item in LIST_SEPARATORS.split(text)} - LIST_FILLERS
    if not required or len(items) < LISTED_MIN or len({re.sub("[0-9]+", "0", item) for item in items}) > 1:
        return False
    words = [word for part in required for word in LIST_SEPARATORS.split(part) if word]
    return not all(any(any(find_entry(item, word)) for word in words) for item in items)


def _judge_line(line: str, mentions: Sequence[Mention], required: Sequence[str]) -> Verdict:
    """Whether a typed line states an entry at least once."""
    mentions = [each for each in mentions if not _is_in_longer_name(each)]
    if not mentions:
        return "wrong"
    # "node-1 or 10.0.0.1" offers no choice if both are required.
    parts = re.split(r"(?i)\bor\b", line)
    has_choice = not all(any(any(find_entry(part, each)) for each in required) for part in parts)
    for mention in mentions:
        term = _whole_term(mention)
        is_inexact = QUANTITY.fullmatch(mention.text) and _is_inexact(term)
        if not (is_negated(term) or is_inexact or (has_choice and is_beside_or(term))):
            return "right"
    return "unclear"


def _is_in_longer_name(mention: Mention) -> bool:
    """Whether it is a part of another name, like `web` in web-2 and in old-web."""
    if NAME.fullmatch(mention.text) is None or mention.text.endswith("-"):
        return False
    return bool(NAME_BEFORE.search(mention.before) or NAME_AFTER.match(mention.after))


def _whole_term(mention: Mention) -> Mention:
    """Extends a mention to its term, so that "not" is beside BackOff in "not CrashLoopBackOff"."""
    before = TERM_START.sub("", mention.before, count=1)
    after = TERM_END.sub("", mention.after, count=1)
    term = mention.before.removeprefix(before) + mention.text + mention.after.removesuffix(after)
    return Mention(term, _plain(before), _plain(REMARK.sub("", after)))


def _plain(context: str) -> str:
    return re.sub(" +", " ", QUOTES_AND_BRACKETS.sub("", context.lower()))


def _is_inexact(term: Mention) -> bool:
    """Whether it is a range, or a quantity with a bound."""
    return bool(RANGE.fullmatch(term.text) or (QUANTITY.fullmatch(term.text.removesuffix(".")) and is_bound(term)))
