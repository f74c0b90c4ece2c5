"""What can go wrong with a simulation itself, as opposed to what goes wrong inside it.

SimulationError
├── DeadlockError     nothing is ready and no timer is set: every task waits for another
├── LivelockError     a million callbacks at one instant: a task retries without letting time pass
│   └── PollingError  a client repeats one request without letting time pass
└── StalledError      an expectation waits, and for a long virtual time only heartbeats were written
"""

from __future__ import annotations

NAMES_SHOWN_MAX = 8


class SimulationError(Exception):
    """The run cannot go on. The message names the waiting tasks."""


class DeadlockError(SimulationError):
    """Nothing will ever happen again, yet tasks wait."""

    def __init__(self, waiting: tuple[str, ...]) -> None:
        self.waiting = waiting
        super().__init__(f"deadlock: nothing is ready and no timer is set; waiting: {shorten(waiting)}")


class LivelockError(SimulationError):
    """Callbacks keep making callbacks while time stands still."""

    def __init__(self, now_ns: int, waiting: tuple[str, ...]) -> None:
        self.waiting = waiting
        super().__init__(
            f"livelock: a million callbacks ran at virtual second {now_ns / 1e9:.3f}; alive: {shorten(waiting)}"
        )


class PollingError(LivelockError):
    """A client repeats one request while time stands still."""

    def __init__(self, now_ns: int, client: str, request: str, count: int) -> None:
        super().__init__(now_ns, (client,))
        self.args = (
            f'polling without sleeping: the client "{client}" sent "{request}" {count} times by virtual second '
            f"{now_ns / 1e9:.3f}. Virtual time passes only while a program waits: add `await asyncio.sleep(1)` or "
            "another sleep to the loop, or wait with `cluster.run_until(...)`",
        )


class StalledError(SimulationError):
    """Time passes, but nothing that matters happens."""

    def __init__(self, waiting_for: str, quiet_seconds: float) -> None:
        super().__init__(
            f"stalled: {waiting_for} still waits, and for {quiet_seconds / 60:.0f} virtual minutes "
            "nothing but heartbeats was written"
        )


def shorten(names: tuple[str, ...]) -> str:
    """At most a handful of names, and how many more there are."""
    shown = ", ".join(names[:NAMES_SHOWN_MAX]) or "none"
    more = len(names) - NAMES_SHOWN_MAX
    return f"{shown} and {more} more" if more > 0 else shown
