"""Feeds the figures that pages show with what happens in a running cluster, and sends each page its new frames."""

from collections.abc import Callable, Iterable, Sequence
from operator import itemgetter

import msgspec

from kubesim.api.stored import Object
from kubesim.apiserver.kubectl_tracer import KUBECTL_READS
from kubesim.client.observer import kind_name
from kubesim.cluster import SimCluster
from kubesim.history.moment_order import Moment
from kubesim.history.narration.narrator import RESTORED
from kubesim.history.recording import moments
from kubesim.history.recording.moments import follow
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.figure import Figure
from kubesim.presentation.past.marks import Mark, MarkFinder
from kubesim.presentation.past.sampling import is_needed_by, positions_of, sample
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER
from kubesim.presentation.picture.entries import owner_of
from kubesim.presentation.picture.layout import FIGURE
from kubesim.presentation.picture.view_model import position_of
from kubesim.presentation.stops.figure_choice import figure_that_draws
from kubesim.scheduler import attempt_recorder
from kubesim.serve.dashboard.live_figure import LiveFigure, focus_of
from kubesim.serve.dashboard.live_moments import (
    MARKED_EVENTS,
    Event,
    count_undrawn,
    moment_of,
    present_of,
    skipped_heartbeats,
    stored_moments,
    with_stored_objects,
)
from kubesim.serve.dashboard.live_past import LivePast, parse_request
from kubesim.sim import Record

PENDING_MAX = 2000  # With more unread moments, the older ones are processed without frames.
DRAWN_OBJECTS_MAX = 2000  # Moments times Pods and nodes, for each update.
# Of the moments that pages skip, some are still drawn for the slider.
STORED_INTERVAL_SECONDS = 2
STORED_FRAMES_MAX = 24  # For each update of a large cluster.
REPLAYED_FRAMES_MAX = 400  # For the time before the first page was opened.
REPLAYED_OBJECTS_MAX = 100_000  # Frames times Pods and nodes.
# They show what has happened earlier, so they observe the cluster before a page opens them.
ALWAYS_OBSERVING = ("request", "scheduler", "chart", "kubelet", "request-path", "dependencies", "node-failure")


