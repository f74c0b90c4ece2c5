"""Records a cluster that no scenario drives, in the format of `kubesim run --trace`."""

from collections.abc import Collection
from io import BytesIO

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change, RecordingWriter
from kubesim.history.recording.moments import FAULT, PROGRAM
from kubesim.scenario.running.staged_run import recorded_events
from kubesim.sim import Record


class ClusterRecorder:
    """Writes the current objects to `lines`, and everything that happens until `stop`."""

    def __init__(
        self,
        cluster: SimCluster,
        title: str,
        *,
        omitted_styles: Collection[str] = (),
        has_appendix: bool = False,
        more_meta: Object | None = None,
    ) -> None:
        sim = self._sim = cluster.sim
        self._omitted_styles = omitted_styles
        self._events = recorded_events() | {FAULT, PROGRAM}
        self.origin_ns = sim.clock.now_ns()
        self.lines = BytesIO()
        meta = {"scenario": {"name": title, "about": title}, "seed": sim.chance.seed, "start": sim.clock.timestamp()}
        self.writer = RecordingWriter(self.lines, sim.trace, meta | (more_meta or {}))
        self.writer.has_appendix = has_appendix
        for change in cluster.observer.initial():
            self.writer.change(change)
        self._subscriptions = [
            cluster.observer.listen(self._write_change, needs_heartbeats=False),
            sim.trace.subscribe(self._write_record),
            self.writer.follow_decisions(self.origin_ns, self.origin_ns),
            self.writer.follow_outages(sim.outages, self.origin_ns),
        ]
        sim.trace.enable_details(recorded_events())
        self.end_ns = 0
        self.last_revision = 0

    @property
    def now_ns(self) -> int:
        """The current time in the recording."""
        return self._sim.clock.now_ns() - self.origin_ns

    def stop(self) -> None:
        """Stops following the cluster, and sets `end_ns` and `last_revision`."""
        while self._subscriptions:
            self._subscriptions.pop()()
        self.end_ns = self.now_ns
        self.last_revision = self._sim.decisions.revision

    def _write_change(self, change: Change) -> None:
        self.writer.change(replace(change, time_ns=change.time_ns - self.origin_ns))

    def _write_record(self, record: Record) -> None:
        if record.event in self._events and record.fields.get("style") not in self._omitted_styles:
            self.writer.record(record.time_ns - self.origin_ns, record)
