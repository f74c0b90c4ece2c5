"""What the panel of a recording shows about an object: `kubesim why` at each stop, and its Events."""

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from kubesim.api.manifest import without
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.history.event_summary import event_in_short, regarding
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write, recorded
from kubesim.history.recording.scope import APPENDIX
from kubesim.presentation.stops.storyboard import Stop
from kubesim.why import RecordingHistory, why

REASONS_MAX = 3
ROWS_READ_MAX = 2_000_000  # Each stop reads the recording again. Beyond this, the page shows only the log.
SAME_INSTANT_SECONDS = 1e-6


def explain_stops(rows: Sequence[Object], stops: Sequence[Stop]) -> list[Object]:
    """Returns, for each stop and each object in its figure, the headline and the reasons."""
    if len(rows) * len(stops) > ROWS_READ_MAX:
        return []
    resources: dict[str, Resource] = {}
    for moment in recorded(rows):
        if isinstance(moment, Write):
            resources[f"{moment.change.kind} {moment.change.new.key}"] = moment.change.resource
    explained = []
    for stop in stops:
        past = RecordingHistory(rows_known_at(rows, stop), stop.seconds)
        objects: Object = {}
        for key in dict.fromkeys(texts_in(msgspec.to_builtins(stop.frames[-1].state))):
            if key in resources and (answer := why(past, resources[key], key.partition(" ")[2])):
                summary = answer.summary
                objects[key] = [summary.headline, *summary.reasons[:REASONS_MAX]]
        explained.append(objects)
    return explained


def events_by_object(rows: Sequence[Object]) -> dict[str, list[Object]]:
    """Returns every write of an Event, by the key of its object. The writes of one Event have the same `id`."""
    events: dict[str, list[Object]] = {}
    ids: dict[str, int] = {}
    for moment in recorded(rows):
        if not isinstance(moment, Write) or moment.change.kind != "Event" or moment.change.verb == "DELETED":
            continue
        change = moment.change
        kind, namespace, name = regarding(change.object)
        event = without(event_in_short(change.object), ("date",))
        event |= {"id": ids.setdefault(change.new.key, len(ids)), "t": change.time_ns / 1e9, "rev": change.revision}
        events.setdefault(name_of(kind, name, namespace), []).append(event)
    return events


def rows_known_at(rows: Sequence[Object], stop: Stop) -> Iterator[Object]:
    """Yields the rows before a stop, and the appendix, whose later instants `RecordingHistory` ignores itself.

    It omits a decision whose first write follows in the same instant, because `why` would report a failed attempt.
    """
    later = stop.seconds + SAME_INSTANT_SECONDS
    writes = [row for row in rows if "decided" in row and row["t"] <= later]
    pending = {row["decided"] for row in writes} - {row["decided"] for row in writes if is_before(row, stop)}
    for row in rows:
        if APPENDIX in row:
            yield row | {APPENDIX: [each for each in row[APPENDIX] if each["t"] > later or is_before(each, stop)]}
        elif is_before(row, stop) and row.get("decision", {}).get("n") not in pending:
            yield row


def is_before(row: Object, stop: Stop) -> bool:
    """Whether a row of the recording has happened at a stop."""
    if row.get("initial") or abs(row["t"] - stop.seconds) > SAME_INSTANT_SECONDS:
        return bool(row.get("initial") or row["t"] < stop.seconds)
    return bool(row.get("rev", row.get("decision", row).get("after", 0)) <= stop.etcd_revision)


def texts_in(data: Any) -> Iterator[str]:
    """Yields every string in JSON data."""
    if isinstance(data, str):
        yield data
    elif isinstance(data, dict | list | tuple):
        for each in data.values() if isinstance(data, dict) else data:
            yield from texts_in(each)
