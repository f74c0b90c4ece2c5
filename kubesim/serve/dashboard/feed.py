"""The data feed of the dashboard: the cluster's state, followed by its changes and the narration.

All pages read from one bounded buffer; a page that falls too far behind reloads the full state. The cluster is only
watched if a page has polled within the last 30 seconds.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from itertools import islice
from operator import add, attrgetter
from typing import NamedTuple

from kubesim.addons.catalogue import ADDONS
from kubesim.api.resources import LEASES
from kubesim.api.stored import Object
from kubesim.cluster import CONTROL_PLANE, SimCluster
from kubesim.history.narration.events import Line, name_of
from kubesim.history.narration.narrator import HEARTBEAT_OVERDUE_SECONDS, Narrator, last_monitor_run_ns
from kubesim.history.narration.words import date, time_of_day
from kubesim.history.picture import POWER, show
from kubesim.history.picture.heartbeats import HEARTBEAT_NODES_MAX, is_heartbeat
from kubesim.history.picture.view_model import EVENTS, Detail, ViewModel, apply_views, in_order, position_of
from kubesim.history.recording import RECORDED
from kubesim.history.recording.moments import FAULT, Moment, Write, follow
from kubesim.history.stored_past import StoredHistory
from kubesim.history.web import LEFT_OUT, Key, change_of
from kubesim.scheduler import attempt_recorder
from kubesim.serve.control.watch import CAUSES_REMEMBERED, FORGOTTEN_SECONDS
from kubesim.sim import DecisionRecord, Mode, Record
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.clock import wall_seconds

CHANGES_MAX = 2000
LINES_MAX = 300
DETAILS_MAX = 2000
REMEMBERED_MAX = 800  # The number of earlier changes that are loaded for the first page, at any cluster age.
LIVE_DETAILS = (EVENTS - {attempt_recorder.DETAIL}) | {attempt_recorder.SAMPLED_DETAIL}
SHOWN = frozenset(row.kind for row in RECORDED) - {LEASES.kind, *LEFT_OUT}
ADDONS_INSTALLED_SECONDS = 30
ADDON_OBJECTS = frozenset(
    name_of(obj["kind"], obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
    for addon in ADDONS.values()
    for obj in addon.objects
)


class FeedPosition(NamedTuple):
    """A page's position in the feed: the number of changes, lines and details that it has read."""

    changes: int
    lines: int
    details: int = 0

    @classmethod
    def of(cls, text: str) -> FeedPosition | None:
        """Parses the ID of a server-sent event; None if it is invalid."""
        parts = text.split("-")
        is_place = len(parts) in (2, 3) and all(
            part.isascii() and part.isdecimal() and len(part) < 16 for part in parts
        )
        return cls(*map(int, parts)) if is_place else None

    def __str__(self) -> str:
        return f"{self.changes}-{self.lines}-{self.details}"


