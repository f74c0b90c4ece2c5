"""Records a run of a stage in the format of `kubesim run --trace`, for the HTML report."""

from __future__ import annotations

from collections.abc import Callable
from io import BytesIO

from msgspec.structs import replace

from kubesim.cluster import SimCluster
from kubesim.history.recording import RecordingWriter
from kubesim.history.recording.moments import FAULT, PROGRAM
from kubesim.labs.connection import REQUEST
from kubesim.labs.results import Failure
from kubesim.labs.run import LAB
from kubesim.lessons.scenario.runner import recorded_events
from kubesim.presentation.picture.actors import SCHEDULER
from kubesim.presentation.picture.layout import announce_layout
from kubesim.sim import Record


class Recorder:
    """Records a cluster between `start` and `stop`."""

    def __init__(self, title: str) -> None:
        self._title = title
        self._lines = BytesIO()
        self._writer: RecordingWriter | None = None
        self._end_ns = 0
        self._last_revision = 0
        self._on_stop: list[Callable[[], None]] = []

    def start(self, cluster: SimCluster) -> None:
        """Records the current objects, and everything that happens from now on."""
        sim = cluster.sim
        origin_ns = sim.clock.now_ns()
        about = {"name": self._title, "about": self._title}
        meta = {"scenario": about, "seed": sim.chance.seed, "start": sim.clock.timestamp()}
        writer = self._writer = RecordingWriter(self._lines, sim.trace, meta)
        for change in cluster.observer.initial():
            writer.change(change)

        def write_record(record: Record) -> None:
            # The narration of the report already has the programs' writes.
            if record.event in (*recorded_events(), FAULT, PROGRAM) and record.fields.get("style") != REQUEST:
                writer.record(record.time_ns - origin_ns, record)

        def note_end() -> None:
            self._end_ns = sim.clock.now_ns() - origin_ns
            self._last_revision = sim.decisions.revision

        self._on_stop = [
            cluster.observer.listen(
                lambda change: writer.change(replace(change, time_ns=change.time_ns - origin_ns)),
                needs_heartbeats=False,
            ),
            sim.trace.subscribe(write_record),
            writer.follow_decisions(origin_ns, origin_ns),
            note_end,
        ]
        if SCHEDULER in cluster.without:
            announce_layout(sim.trace, {"hide": [SCHEDULER]})
        sim.trace.enable_details(recorded_events())

    def stop(self) -> None:
        """Stops following the cluster."""
        for stop in self._on_stop:
            stop()

    def finish(self, failure: Failure | None) -> str:
        """Adds the verdict, and returns the recording as JSON lines. It is empty if the cluster did not boot."""
        if self._writer is None:
            return ""
        verdict = {"name": LAB, "text": "The stage passes.", "style": "met"}
        if failure is not None:
            verdict |= {"text": f"{failure.message} {failure.location}".rstrip(), "style": "failed"}
        self._writer.record(self._end_ns, Record(self._end_ns, PROGRAM, verdict, self._last_revision))
        self._writer.line(self._end_ns, {"end": True})
        return self._lines.getvalue().decode()
