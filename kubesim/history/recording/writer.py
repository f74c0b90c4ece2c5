"""Writes and reads recordings: one JSON object per line, with a fixed key order and nothing machine-specific.

The format is that of the recordings of real control planes (docs/reference/recordings.md), plus `rev` (revision), `by`
(writer) and `cause` where they are known, and one line for each scheduling attempt and each decision.

This module also groups scheduling attempts by Pod. The result for one Pod is plain data: `pod`, `node`, `gates` (its
scheduling gates), `scheduler` (its schedulerName) and `attempts`, each with its number, time `t`, result and scores.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Protocol

from kubesim.api import json_codec
from kubesim.api.conditions import condition
from kubesim.api.files import read_lines
from kubesim.api.masking import masked_object, masked_step
from kubesim.api.resources import LEASES, SECRETS
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.client.observer import RECORDED, Change
from kubesim.flags.history import META_KEY, flags_at
from kubesim.history.recording.decisions import decision_as_row, rule_as_row
from kubesim.history.recording.outages import outages_as_row
from kubesim.sim import DecisionRecord, Record, Trace
from kubesim.sim.outages import OutageChange, OutageLog

ATTEMPT = "scheduling_attempt"
# Fields that are not recorded: they only serve in-memory explanations, or repeat the table of nodes.
ATTEMPT_SUMMARY = ("seen", "order", "start", "offset", "rejected", "scores")


class Lines(Protocol):
    """A receiver of lines: a file, or any object with `write`."""

    def write(self, line: bytes, /) -> object:
        """Writes one line, including its newline."""


class RecordingWriter:
    """Writes lines to `out` as changes happen. Lease renewals are not listed; only the gaps between them are.

    `on_row` gets each row before it is encoded, and must not change it. Without `out`, nothing is encoded.
    """

    def __init__(
        self, out: Lines | None, trace: Trace, meta: Object, on_row: Callable[[Object], None] | None = None
    ) -> None:
        self._out = out
        self._on_row = on_row
        self._trace = trace
        self.more_kinds: Collection[str] = ()  # Kinds that are recorded besides the usual ones, in lower case.
        self.times_ns: dict[int, int] = {}  # By revision: when it was recorded. Only kept with `has_appendix`.
        self.has_appendix = False
        self._renewed: dict[str, int] = {}
        self._open_gaps: set[str] = set()  # Nodes without a renewal since their `lease_last`.
        self._rules: set[str] = set()  # The rules that have been written. Only used for membership tests.
        flags = flags_at(trace.flag_changes, trace.now_ns())
        self._gap_seconds = flags.kubelet.overdue_seconds
        self.line(0, {"meta": meta | {META_KEY: flags.flags} if flags.flags else meta})

    def change(self, change: Change) -> None:
        """Records the creation, update or deletion of an object."""
        if change.resource is LEASES:
            self._lease(change)
            return
        if change.resource not in RECORDED and change.kind.lower() not in self.more_kinds:
            return
        fields: Object = {"verb": change.verb}
        if change.initial:
            fields["initial"] = True
        if change.resource not in RECORDED:
            fields["for_stops"] = True
        obj = recorded_object(change)
        fields |= {"kind": change.kind, "namespace": change.new.namespace, "name": change.new.name, "object": obj}
        fields["rev"] = change.revision
        origin = self._trace.origins.get(change.revision)
        if origin is not None:
            fields |= {"by": origin.by, "cause": list(origin.causes)}
            if origin.request:
                fields["request"] = origin.request
            if origin.decision is not None and origin.decision.rule.id in self._rules:
                fields["decided"] = origin.decision.number
        if self.has_appendix:
            self.times_ns.setdefault(change.revision, change.time_ns)
        self._before_ready_is_lost(change)
        self.line(change.time_ns, fields)

    def follow_decisions(self, now_ns: int, origin_ns: int = 0) -> Callable[[], None]:
        """Records the current decisions and all later ones. Returns a function that stops recording them.

        `origin_ns` is the virtual time of the recording's second 0.
        """

        def write(record: DecisionRecord) -> None:
            self.decision(record, max(now_ns, record.time_ns), origin_ns)

        for record in self._trace.decisions.current():
            write(record)
        return self._trace.decisions.subscribe(write)

    def decision(self, record: DecisionRecord, time_ns: int, origin_ns: int = 0) -> None:
        """Records a decision at the virtual time `time_ns`, and before it its rule if that is new."""
        if record.rule.id not in self._rules:
            self._rules.add(record.rule.id)
            self.line(time_ns - origin_ns, {"rule": rule_as_row(record.rule)})
        self.line(time_ns - origin_ns, {"decision": decision_as_row(record, time_ns)})

    def follow_outages(self, log: OutageLog, origin_ns: int) -> Callable[[], None]:
        """Records the present outages and all later changes. Returns a function that stops recording them."""
        self.outages(log.present(), origin_ns)
        return log.subscribe(lambda change: self.outages(change, origin_ns))

    def outages(self, change: OutageChange, origin_ns: int) -> None:
        """Records that hosts or processes have stopped or started, or that links were cut or restored."""
        self.line(change.time_ns - origin_ns, outages_as_row(change))

    def attempt(self, time_ns: int, fields: Object, after: int = 0) -> None:
        """Records a scheduling attempt with its table of nodes."""
        attempt = {key: value for key, value in fields.items() if key not in ATTEMPT_SUMMARY}
        self.line(time_ns, {"attempt": attempt, "after": after})

    def record(self, time_ns: int, record: Record) -> None:
        """Records a trace record that the picture needs."""
        if record.event == ATTEMPT:
            self.attempt(time_ns, record.fields, record.after)
        else:
            self.line(time_ns, {"record": record.event, "fields": record.fields, "after": record.after})

    def narrated(self, time_ns: int, line: Object, after: int = 0) -> None:
        """Records a narration line. `after` is the last revision that was written before it, if that is known."""
        self.line(time_ns, {"line": line, "after": after} if after else {"line": line})

    def step(self, time_ns: int, step: Object, number: int, **more: object) -> None:
        """Records the start of a scenario's step."""
        self.line(time_ns, {"step": masked_step(step), "n": number, **more})

    def line(self, time_ns: int, fields: Object) -> None:
        """Writes a line with the given fields."""
        row = {"t": round(time_ns / 1e9, 6), **fields}
        if self._out is not None:
            self._out.write(json_codec.dumps(row) + b"\n")
        if self._on_row is not None:
            self._on_row(row)

    def _lease(self, change: Change) -> None:
        if change.new.namespace != NODE_LEASE_NAMESPACE or change.verb == DELETED:
            return
        before = self._renewed.get(change.new.name)
        self._renewed[change.new.name] = change.time_ns
        if before is None:
            return
        gap_ns = change.time_ns - before
        is_late = gap_ns > self._gap_seconds * 1e9
        is_missed = is_late and not self._trace.idle.continues_heartbeat(self._trace.now_ns() - gap_ns)
        if is_missed or change.new.name in self._open_gaps:
            self._open_gaps.discard(change.new.name)
            seconds = round(gap_ns / 1e9, 3)
            self.line(change.time_ns, {"lease_gap": {"node": change.new.name, "seconds": seconds}})

    def _before_ready_is_lost(self, change: Change) -> None:
        if change.kind != "Node" or change.old is None or change.new.name not in self._renewed:
            return
        old = condition(change.old.object, "Ready").get("status")
        new = condition(change.object, "Ready").get("status")
        has_stopped_since = new == "Unknown" and change.new.name not in self._open_gaps
        if old != new and (old == "True" or has_stopped_since):
            self._open_gaps.add(change.new.name)
            renewed = round(self._renewed[change.new.name] / 1e9, 3)
            self.line(change.time_ns, {"lease_last": {"node": change.new.name, "renewed_t": renewed}})


