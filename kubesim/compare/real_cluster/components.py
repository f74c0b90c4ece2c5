"""Runs one kubesim component against an external API server: the composition root of `kubesim component`.

`kubesim.cluster` builds the same classes for a simulated cluster; only the transport behind their clients differs. A
kubelet comes with the simulated container runtime: its Pods are reported as Running, but no process runs.

Upstream: cmd/kube-scheduler, cmd/kube-controller-manager, cmd/kubelet, cmd/kube-proxy (and cmd/kubemark, which is
likewise hollow).
"""

import asyncio
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Protocol

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import NODES
from kubesim.api.schema import Schema
from kubesim.api.tokens import KeyedSigner, Trust
from kubesim.api.wire import Transport
from kubesim.apiserver.admission.type_checking import PolicyTypeChecker
from kubesim.apiserver.crd.catalogue import Catalogue
from kubesim.client.client import Client
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.reporting_transport import Tell
from kubesim.controllers import ControllerManager
from kubesim.controllers.certificates.root_ca_publisher import RootCACertificatePublisher
from kubesim.controllers.controller import Controller
from kubesim.controllers.manager import ALL_CONTROLLERS, ALLOCATING_CONTROLLERS
from kubesim.controllers.service_account.tokens_controller import TokensController
from kubesim.defaults import DEFAULTS
from kubesim.kubelet import Kubelet, NodeConfig
from kubesim.proxy import PodNetwork, ProxyConfig
from kubesim.proxy.config import IPVS, IPVS_DEPRECATION
from kubesim.runtime import make_registries, make_runtime
from kubesim.scheduler import Scheduler, SchedulerConfiguration
from kubesim.sim import Simulation, Tasks
from kubesim.system.files import replace_file

SCHEDULER = "kube-scheduler"
CONTROLLER_MANAGER = "kube-controller-manager"
KUBELET = "kubelet"
PROXY = "kube-proxy"
SIMULATED_KERNEL = "-kubesim"  # The suffix of a simulated node's kernel version.
# Aliases of controllers: upstream's name where kubesim uses the ServiceAccount's name, and the names before 1.28.
ALIASES = {
    "daemonset-controller": "daemon-set-controller",
    "endpoints-controller": "endpoint-controller",
    "endpointslice-mirroring-controller": "endpointslicemirroring-controller",
    "persistentvolume-binder-controller": "persistent-volume-binder",
    "attachdetach": "persistentvolume-attach-detach-controller",
    "clusterrole-aggregation": "clusterrole-aggregation-controller",
    "cronjob": "cronjob-controller",
    "csrsigning": "certificatesigningrequest-signing-controller",
    "daemonset": "daemon-set-controller",
    "deployment": "deployment-controller",
    "disruption": "disruption-controller",
    "endpoint": "endpoint-controller",
    "endpointslice": "endpointslice-controller",
    "endpointslicemirroring": "endpointslicemirroring-controller",
    "ephemeral-volume": "ephemeral-volume-controller",
    "garbagecollector": "garbage-collector-controller",
    "horizontalpodautoscaling": "horizontal-pod-autoscaler-controller",
    "job": "job-controller",
    "namespace": "namespace-controller",
    "nodeipam": "node-ipam-controller",
    "nodelifecycle": "node-lifecycle-controller",
    "persistentvolume-binder": "persistent-volume-binder",
    "persistentvolume-expander": "persistentvolume-expander-controller",
    "podgc": "pod-garbage-collector-controller",
    "pv-protection": "persistentvolume-protection-controller",
    "pvc-protection": "persistentvolumeclaim-protection-controller",
    "replicaset": "replicaset-controller",
    "replicationcontroller": "replicationcontroller-controller",
    "resourcequota": "resourcequota-controller",
    "root-ca-cert-publisher": "root-ca-certificate-publisher-controller",
    "serviceaccount": "serviceaccount-controller",
    "serviceaccount-token": "serviceaccount-token-controller",
    "statefulset": "statefulset-controller",
    "ttl": "ttl-controller",
    "ttl-after-finished": "ttl-after-finished-controller",
}


class Component(Protocol):
    """A component that runs until it is cancelled."""

    async def run(self) -> None:
        """Runs until cancelled."""
        ...


Make = Callable[[], Component]  # Creates a new instance for every start.


def scheduler(
    sim: Simulation,
    transport: Transport,
    configuration: SchedulerConfiguration | None,
    *,
    leader_elect: bool,
    host: str,
) -> Make:
    """A kube-scheduler."""
    base = configuration or SchedulerConfiguration()
    elects = base.leader_elect and leader_elect
    config = msgspec.structs.replace(base, leader_elect=elects, host=host, releases_lease=True)
    client = Client(transport, SCHEDULER, field_manager=SCHEDULER)
    return lambda: Scheduler(sim, client, config=config)


def controller_manager(
    sim: Simulation, transport: Transport, controllers: Sequence[type[Controller]], *,
    trust: Trust, leader_elect: bool, host: str,
) -> Make:  # fmt: skip
    """A kube-controller-manager. All its controllers act as the kubeconfig's user, each with its own user agent."""
    checker = PolicyTypeChecker(Schema.load(), Catalogue())  # It knows only the built-in kinds.

    def client_for(name: str) -> Client:
        agent = f"{CONTROLLER_MANAGER}/{name}" if name else CONTROLLER_MANAGER
        return Client(transport, agent, field_manager=CONTROLLER_MANAGER)

    return lambda: ControllerManager(
        sim, client_for, controllers=controllers, leader_elect=leader_elect, releases_lease=True, host=host,
        trust=trust, check_policy=checker.warnings,
    )  # fmt: skip