class Feed:
    """Watches a cluster for all pages. Await `remember` first. `wake` is called when there are updates."""

    def __init__(self, cluster: SimCluster, wake: Callable[[], None]) -> None:
        self.is_over = False  # Set when no page has polled for some time.
        # By node, in a small cluster: the second of its last heartbeat. They are too frequent to be kept as history.
        self.heartbeats: dict[str, float] = {}
        self._cluster = cluster
        self._wake = wake
        self._asked = wall_seconds()
        past = StoredHistory(cluster, changes_max=REMEMBERED_MAX)
        self._began_ns = past.began_unix_ns
        self._began = past.begins_ns / 1e9
        self._revision = past.end
        self._was_off = off_before(past.known_records, self._off())
        self._model = ViewModel(self._was_off)
        self._narrator = Narrator(self._add_line, time_of=time_of_day(self._began_ns), remembered=CAUSES_REMEMBERED)
        self._narrator.looked_ns = last_monitor_run_ns(cluster.sim.trace)
        self._objects: dict[Key, Object] = {}  # The current state.
        self._first: dict[Key, Object] = {}  # The state before the buffered changes.
        self._shown: dict[str, Object] = {}  # The diagram at that time.
        self._views: dict[str, Object] = {}  # The inside of each component at that time.
        self._changes: deque[tuple[Object, Key, Object | None]] = deque()
        self._lines: deque[Object] = deque()
        self._details: deque[Object] = deque()
        # Details arrive at once, but changes at the end of their instant. So details wait here for earlier changes.
        self._pending: deque[Detail] = deque()
        self._showing: deque[Object] = deque()  # The rows that alter the diagram, in order.
        self._forgotten = FeedPosition(0, 0)
        # Until the history has been narrated, another thread owns the fields above, and new events are queued here.
        self._meanwhile: list[Moment | DecisionRecord] | None = []
        trace = cluster.sim.trace
        self._unsubscribe = [follow(cluster.observer, self._ingest), trace.decisions.subscribe(self._ingest)]
        self._unsubscribe.append(trace.enable_details(LIVE_DETAILS))
        decisions = [each for records in trace.decisions.by_subject.values() for each in records]
        self._remembering = asyncio.get_running_loop().create_task(
            self._catch_up(past, decisions), name="dashboard's past"
        )

    async def remember(self) -> None:
        """Waits until the existing history has been narrated, which happens off the event loop."""
        await asyncio.shield(self._remembering)

    def everything(self) -> Object:
        """For a new page: the initial state, the changes since, and the position to continue from."""
        place = self._place()
        changes = [row for row, _, _ in self._changes]
        return {
            "seed": -1,
            "unixSeconds": self._began_ns / 1e9,
            "silentAfter": HEARTBEAT_OVERDUE_SECONDS,
            "began": changes[0]["t"] if self._forgotten.changes else self._began,
            "off": self._was_off,
            "shown": dict(self._shown),
            "views": {name: dict(entries) for name, entries in self._views.items()},
            "lines": list(self._lines),
            "details": list(self._details),
            "changes": [initial(key, obj) for key, obj in self._first.items()] + changes,
            "place": str(place),
        }

    def after(self, place: FeedPosition) -> tuple[FeedPosition, Object] | None:
        """The updates after a position, and the new position; None if they are no longer buffered."""
        if self._meanwhile is not None:
            return None
        next_ = self._place()
        first = self._forgotten
        if not all(oldest <= read <= newest for oldest, read, newest in zip(first, place, next_, strict=True)):
            return None
        return next_, {
            "lines": list(islice(self._lines, place.lines - first.lines, None)),
            "changes": [row for row, _, _ in islice(self._changes, place.changes - first.changes, None)],
            "details": list(islice(self._details, place.details - first.details, None)),
        }

    def stop(self) -> None:
        """Stops watching the cluster."""
        self.is_over = True
        while self._unsubscribe:
            self._unsubscribe.pop()()
        if self._meanwhile is None:
            self._narrator.end()

    def _place(self) -> FeedPosition:
        self._asked = wall_seconds()
        if self._cluster.sim.loop.mode is Mode.PAUSED:
            self._narrator.flush()  # While paused, lines held back for grouping would never be sent.
        self._add_details()
        changes, lines, details = self._forgotten
        return FeedPosition(changes + len(self._changes), lines + len(self._lines), details + len(self._details))

    async def _catch_up(self, past: StoredHistory, decisions: list[DecisionRecord]) -> None:
        await off_loop(lambda: self._add_past(past, decisions))
        self._add(self._meanwhile or ())
        self._meanwhile = None
        self._narrator.advance(self._cluster.sim.clock.now_ns())
        self._narrator.go_live(self._cluster.sim)

    def _ingest(self, moment: Moment | DecisionRecord) -> None:
        if isinstance(moment, Write) and moment.change.revision <= self._revision:
            return  # This write was already read from the store.
        if (
            isinstance(moment, Write)
            and is_heartbeat(moment.change)
            and len(self._cluster.nodes) <= HEARTBEAT_NODES_MAX
        ):
            self.heartbeats[moment.change.new.name] = moment.time_ns / 1e9
            self._wake()
        if self._meanwhile is not None:
            self._meanwhile.append(moment)
        elif wall_seconds() - self._asked > FORGOTTEN_SECONDS:
            self.stop()
        else:
            self._add([moment])

    def _add_past(self, past: StoredHistory, decisions: list[DecisionRecord]) -> None:
        decisions.sort(key=attrgetter("number"))
        records = [record for record in past.known_records if record.event in EVENTS]
        self._pending += in_order(records[-DETAILS_MAX:], decisions[-DETAILS_MAX:])
        for moment in past:
            self._add_moment(moment)

    def _add(self, moments: Iterable[Moment | DecisionRecord]) -> None:
        for moment in moments:
            if isinstance(moment, DecisionRecord) or (isinstance(moment, Record) and moment.event in EVENTS):
                self._pending.append(moment)
                self._wake()
            if not isinstance(moment, DecisionRecord):
                self._add_moment(moment)

    def _add_moment(self, moment: Moment) -> None:
        if isinstance(moment, Write) and not moment.change.initial:
            self._add_details(before=position_of(moment))
        self._narrator.ingest(moment)
        if isinstance(moment, Write) and moment.change.kind in SHOWN:
            self._add_change(moment)

    def _add_details(self, before: tuple[int, int, int] | None = None) -> None:
        while self._pending and (before is None or position_of(self._pending[0]) < before):
            if row := self._model.detail(self._pending.popleft()):
                self._details.append(self._added(row))
            if len(self._details) > DETAILS_MAX:
                self._forget(self._details.popleft(), FeedPosition(0, 0, 1))

    def _add_change(self, written: Write) -> None:
        change = written.change
        key = change.kind, change.new.namespace, change.new.name
        row = change_of(written, self._objects) | self._model.change(written)
        if change.initial:
            self._first[key] = self._objects[key]
            show(self._shown, row.get("shows", {}))
            apply_views(self._views, row.get("views", {}))
            return
        self._changes.append((self._added(row), key, self._objects.get(key)))
        if len(self._changes) > CHANGES_MAX:
            row, key, now = self._changes.popleft()
            self._first.pop(key, None)
            if now is not None:
                self._first[key] = now
            self._forget(row, FeedPosition(1, 0))

    def _add_line(self, line: Line) -> None:
        if line.seconds >= self._began and not self._is_boot(line):
            row = self._model.line(line.as_row() | {"date": date(self._began_ns, line.seconds)})
            self._lines.append(self._added(row))
        if len(self._lines) > LINES_MAX:
            self._forget(self._lines.popleft(), FeedPosition(0, 1))

    def _is_boot(self, line: Line) -> bool:
        """Whether a line is about the cluster's own start, which includes the installation of its first addons."""
        booted = self._cluster.booted_ns / 1e9
        if line.seconds < booted:
            return True
        is_first = not self._lines and line.seconds < booted + ADDONS_INSTALLED_SECONDS
        return is_first and bool(line.objects) and ADDON_OBJECTS.issuperset(line.objects)

    def _added(self, row: Object) -> Object:
        if "shows" in row or "views" in row:
            self._showing.append(row)
        if self._meanwhile is None:
            self._wake()
        return row

    def _forget(self, row: Object, how_many: FeedPosition) -> None:
        self._forgotten = FeedPosition(*map(add, self._forgotten, how_many))
        while "shows" in row or "views" in row:  # Also applies all earlier rows, which would overwrite this one.
            oldest = self._showing.popleft()
            show(self._shown, oldest.pop("shows", {}))
            apply_views(self._views, oldest.pop("views", {}))

    def _off(self) -> list[str]:
        """The powered-off nodes, and the control plane components and container runtimes that are not running."""
        network = self._cluster.sim.network
        hosts = self._cluster.faults.hosts
        machines = [node.name for node in self._cluster.nodes if network.is_down(node.name)]
        processes = [
            (name, process)
            for host in (CONTROL_PLANE, *(node.name for node in self._cluster.nodes if node.name not in machines))
            for name, process in hosts[host].processes.items()
        ]
        return machines + [name for name, process in processes if not process.is_running]


