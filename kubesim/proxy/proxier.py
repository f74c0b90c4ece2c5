"""The kube-proxy process on one node. While it is connected, the node's kernel uses the shared table.

If kube-proxy crashes or is disconnected from the API server, the kernel keeps the last rules, which become stale. As
for any client, TCP delivers the missed events if the connection recovers within 45 seconds. After that the watches are
broken, and kube-proxy reconnects with exponential backoff.

Upstream: cmd/kube-proxy/app/server.go. Left out: metrics and conntrack cleanup. The DaemonSet is in
cluster/kube_proxy_pods.py.
"""

import asyncio

from kubesim.client.client import Client
from kubesim.client.connection import SILENCE_SECONDS_MAX
from kubesim.client.events import WARNING, EventRecorder
from kubesim.client.informer import Informers
from kubesim.client.reflector import BackOff
from kubesim.proxy.config import IPVS, IPVS_DEPRECATION
from kubesim.proxy.feed import ServiceFeed
from kubesim.proxy.kernel import Kernel
from kubesim.sim import Simulation, Tasks

APISERVER = "apiserver"


class KubeProxy:
    """One run of kube-proxy on the node of `kernel`."""

    def __init__(self, sim: Simulation, client: Client, feed: ServiceFeed, kernel: Kernel) -> None:
        self.informers = Informers(sim, client)  # Stays empty, because the feed does the watching.
        self._sim = sim
        self._client = client
        self._feed = feed
        self._kernel = kernel
        self._name = f"kube-proxy/{kernel.name}"
        self._changed: asyncio.Future[None] | None = None  # Done when the node is disconnected or reconnected.

    async def run(self) -> None:
        """Runs until canceled. The rules stay in the kernel afterwards."""
        self._kernel.has_kube_proxy = True
        try:
            await self._connect()
            if self._kernel.config.mode == IPVS:
                await self._warn_ipvs_deprecated()
            while True:
                await self._feed.wait_synced()
                self._kernel.follow(self._feed)
                self._feed.join(self._name, self)
                await self._wait_for_link_change()
                await self._reconnect()
        finally:
            self._feed.leave(self._name)
            self._kernel.freeze()
            self._kernel.has_kube_proxy = False

    async def _warn_ipvs_deprecated(self) -> None:
        """Records an Event on the Node that says that the IPVS mode is deprecated."""
        recorder = EventRecorder(self._sim, self._client, "kube-proxy", host=self._kernel.name, style="events")
        node = {"kind": "Node", "name": self._kernel.name, "uid": self._kernel.name}
        recorder.event(node, WARNING, "IPVSDeprecation", IPVS_DEPRECATION, action="StartKubeProxy")
        async with Tasks(self._name) as tasks:
            tasks.spawn(recorder.run(), "events")
            await recorder.flush()

    def check_connection(self) -> None:
        """Freezes the node's rules if it is disconnected. The feed calls this before it applies a change."""
        if self._is_disconnected():
            self._feed.leave(self._name)
            self._kernel.freeze()
            self._wake()

    def _is_disconnected(self) -> bool:
        network = self._sim.network
        return network.is_cut(APISERVER, self._name) or network.is_cut(self._name, APISERVER)

    async def _reconnect(self) -> None:
        """Waits until updates arrive again, either through TCP retransmission or through a new list."""
        unsubscribe = self._sim.network.subscribe(self._wake_if_open)
        try:
            async with asyncio.timeout(SILENCE_SECONDS_MAX):
                while self._is_disconnected():
                    await self._wait_for_link_change()
        except TimeoutError:
            await self._connect()
        finally:
            unsubscribe()

    async def _connect(self) -> None:
        """Retries with backoff until the API server is reachable."""
        if self._is_disconnected():
            back_off = BackOff(self._sim, self._sim.chance.stream(self._name))
            while self._is_disconnected():  # noqa: ASYNC110 - it polls, as client-go does
                await asyncio.sleep(back_off.next())

    async def _wait_for_link_change(self) -> None:
        self._changed = self._sim.loop.create_future()
        await self._changed

    def _wake_if_open(self) -> None:
        if not self._is_disconnected():
            self._wake()

    def _wake(self) -> None:
        if self._changed is not None and not self._changed.done():
            self._changed.set_result(None)
