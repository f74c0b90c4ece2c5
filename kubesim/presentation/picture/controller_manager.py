"""The inside of the controller manager: the ownership tree, the running timers, and a step for each reconcile."""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import override

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.controllers.controller import SYNC_BACK_OFF, SYNC_RECOVERED
from kubesim.controllers.reconcile_tracing import RECONCILE
from kubesim.history.decision_text import describe_briefly, describe_decision, short_name
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER, component_of
from kubesim.presentation.picture.component import ComponentBuilder, Step
from kubesim.presentation.picture.entries import is_of_system
from kubesim.presentation.picture.ownership import KINDS, OwnershipTree
from kubesim.presentation.picture.triggers import RecentWrites
from kubesim.sim import DecisionRecord, Effect, Record

SAME_RULE_MAX = 3  # Of one reconcile's decisions by the same rule, only so many are described.
CONTEXTS_MAX = 1000
KEY_STATES = ("processing", "queued", "delayed")
WAIT = "{wait}"  # The page replaces it with a countdown.


class ControllerManagerBuilder(ComponentBuilder):
    """Builds the entries for `view_controller_manager.js`."""

    name = CONTROLLER_MANAGER
    events = (RECONCILE,)

    def __init__(self) -> None:
        super().__init__()
        self._tree = OwnershipTree()
        self._writes = RecentWrites()
        self._contexts: dict[int, Object] = {}  # The RECONCILE records of decisions that have not arrived yet.
        self._timers: dict[str, dict[str, None]] = defaultdict(dict)  # The keys of each object's timers.
        self._described: Counter[tuple[str, str]] = Counter()  # By group and rule, within the current instant.
        self._instant_ns = 0
        self._has_begun = False  # Decisions before the first change describe the initial state, and are not steps.

    @override
    def on_write(self, write: Write) -> None:
        change = write.change
        key = name_of(change.kind, change.new.name, change.new.namespace)
        obj = None if change.verb == DELETED else change.object
        self._has_begun |= not change.initial
        self._writes.add(change)
        for timer in self._timers.pop(key, ()) if obj is None else ():
            self.put(timer, None)
        if change.kind == "Pod" or change.kind in KINDS:
            update = self._tree.update_pod if change.kind == "Pod" else self._tree.update_workload
            for workload in list(update(key, obj)):
                self.put(workload, self._tree.entry(workload))

    @override
    def on_record(self, record: Record) -> None:
        self._contexts[record.fields["decision"]] = record.fields
        if len(self._contexts) > CONTEXTS_MAX:
            del self._contexts[next(iter(self._contexts))]

    @override
    def on_decision(self, record: DecisionRecord) -> None:
        context = self._contexts.pop(record.number, {})
        if component_of(record.by) != CONTROLLER_MANAGER or is_of_system(record.subject):
            return
        self._update_timer(record)
        if self._has_begun and record.rule.id != SYNC_RECOVERED.id:
            self.add_step(self._step_of(record, context))

    def _update_timer(self, record: DecisionRecord) -> None:
        key = " ".join(record.slot)
        if record.until_ns is None:
            self.put(key, None)
            return
        decision = replace(record.decision, values={**record.values, "wait": WAIT})
        text = describe_briefly(replace(record, decision=decision))
        timer = {"type": "Timer", "object": record.subject, "until": record.until_ns / 1e9, "rule": record.rule.id}
        timer["text"] = text if WAIT in text else f"{text}: {WAIT} left"
        self.put(key, timer)
        self._timers[record.subject][key] = None

    def _step_of(self, record: DecisionRecord, context: Object) -> Step:
        """A reconcile can make several decisions. They form one group, as do equal decisions of one periodic check."""
        if record.time_ns != self._instant_ns:
            self._instant_ns = record.time_ns
            self._described.clear()
        group = f"{record.by} {record.time_ns} {context.get('reconcile') or record.rule.id}"
        self._described[group, record.rule.id] += 1
        if self._described[group, record.rule.id] > SAME_RULE_MAX:
            return Step(CONTROLLER_MANAGER, "", decision=record.number, group=group, rank=-1)
        description = describe_decision(record)
        data = {
            "controller": record.by,
            "object": record.subject,
            "trigger": self._writes.describe_trigger(record.causes),
            "caches": self._writes.describe_caches(context.get("caches", {})),
            "values": compared_values(record),
            "brief": description.brief,
            "effect": record.rule.effect.value,
            "rule": record.rule.id,
            "queues": queued_keys(context.get("queues", {})),
        }
        return Step(
            CONTROLLER_MANAGER,
            f"{short_name(record.subject)}: {description.brief}",
            description.text,
            data={name: value for name, value in data.items() if value},
            decision=record.number,
            group=group,
            rank=rank_of(record, context.get("key", "")),
        )


def rank_of(record: DecisionRecord, reconciled_key: str) -> int:
    """The main decision of a reconcile is about the reconciled object, is not of a subtopic, and changes something."""
    is_about_key = record.subject.partition(" ")[2] == reconciled_key
    is_main_topic = "." not in record.rule.topic and record.rule.topic != SYNC_BACK_OFF.topic
    return 4 * is_about_key + 2 * is_main_topic + (record.rule.effect is Effect.ACTS)


def compared_values(record: DecisionRecord) -> list[tuple[str, str]]:
    """The numbers that a rule's text mentions, under names such as `maxSurge`."""
    templates = record.rule.brief + record.rule.text
    return [
        (re.sub(r"_(.)", lambda found: found[1].upper(), name), f"{value:g}")
        for name, value in record.values.items()
        if type(value) in (int, float) and (f"{{{name}}}" in templates or f"{{{name}:" in templates)
    ]


def queued_keys(queues: Mapping[str, list[tuple[str, str]]]) -> list[tuple[str, str, str]]:
    """Returns the queue, key and state of each key, starting with the keys that are being processed."""
    found = [(name.removesuffix("-controller"), key, state) for name, keys in queues.items() for key, state in keys]
    return sorted(found, key=lambda each: KEY_STATES.index(each[2]))
