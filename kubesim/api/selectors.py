"""Label selectors.

There are three notations: query text (`app=web,tier in (a,b),!legacy`), a metav1.LabelSelector (`matchLabels`,
`matchExpressions`), and the plain map of a Service or ReplicationController. Node affinity adds Gt and Lt. A selector
without requirements selects everything; an absent selector is NOTHING and selects nothing. Field selectors are in
`kubesim.api.selection`.

Upstream: k8s.io/apimachinery/pkg/labels/selector.go.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kubesim.api.go_text import go_quote, parse_int64
from kubesim.api.validation.metadata import label_value, qualified_name
from kubesim.api.views.core_affinity import NodeSelectorRequirement
from kubesim.api.views.meta import LabelSelector, LabelSelectorRequirement

# The requirements of a label selector, and their text form.
#
# `app=web,tier in (a,b),release notin (old),!legacy,size>3`
#
# Upstream: Requirement and Parser in k8s.io/apimachinery/pkg/labels/selector.go.

_TOKEN = re.compile(r"\s*(?:(==|!=|[=!<>(),])|([^\s=!<>(),]+))", re.ASCII)
_GO_SELECTOR = re.compile(r"(?<=\w)\((?:nil|&LabelSelector\{[^()]*\})\)")
_SPECIAL = "=!<>(),"
EQUALS = "="
NOT_EQUALS = "!="
IN = "In"
NOT_IN = "NotIn"
EXISTS = "Exists"
DOES_NOT_EXIST = "DoesNotExist"
GREATER = "Gt"
LESS = "Lt"
_WORD_OPERATORS = {
    "in": IN, "notin": NOT_IN, "=": EQUALS, "==": EQUALS, "!=": NOT_EQUALS, ">": GREATER, "<": LESS,
}  # fmt: skip


def parse_requirements(text: str, *, validates_labels: bool = False) -> list[Requirement]:
    """Parses a selector into its requirements. Raises ValueError if it is invalid."""
    return _Parser(text, validates_labels).requirements() if text.strip() else []


class _Parser:
    """Parses one selector, token by token."""

    def __init__(self, text: str, validates_labels: bool) -> None:
        self.validates_labels = validates_labels
        self.tokens: list[str] = []
        at = 0
        while match := _TOKEN.match(text, at):
            self.tokens.append(match[1] or match[2])
            at = match.end()
        self.at = 0

    def requirements(self) -> list[Requirement]:
        if not self.at_word() and self.peek() != "!":
            raise self.unexpected("!, identifier, or 'end of string'")
        found = []
        while True:
            try:
                found.append(self.requirement())
            except ValueError as error:
                raise ValueError(f"unable to parse requirement: {error}") from None
            if not self.peek():
                return found
            if self.peek() != ",":
                raise self.unexpected("',' or 'end of string'")
            self.take()
            if not self.at_word() and self.peek() != "!":
                raise self.unexpected("identifier after ','")

    def requirement(self) -> Requirement:
        absent = self.peek() == "!"
        if absent:
            self.take()
        key = self.word("identifier")
        if self.validates_labels and (problems := qualified_name(key)):
            raise ValueError(_invalid_value("<nil>", key, problems))
        if absent or self.peek() in ("", ","):
            return Requirement(key, DOES_NOT_EXIST if absent else EXISTS)
        token = self.peek()
        if token not in _WORD_OPERATORS:
            raise self.unexpected("in, notin, =, ==, !=, gt, lt")
        self.take()
        operator = _WORD_OPERATORS[token]
        if operator in (IN, NOT_IN):
            values = self.set_of_values()
        else:
            values = ("" if self.peek() in ("", ",") else self.word("identifier"),)
        self.validate_values(key, operator, values)
        return Requirement(key, operator, values)

    def validate_values(self, key: str, operator: str, values: tuple[str, ...]) -> None:
        errors = []
        if operator in (GREATER, LESS) and whole_number(values[0]) is None:
            words = "for 'Gt', 'Lt' operators, the value must be an integer"
            errors.append(_invalid_value("values[0]", values[0], [words]))
        for index, value in enumerate(values):
            if self.validates_labels and (problems := label_value(value)):
                errors.append(_invalid_value(f"values[{index}][{key}]", value, problems))
        if errors:
            raise ValueError(errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]")

    def set_of_values(self) -> tuple[str, ...]:
        """Parses the values in parentheses. A missing value before, between or after commas is the empty string."""
        if (found := self.take()) != "(":
            raise ValueError(f"found '{found}' expected: '('")
        if not self.at_word() and self.peek() not in (",", ")"):
            raise self.unexpected("',', ')' or identifier")
        values = {""} if self.peek() in (",", ")") else set()
        while self.peek() != ")":
            if self.peek() != ",":
                values.add(self.word("',', or identifier"))
                if self.peek() not in (",", ")"):
                    raise self.unexpected("',' or ')'")
                continue
            self.take()
            if self.peek() in (",", ")"):
                values.add("")
        self.take()
        return tuple(sorted(values))

    def word(self, expected: str) -> str:
        if not self.at_word():
            raise self.unexpected(expected)
        return self.take()

    def at_word(self) -> bool:
        token = self.peek()
        return bool(token) and token[0] not in _SPECIAL

    def unexpected(self, expected: str) -> ValueError:
        return ValueError(f"found '{self.peek()}', expected: {expected}")

    def peek(self) -> str:
        return self.tokens[self.at] if self.at < len(self.tokens) else ""

    def take(self) -> str:
        token = self.peek()
        self.at += 1
        return token


def _invalid_value(path: str, text: str, problems: Iterable[str]) -> str:
    return f"{path}: Invalid value: {go_quote(text)}: {'; '.join(problems)}"


class Requirement(NamedTuple):
    """One condition on one label. `operator` is one of the constants above."""

    key: str
    operator: str
    values: tuple[str, ...] = ()

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Whether the labels meet it. An absent label meets only NotIn, != and DoesNotExist."""
        found = labels.get(self.key)
        if self.operator in (EQUALS, IN):
            return found is not None and found in self.values
        if self.operator in (NOT_EQUALS, NOT_IN):
            return found is None or found not in self.values
        if self.operator == EXISTS:
            return found is not None
        if self.operator == DOES_NOT_EXIST:
            return found is None
        return self._compares(found)

    def _compares(self, found: str | None) -> bool:
        left = whole_number(found)
        right = whole_number(self.values[0] if len(self.values) == 1 else None)
        if left is None or right is None:
            return False
        return left > right if self.operator == GREATER else left < right

    def __str__(self) -> str:
        if self.operator == EXISTS:
            return self.key
        if self.operator == DOES_NOT_EXIST:
            return f"!{self.key}"
        if self.operator in (EQUALS, NOT_EQUALS):
            return f"{self.key}{self.operator}{self.values[0]}"
        if self.operator in (IN, NOT_IN):
            return f"{self.key} {self.operator.lower()} ({','.join(sorted(self.values))})"
        return f"{self.key}{'>' if self.operator == GREATER else '<'}{self.values[0]}"


