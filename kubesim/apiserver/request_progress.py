"""The progress of one request through the stages of the API server, and what each admission plugin changed.

A request has a `RequestProgress` only while a recording or a viewer needs it; see request_tracer.py.
Upstream has no counterpart; the closest are audit annotations.
"""

from collections.abc import Iterator
from enum import StrEnum
from itertools import islice
from typing import Any

from kubesim.api import json_codec
from kubesim.api.stored import Object

REQUEST = "api_request"  # The events of the trace records.
WATCHES = "api_watches"
CHANGES_MAX = 6
VALUE_LENGTH_MAX = 80


class Stage(StrEnum):
    """The stages of a request, in order. The values are stored in recordings."""

    AUTHENTICATION = "authentication"
    AUTHORIZATION = "authorization"
    DECODING = "decoding"
    MUTATING = "mutating"
    VALIDATION = "validation"
    VALIDATING = "validating"
    STORAGE = "storage"


class RequestProgress:
    """What has happened to an authorized request so far. With `redacts`, changes name fields but not their values."""

    def __init__(self, allowed_by: str, *, redacts: bool) -> None:
        self.allowed_by = allowed_by
        self.stage = Stage.DECODING  # An error that is raised now belongs to this stage.
        self.is_validated = False
        self.plugins: dict[Stage, dict[str, list[str]]] = {}  # The plugins that ran, each with what it did.
        self.changed_by: dict[str, None] = {}  # The plugins that changed the object, in order.
        self.notes: list[str] = []  # What the running plugin has reported about itself.
        self.writes: list[tuple[int, str, str]] = []  # The revision, `put` or `delete`, and the etcd key.
        self._redacts = redacts

    def plugin_ran(self, stage: Stage, plugin: str, before: Object, after: Object) -> None:
        """Notes that a plugin has run. If it runs again in a retry and does nothing, its earlier result is kept."""
        if not plugin:
            return
        changes = list(islice(describe_changes(before, after, redacts=self._redacts), CHANGES_MAX))
        changes.sort(key=lambda change: "[" in change.partition(" ")[0])  # Top-level fields first.
        if changes:
            self.changed_by[plugin] = None
        results = self.plugins.setdefault(stage, {})
        results[plugin] = [*self.notes, *changes] or results.get(plugin, [])
        self.notes = []


def describe_changes(old: Any, new: Any, path: str = "", *, redacts: bool) -> Iterator[str]:
    """Yields texts such as `spec.priority = 0` and `spec.volumes += data`."""
    if old is new or old == new:
        return
    if isinstance(new, dict) and isinstance(old or {}, dict):
        old = old or {}
        for key in dict.fromkeys((*new, *old)):
            yield from describe_changes(old.get(key), new.get(key), f"{path}.{key}" if path else key, redacts=redacts)
    elif new is None:
        yield f"{path} removed"
    elif redacts:
        yield f"{path} changed"
    elif isinstance(new, list) and isinstance(old or [], list):
        yield from _describe_list_changes(old or [], new, path)
    else:
        yield f"{path} = {_summarize(new)}"


def _describe_list_changes(old: list[Any], new: list[Any], path: str) -> Iterator[str]:
    if len(old) == len(new):
        for index, (before, after) in enumerate(zip(old, new, strict=True)):
            yield from describe_changes(before, after, f"{path}[{index}]", redacts=False)
    elif new[: len(old)] == old:
        yield f"{path} += {_summarize(new[len(old) :])}"
    else:
        yield f"{path} = [{_summarize(new)}]"


def _summarize(value: Any) -> str:
    if isinstance(value, list):
        text = ", ".join(map(_summarize, value))
    elif isinstance(value, dict):
        text = str(value.get("name") or value.get("key") or json_codec.dumps(value).decode())
    else:
        text = value if isinstance(value, str) else json_codec.dumps(value).decode()
    return text if len(text) <= VALUE_LENGTH_MAX else text[:VALUE_LENGTH_MAX] + "…"
