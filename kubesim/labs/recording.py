"""Records a run of a stage in the format of `kubesim run --trace`, for the HTML report."""

from typing import TYPE_CHECKING

from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import PROGRAM
from kubesim.labs.connection import REQUEST
from kubesim.labs.results import Failure
from kubesim.labs.run import LAB
from kubesim.sim import Record

if TYPE_CHECKING:
    from kubesim.testing.test_run.recorder import ClusterRecorder


class Recorder:
    """Records a cluster between `start` and `stop`."""

    def __init__(self, title: str) -> None:
        self._title = title
        self._recorder: ClusterRecorder | None = None

    def start(self, cluster: SimCluster) -> None:
        """Records the current objects, and everything that happens from now on."""
        from kubesim.testing.test_run.recorder import (
            ClusterRecorder,  # It imports the schema of scenarios, which is slow.
        )

        # The narration of the report already has the programs' writes.
        self._recorder = ClusterRecorder(cluster, self._title, omitted_styles=[REQUEST])

    def stop(self) -> None:
        """Stops following the cluster."""
        if self._recorder is not None:
            self._recorder.stop()

    def finish(self, failure: Failure | None) -> str:
        """Adds the verdict, and returns the recording as JSON lines. It is empty if the cluster did not boot."""
        recorder = self._recorder
        if recorder is None:
            return ""
        verdict = {"name": LAB, "text": "The stage passes.", "style": "met"}
        if failure is not None:
            verdict |= {"text": f"{failure.message} {failure.location}".rstrip(), "style": "failed"}
        recorder.writer.record(recorder.end_ns, Record(recorder.end_ns, PROGRAM, verdict, recorder.last_revision))
        recorder.writer.line(recorder.end_ns, {"end": True})
        return recorder.lines.getvalue().decode()
