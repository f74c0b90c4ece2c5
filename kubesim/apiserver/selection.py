"""The objects that a list or watch selects, by namespace, label selector and field selector.

A field selector (`spec.nodeName=node-1,status.phase!=Running`) knows only = (or ==) and !=, and only the fields that a
kind declares (`Resource.selectable_fields`). Commas, equals signs and backslashes in a value are escaped with a
backslash.
Upstream: SelectionPredicate in k8s.io/apiserver/pkg/storage, k8s.io/apimachinery/pkg/fields/selector.go, and
ToSelectableFields of each registry strategy.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.api.resources import METADATA_FIELDS, Resource
from kubesim.api.selectors import Selector, parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import label_value, qualified_name
from kubesim.api.wire import Options
from kubesim.apiserver.watcher import Matches

FIELD_NAME, FIELD_NAMESPACE = METADATA_FIELDS
# The errors for other fields: of kinds that support some fields of their own, and of all others.
_OWN_REFUSAL = "field label not supported: {}"
_COMMON_REFUSAL = f'"{{}}" is not a known field selector: only "{FIELD_NAME}", "{FIELD_NAMESPACE}"'

# What a field reads as when it is absent and is not a string.
_ABSENT = {"spec.unschedulable": "false", "spec.hostNetwork": "false", "status.replicas": "0"}

FieldRequirement = tuple[str, str, str]


class Selection:
    """The parsed selectors of one request. `matches` is None when everything in the namespace is asked for."""

    def __init__(self, resource: Resource, namespace: str, options: Options, refusal: str = "") -> None:
        self.namespace = namespace if resource.namespaced else ""
        self._namespaced = resource.namespaced
        try:
            self.fields = parse_field_selector(options.field_selector)
            labels = parse_label_selector(options.label_selector)
            _check_labels(labels)
        except ValueError as error:
            raise BadRequestError(str(error)) from None
        if complaint := self.fields.unsupported(resource, refusal):
            raise BadRequestError(complaint)
        self.matches = _compile(labels, self.fields)
        self.index_key = self._index_key(resource)

    def _index_key(self, resource: Resource) -> tuple[str, str] | None:
        """The indexed field of which only one value is asked for, if there is one."""
        for path in resource.indexed_fields:
            value = self.fields.exact_value(path)
            if value is not None:
                return path, value
        return None

    def only_key(self) -> str | None:
        """The key of the only object that can match, if its name is selected, as by a kubelet that watches its Node."""
        name = self.fields.exact_value(FIELD_NAME)
        if name is None or not self._namespaced:
            return name
        namespace = self.namespace or self.fields.exact_value(FIELD_NAMESPACE)
        return f"{namespace}/{name}" if namespace else None

    def full_match(self) -> Matches | None:
        """As `matches`, but also checks the namespace, for watchers that are indexed by a field."""
        namespace, matches = self.namespace, self.matches
        if not namespace or self.index_key is None:
            return matches

        def match(obj: Object) -> bool:
            return obj["metadata"].get("namespace") == namespace and (matches is None or matches(obj))

        return match


def _check_labels(labels: Selector) -> None:
    """ValueError if a key or value could not be one of a label: the selector would never match."""
    for requirement in labels.requirements:
        where, text, problems = "<nil>", requirement.key, qualified_name(requirement.key)
        for index, value in enumerate(() if problems else requirement.values):
            if problems := label_value(value):
                where, text = f"values[{index}][{requirement.key}]", value
                break
        if problems:
            raise ValueError(f'unable to parse requirement: {where}: Invalid value: "{text}": {"; ".join(problems)}')


def _compile(labels: Selector, fields: FieldSelector) -> Matches | None:
    if labels.empty:
        return None if fields.empty else fields.matches
    if fields.empty:
        return lambda obj: labels.matches(obj["metadata"].get("labels"))
    return lambda obj: fields.matches(obj) and labels.matches(obj["metadata"].get("labels"))


class FieldSelector:
    """Requirements (path, `=` or `!=`, value) that must all be met; without any it selects everything."""

    __slots__ = ("_readers", "requirements")

    def __init__(self, requirements: tuple[FieldRequirement, ...] = ()) -> None:
        self.requirements = requirements
        self._readers = tuple((field_reader(path), op == "=", value) for path, op, value in requirements)

    @property
    def empty(self) -> bool:
        """Whether it selects everything."""
        return not self.requirements

    def matches(self, obj: dict[str, Any]) -> bool:
        """Whether the object is selected."""
        for read, equal, wanted in self._readers:  # noqa: SIM110 (a generator would cost more than the comparison)
            if (read(obj) == wanted) is not equal:
                return False
        return True

    def exact_value(self, path: str) -> str | None:
        """The only value that the field can have in an object that matches, if there is one."""
        for found, op, value in self.requirements:
            if found == path and op == "=":
                return value
        return None

    def unsupported(self, resource: Resource, refusal: str = "") -> str | None:
        """Upstream's error if the kind does not support one of the fields; `refusal` if the kind has its own."""
        special = bool(resource.selectable_fields) or resource.custom
        common = (FIELD_NAME,) if special and not resource.namespaced else METADATA_FIELDS
        for path, _, _ in self.requirements:
            if path not in common and path not in resource.selectable_fields:
                return (refusal or (_OWN_REFUSAL if special else _COMMON_REFUSAL)).format(path)
        return None

    def __str__(self) -> str:
        return ",".join(f"{path}{op}{_escape(value)}" for path, op, value in self.requirements)


@lru_cache(256)  # A watch asks for what its list did, and again whenever it ends.
def parse_field_selector(text: str) -> FieldSelector:
    """From the text of a query. ValueError if it does not parse."""
    return FieldSelector(tuple(_requirement(term, text) for term in _split(text) if term))


def field_reader(path: str) -> Callable[[dict[str, Any]], str]:
    """A function that reads a field of an object as a selector sees it: always a string."""
    if path == "source":
        return _event_source
    names = tuple(path.split("."))
    absent = _ABSENT.get(path, "")

    def read(obj: dict[str, Any]) -> str:
        value: Any = obj
        for name in names:
            value = value.get(name)
            if value is None:
                return absent
        if value is True or value is False:
            return "true" if value else "false"
        return str(value)

    return read


def _event_source(event: dict[str, Any]) -> str:
    """The component that reported an event, from the old or the new field."""
    return (event.get("source") or {}).get("component") or event.get("reportingComponent") or ""


def _split(text: str) -> list[str]:
    """The terms between commas that are not escaped."""
    return [term.strip() for term in re.findall(r"(?:\\.|[^\\,])+", text)]


def _requirement(term: str, text: str) -> FieldRequirement:
    match = re.fullmatch(r"((?:\\.|[^\\=!])*)(==|!=|=)(.*)", term, re.DOTALL)
    if match is None:
        raise ValueError(f"invalid selector: '{text}'; can't understand '{term}'")
    return match[1], "!=" if match[2] == "!=" else "=", _unescape(match[3])


def _escape(value: str) -> str:
    return re.sub(r"([\\,=])", r"\\\1", value)


def _unescape(value: str) -> str:
    if not re.search(r"[\\,=]", value):
        return value
    text, escaped = "", False
    for character in value:
        if escaped and character not in "\\,=":
            raise ValueError(f"invalid field selector: invalid escape sequence: \\{character}")
        if not escaped and character in ",=":  # Upstream prints the rune as a number.
            raise ValueError(f"invalid field selector: unescaped character in value: {ord(character)}")
        escaped = character == "\\" and not escaped
        text += "" if escaped else character
    if escaped:
        raise ValueError("invalid field selector: invalid escape sequence: \\")
    return text
