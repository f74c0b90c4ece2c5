"""Chooses the period that the axis shows, and keeps it and the places of the lanes the same between states."""

import math
from collections.abc import Iterator, Sequence
from itertools import groupby

from msgspec.structs import replace

from kubesim.presentation.figures.kubelet.views import Group, Lane, Timeline

SECONDS_MIN = 1.5
LIVE_SECONDS_MIN = 60
HISTORY_SECONDS_MAX = 900  # Unless there is a schedule.
FUTURE_SECONDS_MAX = 600  # A later deadline would leave no room for what has happened.
PROBED_SECONDS = 120  # On a longer axis, probes at the usual periods do not fit side by side.
PROBES_MIN = 6
QUIET_SECONDS = 25  # The axis leaves out a longer period before the first incident.
MARGIN = 0.12
BRANCHES_MARGIN = 1.6
CHARACTER_SHARE = 0.015  # Of the axis.
GROWTH = 1.1  # The axis grows in steps, so that time alone rarely changes the state.
LIVE_GROWTH = 2
ZOOM_MAX = 1.8  # States share an axis unless that shrinks one of them by more.
KEPT_ZOOM_MAX = 2.5  # An axis that is already long enough stays up to this factor.
LANES_MAX = 9


def choose_period(groups: Sequence[Group], now: float, *, is_live: bool) -> tuple[float, float]:
    """Returns the beginning and the end of the axis. It includes the present and the running deadlines."""
    lanes = [lane for group in groups for lane in group.lanes]
    end = max([now, *(time for lane in lanes for time in _deadlines(lane, now))])
    begin = min((span.began for lane in lanes for span in lane.spans), default=now)
    if scheduled := [check.at for lane in lanes for check in lane.checks if not check.period]:
        begin = min(begin, *scheduled)
    else:
        incidents = [span.began for group in groups for span in group.outages if span.began >= begin]
        first = min([*incidents, *(time for lane in lanes for time in _incidents(lane))], default=begin)
        if first - begin > QUIET_SECONDS and not any(lane.tally for lane in lanes):
            begin = max(begin, first - _round_up(2 * MARGIN * max(end - first, SECONDS_MIN), 2))
        begin = max(begin, _recent(now, HISTORY_SECONDS_MAX), *(_probed_since(lane, now) for lane in lanes))
    margin = BRANCHES_MARGIN if any(lane.branches for lane in lanes) else MARGIN
    seconds = max(end - begin, (now - begin) * (1 + margin), SECONDS_MIN)
    seconds = max([seconds, *(each for lane in lanes for each in _room_for_labels(lane, begin, now))])
    if is_live:
        return begin, begin + LIVE_SECONDS_MIN * _round_up(max(1, seconds / LIVE_SECONDS_MIN), LIVE_GROWTH)
    return begin, round(begin + _round_up(seconds, GROWTH), 2)


def _room_for_labels(lane: Lane, begin: float, now: float) -> Iterator[float]:
    """Yields the lengths of the axis at which the labels to the right of a lane fit."""
    labels = [(each.at, each.outcome) for each in lane.exits]
    labels += [(now, each.label) for each in lane.spans if each.ended is None and each.kind == "failed"]
    for at, label in labels:
        yield (at - begin) / max(0.5, 1 - CHARACTER_SHARE * len(label))


def _round_up(value: float, base: float) -> float:
    return math.pow(base, math.ceil(math.log(value, base)))


def _recent(now: float, seconds: float) -> float:
    """Returns a time at most `seconds` ago, which advances in steps."""
    step = seconds / 4
    return math.ceil((now - seconds) / step) * step


def _probed_since(lane: Lane, now: float) -> float:
    """Returns how far back the axis may reach, so that the present probes of a lane can be told apart."""
    last = max(lane.checks, key=lambda each: each.until or each.at, default=None)
    if last is None or now - (last.until or last.at) > 2 * last.period or last.label.startswith("readiness"):
        return -math.inf
    began = min(span.began for span in lane.spans) - last.period
    return max(began, _recent(now, max(PROBED_SECONDS, PROBES_MIN * last.period)))


