"""The inside of the scheduler: its queue, and one step for each scheduling attempt."""

from itertools import islice
from typing import override

from kubesim.api.conditions import condition
from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.decision_text import describe_decision
from kubesim.history.recording import ATTEMPT
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import SCHEDULER
from kubesim.presentation.picture.component import ComponentBuilder, Step
from kubesim.presentation.picture.entries import short, total_requests
from kubesim.presentation.picture.scheduling_attempt import attempt_view
from kubesim.sim import DecisionRecord, Effect, Record

PLACE_OF_REASON: dict[str, str] = {
    "Unschedulable": "unschedulable",
    "SchedulingGated": "gated",
    "SchedulerError": "backoff",
}
PLACE_OF_RULE: dict[str, str] = {
    "scheduler.not-leader": "active",
    "scheduler.gated": "gated",
    "scheduler.pre-enqueue": "gated",
    "scheduler.other-scheduler": "ignored",
    "scheduler.back-off": "backoff",
    "scheduler.no-nodes": "backoff",
}
BINDING_RULES = ("scheduler.permit", "scheduler.volume-binding")
LISTED_MAX = 3


class SchedulerBuilder(ComponentBuilder):
    """Builds the entries for `view_scheduler.js`: one for each part of the queue. Attempts are the data of steps."""

    name = SCHEDULER
    events = (ATTEMPT,)

    def __init__(self) -> None:
        super().__init__()
        self._pods: dict[str, Object] = {}  # The unbound Pods, by subject.
        self._places: dict[str, tuple[str, int]] = {}  # The part of the queue and the priority of each queued Pod.
        self._queues: dict[str, dict[int, dict[str, Object]]] = {}  # By part, priority and subject.
        self._decided: set[str] = set()  # The unbound Pods whose place is known from decisions.
        self._attempt: Object = {}  # The fields of the last attempt, until its decision arrives.
        self._attempt_ns = 0  # An attempt that only repeats the previous decision gets no new one.

    @override
    def on_write(self, write: Write) -> None:
        change = write.change
        if change.kind != "Pod":
            return
        subject = f"Pod {change.new.key}"
        pod = change.object
        if change.verb == DELETED or (pod.get("spec") or {}).get("nodeName"):
            self._pods.pop(subject, None)
            self._decided.discard(subject)
            self._dequeue(subject)
            return
        self._pods[subject] = pod
        if subject not in self._decided:
            scheduled = condition(pod, "PodScheduled")
            place = PLACE_OF_REASON.get(scheduled.get("reason", ""), "active")
            self._enqueue(subject, place, scheduled.get("message") or _needs(pod))

    @override
    def on_record(self, record: Record) -> None:
        self._attempt = record.fields
        self._attempt_ns = record.time_ns
        if not record.after and "nodes" in record.fields:  # An older recording, which has no decisions.
            self._add_attempt(record.fields.get("message", ""), None)

    @override
    def on_decision(self, record: DecisionRecord) -> None:
        if record.rule.topic != "scheduler" or record.subject not in self._pods:
            return
        text = describe_decision(record)
        rule = record.rule
        self._decided.add(record.subject)
        if rule.effect is not Effect.WAITS:
            self._dequeue(record.subject)
        elif rule.id in BINDING_RULES:
            self._enqueue(record.subject, "binding", text.brief)
        else:
            note = f"error: {record.values['error']}" if record.until_ns else text.brief
            self._enqueue(
                record.subject, PLACE_OF_RULE.get(rule.id, "unschedulable"), note.removeprefix("no node fits: ")
            )
        is_recent = "nodes" in self._attempt and self._attempt_ns == record.time_ns
        if is_recent and f"Pod {self._attempt['pod']}" == record.subject:
            self._add_attempt(text.text, record)

    def _add_attempt(self, why: str, record: DecisionRecord | None) -> None:
        fields = self._attempt
        self._attempt = {}
        subject = f"Pod {fields['pod']}"
        name = short(subject)
        data = {"pod": subject, "needs": _needs(self._pods.get(subject, {})), **attempt_view(fields)}
        what = f"The scheduler finds no node for Pod {name}"
        if node := fields.get("chosen"):
            what = f"The scheduler selects {node} for Pod {name}"
        elif node := fields.get("nominated"):
            what = f"The scheduler preempts Pods on {node} for Pod {name}"
        if record is None:
            self.add_step(Step(SCHEDULER, what, why, data))
            return
        why = why.removeprefix(f"The scheduler found no node for Pod {name} at its last attempt. ")
        self.add_step(Step(SCHEDULER, what, why, data | {"rule": record.rule.id}, record.number))

    def _enqueue(self, subject: str, place: str, note: str) -> None:
        priority = (self._pods[subject].get("spec") or {}).get("priority") or 0
        if self._places.get(subject) != (place, priority):
            self._dequeue(subject)
        self._places[subject] = (place, priority)
        self._queues.setdefault(place, {}).setdefault(priority, {})[subject] = {"pod": subject, "note": note}
        self._show(place)

    def _dequeue(self, subject: str) -> None:
        if subject in self._places:
            place, priority = self._places.pop(subject)
            del self._queues[place][priority][subject]
            self._show(place)

    def _show(self, place: str) -> None:
        """Lists the first Pods of one part of the queue: higher priorities first, and then in order of arrival."""
        queues = [pods for _, pods in sorted(self._queues[place].items(), reverse=True)]
        first = list(islice((pod for pods in queues for pod in pods.values()), LISTED_MAX))
        self.put(place, {"pods": first, "count": sum(map(len, queues))} if first else None)


def _needs(pod: Object) -> str:
    """`500m CPU, 1Gi memory, priority 1000`."""
    spec = pod.get("spec") or {}
    cpu = total_requests(spec, "cpu")
    memory = total_requests(spec, "memory")
    parts = (
        cpu and f"{format_quantity(cpu)} CPU",
        memory and f"{format_quantity(memory, BINARY_SI)} memory",
        spec.get("priority") and f"priority {spec['priority']}",
    )
    return ", ".join(str(part) for part in parts if part) or ("no requests" if spec else "")
