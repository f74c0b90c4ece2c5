"""What a stop can select in a moment: the facts of a write, a decision, a trace record or a narrated event."""

import sys
from collections.abc import Mapping
from functools import cache
from typing import Any

import msgspec

from kubesim.api.traffic import PROGRAM_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, What, name_of
from kubesim.history.narration.meaning import facts_of_change
from kubesim.history.recording import ATTEMPT
from kubesim.history.recording.moments import Write
from kubesim.history.rule_catalog import all_rules
from kubesim.history.user_objects import stable_name_of
from kubesim.presentation.figures.catalog import FIGURE_EVENTS
from kubesim.sim import DecisionRecord, Record, Rule

RECORD_TYPES = {"api_request": "request", ATTEMPT: "attempt"}  # Any other record is selected by its event.
# These values of an HPA's decisions read like those of its metric, so authors are offered clearer names for them.
AMBIGUOUS_NAMES = {"current": "current_replicas", "target": "workload"}


class Occurrence(msgspec.Struct, frozen=True):
    """One selectable aspect of a moment."""

    type: str
    kind: str = ""
    name: str = ""
    namespace: str = ""
    by: str = ""
    values: dict[str, Any] = {}
    is_quiet: bool = False  # Bookkeeping, such as a changed count in a status.

    @property
    def key(self) -> str:
        """The key of its object; "" if it has none."""
        return name_of(self.kind, self.name, self.namespace) if self.kind and self.name else ""

    @property
    def fields(self) -> dict[str, Any]:
        """What `where` can test, and what a sentence can use."""
        return {"kind": self.kind, "name": self.name, "namespace": self.namespace, "by": self.by} | self.values


def offered_names(values: Mapping[str, Any]) -> list[str]:
    """The placeholders that are listed for an author. An ambiguous name is omitted if it has a replacement."""
    return [name for name in values if AMBIGUOUS_NAMES.get(name) not in values]


def record_events() -> list[str]:
    """The events of the trace records that a stop can select."""
    return sorted(FIGURE_EVENTS | set(RECORD_TYPES))


@cache
def known_types() -> tuple[str, ...]:
    """All types that a stop can select."""
    return (*_types_except_rules(), *(rule.id for rule in all_rules()))


@cache
def is_known_type(type_: str) -> bool:
    """Whether a stop can select a type. Finding all rules is slow, so it first tries those that are imported."""
    return type_ in _types_except_rules() or type_ in _imported_rules() or type_ in known_types()


@cache
def _imported_rules() -> frozenset[str]:
    modules = [module for name, module in list(sys.modules.items()) if name.startswith("kubesim.")]
    return frozenset(each.id for module in modules for each in vars(module).values() if type(each) is Rule)


def _types_except_rules() -> list[str]:
    return [*map(str, What), *(RECORD_TYPES.get(event, event) for event in record_events())]


def occurrences_of(moment: Moment) -> list[Occurrence]:
    """Returns what can be selected in a moment."""
    source = moment.source
    if isinstance(source, Write):
        return _of_write(source)
    if isinstance(source, DecisionRecord):
        return [_of_decision(source)]
    if isinstance(source, Record):
        return [_of_record(source)]
    if isinstance(source, Line) and not source.revisions:  # The writes of other lines are moments themselves.
        return [_of_line(source)]
    return []


def _of_write(write: Write) -> list[Occurrence]:
    found = []
    for fact in () if write.change.initial else facts_of_change(write.change):
        values = dict(fact.values + fact.details) | {"revision": write.change.revision}
        if fact.kind == write.change.kind == "Pod":
            values["owner"] = stable_name_of(write.change.new)
        # One fact reports a Pod that becomes Running and ready in the same write. A stop must not depend on that.
        types = (fact.what, What.POD_READY) if fact.get("is_ready") else (fact.what,)
        found += [
            Occurrence(str(each), fact.kind, fact.name, fact.namespace, write.origin.by, values, fact.quiet)
            for each in types
        ]
    return found


def _of_decision(record: DecisionRecord) -> Occurrence:
    kind, _, key = record.subject.partition(" ")
    namespace, _, name = key.rpartition("/")
    values = dict(record.values)
    if record.rule.topic == "hpa":
        values |= {clear: values[name] for name, clear in AMBIGUOUS_NAMES.items() if name in values}
    if record.until_ns is not None:
        values.setdefault("wait", (record.until_ns - record.time_ns) / 1e9)
    return Occurrence(record.rule.id, kind, name, namespace, record.by, values)


def _of_record(record: Record) -> Occurrence:
    values = dict(record.fields)
    hops = values.pop("hops", {})
    values.pop("calls", None)
    if record.event == PROGRAM_REQUEST:
        values = {name: hops.get(name, "") for name in ("host", "port", "path", "hop", "status")}
    about = [str(values.pop(field, "")) for field in ("kind", "name", "namespace", "by")]
    if record.event == ATTEMPT:
        namespace, _, name = values.pop("pod").partition("/")
        about = ["Pod", name, namespace, "scheduler"]
    elif not about[0] and isinstance(values.get("node"), str):
        about[:2] = "Node", values["node"]
    kind, name, namespace, by = about
    return Occurrence(RECORD_TYPES.get(record.event, record.event), kind, name, namespace, by, values)


def _of_line(line: Line) -> Occurrence:
    values: dict[str, Any] = {"text": line.text}
    if line.verb:
        values |= {"verb": line.verb, "target": line.target, "peer": line.peer}
    if line.due:
        values["wait"] = line.due - line.seconds
    node = line.nodes[0] if line.nodes else ""
    return Occurrence(line.type, "Node" if node else "", node, by=line.actor, values=values)
