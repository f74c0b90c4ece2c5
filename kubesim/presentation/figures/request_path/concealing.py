"""Removes from a state what would answer a question, or what a lesson reveals later."""

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.request_path.views import Backend, Flow, PathState, Tag

WITHOUT_LABELS = "without-labels"
WITHOUT_ENDPOINTS = "without-endpoints"
PANELS_WITHOUT_LABELS = ("dns", "outside", WITHOUT_LABELS, WITHOUT_ENDPOINTS)


def concealed(state: PathState, focus: Focus) -> PathState:
    """Returns what a stop may show of a state. A reader who explores a live cluster sees all of it."""
    if focus.is_live:
        return state
    if focus.is_asking:
        state = _with_tags(state, lambda tags: [Tag(each.text) for each in tags])
        state = replace(state, services=[replace(each, unready=()) for each in state.services], is_asking=True)
    if focus.mark != "selector" and any(each in focus.shown for each in PANELS_WITHOUT_LABELS):
        state = replace(_with_tags(state, lambda _: ()), policies=state.policies)
    if WITHOUT_ENDPOINTS not in focus.shown:
        return state
    return replace(
        state,
        services=[replace(each, endpoints=(), unready=(), has_no_endpoints=False) for each in state.services],
        groups=[
            replace(group, listens="", backends=[Backend(each.pod) for each in group.backends])
            for group in state.groups
        ],
        flows=list(map(_up_to_service, state.flows)),
        hides_endpoints=True,
    )


def _with_tags(state: PathState, change: Callable[[Sequence[Tag]], Sequence[Tag]]) -> PathState:
    return replace(
        state,
        clients=[replace(each, tags=change(each.tags)) for each in state.clients],
        services=[replace(each, selector=change(each.selector)) for each in state.services],
        groups=[replace(each, tags=change(each.tags)) for each in state.groups],
        policies=[replace(each, allows=change(each.allows)) for each in state.policies],
    )


def _up_to_service(flow: Flow) -> Flow:
    trail = flow.trail
    if trail is None or not trail.service or trail.end not in ("service", "policy", "pod"):
        return flow
    return replace(flow, trail=replace(trail, end="service", pod="", reason=trail.reason and trail.response))
