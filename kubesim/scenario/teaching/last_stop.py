"""The last stop of a run that has no verdict, as the last line of its recording has it."""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.presentation.stops.sentences import escape_outside_code
from kubesim.sim.doubts import SHOWN_MAX, Doubt


def no_verdict_stop(doubts: Sequence[Doubt]) -> Object:
    """The stop of a scenario that would pass."""
    say = "This run has **no verdict**. It would pass, but kubesim lacks the evidence for that."
    return {"title": "No verdict", "say": say, "note": describe_doubts(doubts)}


def describe_doubts(doubts: Sequence[Doubt]) -> str:
    """Markdown with a line for each doubt."""
    lines = [escape_outside_code(str(doubt)) for doubt in doubts[:SHOWN_MAX]]
    if len(doubts) > SHOWN_MAX:
        lines.append(f"… and {len(doubts) - SHOWN_MAX} more.")
    return "  \n".join(lines)