class FeedUpdates:
    """The updates for a page, sent over HTTP or by a web worker. `earlier` is the narration of earlier runs."""

    def __init__(
        self, cluster: SimCluster, title: str, wake: Callable[[], None] = lambda: None, earlier: Sequence[Object] = ()
    ) -> None:
        self._cluster = cluster
        self._title = title
        self._wake = wake
        self._earlier = earlier
        self._feed: Feed | None = None

    async def everything(self) -> Object:
        """The initial data of a page."""
        await (feed := self.feed()).remember()
        return {"title": self._title, "earlier": self._earlier, **feed.everything(), "clock": self.clock()}

    async def since(self, after: str) -> Object:
        """The updates since the `place` of an earlier response, or the full state if that is unknown."""
        place = FeedPosition.of(after)
        found = self.feed().after(place) if place is not None else None
        if found is None:
            return await self.everything()
        next_, news = found
        return {**news, "place": str(next_), "clock": self.clock()}

    def feed(self) -> Feed:
        """The feed. It is recreated if no page has polled for some time."""
        if self._feed is None or self._feed.is_over:
            self.stop()
            self._feed = Feed(self._cluster, self._wake)
        return self._feed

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


def initial(key: Key, obj: Object) -> Object:
    """A change that represents an object's initial state."""
    kind, namespace, name = key
    row = {"t": 0, "initial": True, "verb": "ADDED", "kind": kind, "namespace": namespace, "name": name}
    return row | {"rev": int(obj["metadata"]["resourceVersion"]), "patch": obj}


def off_before(records: Iterable[Record], off: Iterable[str]) -> list[str]:
    """The targets that were off before some records, derived from the current state and the recorded faults."""
    was_off: dict[str, bool] = {}
    for record in records:
        if record.event == FAULT and record.fields["verb"] in POWER:
            was_off.setdefault(record.fields["name"], POWER[record.fields["verb"]])
    return sorted(name for name, is_so in (dict.fromkeys(off, True) | was_off).items() if is_so)
