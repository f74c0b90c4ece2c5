"""Explains the state of an object from the decisions and the trace of a cluster or a recording."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.why.answer import Answer, why
    from kubesim.why.past import ClusterHistory, History
    from kubesim.why.recorded_past import RecordingHistory
else:  # A command that only prints a served cluster's answer, with `answer_text`, does not load the components.
    __getattr__ = by_need(
        __name__, {"answer": "Answer why", "past": "ClusterHistory History", "recorded_past": "RecordingHistory"}
    )

__all__ = ["Answer", "History", "ClusterHistory", "RecordingHistory", "why"]
