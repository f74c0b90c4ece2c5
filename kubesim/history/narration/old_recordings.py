"""Completes the narration of recordings from older releases and from real clusters."""

import re
from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter

from kubesim.api.stored import Object
from kubesim.flags.history import recorded_flags
from kubesim.history.narration.events import REFUSED, TYPE_OF_STYLE, What
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording.moments import Row, recorded

OLD_REFUSED = "refused, as expected: "
OLD_FAULT = re.compile(r"(?P<verb>\S+) (?P<target>\S+)(?: [↔→] (?P<peer>\S+))?")


def with_typed_lines(rows: Sequence[Row]) -> list[Row]:
    """Returns the rows of a recording with a type in every line. A recording without lines is narrated first."""
    if not any("line" in row for row in rows):
        return _narrated(rows)
    lines = add_line_types(row["line"] for row in rows if "line" in row)
    return [{**row, "line": next(lines)} if "line" in row else row for row in rows]


def _narrated(rows: Sequence[Row]) -> list[Row]:
    """Inserts the lines of each step directly after it, and all other lines after the rows of their time."""
    result: list[Row] = []
    for row in rows:
        result.append(row)
        if "step" in row:
            about = {name: row[name] for name in ("t", "after") if name in row}
            result += [about | {"line": line.as_row()} for line in narrate_moments(recorded([row]))]
    others = narrate_moments(recorded(row for row in rows if "step" not in row), flag_changes=recorded_flags(rows))
    result += [{"t": line.seconds + line.lasted, "line": line.as_row()} for line in others]
    return sorted(result, key=itemgetter("t"))


def _with_current_wording(line: Object) -> Object:
    text = line.get("text", "")
    return line | {"text": REFUSED + text.removeprefix(OLD_REFUSED)} if text.startswith(OLD_REFUSED) else line


def add_line_types(lines: Iterable[Object]) -> Iterator[Object]:
    """Adds the fields that the picture needs to lines from older recordings.

    Only this module parses a line's text.
    """
    nodes: list[str] = []  # The nodes of the previous line.
    due = What.LOSS_DUE  # The type of a deadline that follows that line.
    for line in map(_with_current_wording, lines):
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
