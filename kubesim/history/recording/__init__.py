"""Recordings: observes the changes of a cluster, writes them to a file, and reduces them to an ordered outcome."""

from kubesim.api.conditions import condition
from kubesim.client.observer import RECORDED, Change, Observer
from kubesim.history.recording.facts import counters, facts, pod_state
from kubesim.history.recording.outcome import Entry, Moment, Names, Outcome, Placement, Settled, ordered_outcome
from kubesim.history.recording.writer import (
    ATTEMPT,
    ATTEMPT_SUMMARY,
    AttemptsOfRecording,
    Lines,
    RecordingWriter,
    decode_lines,
    latest_scheduling_results,
    read_recording,
    scheduling_history_of,
)

__all__ = [
    "ATTEMPT",
    "ATTEMPT_SUMMARY",
    "AttemptsOfRecording",
    "RECORDED",
    "Change",
    "Entry",
    "Lines",
    "Moment",
    "Names",
    "Observer",
    "Outcome",
    "Placement",
    "RecordingWriter",
    "Settled",
    "condition",
    "counters",
    "decode_lines",
    "facts",
    "latest_scheduling_results",
    "ordered_outcome",
    "pod_state",
    "read_recording",
    "scheduling_history_of",
]
