"""The cluster of a test: it checks its options, boots addons, sends traffic and detects hot loops."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from kubesim.api.wire import Request, Response, Transport
from kubesim.client.client import Client
from kubesim.client.gate import WRITES
from kubesim.cluster import CONTROL_PLANE, Component, SimCluster
from kubesim.kubectl.command import unknown
from kubesim.kubelet import NodeConfig
from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.signatures import signature_of
from kubesim.sim import Tasks
from kubesim.testing.properties.races.lost_time import LOST_SECONDS_MAX, LostTime
from kubesim.testing.test_run.cluster_watches import WatchedCluster
from kubesim.testing.test_run.errors import DRAWING_OPTIONS, BrokenInvariantError, MistakeError, UnknownOptionError
from kubesim.testing.test_run.hot_loops import HotLoopDetector

if TYPE_CHECKING:
    from kubesim.testing.traffic import Clients, Rate


class TestedCluster(WatchedCluster):
    """A SimCluster with `addons`. It fails the test if a component that you added writes in a hot loop."""

    __test__ = False  # Keeps pytest from collecting this class.

    def __init__(self, *arguments: Any, addons: Sequence[str] = (), **options: Any) -> None:
        check_options(addons, options)
        super().__init__(*arguments, **options)
        self.options = options
        self.addons = list(addons)
        self.custom_components: list[str] = []
        self.clients: list[Clients] = []
        self._traffic_tasks = Tasks("traffic")
        self.lost_time = LostTime(self.sim)
        self.kubectl.around_commands.append(self.lost_time.waiting)
        self.kubectl.wait_for_proxies = self.client.wait_for_proxies = self._wait_for_proxies

    async def start(self, **options: Any) -> None:
        """Boots the cluster and its addons, as a scenario does."""
        await super().start(**options)
        await boot_addons(self, self.addons)
        self.booted_ns = self.sim.clock.now_ns()

    async def stop(self) -> None:
        """Cancels the traffic, and stops the cluster."""
        await self._traffic_tasks.stop()
        await super().stop()

    def traffic(self, to: str, *, rate: Rate = 5, source: str = "", timeout: float = 1) -> Clients:
        """Starts to send HTTP requests in the background, until their `stop` or the end of the test.

        Args:
            to: A Service or a URL, such as `web` or `http://web.shop:8080/cart`.
            rate: Requests per second, or a curve of (seconds, rate) such as `[(0, 1), (30, 1), (31, 6)]`.
            source: The sender, as `from` in a scenario's traffic: `outside`, a node, or `pod/NAME`.
            timeout: The seconds after which a request without a response has failed.
        """
        from kubesim.testing.traffic import Clients, seconds_since_boot, traffic_of  # It imports `why`.

        senders = ["outside", *(node.name for node in self.nodes)]
        may_come_later = str(source).startswith("pod/") or "cluster-autoscaler" in self.addons
        if source not in ("", *senders) and not may_come_later:
            problem = unknown(f"source {source!r}", str(source), senders)
            raise MistakeError(f"traffic: {problem} (write a Pod as pod/NAME)")
        name = f"users-{len(self.clients) + 1}" if self.clients else "users"
        fields = {"name": name, "to": to, "source": source, "timeout": timeout}
        self.clients.append(Clients(self, self._traffic_tasks, traffic_of(fields, rate, seconds_since_boot(self))))
        return self.clients[-1]

    async def run_for(self, seconds: float) -> None:
        """See `SimCluster.run_for`."""
        with self.lost_time.waiting(seconds):
            await super().run_for(seconds)

    async def run_until(self, holds: Callable[[], bool], *, timeout_seconds: float = 600, **options: Any) -> None:
        """See `SimCluster.run_until`."""
        with self.lost_time.waiting(timeout_seconds):
            await super().run_until(holds, timeout_seconds=timeout_seconds, **options)

    async def settle(self, quiet_seconds: float = 30, *, timeout_seconds: float = 3600) -> None:
        """See `SimCluster.settle`."""
        with self.lost_time.waiting(quiet_seconds):
            await super().settle(quiet_seconds, timeout_seconds=timeout_seconds)

    def add(self, name: str, make: Callable[[Client], Component], *, host: str = CONTROL_PLANE) -> None:
        """Adds your component; see `SimCluster.add`."""
        if name not in self.between and name not in self.enabled_addons:
            self.custom_components.append(name)
            hot_loops = HotLoopDetector(self, name, partial(self._fail, name), at_once=True)
            self.between[name] = lambda transport: CountedTransport(transport, hot_loops)
        self._call_on_loop(partial(super().add, name, make, host=host))

    def add_node(self, node: NodeConfig) -> None:
        """See `SimCluster.add_node`."""
        self._call_on_loop(partial(super().add_node, node))

    def _call_on_loop(self, start: Callable[[], None]) -> None:
        """A process starts only on a running loop, which a state machine or a synchronous test does not have."""

        async def call() -> None:
            start()

        if self.sim.loop.is_running():
            start()
        else:
            self.run(call())

    async def _wait_for_proxies(self) -> None:
        feed = self.pod_network.feed
        await feed.catch_up(self.gate, partial(self.lost_time.wait_for_endpoints, feed.config.min_sync_seconds))

    def _spare_seconds(self) -> float:
        return LOST_SECONDS_MAX if self.lost_time.has_timing else 0

    def _fail(self, name: str, error: BrokenInvariantError) -> None:
        self.faults.crash(name)  # Otherwise the test could not finish.
        self.sim.loop.call_exception_handler({"message": str(error), "exception": error})


def check_options(addons: Sequence[str], options: Mapping[str, object]) -> None:
    """Raises MistakeError for an unknown addon, an unknown option of a test's cluster, or a strategy as its value."""
    known = [*signature_of(SimCluster).parameters, "addons"]
    of_marker = [*known, "races", "settle"]
    for name in options:
        if name not in known:
            raise UnknownOptionError(
                f"{unknown(f'cluster option {name!r}', name, of_marker)} (there are {', '.join(known)})"
            )
    for name, value in {**options, "addons": addons}.items():
        if type(value).__module__.startswith("hypothesis."):
            raise MistakeError(
                f"{name} cannot be a strategy. Draw it with the test's argument cluster_options, as in "
                f"{DRAWING_OPTIONS}. In a state machine, pass the drawn value to `self.start`"
            )
    if isinstance(addons, str):
        raise MistakeError(f"addons must be a list, such as addons={addons.split(',')}")
    for name in addons:
        from kubesim.addons.catalogue import ADDONS  # Most clusters have none.

        if name not in ADDONS:
            raise MistakeError(f"{unknown(f'addon {name!r}', name, list(ADDONS))} (there are {', '.join(ADDONS)})")


class CountedTransport:
    """Reports every write to the hot loop detector."""

    def __init__(self, transport: Transport, hot_loops: HotLoopDetector) -> None:
        self._transport = transport
        self._hot_loops = hot_loops
        self.watch = transport.watch
        self.connect = transport.connect

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        response = await self._transport.request(request)
        if request.verb in WRITES:
            self._hot_loops.wrote(request, response)
        return response
