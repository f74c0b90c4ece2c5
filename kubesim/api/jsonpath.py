"""Kubernetes' JSONPath: `kubectl -o jsonpath`, `--sort-by`, `wait --for`, and the columns of custom resources.

A template is text with actions in braces. An action is a sequence of steps, each of which maps a list of values to
another list.

Upstream: k8s.io/client-go/util/jsonpath. Map values are sorted by key here; upstream's order is random.
"""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from kubesim.api.go_text import GO_TYPES, go_text
from kubesim.api.work_limit import WorkLimit, WorkLimitError, size_of

TOKEN = r"""(?xs)
    (?P<skip>[ @$]) | (?P<descend>\.\.)(?P<below>\w(?:\\.|[^\s.,\[\]$@{}])*)? |
    \[\?\((?P<filter>(?:"(?:\\.|[^"\\])*"|'[^']*'|[^)"'])*)\)\] | \[(?!\?\()(?P<array>[^\]\n]*)\] |
    (?P<text>"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*') | \.(?P<field>(?:\\.|[^\s.,\[\]$@{}])*) |
    (?P<number>[-+\d][\d.]*) | (?P<word>\w[^\s.,\[\]$@{}]*)
"""
UNFINISHED = {"[?(": "unterminated filter", "[": "unterminated array", '"': "unterminated quoted string",
              "'": "unterminated quoted string", "\n": "unclosed action"}  # fmt: skip
COMPARE = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
           ">=": operator.ge}  # fmt: skip
TEXT_LENGTH_MAX = 16 << 10
VALUES_PER_STEP = 4  # Values are passed on or serialized in bulk, which is cheaper than a step of a Go template.


class JsonPathError(ValueError):
    """A template cannot be parsed or evaluated."""


class Step(NamedTuple):
    """One step of an action."""

    kind: str
    argument: Any = None


Action = tuple[Step, ...]
RANGE = Step("word", "range")
END = Step("word", "end")


def find(obj: Any, path: str) -> list[Any]:
    """All values that a path, with or without braces, selects; none if a field along the path is missing."""
    return next(results(parse(path if path.startswith("{") else f"{{{path}}}"), obj), [])


