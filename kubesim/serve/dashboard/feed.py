"""The data feed of the dashboard: the cluster's state, followed by its changes and the narration.

`Feed` watches the cluster, `feed_rows.py` converts what happens into rows, and `feed_buffer.py` stores the latest ones.
All pages read from that one buffer; a page that falls too far behind reloads the full state. The cluster is only
watched while a page follows a figure, or has polled within the last 30 seconds.
"""

import asyncio
from collections.abc import Callable, Sequence

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.narrator import RESTORED
from kubesim.history.recording.moments import Moment, Write, follow
from kubesim.history.stored_past import StoredHistory
from kubesim.presentation.picture.heartbeats import HEARTBEAT_NODES_MAX, is_heartbeat
from kubesim.presentation.picture.view_model import EVENTS
from kubesim.scheduler import attempt_recorder
from kubesim.serve.control.watch import FORGOTTEN_SECONDS
from kubesim.serve.dashboard.feed_buffer import FeedPosition
from kubesim.serve.dashboard.feed_rows import RowBuilder, is_detail
from kubesim.serve.dashboard.live_figures import FigureReader, LiveFigures
from kubesim.serve.dashboard.live_moments import creation_time
from kubesim.sim import DecisionRecord, Mode, Record
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.clock import wall_seconds
from kubesim.sim.outages import OutageChange

HISTORY_CHANGES_MAX = 800  # The number of earlier changes that are loaded for the first page, at any cluster age.
LIVE_DETAILS = (EVENTS - {attempt_recorder.DETAIL}) | {attempt_recorder.SAMPLED_DETAIL}


class Feed:
    """Watches a cluster for all pages. Await `remember` first. `wake` is called when there are updates.

    With `draws`, it has figures. They start from the same history as the rows, so a Pod has one letter in both.
    """

    def __init__(self, cluster: SimCluster, wake: Callable[[], None], *, draws: bool = False) -> None:
        self.is_stopped = False
        # By node, in a small cluster: the second of its last heartbeat. They are too frequent to be kept as history.
        self.heartbeats: dict[str, float] = {}
        self._figures: LiveFigures | None = None
        self._cluster = cluster
        self._wake = wake
        self._last_poll_seconds = wall_seconds()
        history = StoredHistory(cluster, changes_max=HISTORY_CHANGES_MAX)
        self._history_end_revision = history.end
        self._rows = RowBuilder(cluster, history, self._on_row)
        # While the history is loading, another thread owns `_rows`, and new events are queued here. Then it is None.
        self._backlog: list[Moment | DecisionRecord | OutageChange] | None = []
        trace = cluster.sim.trace
        self._unsubscribe = [
            follow(cluster.observer, self._on_event),
            trace.decisions.subscribe(self._on_event),
            cluster.sim.outages.subscribe(self._on_event),
            trace.enable_details(LIVE_DETAILS),
        ]
        if draws:
            self._figures = LiveFigures(cluster, self._on_row, history.end)
        decisions = [each for records in trace.decisions.by_subject.values() for each in records]
        self._loading = asyncio.get_running_loop().create_task(
            self._load_history(history, decisions), name="dashboard's past"
        )

    async def remember(self) -> None:
        """Waits until the existing history has been narrated, which happens off the event loop."""
        await asyncio.shield(self._loading)

    def everything(self) -> Object:
        """For a new page: the initial state, the changes since, and the position to continue from."""
        end = self._poll()
        return {**self._rows.header(), **self._rows.buffer.contents(), "place": str(end)}

    def after(self, position: FeedPosition) -> tuple[FeedPosition, Object] | None:
        """The new position and the updates after `position`; None if they are no longer buffered."""
        if self._backlog is not None:
            return None
        end = self._poll()
        rows = self._rows.buffer.after(position)
        return None if rows is None else (end, rows)

    async def figures(self) -> LiveFigures:
        """Returns the figures, once they have drawn the existing history."""
        assert self._figures is not None, "this feed draws"
        await self.remember()
        return self._figures

    def pod_letters(self) -> dict[str, str]:
        """The key of each Pod by its letter; none while the history is loading."""
        return {} if self._figures is None or self._backlog is not None else self._figures.pod_letters()

    def stop(self) -> None:
        """Stops watching the cluster."""
        self.is_stopped = True
        if self._figures is not None:
            self._figures.stop()
        while self._unsubscribe:
            self._unsubscribe.pop()()
        if self._backlog is None:
            self._rows.narrator.end()

    def _poll(self) -> FeedPosition:
        """Records that a page is reading, brings the buffer up to date, and returns its end."""
        self._last_poll_seconds = wall_seconds()
        if self._cluster.sim.loop.mode is Mode.PAUSED:
            self._rows.narrator.flush()  # While paused, lines held back for grouping would never be sent.
        if not self._cluster.observer.has_pending:  # A detail must follow the changes that it refers to.
            self._rows.catch_up()
        return self._rows.buffer.end()

    async def _load_history(self, history: StoredHistory, decisions: list[DecisionRecord]) -> None:
        await off_loop(lambda: self._read_history(history, decisions))
        if self._figures is not None:
            self._figures.go_live()
        for event in self._backlog or ():
            self._add(event)
        self._backlog = None
        self._rows.narrator.advance(self._cluster.sim.clock.now_ns())
        self._rows.narrator.go_live(self._cluster.sim)

    def _read_history(self, history: StoredHistory, decisions: list[DecisionRecord]) -> None:
        stored = in_order_of_creation(list(history))
        self._rows.add_history(stored, history.known_records, decisions)
        if self._figures is not None:
            # A restore removes revisions from the store, so the time before it cannot be drawn truthfully.
            restores_ns = [each.time_ns for each in history.known_records if each.event == RESTORED]
            began_ns = max(history.begins_ns, self._cluster.booted_ns, *restores_ns)
            writes = [each for each in stored if isinstance(each, Write)]
            self._figures.replay([*writes, *history.records, *decisions], began_ns / 1e9)

    def _on_event(self, event: Moment | DecisionRecord | OutageChange) -> None:
        if isinstance(event, Record) and event.event == RESTORED:
            self._history_end_revision = 0  # Revisions repeat from here on.
        if isinstance(event, Write):
            if event.change.revision <= self._history_end_revision:
                return  # This write was already read from the store.
            if is_heartbeat(event.change) and len(self._cluster.nodes) <= HEARTBEAT_NODES_MAX:
                self.heartbeats[event.change.new.name] = event.time_ns / 1e9
                self._wake()
        if self._backlog is not None:
            self._backlog.append(event)
        elif self._is_unused():
            self.stop()
        else:
            self._add(event)

    def _is_unused(self) -> bool:
        """An open page does not poll while its tab is frozen, or while a long fast-forward blocks it."""
        if wall_seconds() - self._last_poll_seconds <= FORGOTTEN_SECONDS:
            return False
        return self._figures is None or not self._figures.has_readers

    def _add(self, event: Moment | DecisionRecord | OutageChange) -> None:
        if isinstance(event, DecisionRecord | OutageChange) or (isinstance(event, Record) and is_detail(event)):
            self._rows.queue_detail(event)
            self._wake()
        if not isinstance(event, DecisionRecord | OutageChange):
            self._rows.add_moment(event)

    def _on_row(self) -> None:
        if self._backlog is None:  # The thread that loads the history must not call `wake`.
            self._wake()


