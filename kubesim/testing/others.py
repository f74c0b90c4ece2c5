"""The other components of a cluster under `simulate`: which of them matter to a test, and one of them away or slow.

An operator that counts on the garbage collector, the scheduler or a kubelet to be quick passes every other test.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any

from kubesim.api.resources import BY_PLURAL, PODS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.sim.network import Link
from kubesim.testing.fault import OTHER_SLOW, WEBHOOKS, Fault

CONFIGURATIONS = [
    BY_PLURAL["admissionregistration.k8s.io/v1", f"{phase}webhookconfigurations"]
    for phase in ("mutating", "validating")
]
LATENCY_SECONDS = 0.4  # Each way: a webhook may be given only a second.
RETURN_SECONDS = 20.0  # Until a component that is back has its Lease and has retried.


class PatientCluster(SimCluster):
    """A cluster in which the test's waiting begins to count at `whole_at`, when all other components work again."""

    whole_at = 0.0

    async def run_for(self, seconds: float) -> None:
        """Lets `seconds` pass in which the other components work."""
        await super().run_for(seconds + self._lost_seconds())

    async def run_until(self, holds: Callable[[], bool], *, timeout_seconds: float = 600, **options: Any) -> None:
        """As that of `SimCluster`."""
        await super().run_until(holds, timeout_seconds=timeout_seconds + self._lost_seconds(), **options)

    async def settle(self, quiet_seconds: float = 30, *, timeout_seconds: float = 3600) -> None:
        """A cluster that is quiet because a component is away has not settled."""
        if self._lost_seconds():
            await self.run_for(0)
        await super().settle(quiet_seconds, timeout_seconds=timeout_seconds)

    def _lost_seconds(self) -> float:
        return max(0.0, self.whole_at - self.sim.clock.now())


class Others:
    """Knows the components besides `own`, and disturbs one."""

    def __init__(self, cluster: PatientCluster, own: Collection[str]) -> None:
        self.changed: set[str] = set()  # The resources in which anything has changed.
        self._cluster = cluster
        self._own = own
        self._before = set(cluster.faults.targets())
        self._names = {"controller-manager": None}
        self._cut: list[Link] = []
        cluster.observer.listen(self._see)

    def names(self) -> tuple[str, ...]:
        """Those that had work, and those that the test has added."""
        targets = self._cluster.faults.targets()
        added = [name for name in targets if name not in self._before and name not in self._cluster.faults.hosts]
        known = [name for name in self._names if name in targets or name == WEBHOOKS]
        return tuple(name for name in (*known, *added) if name not in self._own)

    def before_step(self) -> None:
        """Webhooks answer the test's own writes, which it does not retry."""
        if self._webhooks():
            self._names[WEBHOOKS] = None
        self._mend()

    def disturb(self, fault: Fault) -> None:
        """Begins a fault, which ends by itself."""
        faults = self._cluster.faults
        later = self._cluster.sim.loop.call_later
        self._cluster.whole_at = self._cluster.sim.clock.now() + fault.seconds + RETURN_SECONDS
        if fault.name == WEBHOOKS:
            self._disturb_webhooks(fault)
            later(fault.seconds, self._mend)
        elif fault.name not in faults.targets() or self._cluster.running(fault.name) is None:
            return  # None is named, or the test adds it later, or has stopped it.
        elif fault.verb == OTHER_SLOW:
            faults.slow(fault.name, "apiserver", LATENCY_SECONDS)
            later(fault.seconds, faults.slow, fault.name, "apiserver", 0)
        else:
            faults.crash(fault.name)
            later(fault.seconds, faults.restart, fault.name)

    def _disturb_webhooks(self, fault: Fault) -> None:
        """Through the links to the nodes' Pods. Without a webhook that may be ignored, other objects would be right."""
        network = self._cluster.sim.network
        is_slow = fault.verb == OTHER_SLOW or any(hook.get("failurePolicy") == "Ignore" for hook in self._webhooks())
        self._cut = [network.link("apiserver", f"net/{node.name}") for node in self._cluster.nodes]
        for link in self._cut:
            link.partitioned = not is_slow
            link.latency_seconds = 2 * LATENCY_SECONDS
        network.tidy()

    def _mend(self) -> None:
        while self._cut:
            link = self._cut.pop()
            link.partitioned = False
            link.latency_seconds = 0.0
        self._cluster.sim.network.tidy()

    def _webhooks(self) -> list[Object]:
        found = [stored for kind in CONFIGURATIONS for stored in self._cluster.all(kind)]
        return [hook for stored in found for hook in stored.object.get("webhooks") or ()]

    def _see(self, change: Change) -> None:
        self.changed.add(change.resource.qualified)
        if change.resource is PODS and "scheduler" not in self._names:
            node = change.object["spec"].get("nodeName")
            if node:
                self._names |= {"scheduler": None, f"kubelet/{node}": None}
