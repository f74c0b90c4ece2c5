"""Finds an entry of a `file` goal in a text, as whole words or as a whole number."""

import re
from collections.abc import Iterator

# Ready is not in NotReady, although a capital begins a word.
NEGATING_PREFIXES = ("Not", "Non", "Un")
# The `v` of v1.33 and the `T` of 2026-01-01T10:00 are no part of the digits after them.
DIGITS_PREFIX = re.compile(r"(?<![A-Za-z])[vT]$")
# A word or an acronym. An `s` changes the meaning of `http` and of `10m`.
HAS_PLURAL = re.compile(r"(?:[aeiouy][a-z]*|[A-Z]{2})$")
INSIDE_DECIMAL = re.compile(r"[0-9]\.$")
WHOLE_NUMBER = r"""(?x)
    (?<![0-9A-Za-z])  # 13, x3
    (?<![0-9]\.)      # 4.3, 10.0.0.3
    (?<![a-z]-)       # node-3
    0*{digits}
    (?![0-9])         # 30
    (?!\.0*[1-9])     # 3.5, but 3.0 is 3
    (?![a-z]+[0-9])   # 3f2a, but 3m has a unit
"""


def find_entry(text: str, entry: str, *, ignores_case: bool = False) -> Iterator[re.Match[str]]:
    """The places at which the text has the entry. A space in the entry matches any whitespace."""
    entry = entry.strip()
    if entry.isdecimal():
        yield from re.finditer(WHOLE_NUMBER.format(digits=entry), text)
        return
    pattern = re.compile(pattern_of(entry), re.IGNORECASE if ignores_case else re.NOFLAG)
    for match in pattern.finditer(text):
        if _is_whole(match, entry):
            yield match


def pattern_of(entry: str) -> str:
    """A regular expression for the entry, with any whitespace between its words."""
    return r"\s+".join(map(re.escape, entry.split()))


def _is_whole(match: re.Match[str], entry: str) -> bool:
    text = match.string
    start, end = match.span()
    if HAS_PLURAL.search(entry) and text.startswith("s", end):
        end += 1
    if match[0] != entry and match[0].lower() == entry.lower():
        # Capitals separate words only for the entry's own spelling: `no` is not in NoSchedule.
        return not _is_inside_word(text, start) and not _is_inside_word(text, end)
    return _begins_word(text, start) and (not _is_inside_word(text, end) or _is_leading_capital(text, end))


def _begins_word(text: str, position: int) -> bool:
    before = text[max(0, position - 3) : position]
    if text[position : position + 1].isdecimal():
        if INSIDE_DECIMAL.search(before):
            return False
        if DIGITS_PREFIX.search(before):
            return True
    if not _is_inside_word(text, position):
        return True
    return _is_leading_capital(text, position) and not before.endswith(NEGATING_PREFIXES)


def _is_leading_capital(text: str, position: int) -> bool:
    """Whether a word begins here inside a name, like Loop in CrashLoop and Killed in OOMKilled."""
    is_in_acronym = text[position - 1].isupper() and not text[position + 1 : position + 2].islower()
    return text[position].isupper() and not is_in_acronym


def _is_inside_word(text: str, position: int) -> bool:
    """Scripts without case, such as Chinese, need not separate their words, so an entry can begin anywhere in them."""
    if not 0 < position < len(text):
        return False
    return all(each.isdecimal() or each.islower() or each.isupper() for each in text[position - 1 : position + 1])
