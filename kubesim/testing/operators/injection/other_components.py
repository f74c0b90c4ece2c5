"""Finds the other components that matter to a `simulate` test, and makes one of them unavailable or slow.

This catches operators that rely on the garbage collector, the scheduler or a kubelet being fast.
"""

from collections.abc import Callable, Collection
from functools import partial
from typing import Any

from kubesim.api.resources import BY_PLURAL, PODS
from kubesim.api.stored import Object
from kubesim.api.wire import Transport
from kubesim.apiserver.admission.webhook_call import endpoint_name
from kubesim.cluster import ADMIN
from kubesim.flags.delays import extra_delays
from kubesim.history.recording import Change
from kubesim.sim.network import Link
from kubesim.testing.operators.injection.injection_points import OTHER_SLOW, WEBHOOKS, Fault
from kubesim.testing.test_run.cluster_watches import WatchedCluster

CONFIGURATIONS = [
    BY_PLURAL["admissionregistration.k8s.io/v1", f"{phase}webhookconfigurations"]
    for phase in ("mutating", "validating")
]
LATENCY_SECONDS = 0.4  # Each way; a webhook's timeout can be as short as one second.
RETURN_SECONDS = 20.0  # The time for a restarted component to acquire its Lease and retry.


class RecoveringCluster(WatchedCluster):
    """A cluster that extends the test's waits until `recovered_at`, when all other components work again."""

    recovered_at = 0.0

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._ignored_until: dict[str, float] = {}  # By node.

    def ignore_loss(self, node: str, seconds: float) -> None:
        """Leaves the waits unchanged by a node failure that the test has not caused."""
        self._ignored_until[node] = self.sim.clock.now() + seconds

    async def run_for(self, seconds: float) -> None:
        """Runs for `seconds` after the other components have recovered."""
        await super().run_for(seconds + self._lost_seconds())

    async def run_until(self, holds: Callable[[], bool], *, timeout_seconds: float = 600, **options: Any) -> None:
        """Like `SimCluster.run_until`, with an extended timeout."""
        await super().run_until(holds, timeout_seconds=timeout_seconds + self._lost_seconds(), **options)

    async def settle(self, quiet_seconds: float = 30, *, timeout_seconds: float = 3600) -> None:
        """Waits for recovery first: a cluster that is quiet because a component is down has not settled."""
        if self._lost_seconds():
            await self.run_for(0)
        await super().settle(quiet_seconds, timeout_seconds=timeout_seconds)

    def set_user_transport(self, transport: Transport) -> None:
        """Sends the requests of `client`, `kubectl.run(...)` and `kubectl(...)` through a transport."""
        self.client.transport = transport
        self.kubectl.make_connection = partial(self._apiservers.connection, transport, ADMIN)

    def _unnoticed_losses(self) -> list[str]:
        now = self.sim.clock.now()
        return [node for node in super()._unnoticed_losses() if self._ignored_until.get(node, -1) < now]

    def _lost_seconds(self) -> float:
        return max(0.0, self.recovered_at - self.sim.clock.now())


class OtherComponents:
    """Tracks the components other than `own`, and injects faults into them."""

    def __init__(self, cluster: RecoveringCluster, own: Collection[str]) -> None:
        self.changed: set[str] = set()  # The resources in which anything has changed.
        self._cluster = cluster
        self._own = own
        self._before = set(cluster.faults.targets())
        self._names = {"controller-manager": None}
        self._cut: list[Link] = []
        cluster.observer.listen(self._see, needs_heartbeats=False)

    def names(self) -> tuple[str, ...]:
        """The components that did any work, and those that the test added."""
        targets = self._cluster.faults.targets()
        added = [name for name in targets if name not in self._before and name not in self._cluster.faults.hosts]
        known = [name for name in self._names if name in targets or name == WEBHOOKS]
        return tuple(name for name in (*known, *added) if name not in self._own)

    def before_step(self) -> None:
        """Repairs the webhooks, because the test does not retry its own writes."""
        if self._webhooks():
            self._names[WEBHOOKS] = None
        self._repair()

    def disturb(self, fault: Fault) -> None:
        """Injects a fault that ends by itself."""
        faults = self._cluster.faults
        later = self._cluster.sim.loop.call_later
        return_seconds = RETURN_SECONDS + extra_delays(self._cluster.extra_config).take_over
        self._cluster.recovered_at = self._cluster.sim.clock.now() + fault.seconds + return_seconds
        if fault.name == WEBHOOKS:
            self._disturb_webhooks(fault)
            later(fault.seconds, self._repair)
        elif fault.name not in faults.targets() or self._cluster.running(fault.name) is None:
            return  # None is named, or the test adds it later, or has stopped it.
        elif fault.verb == OTHER_SLOW:
            faults.slow(fault.name, "apiserver", LATENCY_SECONDS)
            later(fault.seconds, faults.slow, fault.name, "apiserver", 0)
        else:
            if fault.name.startswith("kubelet/"):
                self._cluster.ignore_loss(fault.name.removeprefix("kubelet/"), fault.seconds)
            faults.crash(fault.name)
            later(fault.seconds, faults.restart, fault.name)

    def _disturb_webhooks(self, fault: Fault) -> None:
        """Partitions or slows the links to the Pods. With failurePolicy Ignore it only slows, to keep the result."""
        network = self._cluster.sim.network
        is_slow = fault.verb == OTHER_SLOW or any(hook.get("failurePolicy") == "Ignore" for hook in self._webhooks())
        self._cut = [network.link("apiserver", f"net/{node.name}") for node in self._cluster.nodes]
        for link in self._cut:
            link.partitioned = not is_slow
            link.latency_seconds = 2 * LATENCY_SECONDS
        network.tidy()

    def _repair(self) -> None:
        while self._cut:
            link = self._cut.pop()
            link.partitioned = False
            link.latency_seconds = 0.0
        self._cluster.sim.network.tidy()

    def _webhooks(self) -> list[Object]:
        """The admission webhooks in Pods, which excludes those that the operator serves."""
        found = [stored for kind in CONFIGURATIONS for stored in self._cluster.all(kind)]
        hooks = [hook for stored in found for hook in stored.object.get("webhooks") or ()]
        return [hook for hook in hooks if not self._cluster.sim.network.is_attached(endpoint_name(hook))]

    def _see(self, change: Change) -> None:
        self.changed.add(change.resource.qualified)
        if change.resource is PODS and "scheduler" not in self._names:
            node = change.object["spec"].get("nodeName")
            if node:
                self._names |= {"scheduler": None, f"kubelet/{node}": None}
