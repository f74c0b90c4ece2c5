"""The data that a page needs to show a recorded run: the narration, and every change to every object.

A change is stored as a JSON merge patch (RFC 7386) against the previous revision, so a node's image list appears once
rather than with every heartbeat. Changes and lines also carry their updates to the view model (`history.picture`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from heapq import merge
from typing import Any

from kubesim.api.manifest import without
from kubesim.api.stored import Object
from kubesim.history.narration.events import TYPE_OF_STYLE, What
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.picture import PictureBuilder, show
from kubesim.history.recording.moments import Write, recorded

LEFT_OUT = ("Event",)  # The narration already covers Events.
OLD_FAULT = re.compile(r"(?P<verb>\S+) (?P<target>\S+)(?: [↔→] (?P<peer>\S+))?")
Key = tuple[str, str, str]  # Kind, namespace and name.


def data_of(rows: Iterable[Object]) -> Object:
    """Builds a page's data from a recording. One without narration, such as a real cluster's, is narrated here."""
    rows = list(rows)
    meta: Object = next((row["meta"] for row in rows if "meta" in row), {})
    moments = recorded(rows)
    scenario = meta.get("scenario") or {}
    told = list(add_line_types(row["line"] for row in rows if "line" in row)) or [
        line.as_row() for line in narrate_moments(moments)
    ]
    written = (each for each in moments if isinstance(each, Write) and each.change.kind not in LEFT_OUT)
    painter = PictureBuilder()
    known = dict[Key, Object]()
    shown = dict[str, Object]()
    lines = []
    changes = []
    both: Iterable[Write | Object] = merge(written, told, key=place_of)
    for each in both:
        if isinstance(each, Write):
            changes.append(change_of(each, known) | painter.change(each.change))
            if each.change.initial:
                show(shown, changes[-1].pop("shows", {}))
        else:
            lines.append(painter.line(each))
    return {
        "name": scenario.get("name", ""),
        "title": scenario.get("about", ""),
        "seed": meta.get("seed", -1),
        "end": max((row["t"] for row in rows), default=0.0),
        "shown": shown,
        "lines": lines,
        "changes": changes,
    }


def place_of(each: Write | Object) -> tuple[float, int]:
    """The sort key of changes and lines.

    Within one instant, a fault precedes the changes and a deadline follows them.
    """
    if isinstance(each, Write):
        return round(each.time_ns / 1e9, 6), 0 if each.change.initial else 2
    return round(each.get("seconds", 0), 6), 3 if each.get("revisions") or each.get("due") else 1


def add_line_types(lines: Iterable[Object]) -> Iterator[Object]:
    """Adds the fields that the picture needs to lines from older recordings.

    Only this function parses a line's text.
    """
    nodes: list[str] = []  # The nodes of the previous line.
    due = What.LOSS_DUE  # The type of a deadline that follows that line.
    for line in lines:
        actor = line.get("actor", "")
        found = {"type": TYPE_OF_STYLE.get(line["style"], "")}
        if "type" in line:
            yield line
        elif line.get("due"):
            yield line | {"type": due, "nodes": nodes}
        elif actor.startswith("kubelet/") and not line.get("revisions"):
            nodes = [actor.removeprefix("kubelet/")]
            due = What.LOSS_DUE
            yield line | {"type": What.HEARTBEAT_RESUMED if line["style"] == "fault" else What.HEARTBEAT_MISSED}
        elif actor == "fault" and (fault := OLD_FAULT.match(line["text"])):
            yield line | found | fault.groupdict("")
        else:
            nodes = [each.removeprefix("Node ") for each in line.get("objects", ())]
            due = What.EVICTION_DUE
            yield line | found


def change_of(written: Write, known: dict[Key, Object]) -> Object:
    """Builds the row for a change, and updates `known`, which holds the latest state of each object."""
    change = written.change
    key = kind, namespace, name = change.kind, change.new.namespace, change.new.name
    row: Object = {"rev": change.revision, "by": written.origin.by, "verb": change.verb, "initial": change.initial}
    row |= {"kind": kind, "namespace": namespace, "name": name}
    row = {field: value for field, value in row.items() if value} | {"t": 0 if change.initial else change.time_ns / 1e9}
    old = known.pop(key, {})
    if change.verb != "DELETED":
        known[key] = change.object | {"metadata": without(change.object["metadata"], ("managedFields",))}
        row["patch"] = merge_patch(old, known[key])
    return row


def merge_patch(old: Object, new: Object) -> Object:
    """Computes the merge patch from `old` to `new`. A null field counts as absent, as it does in a merge patch."""
    patch: Object = {name: None for name, value in old.items() if value is not None and new.get(name) is None}
    for name, value in new.items():
        before: Any = old.get(name)
        if value is None or value == before:
            continue
        is_object = isinstance(value, dict) and isinstance(before, dict)
        patch[name] = merge_patch(before, value) if is_object else value
    return patch
