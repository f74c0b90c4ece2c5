"""The objects that a list or watch selects, by namespace, label selector and field selector.

A field selector (`spec.nodeName=node-1,status.phase!=Running`) supports only =, == and !=, and only the fields that the
kind declares (`Resource.selectable_fields`). Commas, equals signs and backslashes in a value are escaped with a
backslash.

Upstream: SelectionPredicate in k8s.io/apiserver/pkg/storage, k8s.io/apimachinery/pkg/fields/selector.go, and
ToSelectableFields of each registry strategy.
"""

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.api.go_text import go_quote
from kubesim.api.resources import METADATA_FIELDS, Resource
from kubesim.api.selectors import Selector, parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import Options

FIELD_NAME, FIELD_NAMESPACE = METADATA_FIELDS
# The errors for an unsupported field: the first for kinds with additional selectable fields, the second for the rest.
_UNSUPPORTED_LABEL = "field label not supported: {}"
_UNKNOWN_SELECTOR = f'{{quoted}} is not a known field selector: only "{FIELD_NAME}", "{FIELD_NAMESPACE}"'

# The value of an absent field that is not a string.
_ABSENT = {"spec.unschedulable": "false", "spec.hostNetwork": "false", "status.replicas": "0"}

FieldRequirement = tuple[str, str, str]
Matches = Callable[[Object], bool]


class SelectionPredicate:
    """The parsed selectors of one request. `matches` is None if there are no selectors."""

    def __init__(self, resource: Resource, namespace: str, options: Options, error_format: str = "") -> None:
        self.namespace = namespace if resource.namespaced else ""
        self._namespaced = resource.namespaced
        try:
            labels = parse_label_selector(options.label_selector, validates_labels=True)
            self.fields = parse_field_selector(options.field_selector, is_custom=resource.custom)
        except ValueError as error:
            raise BadRequestError(str(error)) from None
        if message := self.fields.unsupported(resource, error_format):
            raise BadRequestError(message)
        self.matches = _compile(labels, self.fields)
        self.index_key = self._index_key(resource)

    def _index_key(self, resource: Resource) -> tuple[str, str] | None:
        """Returns (path, value) if the selector requires an exact match on an indexed field."""
        for path in resource.indexed_fields:
            value = self.fields.exact_value(path)
            if value is not None:
                return path, value
        return None

    def matches_single(self) -> str | None:
        """Returns the only key that can match if the selector names one object, as a kubelet's does for its Node."""
        name = self.fields.exact_value(FIELD_NAME)
        if name is None or not self._namespaced:
            return name
        namespace = self.namespace or self.fields.exact_value(FIELD_NAMESPACE)
        return f"{namespace}/{name}" if namespace else None

    def matches_with_namespace(self) -> Matches | None:
        """Like `matches`, but also checks the namespace, which dispatching by an indexed field does not."""
        namespace = self.namespace
        matches = self.matches
        if not namespace or self.index_key is None:
            return matches

        def match(obj: Object) -> bool:
            return obj["metadata"].get("namespace") == namespace and (matches is None or matches(obj))

        return match


def _compile(labels: Selector, fields: FieldSelector) -> Matches | None:
    if labels.empty:
        return None if fields.empty else fields.matches
    if fields.empty:
        return lambda obj: labels.matches(obj["metadata"].get("labels"))
    return lambda obj: fields.matches(obj) and labels.matches(obj["metadata"].get("labels"))


class FieldSelector:
    """Requirements (path, `=` or `!=`, value) that must all be met; without any it selects everything."""

    __slots__ = ("_readers", "requirements")

    def __init__(self, requirements: tuple[FieldRequirement, ...] = (), *, is_custom: bool = False) -> None:
        self.requirements = requirements
        reader = _path_reader if is_custom else field_reader
        self._readers = tuple((reader(path), op == "=", value) for path, op, value in requirements)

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
        """Returns the value that the selector requires for a field, if any."""
        for found, op, value in self.requirements:
            if found == path and op == "=":
                return value
        return None

    def unsupported(self, resource: Resource, error_format: str = "") -> str | None:
        """Returns the error message if the kind does not support one of the fields. `error_format` overrides it."""
        special = bool(resource.selectable_fields) or resource.custom
        common = (FIELD_NAME,) if special and not resource.namespaced else METADATA_FIELDS
        for path, _, _ in self.requirements:
            if path not in common and path not in resource.selectable_fields:
                template = error_format or (_UNSUPPORTED_LABEL if special else _UNKNOWN_SELECTOR)
                return template.format(path, quoted=go_quote(path))
        return None

    def __str__(self) -> str:
        return ",".join(f"{path}{op}{_escape(value)}" for path, op, value in self.requirements)


@lru_cache(256)  # A client repeats its list's selector in every watch.
def parse_field_selector(text: str, *, is_custom: bool = False) -> FieldSelector:
    """Parses the `fieldSelector` query parameter. Raises ValueError if it is malformed."""
    terms = sorted(term for term in _split(text) if term not in ("=", "==", "!="))
    return FieldSelector(tuple(_parse_requirement(term, text) for term in terms), is_custom=is_custom)


def field_reader(path: str) -> Callable[[dict[str, Any]], str]:
    """Returns a function that reads a field of a built-in kind as a string, for comparison with a selector."""
    if path == "source":
        return _event_source
    if path == "status.successful":  # The selector of Jobs is not named after its field.
        return _path_reader("status.succeeded", "0")
    return _path_reader(path, _ABSENT.get(path, ""))


def _path_reader(path: str, absent: str = "") -> Callable[[dict[str, Any]], str]:
    names = tuple(path.split("."))

    def read(obj: dict[str, Any]) -> str:
        value: Any = obj
        for name in names:
            try:
                value = value.get(name)
            except AttributeError:  # A custom resource that was stored with an earlier schema.
                return absent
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
    """The terms between commas that are not escaped. Spaces are part of a term."""
    return re.findall(r"(?:\\.|[^,])+", text)


def _parse_requirement(term: str, text: str) -> FieldRequirement:
    match = re.fullmatch(r"(.*?)(==|!=|=)(.*)", term, re.DOTALL)
    if match is None:
        raise ValueError(f"invalid selector: '{text}'; can't understand '{term}'")
    return match[1], "!=" if match[2] == "!=" else "=", _unescape(match[3])


def _escape(value: str) -> str:
    return re.sub(r"([\\,=])", r"\\\1", value)


def _unescape(value: str) -> str:
    if not re.search(r"[\\,=]", value):
        return value
    text = ""
    escaped = False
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
