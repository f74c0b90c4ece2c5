"""Answers what-if questions on a simulated copy of a cluster: drain, crash, scale and remaining capacity."""

from kubesim.availability.disruptions import Blocked
from kubesim.what_if.answer import Answer, Capacity, Move, NotRunning
from kubesim.what_if.capacity import fit
from kubesim.what_if.questions import Question, WhatIfError, ask, crash, drain, scale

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
