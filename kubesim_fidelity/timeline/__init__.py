"""Replays recorded scenarios of a real control plane on a simulated cluster, and compares the outcomes."""

from kubesim_fidelity.timeline.player import play_timeline
from kubesim_fidelity.timeline.steps import TimelineError
from kubesim_fidelity.timeline.trial import Trial, attempt, best_attempt, read_timeline

__all__ = ["TimelineError", "Trial", "attempt", "best_attempt", "play_timeline", "read_timeline"]
