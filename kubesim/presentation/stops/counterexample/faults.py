"""Lists the faults of a counterexample that has several, because each reason for its failure names only one."""

from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.formats import clock
from kubesim.presentation.stops.news_text import describe_fault
from kubesim.presentation.stops.selection import StopSpec

REPAIRS = ("restart", "start", "resume", "repair", "release", "free")
SETTINGS = ("slow", "drop", "skew", "lag")  # A second call changes or ends the same fault.
LISTED_MAX = 6  # The latest ones, with their repairs.


def with_faults(spec: StopSpec, moments: Sequence[Moment]) -> StopSpec:
    """Adds the list to the stop about the cause."""
    sources = (moment.source for moment in moments)
    lines = [each for each in sources if isinstance(each, Line) and each.type == What.FAULT and each.verb]
    if len({_identity(each) for each in lines if each.verb not in REPAIRS}) < 2:
        return spec
    latest = f" These are the last {LISTED_MAX} faults and repairs." if lines[LISTED_MAX:] else ""
    listed = " ".join(map(_describe, lines[-LISTED_MAX:]))
    return replace(spec, say=f"{spec.say} This run has several faults.{latest} {listed}")


def _identity(line: Line) -> tuple[object, ...]:
    return line.verb, line.target, line.peer, line.only, None if line.verb in SETTINGS else line.seconds


def _describe(line: Line) -> str:
    return f"{describe_fault(line).removesuffix('.')} ({clock(line.seconds).strip().partition('.')[0]})."
