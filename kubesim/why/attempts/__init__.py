"""Explains failed connections, requests and DNS lookups, which `proxy/attempt_log.py` has recorded.

The record says at which hop an attempt failed. The objects say why: `lookups.py`, `connections.py`, `policies.py` and
`ingresses.py` each compare what the hop needed with what exists. `selection.py` finds the attempts of an object.
"""

from kubesim.why.attempts.case import Case, recorded_cases
from kubesim.why.attempts.explanation import describe_attempt, describe_sender, explain_attempt, find_cause
from kubesim.why.attempts.policies import allowed_connection
from kubesim.why.attempts.selection import unresolved_attempts, with_attempts, with_awaited_attempt

__all__ = [
    "Case",
    "allowed_connection",
    "describe_attempt",
    "describe_sender",
    "explain_attempt",
    "find_cause",
    "recorded_cases",
    "unresolved_attempts",
    "with_attempts",
    "with_awaited_attempt",
]
