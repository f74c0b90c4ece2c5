"""Errors of the simulation itself, as opposed to failures inside the simulated cluster.

SimulationError
├── DeadlockError     no task is runnable and no timer is set
├── LivelockError     a million callbacks at one instant: a task retries without sleeping
│   └── PollingError  a client repeats one request without sleeping
└── StalledError      an expectation is unmet, and only heartbeats have been written for a long time
"""

from kubesim.phrases import join_names

NAMES_SHOWN_MAX = 8


class SimulationError(Exception):
    """The simulation cannot continue."""


class DeadlockError(SimulationError):
    """Tasks are waiting, but nothing can ever wake them."""

    def __init__(self, waiting: tuple[str, ...]) -> None:
        self.waiting = waiting
        super().__init__(f"deadlock: no task can run and no timer is set; waiting: {shorten(waiting)}")


class LivelockError(SimulationError):
    """Callbacks keep scheduling callbacks, so virtual time cannot advance."""

    def __init__(self, now_ns: int, waiting: tuple[str, ...]) -> None:
        self.waiting = waiting
        super().__init__(
            f"livelock: a million callbacks ran at virtual second {now_ns / 1e9:.3f} without time advancing. "
            f"Look for a loop that retries without sleeping; running tasks: {shorten(waiting)}"
        )


class PollingError(LivelockError):
    """A client repeats one request while time stands still."""

    def __init__(self, now_ns: int, client: str, request: str, count: int, *, is_operator: bool = False) -> None:
        super().__init__(now_ns, (client,))
        advice = "add `await asyncio.sleep(1)` or another sleep to the loop, or wait with `cluster.run_until(...)`"
        if is_operator:  # It may be written in any language, and has no access to the SimCluster.
            advice = "add a sleep to the loop, or use a watch"
        self.args = (
            f'polling without sleeping: the client "{client}" sent "{request}" {count} times by virtual second '
            f"{now_ns / 1e9:.3f}. Virtual time passes only while a program waits: {advice}",
        )


class StalledError(SimulationError):
    """Virtual time advances, but the cluster makes no progress."""

    def __init__(self, waiting_for: str, quiet_seconds: float) -> None:
        super().__init__(
            f"stalled: {waiting_for} is still waiting, and for {quiet_seconds / 60:.0f} virtual minutes "
            "only heartbeats have been written"
        )


def shorten(names: tuple[str, ...]) -> str:
    """At most a handful of names, and how many more there are."""
    return join_names(names, limit=NAMES_SHOWN_MAX) or "none"
