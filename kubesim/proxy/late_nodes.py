"""Gives a node its own watches while a fault delays the events for its kube-proxy or its policy agent.

Those faults are `late_events`, and `slow` or `drop` on a link that names the kube-proxy.

Other nodes share one `ServiceFeed` and one `PolicyAgent`. A late node gets a copy, whose watches continue at the same
revisions from the endpoint `kube-proxy/NODE` or `network-policy/NODE`. So its connection delays the events, as for any
other client, and none is lost. When the fault ends, the node catches up by using the shared state again.

A delay must cost only its own time. So a node also uses the shared state while its own watches would suffer from
something else that other nodes do not: a second, independent back-off after an outage, or a fault of the node's link.

Upstream has no counterpart: there, every node always has its own watches.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextvars import copy_context
from enum import IntEnum

from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.proxy.feed import ServiceFeed
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.policy_agent import PolicyAgent
from kubesim.proxy.proxier import APISERVER
from kubesim.proxy.reporter import BATCH_SECONDS
from kubesim.sim import Simulation
from kubesim.sim.fault_targets import KUBE_PROXY, POLICY_AGENT


class Lateness(IntEnum):
    """Why events are late. Of several reasons, the highest counts."""

    NONE = 0
    EXACT = 1  # `late_events` with `only`.
    RANDOM = 2  # `late_events` without it.
    LINK = 3  # `slow` or `drop`. Broken watches are among their effects.


class LateNodes:
    """Moves nodes between the shared watches and their own. `connect` creates the client for an endpoint."""

    def __init__(
        self,
        sim: Simulation,
        connect: Callable[[str], Client],
        kernels: Mapping[str, Kernel],
        feed: ServiceFeed,
        policies: PolicyAgent,
    ) -> None:
        self._sim = sim
        self._connect = connect
        self._kernels = kernels
        self._feed = feed
        self._policies = policies
        self._watching: dict[str, asyncio.Task[None]] = {}  # By endpoint.
        self._late: dict[str, Lateness] = {}  # By the hosts and endpoints that those faults name.
        self._cut_off: set[str] = set()  # Their own watches have lost the API server. Only for membership tests.
        self._next_sync: asyncio.TimerHandle | None = None
        self._context = copy_context()  # The watches must not belong to the process that happens to inject the fault.
        self._unsubscribe: Callable[[], None] | None = None

    def start(self) -> None:
        """Follows the faults of the network."""
        self._unsubscribe = self._sim.network.subscribe(self._update_all)
        self._feed.informers.on_interrupted = self._policies.informers.on_interrupted = self._update_all
        self._update_all()

    def stop(self) -> None:
        """Stops all watches."""
        if self._unsubscribe is not None:
            self._unsubscribe()
            self._unsubscribe = None
        if self._next_sync is not None:
            self._next_sync.cancel()
        for endpoint in list(self._watching):
            self._stop_watching(endpoint)

    def update(self, node: str) -> None:
        """Switches a node after a change of its faults, or when its kube-proxy has connected or disconnected."""
        if self._unsubscribe is None:
            return
        if (kernel := self._kernels.get(node)) is None:
            return
        self._update_proxy(kernel, f"{KUBE_PROXY}/{node}")
        self._update_agent(kernel, f"{POLICY_AGENT}/{node}")

    def is_late(self, endpoint: str) -> bool:
        """Whether a fault delays the watch events for the running kube-proxy or policy agent at `endpoint`."""
        return bool(self._lateness(endpoint)) and not self._sim.network.is_down(endpoint)

    def _lateness(self, endpoint: str) -> Lateness:
        return max(self._late.get(name, Lateness.NONE) for name in (endpoint, endpoint.partition("/")[2]))

    def _needs_own_watches(self, endpoint: str, shared: Informers) -> bool:
        network = self._sim.network
        if not self.is_late(endpoint):
            return False
        if (lateness := self._lateness(endpoint)) is Lateness.LINK:
            return True
        if shared.interrupted or not network.connects(endpoint, APISERVER):
            return False
        return lateness is Lateness.RANDOM or not network.is_degraded(endpoint, APISERVER)

    def _find_late(self) -> dict[str, Lateness]:
        network = self._sim.network
        links = network.links().items()
        slow = (name for ends, link in links if link.latency_seconds or link.loss for name in ends)
        return {
            **{name: Lateness.EXACT for name, _ in network.latencies.seconds},
            **{target: Lateness.RANDOM for (_, target), link in links if link.lag_seconds},
            **{name: Lateness.LINK for name in slow if name.startswith(KUBE_PROXY)},
        }

    def _update_all(self) -> None:
        self._late = self._find_late()
        names = (*self._watching, *self._late)
        for node in dict.fromkeys(name.rpartition("/")[2] for name in names):
            self.update(node)

    def _update_proxy(self, kernel: Kernel, endpoint: str) -> None:
        if kernel.feed is None or kernel.feed is self._feed:
            self._stop_watching(endpoint)
        needs_own = self._needs_own_watches(endpoint, self._feed.informers)
        if kernel.feed is self._feed and needs_own:
            own = self._feed.fork(self._connect(endpoint))
            self._watch(endpoint, own)
            kernel.follow(own)
        elif endpoint in self._watching and not self._sim.network.is_down(endpoint):
            if not needs_own and self.is_late(endpoint) and not self._sim.network.connects(endpoint, APISERVER):
                self._cut_off.add(endpoint)  # Nothing can reach it now, so it catches up afterwards.
            elif not needs_own or endpoint in self._cut_off:
                self._catch_up(kernel)

    def _catch_up(self, kernel: Kernel) -> None:
        """Returns to the shared table. While that waits for a sync, the node's own table may be ahead of it."""
        self._feed.current()
        if not self._feed.pending:
            kernel.follow(self._feed)
        elif self._next_sync is None:
            self._next_sync = self._sim.loop.call_later(self._feed.seconds_until_sync() + BATCH_SECONDS, self._synced)

    def _synced(self) -> None:
        self._next_sync = None
        self._update_all()

    def _update_agent(self, kernel: Kernel, endpoint: str) -> None:
        if not self._needs_own_watches(endpoint, self._policies.informers):
            self._stop_watching(endpoint)
            kernel.policies = self._policies
        elif endpoint not in self._watching:
            kernel.policies = self._policies.fork(self._connect(endpoint))
            self._watch(endpoint, kernel.policies)

    def _watch(self, endpoint: str, watcher: ServiceFeed | PolicyAgent) -> None:
        work = watcher.informers.run(resumes=True)
        self._watching[endpoint] = self._sim.loop.create_task(work, name=endpoint, context=self._context.copy())

    def _stop_watching(self, endpoint: str) -> None:
        self._cut_off.discard(endpoint)
        if (task := self._watching.pop(endpoint, None)) is not None:
            task.cancel()
