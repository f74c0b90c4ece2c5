"""The base class of Hypothesis state machines over a simulated cluster."""

from __future__ import annotations

import asyncio
import inspect
import sys
from collections.abc import Awaitable, Iterable, Mapping
from hashlib import shake_256
from typing import Any, ClassVar

from hypothesis.stateful import RuleBasedStateMachine, get_state_machine_test, invariant

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.testing.errors import BrokenInvariantError
from kubesim.testing.sweep_runs import swept
from kubesim.testing.world import World

COMMAND_SECONDS_MAX = 100
RANDOM_BYTES = 65536


class ClusterMachine(RuleBasedStateMachine):
    """A Hypothesis state machine with a new cluster for each run. Subclass it, and add rules and invariants."""

    options: ClassVar[Mapping[str, Any]] = {}
    _world: World | None = None

    @classmethod
    def run_seed(cls, seed: int) -> None:
        """Executes the one run that `seed` generates."""
        test: Any = get_state_machine_test(cls)
        test.hypothesis.fuzz_one_input(shake_256(str(seed).encode()).digest(RANDOM_BYTES))

    def start(self, **options: Any) -> None:
        """Boots the cluster with these arguments, which the class's `options` override."""
        self._world = World({"seed": 0, **options, **self.options, **swept()})

    @property
    def cluster(self) -> SimCluster:
        """The cluster of this run. It starts on first use."""
        if self._world is None:
            self.start()
        assert self._world is not None
        return self._world.cluster

    def kubectl(self, command: str) -> bool:
        """Runs a kubectl command, and returns whether it succeeded."""
        return self.cluster.run(succeeds(self.cluster.kubectl.run(command)))

    def apply(self, *manifests: Object) -> bool:
        """Applies objects, and returns whether that succeeded."""
        return self.cluster.run(succeeds(self.cluster.apply(*manifests)))

    def fault(self, verb: str, *arguments: object, **named: object) -> None:
        """Calls a method of `cluster.faults`, as in `self.fault("partition", "node-1", "control-plane")`."""
        method = getattr(self.cluster.faults, verb)

        async def inject() -> None:
            result = method(*arguments, **named)
            if inspect.isawaitable(result):
                await result

        self.cluster.run(inject())

    def wait(self, seconds: float) -> None:
        """Runs the cluster for `seconds` of virtual time."""
        self.cluster.run(self.cluster.run_for(seconds))

    def require(self, name: str, problems: Iterable[str]) -> None:
        """Fails the run if there are `problems` with the property `name`."""
        if found := list(problems):
            raise BrokenInvariantError("\n".join([name, *found]))

    def finish(self) -> None:
        """Called after the last step of a run that has not failed."""

    @invariant()
    def cluster_invariants_hold(self) -> None:
        """Checks the invariants of every cluster."""
        if self._world is not None:
            self._world.check(settle=False)

    def teardown(self) -> None:
        """Finishes the run, and stops the cluster."""
        if self._world is None:
            return
        try:
            if sys.exception() is None:
                self.finish()
                self._world.check()
        finally:
            self._world.close()


async def succeeds(request: Awaitable[object]) -> bool:
    """Whether the API server accepts a request in time."""
    try:
        async with asyncio.timeout(COMMAND_SECONDS_MAX):
            await request
    except (ApiError, KubectlError, TransportError, TimeoutError):
        return False
    return True
