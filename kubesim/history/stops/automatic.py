"""Chooses the stops of a step whose author has written none."""

from __future__ import annotations

from collections.abc import Sequence

from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line
from kubesim.history.stops.selection import Cue, StopSpec
from kubesim.history.stops.sentences import escape_markdown


def automatic_stops(moments: Sequence[Moment]) -> list[Cue]:
    """Returns a cue for each remark, question and warning among the moments of a step."""
    cues = []
    for index, moment in enumerate(moments):
        line = moment.source
        if isinstance(line, Line) and line.style in ("say", "ask", "warning"):
            say = {"say": line.text, "ask": ""}.get(line.style, escape_markdown(f"{line.actor} {line.text}"))
            cues.append(Cue(StopSpec(say=say, ask=line.ask), index, moment.seconds))
    return cues
