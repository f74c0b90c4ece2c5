"""Answers what-if questions on a simulated copy of a cluster: drain, crash, scale and remaining capacity."""

from kubesim.testing.applications.model.disruptions import Blocked
from kubesim.testing.what_if.answer import Answer, Capacity, Move, NotRunning
from kubesim.testing.what_if.capacity import fit
from kubesim.testing.what_if.questions import Question, WhatIfError, ask, crash, drain, scale

__all__ = [
    "Answer",
    "Blocked",
    "Capacity",
    "Move",
    "NotRunning",
    "Question",
    "WhatIfError",
    "ask",
    "crash",
    "drain",
    "fit",
    "scale",
]
