"""The Pod network of a cluster: connects the nodes' kernels, the routes, kube-proxy and the policy agent."""

import asyncio
from collections.abc import Callable
from functools import partial

from kubesim.api.tokens import Trust
from kubesim.client.client import Client
from kubesim.proxy.attempt_log import AttemptLog
from kubesim.proxy.config import ProxyConfig
from kubesim.proxy.feed import ServiceFeed
from kubesim.proxy.kernel import Kernel, Resolver
from kubesim.proxy.late_nodes import LateNodes
from kubesim.proxy.names_fallback import TableResolver
from kubesim.proxy.outside import Outside
from kubesim.proxy.policy_agent import PolicyAgent
from kubesim.proxy.proxier import KubeProxy
from kubesim.proxy.reporter import RulesReporter, TrafficReporter
from kubesim.proxy.routes import Routes
from kubesim.sim import Process, Simulation
from kubesim.sim.fault_targets import KUBE_PROXY, POLICY_AGENT
from kubesim.sim.faults import remove_endpoint


class PodNetwork:
    """The network of one cluster. `connect` creates the API client for an endpoint, such as a kube-proxy.

    `trust` holds the cluster's CA. `resolver` resolves names for Pods; the dns addon replaces it.
    """

    def __init__(
        self,
        sim: Simulation,
        connect: Callable[[str], Client],
        config: ProxyConfig | None = None,
        trust: Trust | None = None,
    ) -> None:
        client = connect(KUBE_PROXY)
        self.config = config or ProxyConfig()
        self.routes = Routes()
        self.feed = ServiceFeed(sim, client, self.config)
        self.policies = PolicyAgent(sim, connect(POLICY_AGENT))
        self.kernels: dict[str, Kernel] = {}
        self.late_nodes = LateNodes(sim, connect, self.kernels, self.feed, self.policies)
        self.table_resolver = TableResolver(self.feed, self.policies)
        self.resolver: Resolver = self.table_resolver
        self.dns_outlives_control_plane = True
        self.has_late_nodes = True
        self._sim = sim
        self._client = client
        self.apiserver = connect("pods").make_connection  # For programs in Pods, which send their own tokens.
        self.trust = trust
        self.has_node_ports_on_host = False  # Whether the user's machine has them on 127.0.0.1.
        self.attempts = AttemptLog(sim)
        self.outside = Outside(sim.network, self.routes, self.kernels, self.attempts)
        self.rules_reporter = RulesReporter(sim, self.feed)
        self.traffic_reporter = TrafficReporter(sim)
        sim.trace.snapshots["kube-proxy"] = self._report_rules
        self._watching: list[asyncio.Task[None]] = []

    def use_earlier_dns(self) -> None:
        """Resolves names as in the stored runs that `use_earlier_rules` replays."""
        from kubesim.proxy.earlier_resolver import EarlierResolver

        self.table_resolver = EarlierResolver(self.feed, self.policies)
        self.resolver = self.table_resolver
        self.feed.watches_headless_slices = False
        self.dns_outlives_control_plane = False

    def start(self) -> None:
        """Starts watching Services and NetworkPolicies."""
        loop = asyncio.get_running_loop()
        self._watching = [
            loop.create_task(self.feed.run(), name="kube-proxy"),
            loop.create_task(self.policies.run(), name="network-policy"),
        ]
        if self.has_late_nodes:
            self.late_nodes.start()

    def stop(self) -> None:
        """Stops the watches."""
        self.late_nodes.stop()
        for watching in self._watching:
            watching.cancel()

    def _report_rules(self) -> None:
        self.rules_reporter.report_all({name: each.table for name, each in self.kernels.items() if not each.is_current})

    def add_machine(self, sim: Simulation, name: str, address: str, pod_cidr: str) -> Callable[[], KubeProxy]:
        """Adds a node and returns the factory for its kube-proxy. `sim` is the node's view of the simulation."""
        self.routes.add(name, address, pod_cidr)
        kernel = self.kernels[name] = Kernel(sim, name, address, self)
        kernel.on_feed_changed = partial(self.late_nodes.update, name)
        self._sim.network.attach(f"{POLICY_AGENT}/{name}", name)
        self._sim.faults.hosts[name].on_power_off.append(kernel.power_off)
        return lambda: KubeProxy(sim, self._client, self.feed, kernel)

    def remove_machine(self, name: str) -> None:
        """Removes a node permanently."""
        remove_endpoint(self._sim.faults, self._sim.network, f"{POLICY_AGENT}/{name}")
        self.routes.remove(name)
        self.kernels.pop(name).detach()
        self.rules_reporter.remove_node(name)

    def proxy_process(self, name: str) -> Process | None:
        """The kube-proxy process of a node, or None."""
        host = self._sim.faults.hosts.get(name)
        return host.processes.get(f"kube-proxy/{name}") if host is not None else None
