"""The rule that judges a typed answer to a question.

web/page/shared/typed_answer.js has the same rule for the pages. tests/js/typed_answer.json has the cases of both.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

Verdict = Literal["right", "wrong", "unclear"]
ASK_AGAIN = "Give exactly one answer: a single number or term."

ONES = ("one", "two", "three", "four", "five", "six", "seven", "eight", "nine")
TEENS = ("ten", "eleven", "twelve", "thirteen", "fourteen", "fifteen", "sixteen", "seventeen", "eighteen", "nineteen")
TENS = ("twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety")
FROM_TWENTY = tuple(word for tens in TENS for word in (tens, *(f"{tens}-{ones}" for ones in ONES)))
SPELLED = {word: str(value) for value, word in enumerate(("zero", *ONES, *TEENS, *FROM_TWENTY))}
SPELLED |= {"none": "0", "half": "0.5", "hundred": "100", "thousand": "1000"}
UNITS = {"s": "s(ec(ond)?s?)?", "m": "m(in(ute)?s?)?", "h": "h(rs?|ours?)?", "%": "%|percent"}

# A token is a whole name or number, so node-1 and 10.0.0.1 contain no number.
TOKEN = re.compile(r"(?:(?<![\w.-])[-.](?=[0-9]))?\w+(?:-\w+|\.[0-9]\w*)*")
DIGITS = re.compile(r"(-?(?:[0-9]+(?:\.[0-9]+)?|\.[0-9]+))(?:-([0-9]+(?:\.[0-9]+)?))?(?!(?:st|nd|rd|th|k|xx)$)([a-z]*)")
UNIT = re.compile(r" ?(%|[a-z]+)")
NEGATIONS = "not|cannot|never|neither|nor|except|anything but|instead of|rather than|dont|isnt"
FILLERS = "a|an|the|it|it's|its|is|be|think|use|using|with|by|on|in|to|for|kubectl"
NEGATED = re.compile(rf"(?:(?:\b(?:{NEGATIONS})|n't) (?:(?:{FILLERS}) )*|\bnon-|(?:!=|≠) ?)[\"'`-]*$")
QUESTION_FILLERS = re.compile(r"\b(?:run|try|even|really) ")  # Not for files, which are graded without asking again.
BOUND_BEFORE = re.compile(r"(?:\b(?:than|least|most|up to|over|under|above|below|minus) |(?<![-=])[<>≤≥]=? ?)$")
BOUND_AFTER = re.compile(r"\+| at (?:least|most)\b")
QUANTIFIER = re.compile(r"\b(?:no|each|every) $")  # "Each one" is no count, but "every 10 seconds" is a time.
OR_BEFORE = re.compile(r"\bor (?:[\w-]+ ){0,2}$")
OR_AFTER = re.compile(r"(?: [\w-]+){0,2}[,?]? or \S")
BARE_LIST = re.compile(r"[\w-]+(?:(?:,? or |, ?)[\w-]+){2,}[.?]?")
CONTEXT = 60  # So many characters beside a word can change its meaning.

# A number is stated in a clause that has only these words, and the words of the question.
PLAIN_WORDS = re.compile(
    "a|an|the|only|just|exactly|about|around|maybe|probably|still|again|single|after|every|in|of|or|to|them|total"
    "|i|my|think|believe|guess|say|answer|it|it's|its|that|that's|there|is|are|will|would|should|can|be|has|have"
    "|need|needs|get|gets|go|goes|pick|picks|scale|scales|left|remain|remains|remaining|~|≈"
)
ENDING = re.compile(r"(?:(?<=n)ning|ing|e[ds]?|s)$")
SYNONYMS = {"replica": "pod", "ready": "run"}
CLAUSE_END = re.compile(r"[,.;:!?()=]|->| [-\u2013\u2014] |\b(?:because|since|so)\b")
WORD = re.compile(r"\w+(?:['-]\w+)*|[^\s\"'`*]")
NEGATION = re.compile(rf"no|{NEGATIONS}|.*n't")
ASKED_UNIT = re.compile(r"\b(?:how many|in|what|which) (percent|[a-z]+)")
COUNT = f"(?:[0-9]+|{'|'.join(SPELLED)})"
SHARE = re.compile(rf"(?<![\w.-])({COUNT})(?: (?:out )?of (?:the )?|/)({COUNT})(?![\w%-]|\.[0-9])")


class Mention(NamedTuple):
    """A number or a word in an answer, with the text beside it. The rules expect that text in lowercase."""

    text: str
    before: str
    after: str


def judge_answer(given: str, accepted: Sequence[str], question: str = "") -> Verdict:
    """Whether an answer states one of the accepted words or numbers. An unclear answer is asked again."""
    text = _normalized(given)
    entries = [_normalized(each) for each in accepted]
    if text in entries:
        return "right"
    is_numeric = any(map(_expected_number, entries))
    if is_numeric:  # "4 of 5" states the number 4, if an entry has that total.
        if not _totals(text) <= _totals(", ".join(entries)):
            return "unclear"
        text = SHARE.sub(lambda share: share[0] if share[0] in entries and share[1] not in entries else share[1], text)
    if _has_unclear_number(text, entries) or _has_other_name(text, entries) or _has_alternative(text, entries):
        return "unclear"
    for entry in entries:
        for statement in _statements(text, entry):
            if not is_numeric or _is_plain(statement, entry, _normalized(question)):
                return "right"
    # A negated word can be wrong ("not logs") or correct ("it does not fit").
    return "unclear" if any(_mentions(text, entry) for entry in entries) else "wrong"


def is_negated(mention: Mention) -> bool:
    """Whether it follows a negation, as in "not on node-1"."""
    return NEGATED.search(mention.before) is not None


def is_beside_or(mention: Mention) -> bool:
    """Whether it is one of the alternatives of an "or"."""
    return bool(OR_BEFORE.search(mention.before) or OR_AFTER.match(mention.after))


def is_bound(number: Mention) -> bool:
    """Whether a number is no exact count, as in "at least 5"."""
    if number.text == "1" and QUANTIFIER.search(number.before):
        return True
    return bool(BOUND_BEFORE.search(number.before) or BOUND_AFTER.match(number.after))


def _normalized(text: str) -> str:
    text = " ".join(unicodedata.normalize("NFKC", text).lower().replace("\u2019", "'").split())
    text = re.sub(r"(?<=[0-9]),(?=[0-9]{3}(?![0-9]))", "", text)
    return re.sub(rf"\b({'|'.join(TENS)}) (?=(?:{'|'.join(ONES)})\b)", r"\1-", text)


def _statements(text: str, entry: str) -> list[Mention]:
    return [each for each in _mentions(text, entry) if not _is_negated_in_answer(each)]


def _is_negated_in_answer(mention: Mention) -> bool:
    return NEGATED.search(QUESTION_FILLERS.sub("", mention.before)) is not None


def _mentions(text: str, entry: str) -> list[Mention]:
    if expected := _expected_number(entry):
        return [each for each in _numbers(text) if _equals(each, expected)]
    return list(_words(text, entry))


def _words(text: str, word: str) -> Iterator[Mention]:
    start = r"(?<![^\W_])(?!(?<=[0-9]\.)[0-9])" if word[:1].isalnum() else ""
    end = r"(?![^\W_])(?!(?<=[0-9])\.[0-9])" if word[-1:].isalnum() else ""
    return (_mention(word, match) for match in re.finditer(start + re.escape(word) + end, text) if word)


def _mention(text: str, match: re.Match[str], unit: str = "") -> Mention:
    start, end = match.span()
    return Mention(text, match.string[max(0, start - CONTEXT) : start], unit + match.string[end : end + CONTEXT])


# -- numbers ------------------------------------------------------------------------------------------


def _numbers(text: str) -> Iterator[Mention]:
    for token in TOKEN.finditer(text):
        if token[0] in SPELLED:
            yield _mention(SPELLED[token[0]], token)
        elif digits := DIGITS.fullmatch(token[0]):
            yield from (_mention(each, token, digits[3]) for each in digits.group(1, 2) if each)


def _expected_number(entry: str) -> Mention | None:
    """The number, if an accepted entry has nothing else but a unit. `None` is also a value of `clusterIP`."""
    numbers = list(_numbers(entry))
    if len(numbers) != 1 or numbers[0].before or entry == "none":
        return None
    return numbers[0] if not numbers[0].after or UNIT.fullmatch(numbers[0].after) else None


def _equals(number: Mention, expected: Mention) -> bool:
    """5.0 is 5. But 1.3 is not 1.30, which may be a version."""
    shortest = re.sub(r"^\.", "0.", re.sub(r"^0+(?=[0-9])|\.0+$|(\.[0-9]*[1-9])0+$", r"\1", number.text))
    return expected.text in (number.text, shortest) and (not expected.after or _unit(number) == _unit(expected))


def _unit(number: Mention) -> str:
    word = found[1] if (found := UNIT.match(number.after)) else ""
    return next((unit for unit, spellings in UNITS.items() if re.fullmatch(spellings, word)), word)


def _totals(text: str) -> set[str]:
    return {SPELLED.get(total, total) for _, total in SHARE.findall(text)}


def _is_plain(statement: Mention, entry: str, question: str) -> bool:
    """Whether its clause has no word that could negate it, and no unit that was not asked for."""
    before = WORD.findall(CLAUSE_END.split(statement.before)[-1])
    after = WORD.findall(CLAUSE_END.split(statement.after)[0])
    expected = _expected_number(entry)
    asked_units = {_unit(Mention("", "", word)) for word in ASKED_UNIT.findall(question)}
    if expected and (expected.after or _unit(statement) in UNITS):
        if not expected.after and _unit(statement) not in asked_units:
            return False
        after = after[1:]
    asked = {_stem(word) for word in WORD.findall(question[max(0, question.rfind("how many")) :])}
    words = [word for word in (*before, *after) if not _expected_number(word)]  # Other numbers are checked earlier.
    is_known = all(PLAIN_WORDS.fullmatch(word) or _stem(word) in asked for word in words)
    return is_known and not any(map(NEGATION.fullmatch, before))


def _stem(word: str) -> str:
    """The same text for "create" and "created", and for "replicas" and "Pod"."""
    stem = ENDING.sub("", word)
    return SYNONYMS.get(stem, stem)


# -- unclear answers ----------------------------------------------------------------------------------


def _has_unclear_number(text: str, entries: list[str]) -> bool:
    expected = [number for entry in entries if (number := _expected_number(entry))]
    if not expected:
        return False
    words = [entry for entry in entries if _expected_number(entry) is None and _statements(text, entry)]
    for word in words:
        text = text.replace(word, "_")
    numbers = list(_numbers(text))
    if any(_is_negated_in_answer(each) or is_bound(each) for each in numbers):
        return True
    is_several = bool(words) or len({float(each.text) for each in numbers}) > 1
    return is_several and not all(any(_equals(number, each) for each in expected) for number in numbers)


def _has_other_name(text: str, entries: list[str]) -> bool:
    """Whether it has several names such as node-1 and node-2, where one such name is expected."""
    stems = {entry.rstrip("0123456789") for entry in entries if re.fullmatch(r"[a-z][\w-]*-[0-9]+", entry)}
    candidates = {name for name in TOKEN.findall(text) if name.rstrip("0123456789") in stems}
    names = {name for name in candidates if _statements(text, name)}
    return len(names) > 1 and not names <= set(entries)


def _has_alternative(text: str, entries: list[str]) -> bool:
    found = [each for entry in entries for each in _statements(text, entry)]
    if found and BARE_LIST.fullmatch(text):
        candidates = re.split(",? or |,", text)
    elif any(map(is_beside_or, found)):
        candidates = text.split(" or ")
    else:
        return False
    return not all(any(_statements(candidate, entry) for entry in entries) for candidate in candidates)
