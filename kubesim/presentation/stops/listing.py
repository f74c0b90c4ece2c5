"""Lists what an author can select in each step of a recording: as an overview, or as YAML to paste into a scenario."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

from kubesim.api import json_codec
from kubesim.flags.history import flags_at, recorded_flags
from kubesim.history.moment_order import Moment, MomentOrder, StepStart
from kubesim.history.narration.events import What
from kubesim.history.narration.formats import clock
from kubesim.history.narration.old_recordings import with_typed_lines
from kubesim.history.where import CheckError
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURE_EVENTS, FIGURES
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.list_and_watch import ListAndWatchFigure
from kubesim.presentation.picture.actors import CLIENTS, component_of
from kubesim.presentation.stops.news import OUTCOME_RULES
from kubesim.presentation.stops.news_text import app_of
from kubesim.presentation.stops.occurrences import (
    RECORD_TYPES,
    Occurrence,
    is_known_type,
    occurrences_of,
    offered_names,
)
from kubesim.presentation.stops.selection import Cue, Selector, StopSpec
from kubesim.presentation.stops.storyboard import values_of
from kubesim.runtime.cri import CONTAINER_MEMORY, NODE_MEMORY
from kubesim.sim import DecisionRecord, Effect

AUTHORED_TYPES = (What.REMARK, What.QUESTION, What.VERDICT)  # They repeat the scenario's texts.
# Among the routine moments: what happens all the time, and a component's bookkeeping. An entry is a prefix of types.
# `kubesim narrate --moments` lists them in a step only with `--tell everything` or `--see`.
ROUTINE_TYPES = (
    "heartbeat", "workqueue.", "root-ca.", "serviceaccount.", "controller-revision.", "node.pod.", "node-ttl.",
    "replicaset.availability.", "kubelet.pod.start",
)  # fmt: skip
SETTLED_RESULTS = (*OUTCOME_RULES, "replicaset.in-sync", "endpoints.")  # Other settled decisions change nothing.
# Not routine, although the narration treats every change of a system Pod as quiet.
SYSTEM_POD_TYPES = (What.POD_READY, What.POD_UNREADY, What.POD_RESTARTED, What.POD_ENDED)
WATCH_TYPES = ListAndWatchFigure.events
WATCHED_KINDS = ("Pod", "Node", "ReplicaSet", *WORKLOAD_KINDS)
DISTINCTIONS = ("type", "status", "phase", "reason", "effect", "verb", "code")  # They become `where`.
VALUE_LENGTH_MAX = 60
WIDTH = 110


@dataclass
class _Entry:
    """Similar moments of a step, with the values of the first."""

    seconds: float
    values: dict[str, Any]
    figure_values: dict[str, Any]
    count: int = 0


@dataclass
class _Step:
    number: int
    heading: str
    figure: str
    events: set[str]  # The trace records that its figures draw.
    entries: dict[tuple[str, str], _Entry] = field(default_factory=dict)  # By `see` and `where`.
    routine: set[str] = field(default_factory=set)  # The `see` of the moments that have no entry.


def summarize_moments(rows: Iterable[Mapping[str, Any]], *, lists_all: bool = False) -> Iterator[str]:
    """Yields the lines of the overview. Routine moments are named once at the end, unless it `lists_all`."""
    routine: set[str] = set()
    for step in _steps_of(rows, "", lists_all=lists_all):
        counts = Counter[str]()
        times: dict[str, float] = {}
        for (see, _), entry in step.entries.items():
            counts[see] += entry.count
            times.setdefault(see, entry.seconds)
        yield f"steps.{step.number}: {step.heading}"
        for second, group in groupby(times.items(), key=lambda item: int(item[1])):
            names = [see if counts[see] == 1 else f"{see} ({counts[see]} times)" for see, _ in group]
            yield from _enumeration(f"{second // 60:3}:{second % 60:02} ", names)
        yield ""
        routine |= step.routine - set(counts)
    if routine:
        yield "Routine moments (--tell everything lists them in their steps):"
        yield from _enumeration(" ", _by_type(routine))
        yield ""


def list_moments(
    rows: Iterable[Mapping[str, Any]],
    figure: str = "",
    *,
    lists_all: bool = False,
    only_step: int | None = None,
    see: str = "",
) -> Iterator[str]:
    """Yields stops as lines of YAML. `figure` defaults to that of each step. `lists_all` includes routine moments.

    With `see`, it lists only what that selects, routine or not. Raises CheckError if `see` is invalid.
    """
    steps = _steps_of(rows, figure, lists_all=lists_all or bool(see), see=see)
    shown = [step for step in steps if only_step in (None, step.number) and (step.entries or not see)]
    for number, step in enumerate(shown):
        yield from ("---",) if number else ()
        yield from _lines_of(step)


def _steps_of(rows: Iterable[Mapping[str, Any]], figure: str, *, lists_all: bool, see: str = "") -> list[_Step]:
    selector = Selector(see, {}) if see else None
    rows = list(rows)
    order = MomentOrder()
    for row in with_typed_lines(rows):
        order.add(row)
    cluster = ClusterState()
    cluster.flags = flags_at(recorded_flags(rows), 0)
    figures = {name: each(cluster) for name, each in FIGURES.items()}
    steps: list[_Step] = []
    inherited = DEFAULT_FIGURE
    for moment in order.take():
        cluster.observe(moment)
        for each in figures.values():
            each.observe(moment)
        if isinstance(start := moment.source, StepStart):
            named = [stop["figure"] for stop in start.stops or () if stop.get("figure") in FIGURES]
            if start.stops is None:
                inherited = DEFAULT_FIGURE
            shown = named[0] if named else inherited
            inherited = named[-1] if named else inherited
            events = {event for name in ([figure] if figure else [shown, *named]) for event in FIGURES[name].events}
            steps.append(_Step(start.number, _summary(start.step), figure or shown, events))
        for occurrence in _selectable(moment, selector) if steps else ():
            entries = steps[-1].entries
            key = _selector_of(occurrence)
            if not lists_all and _is_routine(occurrence, moment, steps[-1]):
                steps[-1].routine.add(key[0])
                continue
            if see:
                key = see, key[1]
            if key not in entries:
                values = values_of(Cue(StopSpec(), 0, moment.seconds, [occurrence]), None, Focus())
                of_figure = figures[steps[-1].figure].values(Focus(tuple(filter(None, [occurrence.key]))))
                entries[key] = _Entry(moment.seconds, _with_letters(values, cluster), _with_letters(of_figure, cluster))
            entries[key].count += 1
    return steps


def _summary(step: Mapping[str, Any]) -> str:
    lines = step.get("kubectl", ())
    if isinstance(lines, str):  # `kubesim record --attach` writes the short form.
        lines = [lines]
    commands = "; ".join(f"kubectl {line}" for line in lines)
    actions = {name: value for name, value in step.items() if name not in ("at", "after")}
    return " ".join((step.get("say") or commands or _shown(actions)).split())[:WIDTH]


def _selectable(moment: Moment, selector: Selector | None) -> Iterator[Occurrence]:
    for each in occurrences_of(moment):
        lacks_name = each.namespace.startswith("kube-") and not each.key
        if is_known_type(each.type) and not lacks_name and (selector is None or selector.matches(each)):
            yield each


def _is_routine(occurrence: Occurrence, moment: Moment, step: _Step) -> bool:
    type_, values = occurrence.type, occurrence.values
    if occurrence.namespace.startswith("kube-") and type_ in SYSTEM_POD_TYPES:
        return False
    if occurrence.is_quiet or type_.startswith(ROUTINE_TYPES) or type_ in AUTHORED_TYPES:
        return True
    if isinstance(moment.source, DecisionRecord):
        return moment.source.rule.effect is Effect.SETTLED and not type_.startswith(SETTLED_RESULTS)
    if type_ == "request":
        is_refused = values.get("refused_at") and values.get("code") not in (404, 409)
        is_read = values.get("verb") in ("get", "list", "watch")
        return not is_refused and (is_read or component_of(occurrence.by) != CLIENTS)
    if type_ in WATCH_TYPES and occurrence.kind not in WATCHED_KINDS:
        return True
    if type_ in (CONTAINER_MEMORY, NODE_MEMORY):
        return True
    return type_ in FIGURE_EVENTS and type_ not in step.events and type_ not in RECORD_TYPES


def _selector_of(occurrence: Occurrence) -> tuple[str, str]:
    """Returns a `see` and a `where` that select an occurrence. A rule needs neither a kind nor values."""
    is_rule = "." in occurrence.type
    if occurrence.namespace.startswith("kube-"):  # It is selected only by its name.
        see = f"{occurrence.type} {occurrence.kind.lower()}/{_name_pattern(occurrence.name)}"
    elif is_rule:
        return occurrence.type, ""
    else:
        see = f"{occurrence.type} {occurrence.kind.lower()}".strip()
    names: tuple[str, ...] = DISTINCTIONS
    try:
        see = see if Selector(see, {}).matches(occurrence) else occurrence.type
    except CheckError:  # The kind is not built in.
        see = occurrence.type
        names = ("kind", *names)
    fields = occurrence.fields
    values = ((name, fields.get(name)) for name in names if not is_rule)
    return see, ", ".join(f"{name}: {_json(value)}" for name, value in values if isinstance(value, str | int))


def _name_pattern(name: str) -> str:
    """`coredns-*` for a generated name, which depends on the seed."""
    app = app_of(name)
    return name if app == name else f"{app}-*"


def _with_letters(values: Mapping[str, Any], cluster: ClusterState) -> dict[str, Any]:
    def shown(value: Any) -> Any:
        if isinstance(value, list | tuple):
            return list(map(shown, value))
        return (cluster.letter_of(value) or value) if isinstance(value, str) else value

    return {name: shown(value) for name, value in values.items() if value not in (None, "", [])}


def _lines_of(step: _Step) -> Iterator[str]:
    yield f"# steps.{step.number}: {step.heading}"
    yield from _comment(f"The figure {step.figure} has the marks", list(FIGURES[step.figure].marks), "")
    yield "stops:" if step.entries else "stops: []"
    previous: dict[str, Any] = {}
    for number, ((see, where), entry) in enumerate(step.entries.items()):
        times = f", {entry.count} times" if entry.count > 1 else ""
        yield f"  - see: {see}  # {clock(entry.seconds).strip()}{times}"
        yield from [f"    where: {{{where}}}"] if where else ()
        yield from [f"    figure: {step.figure}"] if not number else ()
        yield from ("    title: Your title", "    say: Your sentence.")
        yield from _comment("values:", _assignments(entry.values))
        yield from _comment("figure:", _assignments(entry.figure_values)) if entry.figure_values != previous else ()
        previous = entry.figure_values


def _assignments(values: Mapping[str, Any]) -> list[str]:
    return [f"{{{name}}}={_shown(values[name])}" for name in offered_names(values)]


def _by_type(selectors: Iterable[str]) -> list[str]:
    """Joins `created pod` and `created node` as `created node|pod`."""
    parts = sorted(see.partition(" ") for see in selectors)
    groups = groupby(parts, key=lambda each: each[0] + each[1])
    return [type_ + "|".join(target for _, _, target in group) for type_, group in groups]


def _enumeration(label: str, names: list[str]) -> Iterator[str]:
    return _wrapped(label, [*(f"{name}," for name in names[:-1]), names[-1]], " " * len(label))


def _comment(label: str, words: list[str], indent: str = "    ") -> Iterator[str]:
    return _wrapped(f"{indent}# {label}", words, f"{indent}#  ")


def _wrapped(line: str, words: list[str], continuation: str) -> Iterator[str]:
    for word in words:
        if len(line) + len(word) >= WIDTH:
            yield line
            line = continuation
        line += f" {word}"
    yield from [line] if words else ()


def _shown(value: Any) -> str:
    text = _json(round(value, 3) if isinstance(value, float) else value)
    text = " ".join(text.split())  # YAML has more line breaks than JSON escapes.
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[: VALUE_LENGTH_MAX - 1]}…"


def _json(value: Any) -> str:
    return json_codec.dumps(value).decode()
