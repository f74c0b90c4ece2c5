"""The stops of a recording as the page needs them: with rendered Markdown, and the frames of their figures."""

from __future__ import annotations

import re

import msgspec

from kubesim.api.stored import Object
from kubesim.history.stops.storyboard import Stop
from kubesim.history.web.markdown import render_inline, render_question

# A line must not break inside "5 min 46 s" or "Pod B".
JOINING_SPACE = re.compile(r"(?<=\d) (?=(?:ms|s|min|h)\b)|(?<=\d min) (?=\d+ s\b)|(?<=\bPod) (?=[A-Z]\d*\b)")


def stop_row(stop: Stop) -> Object:
    """Returns the data of one stop; see `Stop` in page/figure_types.js."""
    words = stop.words
    return {
        "seconds": stop.seconds,
        "revision": stop.revision,
        "title": words.title,
        "say": render_inline(JOINING_SPACE.sub("\N{NO-BREAK SPACE}", words.say)),
        "note": render_inline(words.note),
        "ask": words.ask and render_question(words.ask),
        "command": stop.command,
        "output": list(stop.output),
        "figure": stop.figure,
        "namesPods": bool(stop.output),
        "highlighted": list(stop.highlighted),
        "description": stop.description,
        "frames": msgspec.to_builtins(stop.frames),
    }
