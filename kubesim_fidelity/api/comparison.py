"""Compares two outcomes of an API request, and groups the differences of many cases by their cause."""

import re
from collections.abc import Iterable, Iterator
from enum import StrEnum
from typing import Any

import msgspec

from kubesim.api.differences import Path, by_index, by_key, find_differences
from kubesim_fidelity.api.recording import Case, Outcome

DETAIL_LENGTH_MAX = 170
ABSENT = "<absent>"
PRINTED_STRUCT = re.compile(r"value: (\{.*\}|\[.*\]|null): ")
GENERALIZATIONS = [
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        (r"(spec\.jobTemplate\.)?spec\.template\.(?=spec|metadata)", ""),
        ("initContainers", "containers"),
        (r'(Invalid|Unsupported|Duplicate) value: ("(\\.|[^"])*"|\{.*\}|\[.*?\]|[^:]*)', r"\1 value"),
        (r"k:\{.*?\}", "k"),
        (r"\[[^\] ]*\]", "[]"),
        (r'"(\\.|[^"])*"', '"…"'),
        (r"\d+", "N"),
    )
]


class Category(StrEnum):
    """What differs, from the most to the least serious. A case is counted in the first category that applies."""

    SERVER_ERROR = "500 only in kubesim"
    ACCEPTED = "accepted only by kubesim"
    REJECTED = "rejected only by kubesim"
    CODE = "status code"
    FIELDS = "invalid fields"
    MESSAGE = "message"
    OBJECT = "object"
    WARNINGS = "warnings"
    PRINTED_VALUE = "printed value"
    MANAGED_FIELDS = "managedFields"


class Difference(msgspec.Struct, frozen=True):
    """A case whose outcomes differ. In `details`, `-` marks text of the real server and `+` text of kubesim."""

    category: Category
    details: list[str]
    case: Case
    kubesim: Outcome


class Group(msgspec.Struct, frozen=True):
    """The cases that have one detail in common."""

    category: Category
    detail: str
    seeds: list[int]


def compare(case: Case, ours: Outcome) -> Difference | None:
    """Returns how kubesim's outcome differs from the recorded one, or None if they are identical."""
    found = next(_findings(case.real, ours), None)
    return None if found is None else Difference(*found, case, ours)


def group(differences: Iterable[Difference]) -> list[Group]:
    """Groups differences by category and detail, the most frequent first."""
    seeds: dict[tuple[Category, str], list[int]] = {}
    for difference in differences:
        for detail in difference.details:
            seeds.setdefault((difference.category, detail), []).append(difference.case.seed)
    return sorted((Group(*key, found) for key, found in seeds.items()), key=lambda each: -len(each.seeds))


def _findings(real: Outcome, ours: Outcome) -> Iterator[tuple[Category, list[str]]]:
    real_errors = _errors(real)
    our_errors = _errors(ours)
    if ours.code != real.code:
        if ours.code >= 500:
            yield Category.SERVER_ERROR, _one_sided(set(), our_errors)
        if ours.accepted != real.accepted:
            yield Category.ACCEPTED if ours.accepted else Category.REJECTED, _one_sided(real_errors, our_errors)
        yield Category.CODE, [f"{ours.code} instead of {real.code}: {_generalize(min(real_errors, default=''))}"]
    if {cause[0] for cause in real.causes} != {cause[0] for cause in ours.causes}:
        yield Category.FIELDS, _one_sided(real_errors, our_errors)
    if _heading(real) != _heading(ours) or _wording(real) != _wording(ours):
        yield Category.MESSAGE, _one_sided(real_errors, our_errors) or ["the text before the errors"]
    if real.object != ours.object:
        yield Category.OBJECT, _paths(real.object, ours.object)
    if real.warnings != ours.warnings:
        yield Category.WARNINGS, _one_sided(_warning_texts(real), _warning_texts(ours)) or ["a repeated warning"]
    if _messages(real) != _messages(ours):
        yield Category.PRINTED_VALUE, _one_sided(real_errors - our_errors, set())
    if real.owners != ours.owners:
        yield Category.MANAGED_FIELDS, _paths(real.owners, ours.owners)


def _errors(outcome: Outcome) -> set[str]:
    if outcome.accepted:
        return set()
    return {f"{field}: {message}" for field, _, message in outcome.causes} or {outcome.message}


def _heading(outcome: Outcome) -> str:
    return re.split(r"[:\n]", outcome.message)[0]


def _messages(outcome: Outcome) -> set[str]:
    """The error messages without their order, which depends on the iteration of Go's maps."""
    return {message for _, _, message in outcome.causes} or {outcome.message}


def _wording(outcome: Outcome) -> set[str]:
    """The error messages without the structs and diffs that they print."""
    return {PRINTED_STRUCT.sub("value: …: ", text.partition("\n")[0]) for text in _messages(outcome)}


def _warning_texts(outcome: Outcome) -> set[str]:
    return {header.partition('"')[2][:-1].replace('\\"', '"') for header in outcome.warnings}


def _one_sided(real: set[str], ours: set[str]) -> list[str]:
    missing = {f"- {_generalize(text)}" for text in real - ours}
    extra = {f"+ {_generalize(text)}" for text in ours - real}
    return sorted(missing | extra)


def _generalize(text: str) -> str:
    """Removes the values and indices of one case from a message or path."""
    text = text.partition("\n")[0]
    for pattern, replacement in GENERALIZATIONS:
        text = pattern.sub(replacement, text)
    return text[:DETAIL_LENGTH_MAX]


def _paths(real: Any, ours: Any) -> list[str]:
    found = find_differences(real, ours, lambda pair: by_key(pair, ABSENT) or by_index(pair))
    return sorted({_generalize(_without_indices(each.path)) for each in found})


def _without_indices(path: Path) -> str:
    return "".join("[]" if isinstance(part, int) else f".{part}" for part in path).removeprefix(".")
