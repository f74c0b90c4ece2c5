"""Converts a cluster's writes, trace records and decisions into the rows of the dashboard's feed."""

from collections import deque
from collections.abc import Callable, Iterable
from operator import attrgetter

from kubesim.addons.catalogue import ADDONS
from kubesim.api.resources import LEASES
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.events import Line, name_of
from kubesim.history.narration.formats import date, time_of_day
from kubesim.history.narration.narrator import ELECTION_EVENTS, RESTORED, Narrator, last_monitor_run_ns
from kubesim.history.recording import RECORDED
from kubesim.history.recording.moments import FAULT, Moment, Write
from kubesim.history.stored_past import StoredHistory
from kubesim.presentation.picture.cause_links import CauseLinker
from kubesim.presentation.picture.view_model import EVENTS, Detail, ViewModel, in_order, position_of
from kubesim.serve.control.watch import CAUSES_REMEMBERED
from kubesim.serve.dashboard.feed_buffer import DETAILS_MAX, FeedBuffer
from kubesim.serve.dashboard.unwatched_writes import UnwatchedWrites
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange
from kubesim.web import LEFT_OUT, Key, change_of

WATCHED_KINDS = frozenset(row.kind for row in RECORDED)
SHOWN_KINDS = WATCHED_KINDS - {LEASES.kind, *LEFT_OUT}
ADDONS_INSTALLED_SECONDS = 30
ADDON_OBJECTS = frozenset(
    name_of(obj["kind"], obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
    for addon in ADDONS.values()
    for obj in addon.objects
)


class FeedStart:
    """The point in a cluster's history at which a feed starts."""

    def __init__(self, cluster: SimCluster, history: StoredHistory) -> None:
        self.epoch_unix_ns = history.began_unix_ns  # The Unix time at virtual time 0.
        self.seconds = history.begins_ns / 1e9
        self.outages, *self.later_outages = cluster.sim.outages.since(history.begins_ns)


class RowBuilder:
    """Builds rows and adds them to `buffer`. `on_row` is called for each row."""

    def __init__(self, cluster: SimCluster, history: StoredHistory, on_row: Callable[[], None]) -> None:
        self.buffer = FeedBuffer()
        self._cluster = cluster
        self._on_row = on_row
        self._start = FeedStart(cluster, history)
        self._unwatched = UnwatchedWrites(cluster, history.end)
        self._model = ViewModel(cluster.extra_config)
        self.buffer.add_initial_row(self._model.detail(self._start.outages) or {})
        self._objects: dict[Key, Object] = {}  # The current state, which `change_of` updates.
        # Details arrive at once, but changes at the end of their instant. So details wait here for earlier changes.
        self._pending_details: deque[Detail] = deque()
        self._last_fault = (-1, 0, 0)  # Its sort key.
        time_of = time_of_day(self._start.epoch_unix_ns)
        self.narrator = Narrator(
            self._add_line, time_of=time_of, remembered=CAUSES_REMEMBERED, flag_changes=history.flag_changes
        )
        self.narrator.looked_ns = last_monitor_run_ns(cluster.sim.trace)
        self._causes = CauseLinker(self.narrator.changes, CAUSES_REMEMBERED)

    def header(self) -> Object:
        """The fields of a page's initial data that describe the run."""
        changes = self.buffer.changes
        return {
            "seed": -1,
            "unixSeconds": self._start.epoch_unix_ns / 1e9,
            "silentAfter": self._cluster.extra_config.kubelet.overdue_seconds,
            "began": changes.rows[0]["t"] if changes.start else self._start.seconds,
            "off": sorted(name for name, state in self._start.outages.states.items() if state != "removed"),
        }

    def add_history(self, history: Iterable[Moment], known: Iterable[Record], decisions: list[DecisionRecord]) -> None:
        """Adds what happened before the feed was created."""
        decisions.sort(key=attrgetter("number"))
        records = [record for record in known if is_detail(record)]
        details: list[Detail] = [*self._start.later_outages]
        details += in_order(records[-DETAILS_MAX:], decisions[-DETAILS_MAX:])
        self._pending_details += sorted(details, key=position_of)
        for moment in history:
            self._narrate_and_add(moment)
            if isinstance(moment, Write) and moment.change.kind not in WATCHED_KINDS:
                self._add_change(self._unwatched.remember(moment))

    def add_moment(self, moment: Moment) -> None:
        """Adds a write or a trace record that has just happened."""
        if isinstance(moment, Write):
            self._add_unwatched(self._unwatched.read_until(moment.change.revision))
        self._narrate_and_add(moment)
        if isinstance(moment, Record) and moment.event == RESTORED:
            self.flush_details()
            self._add_unwatched(self._unwatched.list_again())

    def catch_up(self) -> None:
        """Adds the unwatched writes and the details that have followed the last watched write."""
        self._add_unwatched(self._unwatched.read_until(self._cluster.sim.decisions.revision))
        self.flush_details()

    def _add_unwatched(self, writes: Iterable[Write]) -> None:
        for write in writes:
            self.flush_details(before=position_of(write))
            self._add_change(write)

    def _narrate_and_add(self, moment: Moment) -> None:
        if isinstance(moment, Write) and not moment.change.initial:
            self.flush_details(before=position_of(moment))
        elif isinstance(moment, Record) and moment.event in ELECTION_EVENTS:
            microseconds, revision, _ = position_of(moment)
            self.flush_details(before=(microseconds, revision + 1, 0))  # The votes precede the line about their result.
        elif isinstance(moment, Record) and moment.event == FAULT:
            self._flush_before_fault(position_of(moment))
        self.narrator.ingest(moment)
        if isinstance(moment, Write) and moment.change.kind in SHOWN_KINDS:
            self._add_change(moment)

    def _flush_before_fault(self, position: tuple[int, int, int]) -> None:
        """Adds the earlier details, including the outage of a previous fault that has the same sort key."""
        self.flush_details(before=position)
        pending = self._pending_details
        while pending and position_of(pending[0]) == position == self._last_fault:
            detail = pending.popleft()
            self._add_detail(detail)
            if isinstance(detail, OutageChange):
                break
        self._last_fault = position

    def queue_detail(self, detail: Detail) -> None:
        """Queues a detail until the next change or the next `flush_details`."""
        self._pending_details.append(detail)

    def flush_details(self, before: tuple[int, int, int] | None = None) -> None:
        """Adds the queued details: all of them, or those whose sort key is less than `before`."""
        pending = self._pending_details
        while pending and (before is None or position_of(pending[0]) < before):
            self._add_detail(pending.popleft())

    def _add_detail(self, detail: Detail) -> None:
        if row := self._model.detail(detail):
            self.buffer.add_detail(row)
            self._on_row()

    def _add_change(self, write: Write) -> None:
        change = write.change
        key = change.kind, change.new.namespace, change.new.name
        row = change_of(write, self._objects) | self._model.change(write)
        if change.initial:
            self.buffer.add_initial_object(row, key, self._objects[key])
        else:
            self.buffer.add_change(row, key, self._objects.get(key))
            self._on_row()

    def _add_line(self, line: Line) -> None:
        if line.seconds < self._start.seconds or self._is_about_boot(line):
            return
        dated = line.as_row() | {"date": date(self._start.epoch_unix_ns, line.seconds)}
        self.buffer.add_line(self._causes.link(self._model.line(dated)))
        self._on_row()

    def _is_about_boot(self, line: Line) -> bool:
        """Whether a line is about the cluster's own start, which includes the installation of its first addons."""
        booted_seconds = self._cluster.booted_ns / 1e9
        if line.seconds < booted_seconds:
            return True
        is_first = not self.buffer.lines.rows and line.seconds < booted_seconds + ADDONS_INSTALLED_SECONDS
        return is_first and bool(line.objects) and ADDON_OBJECTS.issuperset(line.objects)


def is_detail(record: Record) -> bool:
    """Whether the component views show this trace record."""
    return record.event in EVENTS
