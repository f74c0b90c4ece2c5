"""Kubernetes' JSONPath: `kubectl -o jsonpath`, `--sort-by`, `wait --for`, and the columns of custom resources.

A template is text with actions in braces. An action is a sequence of steps, each of which maps a list of values to
another list.

Upstream: k8s.io/client-go/util/jsonpath. Map values are sorted by key here; upstream's order is random.
Left out: `*` and `..` do not split a string into bytes, the body of an empty `range` is not checked, and `end` must be
the first step of its action. Some syntax errors have other messages, and either quote can be escaped in any string.
"""

import operator
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from kubesim.api.go_text import GO_TYPES, go_text
from kubesim.api.work_limit import WorkLimit, WorkLimitError, size_of

TOKEN = r"""(?xs)
    (?P<skip>[ @$]) | (?P<descend>\.\.)(?P<below>\w(?:\\.|[^\s.,\[\]$@{}])*)? |
    \[\?\((?P<filter>(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^)"'])*)\)(?:\]|(?P<unclosed>)) |
    \[(?!\?\()(?P<array>[^\]\n]*)\] |
    (?P<text>"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*') | \.(?P<field>(?:\\.|[^\s.,\[\]$@{}])*) |
    (?P<number>[-+\d][\d.]*) | (?P<word>\w[^\s.,\[\]$@{}]*)
"""
UNFINISHED = {"[?(": "unterminated filter", "[": "unterminated array", '"': "unterminated quoted string",
              "'": "unterminated quoted string", "\n": "unclosed action", "\r": "unclosed action"}  # fmt: skip
COMPARE = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
           ">=": operator.ge}  # fmt: skip
ESCAPE = re.compile(rb"""\\([abfnrtv\\'"]|x[0-9a-fA-F]{2}|[0-3][0-7]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})?""")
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
        if found["unclosed"] is not None:
            raise JsonPathError("unclosed array expect ]")
        if found["descend"] and steps and steps[-1].kind == "descend":
            raise JsonPathError("invalid multiple recursive descent")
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
        if kind == "number":
            return (Step("constant", float(word) if "." in word else int(word)),)
        if word in ("true", "false"):
            return (Step("constant", word == "true"),)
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
        elif kind == "slice":
            values = _slice_each(values, argument, work)
        elif kind == "filter":
            values = [item for value in values for item in _items(value) if _holds(item, is_strict, work, *argument)]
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
    children = [value[key] for key in sorted(value)] if isinstance(value, dict) else value
    if not isinstance(children, list) or not children:
        return []
    if kind == "all":
        return children
    return [value, *(each for child in children for each in _below(kind, None, child, work))]


def _items(value: Any) -> list[Any]:
    if not isinstance(value, list):
        raise JsonPathError(f"{go_text(value)} is not array or slice and cannot be filtered")
    return value


def _slice_each(values: list[Any], bounds: list[int | None], work: WorkLimit) -> list[Any]:
    found: list[Any] = []
    for value in values:
        if value is None:
            continue
        items = _slice(value, bounds)
        work.spend(1 + len(value) // VALUES_PER_STEP)
        if not items:  # As upstream, the first empty slice also skips all later lists.
            break
        found += items
    return found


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


def _holds(item: Any, is_strict: bool, work: WorkLimit, left: Action, sign: str, right: Action) -> bool:
    work.spend(1)
    if not sign:
        try:
            return bool(_walk(left, [item], False, work))
        except JsonPathError:  # Upstream ignores the error, and keeps the item.
            return True
    lefts = _walk(left, [item], is_strict, work)
    rights = _walk(right, [item], is_strict, work) if lefts else []
    if not rights:
        return False
    if len(lefts) > 1 or len(rights) > 1:
        raise JsonPathError("can only compare one element at a time")
    if sign not in COMPARE:
        raise JsonPathError(f"unrecognized filter operator {sign}")
    if not all(isinstance(side, str | int | float) for side in (*lefts, *rights)):
        raise JsonPathError("invalid type for comparison")
    if type(lefts[0]) is not type(rights[0]):
        raise JsonPathError("incompatible types for comparison")
    if isinstance(lefts[0], bool) and sign not in ("==", "!="):
        raise JsonPathError("invalid type for comparison")
    return bool(COMPARE[sign](lefts[0], rights[0]))


def unquoted(literal: str) -> str:
    """Unquotes a Go string literal. Raises ValueError for an escape sequence that is invalid in Go."""
    return ESCAPE.sub(_unescape, literal[1:-1].encode()).decode(errors="replace")


def _unescape(escape: re.Match[bytes]) -> bytes:
    r"""`\u` and `\U` give a character in UTF-8, and all other escapes give one byte."""
    if not escape[1]:
        raise ValueError("invalid syntax")
    return escape[0].decode("unicode_escape").encode("utf-8" if escape[1].startswith((b"u", b"U")) else "latin-1")
