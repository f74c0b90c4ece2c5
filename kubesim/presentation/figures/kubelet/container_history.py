"""The runs of one container, from the records of its node and the decisions of its kubelet.

Recordings of real clusters and of earlier releases have no such records. Their runs come from the Pod's status.
"""

import re
from collections.abc import Mapping
from typing import Any

import msgspec
from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.phrases import format_duration
from kubesim.presentation.figures.kubelet.views import DIGITS, Action, Check, Result, Span
from kubesim.sim import DecisionRecord

KEPT_MAX = 40  # Of each kind of entry in a history.
RUNS_MAX = 12
PROBES = ("startup", "liveness", "readiness")
SLOW_START = re.compile(r"\s*sleep (?P<seconds>\d{1,6})s? *(?:;|&&|\n)\s*touch (?P<file>[^\s;&]+)")
STOPPING = "kubelet.container.stopping"
PRE_STOP = "kubelet.container.pre-stop"
SIGKILL = "kubelet.stop.sigkill"
POST_START = "postStart hook"
START_ERRORS = ("StartError", "ContainerCannotRun")


class Run(msgspec.Struct):
    """One instance of a container."""

    number: int
    began: float
    is_recorded: bool  # Its node reports what happens, so the status is ignored.
    startup_seconds: float
    readiness: list[tuple[float, bool]]
    ended: float | None = None
    code: int | None = None  # None if it was lost with its node.
    reason: str = ""
    probes: dict[str, list[Check]] = {}
    failed_probe: bool = False
    grace: tuple[float, float] | None = None  # When its grace period began, and its length.
    kill_due: float = 0