class Node:
    """The kubelet and container runtime of one simulated node. The runtime survives kubelet restarts."""

    def __init__(
        self,
        sim: Simulation,
        transport: Transport,
        node: NodeConfig,
        behavior: str,
        *,
        strict_images: bool = DEFAULTS.strict_images,
    ) -> None:
        self.runtime = make_runtime(sim, node, behavior, make_registries(behavior, strict_images=strict_images))
        self._client = Client(transport, f"{KUBELET}/{node.name}", field_manager=KUBELET)
        self._sim = sim
        self._node = node
        self._kubelet: Kubelet | None = None

    async def run_kubelet(self) -> None:
        """Runs a new kubelet, which takes over the existing containers."""
        self._kubelet = Kubelet(self._sim, self._client, self._node, runtime=self.runtime)
        await self._kubelet.run()

    async def shutdown(self) -> None:
        """Lets the kubelet send its pending Events."""
        if self._kubelet is not None:
            await self._kubelet.shutdown()


class Proxy:
    """The kube-proxy of one simulated node. Its rules are logged, and written to a file if one is given."""

    def __init__(
        self,
        sim: Simulation,
        transport: Transport,
        node: NodeConfig,
        config: ProxyConfig,
        tell: Tell,
        file: Path | None,
    ) -> None:
        client = Client(transport, f"{PROXY}/{node.name}", field_manager=PROXY)
        self._network = PodNetwork(sim, lambda _: client, config)  # kube-proxy does not enforce NetworkPolicies.
        self._make = self._network.add_machine(sim, node.name, node.internal_ip(), node.pod_network())
        self._kernel = self._network.kernels[node.name]
        self._seconds = config.min_sync_seconds
        self._tell = tell
        self._file = file

    async def run(self) -> None:
        """Watches the API server and keeps the node's rules up to date."""
        if self._network.config.mode == IPVS:
            self._tell("ipvs_deprecated", message=IPVS_DEPRECATION)
        async with Tasks(PROXY) as tasks:
            tasks.spawn(self._network.feed.run(), "watches")
            tasks.spawn(self._make().run(), "proxier")
            await self._network.feed.wait_synced()
            written: list[str] = []
            while True:
                rules = list(self._kernel.rules().text())
                if rules != written:
                    written = rules
                    self._write(rules)
                await asyncio.sleep(self._seconds)

    def _write(self, rules: list[str]) -> None:
        self._tell("rules_synced", node=self._kernel.name, mode=self._network.config.mode, lines=len(rules))
        if self._file is not None:
            new = self._file.with_name(f".{self._file.name}.new")
            new.write_text("\n".join(rules) + "\n", encoding="utf-8")
            replace_file(new, self._file)


async def refuse_real_nodes(client: Client, names: Sequence[str]) -> None:
    """Refuses to run a simulated kubelet for an existing real node, whose Pods it would disrupt."""
    for name in names:
        try:
            node = (await client.get(NODES, name)).object
        except NotFoundError:
            continue
        except (ApiError, TransportError) as error:
            raise RealClusterError(f'cannot check whether node "{name}" exists: {error}') from None
        kernel = ((node.get("status") or {}).get("nodeInfo") or {}).get("kernelVersion", "")
        if not kernel.endswith(SIMULATED_KERNEL):
            raise RealClusterError(
                f'"{name}" is an existing node that kubesim does not manage (kernel {kernel}); choose another '
                "--node-name"
            )


def chosen_controllers(
    text: str, *, signs_tokens: bool, knows_authority: bool = True, allocates: bool = False
) -> tuple[type[Controller], ...]:
    """The controllers selected by `--controllers`: `*` is all, `foo` enables and `-foo` disables one.

    As upstream, the token controller needs a signing key, the root CA publisher needs the cluster's CA, and nodes get
    Pod CIDRs only with --allocate-node-cidrs.
    """
    kinds: Sequence[type[Controller]] = ALLOCATING_CONTROLLERS if allocates else ALL_CONTROLLERS
    names = {kind.name: kind for kind in kinds}
    enabled = set[str]()
    disabled = set[str]()
    for word in filter(None, map(str.strip, text.split(","))):
        name = ALIASES.get(word.removeprefix("-"), word.removeprefix("-"))
        if name != "*" and name not in names:
            raise RealClusterError(f'"{name}" is not in the list of known controllers: {", ".join(sorted(names))}')
        (disabled if word.startswith("-") else enabled).add(name)
    chosen = [kind for name, kind in names.items() if name in enabled or ("*" in enabled and name not in disabled)]
    lacking = {TokensController: not signs_tokens, RootCACertificatePublisher: not knows_authority}
    return tuple(kind for kind in chosen if not lacking.get(kind))


def trust_without_key(authority: str) -> Trust:
    """The `Trust` of a controller manager without private keys: only the cluster's CA, which it publishes."""
    return Trust(KeyedSigner(b""), authority)


def taint_of(text: str) -> dict[str, str]:
    """Parses `key=value:effect`, the format of the kubelet's --register-with-taints."""
    found = re.fullmatch(r"([^=:]+)(?:=([^:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)", text)
    if found is None:
        raise RealClusterError(
            f'"{text}" is not a valid taint; write key=value:effect, where effect is NoSchedule, '
            "PreferNoSchedule or NoExecute"
        )
    taint = {"key": found[1], "effect": found[3]}
    return {**taint, "value": found[2]} if found[2] else taint
