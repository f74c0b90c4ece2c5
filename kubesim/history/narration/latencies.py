"""Describes the faults that delay one watch of a component, or its writes, by an exact time."""

from kubesim.api.resources import find_resource
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.words import plural_of
from kubesim.history.recording.moments import FAULT
from kubesim.sim.latencies import WRITES


def latency_line(seconds: float, component: str, only: str, delay: float) -> Line:
    """The narration of such a fault."""
    text = describe_latency(component, only, delay)
    return Line(seconds, FAULT, text, style="fault", type=What.FAULT, verb="lag", target=component, only=only)


def describe_latency(component: str, only: str, seconds: float) -> str:
    """`scheduler receives watch events for Pods 0.1 s late`. With 0 seconds, the fault has ended."""
    if only == WRITES:
        return f"each write of {component} {f'takes {format_delay(seconds)}' if seconds else 'is on time again'}"
    kind = kind_of_plural(only)
    when = f"{format_delay(seconds)} late" if seconds else "on time again"
    return f"{component} receives watch events for {plural_of(kind) if kind else only} {when}"


def format_delay(seconds: float) -> str:
    """`0.01 s`, as in the fault. A delay that was cut short keeps three digits."""
    return f"{float(f'{seconds:.3g}') if seconds < 1 else round(seconds, 2):g} s"


def kind_of_plural(plural: str) -> str:
    """`Pod` for `pods`; "" for a custom resource."""
    resource = find_resource(plural)
    return resource.kind if resource else ""
