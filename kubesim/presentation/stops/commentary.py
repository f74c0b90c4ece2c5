"""Turns written stops into narration lines, for the views that list every change and show no stops.

If a step with stops also has a `say` or a question, the whole scenario is narrated with its steps' texts instead.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from kubesim.api.stored import Object
from kubesim.history.narration.events import Line, What
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS
from kubesim.presentation.stops.storyboard import Stop

CODE_ESCAPE_OR_BOLD = re.compile(r"(`[^`]*`)|\\(\W|_)|\*\*")


def lines_of(stop: Stop) -> list[Line]:
    """Returns the sentences and the question of a written stop. Its title is their `headline`."""
    words = stop.commentary
    if words is None:
        return []
    text = _plain(f"{words.say} {words.note}")
    said = Line(stop.seconds, "", text, style="say", type=What.REMARK, headline=words.title)
    if words.ask is None or "decide" in words.ask:  # A line cannot wait for the decision that answers it.
        return [said]
    return [said, said._replace(text=_plain(words.ask["question"]), style="ask", ask=words.ask, type=What.QUESTION)]


def _plain(markdown: str) -> str:
    return CODE_ESCAPE_OR_BOLD.sub(r"\1\2", " ".join(markdown.split()))


def count_lines_before(stop: Stop, lines: Iterable[Line]) -> int:
    """Returns how many lines precede a stop. `lines` is the narration since the previous stop."""
    of_instant = [line.text for line in stop.lines if line.seconds >= stop.seconds - SAME_INSTANT_SECONDS]
    count = 0
    for number, line in enumerate(lines, 1):
        if line.seconds > stop.seconds + SAME_INSTANT_SECONDS:
            break
        has_begun = bool(line.revisions) and min(line.revisions) <= stop.revision
        if has_begun or line.seconds < stop.seconds - SAME_INSTANT_SECONDS:
            count = number
        elif line.text in of_instant:
            of_instant.remove(line.text)  # A step may repeat a command.
            count = number
    return count


def place_commentary(
    rows: Iterable[Object], stops: Iterable[Stop], lines: Sequence[Line]
) -> Iterator[tuple[int, Line]]:
    """Yields the lines for the stops of a recording, each with the index at which to insert it next into `lines`."""
    if _has_second_text(rows):
        return
    before = 0
    inserted = 0
    for stop in stops:
        before += count_lines_before(stop, lines[before:])
        for line in lines_of(stop):
            yield before + inserted, line
            inserted += 1


def _has_second_text(rows: Iterable[Object]) -> bool:
    """Whether the recording already has commentary in a step with stops."""
    has_stops = False
    for row in rows:
        if "step" in row:
            has_stops = bool(row.get("stops"))
        elif has_stops and "line" in row and row["line"].get("style") in ("say", "ask"):
            return True
    return False
