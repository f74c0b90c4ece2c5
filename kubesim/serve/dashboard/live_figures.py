"""Feeds the figures that pages show with what happens in a running cluster, and sends each page its new frames."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from operator import itemgetter

from kubesim.api.stored import Object
from kubesim.apiserver.kubectl_tracer import KUBECTL_READS
from kubesim.cluster import SimCluster
from kubesim.history.moment_order import Moment, Source
from kubesim.history.narration.narrator import fault_line
from kubesim.history.recording import Change, moments
from kubesim.history.recording.moments import FAULT, Write, follow, with_origin
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.figure import Figure
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER
from kubesim.presentation.picture.entries import owner_of
from kubesim.presentation.picture.heartbeats import HEARTBEAT, is_heartbeat
from kubesim.presentation.picture.layout import FIGURE
from kubesim.presentation.picture.view_model import position_of
from kubesim.presentation.stops.figure_choice import figure_that_draws
from kubesim.scheduler import attempt_recorder
from kubesim.serve.dashboard.live_figure import LiveFigure, focus_of, is_needed_by
from kubesim.sim import Clock, DecisionRecord, Record
from kubesim.sim.outages import OutageChange

PENDING_MAX = 2000  # With more unread moments, the older ones are processed without frames.
DRAWN_OBJECTS_MAX = 2000  # Moments times Pods and nodes, for each update.
# They show what has happened earlier, so they observe the cluster before a page opens them.
ALWAYS_OBSERVING = ("request", "scheduler", "chart", "kubelet", "request-path", "dependencies")


class LiveFigures:
    """Follows a cluster from its present state on.

    All figures share one `ClusterState`, so a Pod has the same letter in each.
    """

    def __init__(self, cluster: SimCluster, wake: Callable[[], None]) -> None:
        self.default = DEFAULT_FIGURE  # A lesson or an exercise can choose another.
        self._cluster = cluster
        self._wake = wake
        self._state = ClusterState()
        self._state.flags = cluster.extra_config
        self._figures: dict[tuple[str, str], LiveFigure] = {}  # Those with readers, by name and subject.
        self._builders: dict[str, Figure] = {}
        self._withdraw_details: dict[str, Callable[[], None]] = {}
        self._pending: list[tuple[tuple[int, int, int], Moment]] = []
        present = present_of(cluster)
        for moment in present:
            self._state.observe(moment)
        trace = cluster.sim.trace
        self._unsubscribe = [
            follow(cluster.observer, self._on_event),
            trace.decisions.subscribe(self._on_event),
            cluster.sim.outages.subscribe(self._on_event),
        ]
        for name in ALWAYS_OBSERVING:
            self._start(name, present)

    def resolve(self, name: str) -> str:
        """Returns the figure for a choice: a figure, the controller manager, or anything else for the default."""
        if name != CONTROLLER_MANAGER:
            return name if name in FIGURES else self.default
        workload = self._state.latest_workload
        revisions = sum(owner_of(each) == workload for each in self._state.all("ReplicaSet").values())
        return "rolling-update" if kind_of(workload) == "Deployment" and revisions > 1 else "control-loop"

    def open(self, name: str, subject: str) -> LiveFigure:
        """Adds a reader to a figure."""
        self.process()
        if name not in self._builders:
            self._start(name, present_of(self._cluster))
            self.process()  # The snapshots that it has requested are part of its first frame.
        if (name, subject) not in self._figures:
            self._state.now = self._cluster.sim.clock.now()
            self._figures[name, subject] = LiveFigure(self._builders[name], subject)
        figure = self._figures[name, subject]
        figure.readers += 1
        return figure

    def close(self, figure: LiveFigure) -> None:
        """Removes a reader from a figure."""
        figure.readers -= 1
        if figure.readers or self._figures.pop((figure.name, figure.subject), None) is None:
            return
        if figure.name not in ALWAYS_OBSERVING and all(name != figure.name for name, _ in self._figures):
            del self._builders[figure.name]
            self._withdraw_details.pop(figure.name)()

    def process(self) -> None:
        """Computes the frames of what has happened since the last call."""
        self._state.flags = self._cluster.extra_config
        if not self._cluster.observer.has_pending:  # A decision must follow the changes that it refers to.
            size = sum(len(self._cluster.observer.latest.get(kind, ())) for kind in ("Pod", "Node"))
            self._process(drawn=max(1, DRAWN_OBJECTS_MAX // (size + 1)))

    def stop(self) -> None:
        """Stops following the cluster."""
        self._figures.clear()
        self._builders.clear()
        while self._withdraw_details:
            self._withdraw_details.popitem()[1]()
        while self._unsubscribe:
            self._unsubscribe.pop()()

    def _start(self, name: str, present: Iterable[Moment]) -> None:
        builder = self._builders[name] = FIGURES[name](self._state)
        for moment in present:
            if is_needed_by(builder, moment):
                builder.observe(moment)
        events = {
            attempt_recorder.SAMPLED_DETAIL if event == attempt_recorder.DETAIL else event for event in builder.events
        }
        events |= {KUBECTL_READS} if name == "list-and-watch" else set()
        self._withdraw_details[name] = self._cluster.sim.trace.enable_details(events)

    def _on_event(self, event: moments.Moment | DecisionRecord | OutageChange) -> None:
        source: Source
        if isinstance(event, Write | DecisionRecord | OutageChange):
            source = heartbeat_or(event)
        elif not isinstance(event, Record):
            return
        elif event.event == FAULT:
            source = fault_line(event)
        elif any(event.event in builder.events for builder in self._builders.values()):
            source = event
        else:
            self.default = event.fields["name"] if event.event == FIGURE else self.default
            return
        self._pending.append((position_of(event), Moment(event.time_ns / 1e9, source)))
        if len(self._pending) > PENDING_MAX:
            self._process(drawn=1)
        self._wake()

    def _process(self, drawn: int) -> None:
        """Processes the pending moments. For each figure, the last `drawn` that can change it become frames."""
        pending = [moment for _, moment in sorted(self._pending, key=itemgetter(0))]
        self._pending = []
        changing = {
            figure: [index for index, moment in enumerate(pending) if figure.may_change_at(moment)]
            for figure in self._figures.values()
        }
        first = {figure: indexes[-drawn:][0] for figure, indexes in changing.items() if indexes}
        for index, moment in enumerate(pending):
            self._state.observe(moment)
            for builder in self._builders.values():
                if is_needed_by(builder, moment):
                    builder.observe(moment)
            for figure, start in first.items():
                if index >= start and figure.may_change_at(moment):
                    figure.draw(moment, is_jump=index == start and len(changing[figure]) > drawn)


class FigureReader:
    """One page's position in the frames of the figure that it has chosen; see `LiveFigures.resolve`."""

    def __init__(self, figures: LiveFigures, choice: str = "", subject: str = "") -> None:
        self._figures = figures
        self._choice = choice
        self._subject = subject
        self._figure: LiveFigure | None = None
        self._count = 0

    def read(self) -> Object | None:
        """Returns the new frames, or None. `isFirst` marks the present state of a figure that has just been opened."""
        self._figures.process()
        name = figure_that_draws(self._figures.resolve(self._choice), focus_of(self._subject))
        figure = self._figure
        is_first = figure is None or figure.name != name
        if figure is None or is_first:
            self.close()
            figure = self._figure = self._figures.open(name, self._subject)
            self._count = figure.count - 1
        added = figure.count - self._count
        self._count = figure.count
        return figure.update(added) | {"isFirst": is_first, "default": self._figures.default} if added else None

    def close(self) -> None:
        """Stops reading."""
        if self._figure is not None:
            self._figures.close(self._figure)
        self._figure = None


def present_of(cluster: SimCluster) -> list[Moment]:
    """Returns moments that lead to the present objects, decisions and outages."""
    trace = cluster.sim.trace
    clock = cluster.sim.clock
    # Pods get their letters in the order of their creation, as in a lesson.
    order = {key: place for place, key in enumerate(cluster.observer.latest.get("Pod", ()))}
    changes = sorted(cluster.observer.initial(), key=lambda each: (creation_time(each), order.get(each.new.key, 0)))
    sources: list[Source] = [*(with_origin(change, trace) for change in changes), *trace.decisions.current()]
    sources.append(cluster.sim.outages.present())
    return [Moment(clock.now() - age_of(source, clock), heartbeat_or(source)) for source in sources]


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
