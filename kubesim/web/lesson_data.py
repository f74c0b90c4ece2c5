"""The stops of a recording as the page needs them: with rendered Markdown, and the frames of their figures."""

import re
from collections.abc import Sequence

import msgspec

from kubesim.api.stored import Object
from kubesim.history.moment_order import line_of
from kubesim.presentation.stops.commentary import place_commentary
from kubesim.presentation.stops.storyboard import Stop
from kubesim.web.explanations import events_by_object, explain_stops
from kubesim.web.markdown import render_inline, render_line, render_question

# A line must not break inside "5 min 46 s" or "Pod B".
JOINING_SPACE = re.compile(r"(?<=\d) (?=(?:ms|s|min|h)\b)|(?<=\d min) (?=\d+ s\b)|(?<=\bPod) (?=[A-Z]\d*\b)")


def lesson_data(rows: Sequence[Object], stops: Sequence[Stop]) -> Object:
    """Returns the stops of a recording, and the explanations of their objects."""
    stop_rows = list(map(stop_row, stops))
    last = next((row.get("stop") for row in reversed(rows) if "end" in row), None)
    if stop_rows and isinstance(last, dict) and "tables" in last:
        stop_rows[-1]["tables"] = last["tables"]
    return {
        "stops": stop_rows,
        "explanations": explain_stops(rows, stops),
        "events": events_by_object(rows),
    }


def with_commentary(rows: Sequence[Object], stops: Sequence[Stop], lines: Sequence[Object]) -> list[Object]:
    """Inserts the written stops into the lines of the page's log. They change no view."""
    result = list(lines)
    for index, line in place_commentary(rows, stops, list(map(line_of, lines))):
        turn = result[index - 1]["turn"] if index else 0
        result.insert(index, render_line(line.as_row()) | {"turn": turn, "isStop": True})
    return result


def stop_row(stop: Stop) -> Object:
    """Returns the data of one stop; see `Stop` in page/figures/types.js."""
    words = stop.words
    is_asked = bool(stop.turns) or "decide" not in (words.ask or {})
    return {
        "seconds": stop.seconds,
        "revision": stop.revision,
        "title": words.title,
        "say": render_inline(JOINING_SPACE.sub("\N{NO-BREAK SPACE}", words.say)),
        "note": render_inline(words.note),
        "ask": render_question(words.ask) if words.ask and is_asked else None,
        "turns": msgspec.to_builtins(stop.turns),
        "command": stop.command,
        "output": list(stop.output),
        "figure": stop.figure,
        "subject": ",".join(stop.shown),  # For the figure of a live cluster.
        "namesPods": bool(stop.output),
        "highlighted": list(stop.highlighted),
        "description": stop.description,
        "frames": msgspec.to_builtins(stop.frames),
    }