def recorded_object(change: Change) -> Object:
    """The object of a change. A Secret loses its values, and its annotations, where `kubectl apply` copies them."""
    obj = change.object
    if change.resource is not SECRETS:
        return obj
    metadata = {key: value for key, value in obj["metadata"].items() if key != "annotations"}
    return masked_object({"kind": "Secret", **obj, "metadata": metadata})


def read_recording(path: Path) -> Iterator[dict[str, Any]]:
    """The lines of a recording, compressed (.gz) or not."""
    return decode_lines(read_lines(path))


def decode_lines(lines: Iterable[bytes]) -> Iterator[dict[str, Any]]:
    """Decodes JSON lines, skipping blank ones."""
    for line in lines:
        if line.strip():
            yield json_codec.loads(line)


Story = dict[str, Any]


class AttemptsOfRecording:
    """The scheduling attempts and Pods of a recording, by "namespace/name"."""

    def __init__(self, lines: Iterable[Mapping[str, Any]]) -> None:
        self._attempts: list[Story] = []
        self._pods: dict[str, Mapping[str, Any]] = {}
        self._uids: dict[str, str] = {}  # Of the latest Pod with each name.
        for line in lines:
            if "attempt" in line:
                self._attempts.append({"t": line["t"], **line["attempt"]})
                self._uids[line["attempt"]["pod"]] = line["attempt"]["uid"]
            elif line.get("kind") == "Pod" and "verb" in line:
                key = f"{line['namespace']}/{line['name']}"
                self._pods[key] = line["object"]
                self._uids[key] = line["object"]["metadata"].get("uid", "")

    def __len__(self) -> int:
        return len(self._attempts)

    def pods(self) -> list[Story]:
        """Lists every Pod that the scheduler tried, with its number of attempts and its last result."""
        return latest_scheduling_results(self._attempts)

    def knows(self, key: str) -> bool:
        """Whether the recording shows the Pod."""
        return key in self._pods or any(attempt["pod"] == key for attempt in self._attempts)

    def all_pods(self) -> list[str]:
        """The keys of all Pods, sorted."""
        return sorted({*self._pods, *(attempt["pod"] for attempt in self._attempts)})

    def story(self, key: str, number: int | None = None) -> Story:
        """Returns the attempts for the latest Pod with this name, or only attempt `number`."""
        attempts = [attempt for attempt in self._attempts if attempt["pod"] == key]
        attempts = [attempt for attempt in attempts if attempt["uid"] == self._uids[key]]
        chosen = [attempt for attempt in attempts if number in (None, attempt["attempt"])]
        return scheduling_history_of(key, self._pods.get(key), chosen)


def scheduling_history_of(key: str, pod: Mapping[str, Any] | None, attempts: list[Story]) -> Story:
    """Builds the scheduling history of one Pod. `pod` is its last known state."""
    spec = pod["spec"] if pod is not None else {}
    story: Story = {"pod": key, "node": spec.get("nodeName", "")}
    if gates := [gate["name"] for gate in spec.get("schedulingGates") or ()]:
        story["gates"] = gates
    story["scheduler"] = spec.get("schedulerName", "")
    return story | {"attempts": attempts}


def latest_scheduling_results(attempts: Iterable[Mapping[str, Any]]) -> list[Story]:
    """Lists each Pod's number of attempts and last result, in the order of the first attempts."""
    pods: dict[str, Story] = {}
    for attempt in attempts:
        pods[attempt["pod"]] = {
            "pod": attempt["pod"],
            "attempts": attempt["attempt"],
            "node": attempt.get("chosen", ""),
            "message": attempt.get("message") or attempt.get("error", ""),
        }
    return list(pods.values())
