"""Connects the Pods of the DaemonSet kube-proxy to the kube-proxy process of each node.

The process stops when its container exits, and starts with the next container. Meanwhile the node keeps its rules.
When a node boots, the process starts at once, and stops only if no container follows. Stopping the process by a fault
leaves its Pod running (docs/adr/0071-system-pods-represent-components.md).
"""

from contextlib import suppress
from functools import partial

from kubesim.api.errors import ApiError
from kubesim.api.resources import CONFIG_MAPS, NODES, PODS, resource_of
from kubesim.cluster.component_files import NO_FILE, append_to_log, fail_at_start, flags_of, volume_at
from kubesim.cluster.kube_proxy_manifests import CONFIGURATION, MANIFESTS, NAME, NAMESPACE, NODE_LABEL
from kubesim.cluster.sim_cluster import SimCluster
from kubesim.containers.container import Container, ContainerState
from kubesim.runtime import ContainerRuntime
from kubesim.sim import Host, Process, Tasks

CONTAINER_SECONDS_MAX = 20  # From the boot of a node until its container must run.
IGNORED_CONFIGURATION = "kubesim: the configuration of kube-proxy is not simulated, so changes have no effect.\n"


class KubeProxyPods:
    """Follows the containers on the nodes of a cluster that has not started, including nodes that are added later."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._has_proxy = "proxy" not in cluster.without
        self._hosts: dict[str, Host] = {}  # Those that are followed, by node.
        self._stopping = Tasks(NAME)
        if self._has_proxy:
            cluster.kubelet_labels = {NODE_LABEL: "true"}
            cluster.on_machines.append(self._follow_new_nodes)

    async def install(self) -> None:
        """Creates the DaemonSet and its other objects in a new cluster."""
        for obj in MANIFESTS:
            await self._cluster.client.create(resource_of(obj), obj, obj["metadata"].get("namespace", ""))

    async def relabel_nodes(self) -> None:
        """After a restart, gives the label to the nodes that have a kube-proxy, which `--without` may have changed."""
        wanted = "true" if self._has_proxy else None
        for node in self._cluster.nodes:
            stored = self._cluster.get(NODES, node.name)
            if stored is not None and stored.metadata.labels.get(NODE_LABEL) != wanted:
                with suppress(ApiError):  # A user's webhook or policy must not prevent the start.
                    await self._cluster.client.patch(NODES, node.name, {"metadata": {"labels": {NODE_LABEL: wanted}}})

    def _follow_new_nodes(self) -> None:
        cluster = self._cluster
        for name, runtime in cluster.runtimes.items():
            host = cluster.faults.hosts.get(name)
            if host is not None and self._hosts.get(name) is not host:
                self._hosts[name] = host
                runtime.subscribe(partial(self._container_changed, name))
                host.on_power_on.append(partial(self._expect_container, name))
                if host.is_on:
                    self._expect_container(name)

    def _expect_container(self, node: str) -> None:
        process = self._cluster.pod_network.proxy_process(node)
        assert process is not None, "every node has a kube-proxy"
        life = process.life

        def check() -> None:
            if process.life is life:  # Otherwise a container, a user or another boot has started it again.
                self._stop_without_container(node)

        self._cluster.sim.loop.call_later(CONTAINER_SECONDS_MAX, check)

    def _container_changed(self, node: str, _uid: str, container: Container) -> None:
        cluster = self._cluster
        runtime = cluster.runtimes[node]
        process = cluster.pod_network.proxy_process(node)
        if process is None or not process.host.is_on or not _pod_name(runtime, container):
            return
        # A runtime that starts also reports earlier changes. They must not undo a boot or a fault.
        now_ns = cluster.sim.clock.now_ns()
        if container.state is ContainerState.EXITED and container.finished_ns == now_ns:
            self._stop_without_container(node)
        elif container.state is ContainerState.RUNNING and container.started_ns == now_ns:
            self._start(node, process, container)

    def _start(self, node: str, process: Process, container: Container) -> None:
        cluster = self._cluster
        runtime = cluster.runtimes[node]
        try:
            configuration = self._configuration(_pod_name(runtime, container))
        except FileNotFoundError as error:
            fail_at_start(cluster.sim, runtime, container, f"failed complete: open {error}: {NO_FILE}")
            return
        if configuration not in (None, CONFIGURATION):
            append_to_log(cluster.sim, runtime, container, IGNORED_CONFIGURATION)
        if not process.is_running:
            cluster.faults.restart(process.name)

    def _stop_without_container(self, node: str) -> None:
        cluster = self._cluster
        process = cluster.pod_network.proxy_process(node)
        if process is not None and process.is_running and not runs_proxy_container(cluster.runtimes[node]):
            self._stopping.spawn(cluster.faults.stop(process.name), node)

    def _configuration(self, pod_name: str) -> str | None:
        """The file of `--config` in a Pod; None unless it comes from a whole ConfigMap. Raises FileNotFoundError."""
        pod = self._cluster.get(PODS, f"{NAMESPACE}/{pod_name}")
        path = flags_of(pod.object).get("--config") if pod is not None else None
        if pod is None or not path:
            return None
        volume, key = volume_at(pod.object, path)
        if not volume:
            raise FileNotFoundError(path)
        if "configMap" not in volume or volume["configMap"].get("items"):
            return None
        source = self._cluster.get(CONFIG_MAPS, f"{NAMESPACE}/{volume['configMap'].get('name')}")
        files: dict[str, str] = (source.object.get("data") if source is not None else None) or {}
        if str(key) not in files:
            raise FileNotFoundError(path)
        return files[str(key)]


def runs_proxy_container(runtime: ContainerRuntime) -> bool:
    """Whether a node has a running container of kube-proxy."""
    return any(_pod_name(runtime, each) for uid in runtime.pods() for each in runtime.pod_status(uid).running())


def _pod_name(runtime: ContainerRuntime, container: Container) -> str:
    """The name of the Pod in kube-system in which a container runs kube-proxy; "" for any other container."""
    sandbox = runtime.pod_status(container.pod_uid).sandbox() if container.name == NAME else None
    return sandbox.name if sandbox is not None and sandbox.namespace == NAMESPACE else ""
