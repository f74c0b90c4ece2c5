"""What a scenario's run needs of its cluster and of its viewer."""

from collections.abc import Callable
from typing import Protocol

from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.history.recording import Observer
from kubesim.sim import Simulation


class Viewer(Protocol):
    """Follows the rows of a run's recording, whether or not that is written."""

    events: frozenset[str]  # The trace records that it needs.

    def add(self, row: Object) -> None:
        """Processes the next row."""


class Stage(Protocol):
    """The cluster that a scenario runs on: a simulated cluster, or a real one."""

    sim: Simulation
    client: Client
    observer: Observer

    async def run_until(
        self, holds: Callable[[], bool], *, timeout_seconds: float, what: str, needs_heartbeats: bool = True
    ) -> None:
        """Waits until `holds()` is true. Raises NotReachedError after `timeout_seconds`."""
