"""Explains the state of an object from the decisions and the trace of a cluster or a recording."""

from kubesim.why.answer import Answer, why
from kubesim.why.past import ClusterHistory, History, RecordingHistory

__all__ = ["Answer", "History", "ClusterHistory", "RecordingHistory", "why"]