def whole_number(text: str | None) -> int | None:
    """The text as an integer, if it is one. Labels are only compared as integers."""
    try:
        return parse_int64(text or "")
    except ValueError:
        return None


__all__ = [
    "EVERYTHING",
    "NOTHING",
    "Requirement",
    "Selector",
    "equality_selector",
    "expression_selector",
    "label_selector",
    "parse_label_selector",
    "text_in_go",
]

_OPERATORS = frozenset((IN, NOT_IN, EXISTS, DOES_NOT_EXIST, GREATER, LESS))

Expression = LabelSelectorRequirement | NodeSelectorRequirement | Mapping[str, Any]


class Selector:
    """Requirements that must all be met. Immutable, compared and hashed by its canonical text."""

    __slots__ = ("_equal", "_others", "_text", "nothing", "requirements")

    def __init__(self, requirements: Iterable[Requirement] = (), *, nothing: bool = False) -> None:
        self.requirements = tuple(sorted(requirements))
        self.nothing = nothing
        # Nearly all selectors are equalities only: those are compared without a call.
        self._equal = tuple((r.key, r.values[0]) for r in self.requirements if r.operator == EQUALS)
        self._others = tuple(r for r in self.requirements if r.operator != EQUALS)
        self._text = ",".join(map(str, self.requirements))

    @property
    def empty(self) -> bool:
        """Whether the selector matches everything."""
        return not self.requirements and not self.nothing

    def matches(self, labels: Mapping[str, str] | None) -> bool:
        """Whether an object with these labels is selected."""
        if self.nothing:
            return False
        labels = labels or {}
        for key, wanted in self._equal:
            if labels.get(key) != wanted:
                return False
        return not self._others or all(requirement.matches(labels) for requirement in self._others)

    def exact_value(self, key: str) -> str | None:
        """The only value that the label `key` can have in an object that matches, if there is one."""
        for requirement in self.requirements:
            if requirement.key == key and requirement.operator in (EQUALS, IN) and len(requirement.values) == 1:
                return requirement.values[0]
        return None

    def __str__(self) -> str:
        return self._text

    def __repr__(self) -> str:
        return "<Selector of nothing>" if self.nothing else f"<Selector {self._text!r}>"

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Selector):
            return NotImplemented
        return self.requirements == other.requirements and self.nothing == other.nothing

    def __hash__(self) -> int:
        return hash((self._text, self.nothing))


