"""What the page shows when the reader selects an object in a figure: `kubesim why` and the manifest, at that stop."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write, recorded
from kubesim.presentation.stops.storyboard import Stop
from kubesim.why import RecordingHistory, why

REASONS_MAX = 3
ROWS_READ_MAX = 2_000_000  # Each stop reads the recording again. Beyond this, the page shows only manifests.
SAME_INSTANT_SECONDS = 1e-6


def explain_stops(rows: Sequence[Object], stops: Sequence[Stop], changes: Sequence[Object]) -> list[Object]:
    """Returns, for each stop and each object in its figure, the reasons and the index of its latest change."""
    resources: dict[str, Resource] = {}
    for moment in recorded(rows):
        if isinstance(moment, Write):
            resources[moment.change.kind] = moment.change.resource
    indices: dict[str, list[int]] = {}
    for index, change in enumerate(changes):
        indices.setdefault(name_of(change["kind"], change["name"], change.get("namespace", "")), []).append(index)
    explains = len(rows) * len(stops) <= ROWS_READ_MAX
    explained = []
    for stop in stops:
        past = RecordingHistory((row for row in rows if is_before(row, stop)), stop.seconds) if explains else None
        objects: Object = {}
        for key in dict.fromkeys(texts_in(msgspec.to_builtins(stop.frames[-1].state))):
            earlier = [index for index in indices.get(key, ()) if is_before(changes[index], stop)]
            if not earlier:
                continue
            kind, _, name = key.partition(" ")
            answer = why(past, resources[kind], name) if past else None
            reasons = [answer.headline, *answer.summary.reasons[:REASONS_MAX]] if answer else []
            objects[key] = {"change": earlier[-1], "why": reasons}
        explained.append(objects)
    return explained


def is_before(row: Object, stop: Stop) -> bool:
    """Whether a row of the recording, or a change of the page, has happened at a stop."""
    if row.get("initial") or abs(row["t"] - stop.seconds) > SAME_INSTANT_SECONDS:
        return bool(row.get("initial") or row["t"] < stop.seconds)
    return bool(row.get("rev", row.get("decision", row).get("after", 0)) <= stop.revision)


def texts_in(data: Any) -> Iterator[str]:
    """Yields every string in JSON data."""
    if isinstance(data, str):
        yield data
    elif isinstance(data, dict | list | tuple):
        for each in data.values() if isinstance(data, dict) else data:
            yield from texts_in(each)
