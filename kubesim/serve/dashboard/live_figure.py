"""The figure of a running cluster: the same builders as for a lesson, fed with what happens now."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from operator import itemgetter

import msgspec

from kubesim.api.stored import Object
from kubesim.apiserver.kubectl_tracer import KUBECTL_READS
from kubesim.cluster import SimCluster
from kubesim.history.figures.catalog import FIGURES
from kubesim.history.figures.cluster_state import ClusterState
from kubesim.history.figures.figure import Focus, Frame
from kubesim.history.moment_order import Moment, Source
from kubesim.history.narration.narrator import fault_line
from kubesim.history.picture.heartbeats import HEARTBEAT, is_heartbeat
from kubesim.history.picture.view_model import position_of
from kubesim.history.recording import Change, moments
from kubesim.history.recording.moments import FAULT, Write, follow, with_origin
from kubesim.scheduler import attempt_recorder
from kubesim.sim import Clock, DecisionRecord, Record

FRAMES_KEPT = 12
PENDING_MAX = 2000  # With more unread moments, the older ones are processed without frames.
DRAWN_OBJECTS_MAX = 4000  # Moments times Pods and nodes, for each update.


class LiveFigure:
    """Follows a cluster from its present state on. `off` lists the hosts and processes that are not running."""

    def __init__(self, cluster: SimCluster, name: str, off: Iterable[str], wake: Callable[[], None]) -> None:
        self.name = name
        self._cluster = cluster
        self._wake = wake
        self._state = ClusterState()
        self._state.stopped.update(off)
        self._figure = FIGURES[name](self._state)
        self._pending: list[tuple[tuple[int, int, int], Moment]] = []
        trace = cluster.sim.trace
        # Pods get their letters in the order of their creation, as in a lesson.
        order = {key: place for place, key in enumerate(cluster.observer.latest.get("Pod", ()))}
        changes = sorted(cluster.observer.initial(), key=lambda each: (creation_time(each), order.get(each.new.key, 0)))
        present: list[Source] = [with_origin(change, trace) for change in changes]
        for source in (*present, *trace.decisions.current()):
            self._observe(Moment(cluster.sim.clock.now() - age_of(source, cluster.sim.clock), heartbeat_or(source)))
        self._state.now = cluster.sim.clock.now()
        self._frames = deque([Frame(self._state.now, self._figure.state(Focus()))], FRAMES_KEPT)
        self._count = 1  # Of all frames so far.
        self._update: Object = {}
        events = {
            attempt_recorder.SAMPLED_DETAIL if event == attempt_recorder.DETAIL else event
            for event in self._figure.events
        }
        self._unsubscribe = [follow(cluster.observer, self._on_event), trace.decisions.subscribe(self._on_event)]
        self._unsubscribe.append(trace.enable_details({*events, KUBECTL_READS}))

    def update(self) -> Object:
        """Returns the latest frames. `count` numbers the last of them, so that a page can tell which ones are new."""
        if not self._cluster.observer.has_pending:  # A decision must follow the changes that it refers to.
            size = sum(len(self._cluster.observer.latest.get(kind, ())) for kind in ("Pod", "Node"))
            self._process(drawn=DRAWN_OBJECTS_MAX // (size + 1))
        if self._update.get("count") != self._count:
            frames = msgspec.to_builtins(list(self._frames))
            description = self._figure.describe(Focus())
            self._update = {"figure": self.name, "count": self._count, "frames": frames, "description": description}
        return self._update

    def stop(self) -> None:
        """Stops following the cluster."""
        while self._unsubscribe:
            self._unsubscribe.pop()()

    def _on_event(self, event: moments.Moment | DecisionRecord) -> None:
        source: Source
        if isinstance(event, Record) and event.event == FAULT:
            source = fault_line(event)
        elif isinstance(event, Write | DecisionRecord):
            source = heartbeat_or(event)
        elif isinstance(event, Record) and event.event in self._figure.events:
            source = event
        else:
            return
        self._pending.append((position_of(event), Moment(event.time_ns / 1e9, source)))
        if len(self._pending) > PENDING_MAX:
            self._process(drawn=0)
        self._wake()

    def _process(self, drawn: int) -> None:
        """Processes the pending moments. The last `drawn` of them become frames."""
        pending = [moment for _, moment in sorted(self._pending, key=itemgetter(0))]
        self._pending = []
        for index, moment in enumerate(pending):
            self._observe(moment)
            remaining = len(pending) - index - 1
            if remaining > drawn:
                continue
            is_jump = remaining == drawn
            messages = () if is_jump else self._figure.messages(moment, Focus())
            before = self._figure.state_before_messages(Focus()) if messages else None
            if before is not None and before != self._frames[-1].state:
                self._frames.append(Frame(self._state.now, before))
                self._count += 1
            state = self._figure.state(Focus())
            if messages or state != self._frames[-1].state:
                self._frames.append(Frame(self._state.now, state, messages, self._figure.is_routine(moment), is_jump))
                self._count += 1

    def _observe(self, moment: Moment) -> None:
        self._state.observe(moment)
        self._figure.observe(moment)


def heartbeat_or(source: Source) -> Source:
    """Converts the renewal of a node's Lease to the record that a recording has for it."""
    if isinstance(source, Write) and is_heartbeat(source.change):
        return Record(source.time_ns, HEARTBEAT, {"node": source.change.new.name})
    return source


def age_of(source: Source, clock: Clock) -> float:
    """The seconds since a node's Lease was renewed; 0 for anything else."""
    if not (isinstance(source, Write) and is_heartbeat(source.change)):
        return 0
    renewed = (source.change.object.get("spec") or {}).get("renewTime")
    return max(0, clock.since(renewed)) if renewed else 0


def creation_time(change: Change) -> str:
    """Returns the second in which an object was created."""
    return str(change.object["metadata"].get("creationTimestamp", ""))
