"""Simulated runs with and without late watch events, for a failure that only the real cluster has shown.

A seed breaks ties, but never slows a component. So a failure that needs a race does not occur with any seed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from kubesim.interop.realcluster.drivers import Driver
from kubesim.sim import resume
from kubesim.testing.counterexamples.saving import FinalRun
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.real_nodes import NodeLoad
from kubesim.testing.repeating.rehearsal import Rehearsal


class Delay(NamedTuple):
    """The watch events of a component arrive up to `seconds` late."""

    component: str
    seconds: float

    def __str__(self) -> str:
        return f'cluster.faults.late_events("{self.component}", {self.seconds:g})'


# Controllers wait for each other's events, so their delays add up. With 5 s, a rollout is often merely unfinished.
DELAYS = (Delay("controller-manager", 2), Delay("scheduler", 5), Delay("scheduler", 2), Delay("controller-manager", 5))


class Expected(NamedTuple):
    """The failure that a run has had before, and that names its counterexample."""

    test: Callable[..., object]
    error: BaseException
    machine: type | None
    case: str


class UndelayedRehearsal(Rehearsal):
    """Ignores the test's `late_events`, as a real cluster does."""

    def _delay_events(self, name: str, seconds: float) -> None:
        pass


class DelayedRehearsal(Rehearsal):
    """Has the delay from its start. With `expected`, it is saved when the test ends, and `saved` says where."""

    def __init__(
        self, options: dict[str, Any], driver: Driver, delay: Delay, *, may_disrupt: bool,
        loads: Mapping[str, NodeLoad], expected: Expected | None = None,
    ) -> None:  # fmt: skip
        super().__init__(options, driver, may_disrupt=may_disrupt, loads=loads)
        self.saved = ""
        self._delay = delay
        self._expected = expected
        self._recording: FinalRun | None = None

    def end_conditions(self) -> None:
        """Saves first, because finding the run's ending advances the time."""
        if self._recording is not None and self._expected is not None and not self.saved:
            _, error, machine, case = self._expected
            with suppress(Exception):  # The test has already failed.
                resume(self._loop, self._recording.catch_up())
            self.saved = self._recording.save(error, machine=machine, case=case)
        super().end_conditions()

    def _connect(self) -> PortableCluster:
        cluster = super()._connect()
        if self._expected is not None:
            self.simulated.kubectl = cluster.kubectl  # The recording wraps this one.
            self._recording = FinalRun(self.simulated, self._expected.test, reader=cluster)
            self._recording.is_permuted = self._permute_seed is not None
            cluster.kubectl = self.simulated.kubectl
        self.simulated.faults.late_events(*self._delay)
        return cluster

    def _delay_events(self, name: str, seconds: float) -> None:
        """The test's own `late_events` can lengthen the delay, but cannot shorten it."""
        super()._delay_events(name, max(seconds, self._delay.seconds) if name == self._delay.component else seconds)