EVERYTHING = Selector()
NOTHING = Selector(nothing=True)


def label_selector(selector: LabelSelector | Mapping[str, Any] | None) -> Selector:
    """Builds a selector from a metav1.LabelSelector (a view or a dict).

    None selects nothing, and an empty one everything. Raises ValueError for an invalid operator or number of values.
    """
    if selector is None:
        return NOTHING
    labels: Mapping[str, str]
    expressions: Iterable[Expression]
    if isinstance(selector, LabelSelector):
        labels = selector.match_labels
        expressions = selector.match_expressions
    else:
        labels = selector.get("matchLabels") or {}
        expressions = selector.get("matchExpressions") or ()
    return Selector([*_equalities(labels), *map(_requirement, expressions)])


def equality_selector(labels: Mapping[str, str] | None) -> Selector:
    """Builds a selector from a plain map, as in Services and ReplicationControllers. An empty map selects all."""
    return Selector(_equalities(labels or {}))


def expression_selector(expressions: Iterable[Expression]) -> Selector:
    """Builds a selector from `matchExpressions` alone, including those of node affinity (with Gt and Lt)."""
    return Selector(map(_requirement, expressions))


def _equalities(labels: Mapping[str, str]) -> list[Requirement]:
    return [Requirement(key, EQUALS, (wanted,)) for key, wanted in labels.items()]


def _requirement(expression: Expression) -> Requirement:
    """A requirement from an entry of matchExpressions."""
    if isinstance(expression, Mapping):
        key = expression.get("key", "")
        operator = expression.get("operator", "")
        values = tuple(expression.get("values") or ())
    else:
        key = expression.key
        operator = expression.operator
        values = expression.values
    if operator not in _OPERATORS:
        raise ValueError(f'"{operator}" is not a valid label selector operator')
    if operator in (IN, NOT_IN) and not values:
        raise ValueError("for 'in', 'notin' operators, values set can't be empty")
    if operator in (EXISTS, DOES_NOT_EXIST) and values:
        raise ValueError("values set must be empty for exists and does not exist")
    if operator in (GREATER, LESS) and len(values) != 1:
        raise ValueError("for 'Gt', 'Lt' operators, exactly one value is required")
    return Requirement(key, operator, values)


def parse_label_selector(text: str, *, validates_labels: bool = False) -> Selector:
    """Parses the selector of a query or of `kubectl -l`. Raises ValueError if it is invalid.

    Without `validates_labels`, a key or value that no label can have is accepted, as in scenario files.
    """
    return Selector(parse_requirements(text, validates_labels=validates_labels)) if text else EVERYTHING


def without_go_selectors(text: str) -> str:
    """Removes the selectors that Go prints after a metric's name: `queue(nil)` becomes `queue`."""
    return _GO_SELECTOR.sub("", text)


def text_in_go(selector: LabelSelector | None) -> str:
    """A metav1.LabelSelector as Go prints it in messages."""
    if selector is None:
        return "nil"
    labels = "".join(f"{name}: {value}," for name, value in sorted(selector.match_labels.items()))
    expressions = "".join(
        f"LabelSelectorRequirement{{Key:{each.key},Operator:{each.operator},Values:[{' '.join(each.values)}],}},"
        for each in selector.match_expressions
    )
    wrapped = f"map[string]string{{{labels}}}"
    return f"&LabelSelector{{MatchLabels:{wrapped},MatchExpressions:[]LabelSelectorRequirement{{{expressions}}},}}"