class LiveFigures:
    """Follows a cluster.

    All figures share one `ClusterState`, so a Pod has the same letter in each. With `replayed_revision`, the end of
    the stored history, call `replay` and then `go_live` before anything else. Otherwise it starts from the present.
    """

    def __init__(self, cluster: SimCluster, wake: Callable[[], None], replayed_revision: int | None = None) -> None:
        self.past = LivePast(cluster.sim)
        self.default = DEFAULT_FIGURE  # A lesson or an exercise can choose another.
        self._cluster = cluster
        self._wake = wake
        self._state = ClusterState()
        self._state.flags = cluster.extra_config
        self._figures: dict[tuple[str, str], LiveFigure] = {}  # Those with readers, by name and subject.
        self._builders: dict[str, Figure] = {}
        self._withdraw_details: dict[str, Callable[[], None]] = {}
        self._pending: list[tuple[tuple[int, int, int], Moment]] = []
        self._is_live = False  # Until then, another thread may own the state and the figures.
        self._replayed_revision = replayed_revision or 0
        self._present = present_of(cluster)
        self._earlier_outages = cluster.sim.outages.since(0)
        self._created_seconds = cluster.sim.clock.now()
        self._drawn_seconds = self._created_seconds  # The time up to which all moments have been processed.
        self._watched_kinds = frozenset(map(kind_name, cluster.observer.resources))
        trace = cluster.sim.trace
        self._mark_finder = MarkFinder(trace.origins)
        self._unsubscribe = [
            follow(cluster.observer, self._on_event),
            trace.decisions.subscribe(self._on_event),
            trace.idle.subscribe(lambda skip: self._on_event(skipped_heartbeats(skip, trace.decisions.revision))),
            cluster.sim.outages.subscribe(self._on_event),
        ]
        for name in (DEFAULT_FIGURE, *ALWAYS_OBSERVING):
            self._start(name, ())
        self._whole = self._builders[DEFAULT_FIGURE]
        self._node_failure = self._builders["node-failure"]  # The stored history has all times of its timeline.
        if replayed_revision is None:
            self._begin(self._present, self._created_seconds)
            self._observe_present()
            self.go_live()

    @property
    def has_readers(self) -> bool:
        """Whether a page follows a figure. The slider is a permanent reader of the whole cluster."""
        return sum(figure.readers for figure in self._figures.values()) > 1

    def replay(self, events: Iterable[Event], began_seconds: float) -> None:
        """Draws the whole cluster for the stored events since a time. It may run in another thread."""
        kept = (*MARKED_EVENTS, *self._whole.events)
        needed = (each for each in events if not isinstance(each, Record) or each.event in kept)
        stored = stored_moments([*self._earlier_outages, *needed], self._watched_kinds)
        self._present = with_stored_objects(self._present, stored, self._created_seconds)
        first = count_undrawn(stored, began_seconds)
        self._begin(stored[:first], began_seconds)
        count = min(REPLAYED_FRAMES_MAX, REPLAYED_OBJECTS_MAX // self._size())
        self._advance(stored[first:], [self._whole, self._node_failure], drawn=0, stored=count)
        self._observe_present()

    def go_live(self) -> None:
        """Lets the event loop use the state and the figures."""
        self._is_live = True

    def _observe_present(self) -> None:
        """Starts the other figures from the present, because the details that they need were not traced earlier."""
        self._state.now = self._created_seconds
        for builder in list(self._builders.values()):  # The event loop may call `stop` meanwhile.
            if builder is self._node_failure:  # It lacks only the latest heartbeats.
                observe_all(builder, (each for each in self._present if isinstance(each.source, Record)))
            elif builder is not self._whole:
                observe_all(builder, self._present)
        for figure in list(self._figures.values()):
            figure.redraw()
        self._present = []

    def past_of(self, body: object) -> Object:
        """Answers `do/past`."""
        request = parse_request(body)
        self.process()
        return self.past.answer(figure_that_draws(self.resolve(request.figure), focus_of(request.subject)), request)

    def pod_letters(self) -> dict[str, str]:
        """Returns the key of each Pod that has been drawn, by its letter."""
        return self._state.pod_letters()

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
            self._figures[name, subject] = LiveFigure(
                self._builders[name], subject, self.past.history_of(name, subject)
            )
        figure = self._figures[name, subject]
        figure.readers += 1
        return figure

    def close(self, figure: LiveFigure) -> None:
        """Removes a reader from a figure."""
        figure.readers -= 1
        if figure.readers or self._figures.pop((figure.name, figure.subject), None) is None:
            return
        figure.history.leave_out(figure.position._replace(seconds=self._drawn_seconds))
        if figure.name not in ALWAYS_OBSERVING and all(name != figure.name for name, _ in self._figures):
            del self._builders[figure.name]
            self._withdraw_details.pop(figure.name)()

    def process(self) -> None:
        """Computes the frames of what has happened since the last call."""
        self._state.flags = self._cluster.extra_config
        if not self._cluster.observer.has_pending:  # A decision must follow the changes that it refers to.
            self._process(drawn=max(1, DRAWN_OBJECTS_MAX // self._size()))
            self._drawn_seconds = self._cluster.sim.clock.now()

    def stop(self) -> None:
        """Stops following the cluster."""
        self._figures.clear()
        self._builders.clear()
        while self._withdraw_details:
            self._withdraw_details.popitem()[1]()
        while self._unsubscribe:
            self._unsubscribe.pop()()

    def _size(self) -> int:
        return 1 + sum(len(self._cluster.observer.latest.get(kind, ())) for kind in ("Pod", "Node"))

    def _begin(self, earlier: Iterable[Moment], seconds: float) -> None:
        """Opens the figure of the whole cluster, which stays open for the slider."""
        for moment in earlier:
            self._state.observe(moment)
            observe_all(self._whole, [moment])
            observe_all(self._node_failure, [moment])
        self._state.now = seconds
        figure = LiveFigure(self._whole, "", self.past.history_of(DEFAULT_FIGURE, ""))
        figure.readers = 1
        self._figures[DEFAULT_FIGURE, ""] = figure

    def _start(self, name: str, present: Iterable[Moment]) -> None:
        builder = self._builders[name] = FIGURES[name](self._state)
        observe_all(builder, present)
        events = {
            attempt_recorder.SAMPLED_DETAIL if event == attempt_recorder.DETAIL else event for event in builder.events
        }
        events |= {KUBECTL_READS} if name == "list-and-watch" else set()
        self._withdraw_details[name] = self._cluster.sim.trace.enable_details(events)

    def _on_event(self, event: moments.Heartbeat | Event) -> None:
        if isinstance(event, moments.Heartbeat):
            return
        if isinstance(event, moments.Write) and event.change.revision <= self._replayed_revision:
            return  # The observer was behind the store.
        name = event.event if isinstance(event, Record) else ""
        if name == RESTORED:
            self._replayed_revision = 0
        if isinstance(event, Record) and name == FIGURE:
            self.default = event.fields["name"]
        if name and name not in MARKED_EVENTS and all(name not in each.events for each in self._builders.values()):
            return
        self._pending.append((position_of(event), moment_of(event)))
        # After a restore, revisions repeat, so later moments must not be sorted together with earlier ones.
        if self._is_live and (name == RESTORED or len(self._pending) > PENDING_MAX):
            self._process(drawn=1)
        self._wake()

    def _process(self, drawn: int) -> None:
        pending = [moment for _, moment in sorted(self._pending, key=itemgetter(0))]
        self._pending = []
        if pending:
            intervals = int((pending[-1].seconds - pending[0].seconds) / STORED_INTERVAL_SECONDS)
            stored = max(DRAWN_OBJECTS_MAX // self._size(), min(STORED_FRAMES_MAX, intervals))
            self._advance(pending, list(self._builders.values()), drawn, stored)

    def _advance(self, batch: Sequence[Moment], builders: Sequence[Figure], drawn: int, stored: int) -> None:
        """Observes moments. For each figure, the last `drawn` that can change it become frames for pages.

        Its history also gets `stored` others, and those with a mark.
        """
        positions = positions_of(batch, self._state.revision)
        self.past.add_marks(self._mark_finder.find(batch, positions))
        marked = {mark.position for mark in self.past.marks}
        plans = []
        for figure in list(self._figures.values()):
            changing = [index for index, moment in enumerate(batch) if figure.may_change_at(moment)]
            places = {index: place for place, index in enumerate(changing)}
            plans.append((figure, places, len(changing) - drawn, sample(batch, positions, changing, marked, stored)))
        for index, moment in enumerate(batch):
            self._state.observe(moment)
            for builder in builders:
                if is_needed_by(builder, moment):
                    builder.observe(moment)
            for figure, places, skipped, chosen in plans:
                if index in places and places[index] < skipped:
                    figure.skip(moment, is_stored=index in chosen)
                elif index in places:
                    figure.draw(moment, is_jump=places[index] == skipped > 0)
        for figure, *_ in plans:
            figure.history.trim(marked)


def observe_all(builder: Figure, batch: Iterable[Moment]) -> None:
    """Passes the moments that a figure needs to it."""
    for moment in batch:
        if is_needed_by(builder, moment):
            builder.observe(moment)


class FigureReader:
    """One page's position in the frames of the figure that it has chosen; see `LiveFigures.resolve`."""

    def __init__(self, figures: LiveFigures, choice: str = "", subject: str = "") -> None:
        self._figures = figures
        self._choice = choice
        self._subject = subject
        self._figure: LiveFigure | None = None
        self._count = 0
        self._marks: set[Mark] = set()  # Those that the page has.

    def read(self) -> Object | None:
        """Returns the new frames and marks, or None. `isFirst` means the present state of a newly opened figure."""
        self._figures.process()
        name = figure_that_draws(self._figures.resolve(self._choice), focus_of(self._subject))
        figure = self._figure
        is_first = figure is None or figure.name != name
        if figure is None or is_first:
            self.close()
            figure = self._figure = self._figures.open(name, self._subject)
            self._count = figure.count - 1
            self._marks = set()
        added = figure.count - self._count
        self._count = figure.count
        past = self._figures.past
        marks = [mark for mark in past.marks if mark not in self._marks]
        if not added and not marks:
            return None
        self._marks = set(past.marks)
        slider = {"began": past.began, "marks": msgspec.to_builtins(marks)}
        return figure.update(added) | slider | {"isFirst": is_first, "default": self._figures.default}

    def close(self) -> None:
        """Stops reading."""
        if self._figure is not None:
            self._figures.close(self._figure)
        self._figure = None
