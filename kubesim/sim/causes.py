"""Causes: the events that a component is reacting to.

A cause is either a revision (an int) or a description such as "timer node-lifecycle/monitor", "step 2" or "fault crash
node-2". The context variable `CAUSES` propagates causes along the await chain; a work queue sets it for each key that
it returns. A cause is only a trigger. The reason for what the component then does is its decision (`rules.py`).
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

Cause = int | str

CAUSES: ContextVar[tuple[Cause, ...]] = ContextVar("kubesim_causes", default=())
CAUSES_MAX = 16


class UserCommand(NamedTuple):
    """The run of kubectl that sends a request, as in its headers Kubectl-Command and Kubectl-Session."""

    name: str  # Without arguments: `kubectl set image`.
    session: str


USER_COMMAND: ContextVar[UserCommand | None] = ContextVar("kubesim_user_command", default=None)


@contextmanager
def because(*causes: Cause) -> Iterator[None]:
    """Attributes the writes inside the block to `causes`. At most the last 16 are kept."""
    with CAUSES.set(merge_causes(causes)):
        yield


def merge_causes(causes: Iterable[Cause]) -> tuple[Cause, ...]:
    """Removes duplicates, and keeps the last `CAUSES_MAX` causes."""
    return tuple(dict.fromkeys(causes))[-CAUSES_MAX:]
