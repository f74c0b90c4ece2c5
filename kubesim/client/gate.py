"""A gate that can hold back the writes of the cluster's components.

While it is closed, a user can inspect and change the cluster without any controller, scheduler or kubelet reacting.
`kubesim step --event` releases the held writes one at a time, by default in arrival order. Reads, watches and requests
from outside always pass: only tasks of a simulated process (`kubesim.sim.network.LIFE`) are held.
"""

import asyncio
from collections.abc import Callable

from kubesim.api.wire import Request
from kubesim.sim.network import LIFE

WRITES = frozenset({"create", "update", "patch", "delete", "deletecollection"})
# Heartbeats and Events follow from other writes. Without the ServiceAccount of its namespace no Pod is admitted, so
# `kubectl create namespace` and then `kubectl run` would fail.
ALWAYS_PASS = frozenset({"events", "leases", "serviceaccounts"})


class Gate:
    """Holds writes while closed. It starts open, and all transports of a cluster share it."""

    def __init__(self) -> None:
        self.is_closed = False
        self.waiting: dict[asyncio.Future[None], Request] = {}  # In arrival order.
        self.writes = 0  # How many writes of components have passed.
        self.on_arrival: Callable[[], None] | None = None  # Called whenever another write is held.

    def close(self) -> None:
        """Starts holding the writes of components."""
        self.is_closed = True

    def open(self) -> None:
        """Opens the gate and releases all held writes in order."""
        self.is_closed = False
        while self.let_through() is not None:
            pass

    def let_through(self, turn: asyncio.Future[None] | None = None) -> Request | None:
        """Releases the write that waits for `turn`, by default the oldest. Returns None if no write is held."""
        while self.waiting:
            chosen = next(iter(self.waiting)) if turn is None else turn
            request = self.waiting.pop(chosen)
            if not chosen.done():  # Otherwise its process has crashed in the meantime.
                chosen.set_result(None)
                return request
        return None

    async def enter(self, request: Request) -> None:
        """Waits until a write may be sent."""
        life = LIFE.get()
        if life is None or life.is_over or request.resource.plural in ALWAYS_PASS:
            return
        if self.is_closed:
            turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self.waiting[turn] = request
            if self.on_arrival is not None:
                self.on_arrival()
            try:
                await turn
            finally:
                self.waiting.pop(turn, None)
        self.writes += 1