def _deadlines(lane: Lane, now: float) -> Iterator[float]:
    yield from (span.ended for span in lane.spans if span.kind == "wait" and span.ended and not span.is_minor)
    yield from (each.ended for each in lane.brackets if not each.is_over and each.ended - now <= FUTURE_SECONDS_MAX)
    yield from (action.at for action in lane.actions)
    yield from [check.at for check in lane.checks if check.at > now][:2]


def _incidents(lane: Lane) -> Iterator[float]:
    yield from (each.at for each in lane.exits if each.is_failure)
    yield from (each.began for each in lane.hooks)
    yield from (each.at for each in lane.actions if each.kind != "start")
    yield from (each.at for each in lane.checks if each.result == "failed")


def with_rows(group: Group, begin: float) -> Group:
    """Notes the room that each lane needs on an axis with this beginning."""
    lanes = []
    for lane in group.lanes:
        actions = [each for each in lane.actions if each.at >= begin]
        checks = [each for each in lane.checks if (each.until or each.at) >= begin]
        interventions = (
            checks or lane.hooks or lane.rule or actions[1:] or any(each.kind != "start" for each in actions)
        )
        needs = {
            "actions": actions or interventions,
            "interventions": interventions,
            "probes": checks,
            "exits": any(each.label and each.at >= begin for each in lane.exits) or lane.tally,
            "brackets": any(each.began >= begin or each.part == "deadline" for each in lane.brackets),
        }
        lanes.append(replace(lane, rows=[row for row, is_needed in needs.items() if is_needed]))
    return replace(group, lanes=lanes, has_outages=bool(group.outages))


def common_layout(states: Sequence[Timeline]) -> list[Timeline]:
    """Gives successive states with one subject the same lanes and, as far as it stays readable, the same axis."""
    result: list[Timeline] = []
    for _, same in groupby(states, key=lambda state: state.subject):
        result += _with_common_axes(_with_common_lanes(list(same)))
    return result


def _with_common_axes(states: Sequence[Timeline]) -> Iterator[Timeline]:
    periods: list[tuple[float, float]] = []
    sharing: list[list[Timeline]] = []
    shortest = 0.0
    for state in states:
        begin, end = periods[-1] if periods else (-math.inf, math.inf)
        begin = min(begin, state.begin)
        end = max(end, state.end)
        shortest = min(shortest, state.end - state.begin)
        is_kept = periods and end == periods[-1][1] and end - begin <= KEPT_ZOOM_MAX * (state.end - state.begin)
        if is_kept or end - begin <= ZOOM_MAX * shortest:
            periods[-1] = (begin, end)
            sharing[-1].append(state)
        else:
            periods.append((state.begin, state.end))
            sharing.append([state])
            shortest = state.end - state.begin
    for (begin, end), same in zip(periods, sharing, strict=True):
        yield from (replace(state, begin=begin, end=end) for state in same)


def _with_common_lanes(states: list[Timeline]) -> list[Timeline]:
    blanks: dict[str, Group] = {}
    rows: dict[str, dict[str, list[str]]] = {}  # By group and lane.
    for group in (group for state in reversed(states) for group in state.groups):
        has_outages = group.has_outages or blanks.get(group.key, group).has_outages
        blanks[group.key] = replace(group, lanes=(), outages=(), down=(), has_outages=has_outages)
        known = rows.setdefault(group.key, {})
        for lane in group.lanes:
            known[lane.key] = sorted({*known.get(lane.key, ()), *lane.rows})
    if sum(map(len, rows.values())) > LANES_MAX or len(blanks) > max(len(state.groups) for state in states):
        return states

    def fill(blank: Group, state: Timeline) -> Group:
        group = next((each for each in state.groups if each.key == blank.key), blank)
        present = {lane.key: lane for lane in group.lanes}
        lanes = [replace(present.get(key) or Lane(key), rows=needed) for key, needed in rows[blank.key].items()]
        return replace(group, lanes=lanes, has_outages=blank.has_outages)

    return [replace(state, groups=[fill(blank, state) for blank in blanks.values()]) for state in states]