def in_order_of_creation(stored: list[Moment]) -> list[Moment]:
    """Sorts the initial objects among the moments, because Pods get their letters in the order of their creation."""
    initial = {index: each for index, each in enumerate(stored) if isinstance(each, Write) and each.change.initial}
    ordered = sorted(initial.values(), key=lambda each: creation_time(each.change))
    return [*ordered, *(each for index, each in enumerate(stored) if index not in initial)]


class FeedUpdates:
    """The updates for a page, sent over HTTP or by a web worker. `earlier` is the narration of earlier runs."""

    def __init__(
        self,
        cluster: SimCluster,
        title: str,
        wake: Callable[[], None] = lambda: None,
        earlier: Sequence[Object] = (),
        *,
        draws: bool = False,
    ) -> None:
        self._cluster = cluster
        self._title = title
        self._wake = wake
        self._earlier = earlier
        self._draws = draws
        self._feed: Feed | None = None

    async def everything(self) -> Object:
        """The initial data of a page."""
        await (feed := self.feed()).remember()
        return {"title": self._title, "earlier": self._earlier, **feed.everything(), "clock": self.clock()}

    async def since(self, after: str) -> Object:
        """The updates since the `place` of an earlier response, or the full state if that is unknown."""
        position = FeedPosition.of(after)
        found = self.feed().after(position) if position is not None else None
        if found is None:
            return await self.everything()
        end, rows = found
        return {**rows, "place": str(end), "clock": self.clock()}

    async def read_figure(self, choice: str, subject: str) -> FigureReader:
        """Returns a reader for the figure that a page has chosen. The caller closes it."""
        return FigureReader(await self.feed().figures(), choice, subject)

    async def past(self, body: object) -> Object:
        """Answers `do/past` with a figure at an earlier position."""
        return (await self.feed().figures()).past_of(body)

    def feed(self) -> Feed:
        """The feed. It is recreated if it has stopped because no page used it."""
        if self._feed is None or self._feed.is_stopped:
            self.stop()
            self._feed = Feed(self._cluster, self._wake, draws=self._draws)
        return self._feed

    def pod_letters(self) -> dict[str, str]:
        """The key of each Pod, by the letter that the page's figure shows."""
        return {} if self._feed is None else self._feed.pod_letters()

    def clock(self) -> Object:
        """The current time, mode and speed, and the last heartbeats."""
        sim = self._cluster.sim
        clock: Object = {"isPaused": sim.loop.mode is Mode.PAUSED, "speed": sim.loop.speed, "seconds": sim.clock.now()}
        if self._feed is not None and self._feed.heartbeats:
            clock["heartbeats"] = dict(self._feed.heartbeats)
        return clock

    def stop(self) -> None:
        """Stops watching the cluster."""
        if self._feed is not None:
            self._feed.stop()
