"""Explains the state of an object from the decisions and the trace of a cluster or a recording."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.why.past.history import ClusterHistory, History
    from kubesim.why.past.recorded import RecordingHistory
    from kubesim.why.questions.answer import Answer, why
else:  # A command that only prints a served cluster's answer, with `answer_text`, does not load the components.
    __getattr__ = by_need(
        __name__,
        {
            "questions.answer": "Answer why",
            "past.history": "ClusterHistory History",
            "past.recorded": "RecordingHistory",
        },
    )

__all__ = ["Answer", "History", "ClusterHistory", "RecordingHistory", "why"]