def results(actions: Sequence[Action], obj: Any, *, is_strict: bool = False) -> Iterator[list[Any]]:
    """The values of each text and action of a template. With `is_strict`, a missing field is an error."""
    work = WorkLimit(obj)
    try:
        for values in _results(actions, obj, is_strict, work):
            for value in values:
                work.spend(size_of(value) // VALUES_PER_STEP)  # The caller prints it.
            yield values
    except WorkLimitError as error:
        raise JsonPathError(str(error)) from None
    except RecursionError:
        raise JsonPathError("ranges are nested too deeply") from None


def _results(actions: Sequence[Action], obj: Any, is_strict: bool, work: WorkLimit) -> Iterator[list[Any]]:
    work.spend(1 + len(actions))
    at = 0
    while at < len(actions):
        action = actions[at]
        at = at + 1
        if action[:1] != (RANGE,):
            yield _walk(action, [obj], is_strict, work)
            continue
        begin = at
        depth = 1
        while at < len(actions) and depth:
            depth += (actions[at][:1] == (RANGE,)) - (actions[at][:1] == (END,))
            at += 1
        for item in _walk(action[1:], [obj], is_strict, work):
            yield from _results(actions[begin : at if depth else at - 1], item, is_strict, work)


@lru_cache(512)
def parse(template: str) -> tuple[Action, ...]:
    """Parses a template into actions. The text between actions also becomes an action."""
    if len(template) > TEXT_LENGTH_MAX:
        raise JsonPathError(f"kubesim reads templates of at most {TEXT_LENGTH_MAX} characters")
    actions: list[Action] = []
    while template:
        text, brace, template = template.partition("{")
        if text:
            actions.append((Step("text", text),))
        if brace:
            action, template = _action(template)
            actions.append(action)
    return tuple(actions)


def _action(text: str) -> tuple[Action, str]:
    """Parses the steps up to the closing brace, and returns them with the remaining text."""
    steps: list[Step] = []
    while not text.startswith("}"):
        found = re.match(TOKEN, text)
        if found is None:
            why = next((why for begin, why in UNFINISHED.items() if (text or "\n").startswith(begin)), "")
            raise JsonPathError(why or f"unrecognized character in action: U+{ord(text[0]):04X} '{text[0]}'")
        steps += [step for kind, word in found.groupdict().items() if word is not None for step in _steps(kind, word)]
        text = text[found.end() :]
    return tuple(steps), text[1:]


def _steps(kind: str, word: str) -> Action:
    if kind in ("field", "below"):
        return (Step("all") if word == "*" else Step("field", word.replace("\\", "")),)
    if kind == "array":
        return _array(word)
    if kind == "filter":
        found = re.fullmatch(r"([^!<>=]+)([!<>=]+)(.+)", word)
        left, sign, right = found.groups() if found else (word, "", "")
        return (Step(kind, (_action(left + "}")[0], sign, _action(right + "}")[0])),)
    try:
        if kind == "text":
            return (Step(kind, unquoted(word)),)
        if kind == "number" or word in ("true", "false"):
            return (Step("constant", json.loads(word.removeprefix("+"))),)
    except ValueError:
        words = f"unquote string {word} error invalid syntax" if kind == "text" else f"cannot parse number {word}"
        raise JsonPathError(words) from None
    return () if kind == "skip" else (Step(kind, word),)


def _array(word: str) -> Action:
    if "," in word:
        return (Step("union", [_array(part.strip()) for part in word.split(",")]),)
    if re.fullmatch(r"'[^']*'", word):
        return _action(f".{word[1:-1]}}}")[0]
    if word != "*" and not re.fullmatch(r"(-?\d{1,18})?(:(-?\d{1,18})?){0,2}", word):
        raise JsonPathError(f"invalid array index {word}")
    bounds = [int(part) if part else None for part in (":" if word == "*" else word or "0").split(":")]
    return (Step("slice", bounds),)


def _walk(action: Action, values: list[Any], is_strict: bool, work: WorkLimit) -> list[Any]:
    for kind, argument in action:
        work.spend(1 + len(values) // VALUES_PER_STEP)
        if kind == "field":
            before = values
            values = [each[argument] for each in values if isinstance(each, dict) and argument in each]
            if is_strict and before and not values:
                raise JsonPathError(f"{argument} is not found")
        elif kind == "text":
            values = [argument]
        elif kind == "union":
            values = [found for part in argument for found in _walk(part, values, is_strict, work)]
        elif kind == "word":
            raise JsonPathError(
                "not in range, nothing to end" if argument == "end" else f"unrecognized identifier {argument}"
            )
        else:
            values = [found for value in values for found in _below(kind, argument, value, work)]
    return values


def _below(kind: str, argument: Any, value: Any, work: WorkLimit) -> list[Any]:
    if isinstance(value, dict | list):
        work.spend(1 + len(value) // VALUES_PER_STEP)
    if kind == "constant":
        return [argument]
    if kind == "slice":
        return [] if value is None else _slice(value, argument)
    if kind == "filter":
        if not isinstance(value, list):
            raise JsonPathError(f"{go_text(value)} is not array or slice and cannot be filtered")
        return [item for item in value if _holds(item, work, *argument)]
    children = [value[key] for key in sorted(value)] if isinstance(value, dict) else value
    if not isinstance(children, list) or not children:
        return []
    if kind == "all":
        return children
    return [value, *(each for child in children for each in _below(kind, None, child, work))]


def _slice(value: Any, bounds: list[int | None]) -> list[Any]:
    if not isinstance(value, list):
        raise JsonPathError(f"{GO_TYPES[type(value)]} is not array or slice")
    first, last, stride = [*bounds, None, None][:3]
    start, end = (at + len(value) if at < 0 else at for at in (first or 0, len(value) if last is None else last))
    end = start + 1 if len(bounds) == 1 else end
    if start == end:
        return []
    if not 0 <= start < len(value) or not 0 <= end <= len(value):
        index = end - 1 if 0 <= start < len(value) else start
        raise JsonPathError(f"array index out of bounds: index {index}, length {len(value)}")
    if start > end:
        raise JsonPathError(f"starting index {start} is greater than ending index {end}")
    if stride is not None and stride <= 0:
        raise JsonPathError("step must be > 0")
    return value[start:end:stride]


def _holds(item: Any, work: WorkLimit, left: Action, sign: str, right: Action) -> bool:
    lefts, rights = (_walk(side, [item], False, work) for side in (left, right))
    if not (sign and lefts and rights):
        return bool(lefts) and not sign
    if len(lefts) > 1 or len(rights) > 1:
        raise JsonPathError("can only compare one element at a time")
    if sign not in COMPARE:
        raise JsonPathError(f"unrecognized filter operator {sign}")
    if not all(isinstance(side, str | int | float) for side in (*lefts, *rights)):
        raise JsonPathError("invalid type for comparison")
    if type(lefts[0]) is not type(rights[0]):
        raise JsonPathError("incompatible types for comparison")
    return bool(COMPARE[sign](lefts[0], rights[0]))


def unquoted(literal: str) -> str:
    """Unquotes a Go string literal. Raises ValueError for an escape sequence that is invalid in Go."""
    if re.search(r"""\\[^abfnrtvxuU0-7'"]""", literal.replace("\\\\", "")):
        raise ValueError("invalid syntax")
    return literal[1:-1].encode("latin-1", "backslashreplace").decode("unicode_escape")