class ContainerHistory:
    """The latest runs of a container, and what its kubelet did in and between them."""

    def __init__(self, spec: Object, *, is_init: bool) -> None:
        self.spec = spec
        self.is_init = is_init
        self.is_sidecar: bool = is_init and spec.get("restartPolicy") == "Always"
        self.runs: list[Run] = []
        self.waits: list[Span] = []
        self.hooks: list[Span] = []
        self.signals: list[Action] = []

    @property
    def running(self) -> Run | None:
        """The run that has not ended."""
        return self.runs[-1] if self.runs and self.runs[-1].ended is None else None

    def probe(self, kind: str) -> Object:
        """Returns the spec of a probe, which is empty if the container has none of this kind."""
        return self.spec.get(f"{kind}Probe") or {}

    def start(self, now: float, number: int, ready_after: float | None = None) -> None:
        """Begins a run. Only a record of the node has `ready_after`."""
        self.end(now)
        close(self.waits, now)
        is_ready = not (self.probe("startup") or self.probe("readiness"))
        seconds = 0 if ready_after is None else ready_after or self._initial_sleep()
        append(self.runs, Run(number, now, ready_after is not None, seconds, [(now, is_ready)]), RUNS_MAX)

    def _initial_sleep(self) -> float:
        """A script that sleeps before it creates the file that a probe checks is an application that starts slowly."""
        words = [*(self.spec.get("command") or ()), *(self.spec.get("args") or ())]
        found = SLOW_START.match(words[-1] or "") if words else None
        if found is None:
            return 0
        commands = ((self.probe(kind).get("exec") or {}).get("command") or () for kind in PROBES)
        is_probed = any(found["file"] in str(word).split() for command in commands for word in command)
        return float(found["seconds"]) if is_probed else 0

    def end(self, now: float, code: int | None = None, reason: str = "") -> None:
        """Ends the present run, if there is one."""
        if run := self.running:
            run.ended, run.code, run.reason = now, code, reason
            close(self.hooks, now)

    def add_probe(self, now: float, fields: Mapping[str, Any], uninterrupted_since: float) -> None:
        """Adds a result. Passed probes are merged, because those in skipped idle time are not recorded."""
        if not (run := self.running):
            return
        kind = fields["probe"]
        result: Result = "passed" if fields["passed"] else "failed"
        checks = run.probes.setdefault(kind, [])
        period = self.probe(kind).get("periodSeconds") or 10
        if checks and checks[-1].result == result == "passed" and checks[-1].at >= uninterrupted_since:
            checks[-1] = replace(checks[-1], until=now)
        else:
            append(checks, Check(result, now, f"{kind} probe, every {format_duration(period)}", period=period))
        if fields["passed"] and kind != "liveness":
            run.startup_seconds = min(run.startup_seconds, now - run.began)
        if not fields["reaches_threshold"]:
            return
        run.failed_probe |= kind != "readiness" and not fields["passed"]
        if kind == ("readiness" if self.probe("readiness") else "startup"):
            _set_ready(run, now, is_ready=fields["passed"])

    def follow_status(self, now: float, status: Object) -> None:
        """Adds what a status shows and no record has reported."""
        state = status.get("state") or {}
        number = status.get("restartCount", 0)
        is_new = not self.runs or number > self.runs[-1].number
        previous = (status.get("lastState") or {}).get("terminated")
        run = self.running
        if run and not run.is_recorded and previous and (is_new or "waiting" in state):
            self.end(now, previous.get("exitCode", 0), previous.get("reason", ""))
        if is_new and ("running" in state or "terminated" in state) and status.get("containerID", "running" in state):
            self.start(now, number)
        elif is_new and previous and (reason := previous.get("reason")) in START_ERRORS:  # No process was recorded.
            append(self.runs, Run(number, now, False, 0, [(now, False)], now, previous["exitCode"], reason), RUNS_MAX)
        run = self.running
        if run is None or run.is_recorded:
            return
        if ended := state.get("terminated"):
            self.end(now, ended.get("exitCode", 0), ended.get("reason", ""))
        elif self.is_sidecar or not self.is_init:
            _set_ready(run, now, is_ready=bool(status.get("ready")))

    def follow_decision(self, now: float, record: DecisionRecord) -> None:
        """Adds a wait, a hook or a signal."""
        rule = record.rule.id
        if record.rule.topic == "kubelet.container":
            self._follow_wait(now, record)
        if rule == "kubelet.post-start.running":
            append(self.hooks, Span("hook", now, label=POST_START))
        elif rule in ("kubelet.post-start.ended", "kubelet.container.sidecar-stops-last", STOPPING):
            close(self.hooks, now)
        elif rule == SIGKILL:
            append(self.signals, Action("kill", now, "SIGKILL"))
        if rule not in (PRE_STOP, STOPPING) or not (run := self.running):
            return
        if run.grace is None or run.grace[1] != record.values["grace"]:
            run.grace = (now, record.values["grace"])
        if rule == PRE_STOP:
            append(self.hooks, Span("hook", now, label="preStop hook"))
        else:
            run.kill_due = due_of(record)
            append(self.signals, Action("signal", now, self.stop_signal))

    @property
    def stop_signal(self) -> str:
        """The signal that asks the container to exit."""
        return (self.spec.get("lifecycle") or {}).get("stopSignal") or "SIGTERM"

    def _follow_wait(self, now: float, record: DecisionRecord) -> None:
        name = record.rule.id.removeprefix("kubelet.container.")
        close(self.waits, now)
        if name.startswith("crash-loop"):
            delay = record.values["delay"]
            exited = self.runs[-1].ended if self.runs else None
            began = round(max(due_of(record) - delay, exited or 0), DIGITS)
            if self.waits and self.waits[-1].kind == "wait" and self.waits[-1].began >= began - 1:
                self.waits.pop()  # The kubelet has checked the same back-off again.
            append(self.waits, back_off(began, due_of(record), delay))
        elif name == "pulling":
            append(self.waits, Span("neutral", now, label="image pull", brief="pull"))
        elif name in ("image-pull-back-off", "pull-secret-missing", "never-pull", "invalid-image"):
            append(self.waits, Span("failed", now, label="cannot pull the image", brief="no image"))
        elif name in ("missing-config", "invalid-config", "start-failed", "imported-error"):
            append(self.waits, Span("failed", now, label="cannot start"))


def back_off(began: float, due: float, seconds: float) -> Span:
    """Returns the wait before a retry. Its label has seconds, which show the doubling."""
    return Span("wait", began, due, f"back-off {seconds:g} s", f"{seconds:g} s")


def due_of(record: DecisionRecord) -> float:
    """Returns when the wait of a decision ends."""
    return round((record.until_ns or record.time_ns) / 1e9, DIGITS)


def append[Entry](entries: list[Entry], entry: Entry, limit: int = KEPT_MAX) -> None:
    """Adds an entry, and drops the oldest beyond the limit."""
    entries.append(entry)
    del entries[:-limit]


def close(spans: list[Span], now: float) -> None:
    """Ends the last span, unless it has ended."""
    if spans and (spans[-1].ended is None or spans[-1].ended > now):
        span = spans[-1]
        if span.kind == "wait" and (span.ended or 0) > now + 1:  # Its label no longer matches its length.
            span = replace(span, label="" if span.is_minor else "back-off", brief="")
        spans[-1] = replace(span, ended=now)


def change(spans: list[Span], span: Span) -> None:
    """Begins a span, unless the present one has the same label."""
    if not spans or spans[-1].ended is not None or spans[-1].label != span.label:
        close(spans, span.began)
        append(spans, span)


def _set_ready(run: Run, now: float, *, is_ready: bool) -> None:
    if run.readiness[-1][1] != is_ready:
        append(run.readiness, (now, is_ready))
