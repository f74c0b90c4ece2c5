"""Shows the control plane components as static Pods of the first node, in the kube-system namespace.

kubeadm and minikube run etcd, the API server, the controller manager and the scheduler from manifests in
/etc/kubernetes/manifests. Here they run on a separate host, and these Pods only represent them: each exists while its
component is running, and logs the component's events. Powering off the first node stops the components only in a
cluster with minikube's nodes.

Once a manifest has been edited on the node, the dependency is reversed: the component runs only while its container
does, and etcd starts from the snapshot that was restored into its data directory. A component starts with the
simulated flags of its manifest, and fails if they are invalid or its kubeconfig is missing. Other flags are ignored,
with a notice in the Pod's log and in the shell that edited them.

Upstream: cmd/kubeadm/app/phases/controlplane/manifests.go.
"""

import asyncio
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

import msgspec

from kubesim import KUBERNETES_VERSION
from kubesim.api.klog import event_line
from kubesim.api.resources import PODS
from kubesim.api.services import kubelet_uid_of
from kubesim.api.stored import Object
from kubesim.apiserver.boot import SECURE_PORT
from kubesim.client.observer import Change
from kubesim.cluster.component_files import (
    KUBECONFIG_FLAGS,
    append_to_log,
    command_of,
    fail_at_start,
    flags_of,
    host_path_of,
    kubeconfig_problem,
)
from kubesim.cluster.sim_cluster import CONTROL_PLANE, SimCluster, set_flags
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.environment import File, Programs
from kubesim.etcd.balancer import Balancer
from kubesim.flags.command_line import flag_error, key_of, with_command
from kubesim.flags.extra_config import DEFAULTS, ExtraConfig, similar_flag
from kubesim.flags.table import FLAGS
from kubesim.kubelet import Kubelet, NodeConfig
from kubesim.kubelet.node.node_files import PKI, static_manifests, written_manifests
from kubesim.kubelet.static_manifest import MANIFEST_ERRORS, parse_manifest
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.simulated_runtime import SimulatedRuntime
from kubesim.sim import Process

NAMESPACE = "kube-system"
PROCESSES = ("apiserver", "controller-manager", "scheduler")
ETCD_VERSION = "3.7.0-0"
REVISIONS_BUMPED = 1_000_000_000  # Like `etcdutl snapshot restore --bump-revision`, this restarts every watch.
ETCD_DATA = "/var/lib/etcd"
SERVICES = "10.96.0.0/12"
PODS_CIDR = "10.244.0.0/16"
# By component: the host directories and files that it mounts.
CERTIFICATES = {"ca-certs": "/etc/ssl/certs", "k8s-certs": PKI}
HOST_PATHS = {
    "etcd": {"etcd-certs": f"{PKI}/etcd", "etcd-data": ETCD_DATA},
    "kube-apiserver": CERTIFICATES,
    "kube-controller-manager": {**CERTIFICATES, "kubeconfig": "/etc/kubernetes/controller-manager.conf"},
    "kube-scheduler": {"kubeconfig": "/etc/kubernetes/scheduler.conf"},
}
# By component: the scheme and the port of its probes, and the paths for liveness, readiness and startup.
PROBES = {
    "etcd": ("HTTP", 2381, "/livez", "/readyz", "/readyz"),
    "kube-apiserver": ("HTTPS", SECURE_PORT, "/livez", "/readyz", "/livez"),
    "kube-controller-manager": ("HTTPS", 10257, "/healthz", "", "/healthz"),
    "kube-scheduler": ("HTTPS", 10259, "/livez", "/readyz", "/livez"),
}
PROBE_TIMES = {
    "livenessProbe": {"initialDelaySeconds": 10, "periodSeconds": 10, "timeoutSeconds": 15, "failureThreshold": 8},
    "readinessProbe": {"periodSeconds": 1, "timeoutSeconds": 15, "failureThreshold": 3},
    "startupProbe": {"initialDelaySeconds": 10, "periodSeconds": 10, "timeoutSeconds": 15, "failureThreshold": 24},
}
STARTUP_SECONDS = 20  # Until the startup probes pass: their first run is within the initial delay.


def manifests(node: NodeConfig, flags: ExtraConfig, *, is_complete: bool) -> dict[str, Object]:
    """Component → its manifest, with those of kubeadm's flags that tutorials read, and the given ones.

    Only complete manifests have the kubeconfig flags and the probes. The others must not change: the kubelet would
    replace the Pods of a stored cluster, and a stored journal would no longer replay.
    """
    address = node.internal_ip()
    etcd = f"""
        --advertise-client-urls=https://{address}:2379 --cert-file={PKI}/etcd/server.crt --client-cert-auth=true
        --data-dir={ETCD_DATA} --initial-advertise-peer-urls=https://{address}:2380
        --initial-cluster={node.name}=https://{address}:2380 --key-file={PKI}/etcd/server.key
        --listen-client-urls=https://127.0.0.1:2379,https://{address}:2379 --listen-peer-urls=https://{address}:2380
        --name={node.name} --peer-cert-file={PKI}/etcd/peer.crt --peer-client-cert-auth=true
        --peer-key-file={PKI}/etcd/peer.key --peer-trusted-ca-file={PKI}/etcd/ca.crt
        --trusted-ca-file={PKI}/etcd/ca.crt"""
    apiserver = f"""
        --allow-privileged=true --authorization-mode=Node,RBAC
        --client-ca-file={PKI}/ca.crt --enable-admission-plugins=NodeRestriction --etcd-cafile={PKI}/etcd/ca.crt
        --etcd-certfile={PKI}/apiserver-etcd-client.crt --etcd-keyfile={PKI}/apiserver-etcd-client.key
        --etcd-servers=https://127.0.0.1:2379 --kubelet-client-certificate={PKI}/apiserver-kubelet-client.crt
        --kubelet-client-key={PKI}/apiserver-kubelet-client.key --secure-port={SECURE_PORT}
        --service-account-key-file={PKI}/sa.pub --service-account-signing-key-file={PKI}/sa.key
        --service-cluster-ip-range={SERVICES} --tls-cert-file={PKI}/apiserver.crt
        --tls-private-key-file={PKI}/apiserver.key"""
    manager = f"""
        --allocate-node-cidrs=true --cluster-cidr={PODS_CIDR} --cluster-signing-cert-file={PKI}/ca.crt
        --cluster-signing-key-file={PKI}/ca.key --leader-elect=true --v=3"""
    scheduler = "--leader-elect=true --v=3"
    if is_complete:
        etcd += " --listen-metrics-urls=http://127.0.0.1:2381"
        manager += _kubeconfig_flags("kube-controller-manager")
        scheduler += _kubeconfig_flags("kube-scheduler")
    found = {
        "etcd": _manifest("etcd", ETCD_VERSION, {"cpu": "100m", "memory": "100Mi"}, etcd, flags),
        "apiserver": _manifest("kube-apiserver", KUBERNETES_VERSION, {"cpu": "250m"}, apiserver, flags),
        "controller-manager": _manifest("kube-controller-manager", KUBERNETES_VERSION, {"cpu": "200m"}, manager, flags),
        "scheduler": _manifest("kube-scheduler", KUBERNETES_VERSION, {"cpu": "100m"}, scheduler, flags),
    }
    if is_complete:
        for component, manifest in found.items():
            container = manifest["spec"]["containers"][0]
            container |= _probes(container["name"], address if component == "apiserver" else "127.0.0.1")
    return found


def _kubeconfig_flags(name: str) -> str:
    return "".join(f" {flag}={HOST_PATHS[name]['kubeconfig']}" for flag in KUBECONFIG_FLAGS)


def _probes(name: str, host: str) -> Object:
    """The probes of a component's container, and the port that they name."""
    scheme, port, *paths = PROBES[name]
    fields: Object = {"ports": [{"name": "probe-port", "containerPort": port, "protocol": "TCP"}]}
    for (kind, times), path in zip(PROBE_TIMES.items(), paths, strict=True):
        if path:
            fields[kind] = {"httpGet": {"host": host, "path": path, "port": "probe-port", "scheme": scheme}, **times}
    return fields


def flag_notices(node: NodeConfig, runtime: ContainerRuntime) -> dict[str, str]:
    """A notice for each component whose manifest on the node has edited flags that have no effect, by its name."""
    originals = {each["metadata"]["name"]: each for each in node.configuration.static_pods}
    notices = {}
    for name, pod in edited_manifests(runtime).items():
        if name not in originals:
            continue
        old = flags_of(originals[name])
        new = flags_of(pod)
        changed = {flag for flag in old | new if old.get(flag) != new.get(flag) and key_of(name, flag) not in FLAGS}
        if kubeconfig_problem(node, runtime, pod):
            changed -= KUBECONFIG_FLAGS.keys()
        if name == "etcd":
            directory = data_directory(pod)
            changed.discard("--data-dir")
            if directory != ETCD_DATA and _database(runtime, directory) is None:
                changed.add("--data-dir (it has no restored snapshot)")
        if changed:
            flags = ", ".join(_with_suggestion(name, flag) for flag in sorted(changed))
            notices[name] = f"kubesim: these flags of {name} are not simulated, so changes have no effect: {flags}.\n"
    return notices


def _with_suggestion(program: str, option: str) -> str:
    similar = similar_flag(key_of(program, option))
    if similar is None or similar != key_of(program, FLAGS[similar].name):
        return option
    return f"{option} (did you mean --{FLAGS[similar].name}?)"


def edited_manifests(runtime: ContainerRuntime) -> dict[str, Object]:
    """The manifests of components that were written on the node, by the name of the Pod."""
    found = {}
    for _, content in sorted(written_manifests(runtime).items()):
        try:
            pod = parse_manifest(content or b"")
        except MANIFEST_ERRORS:
            continue  # The file was removed, or the kubelet reports it.
        if pod["metadata"]["name"] in HOST_PATHS:
            found[pod["metadata"]["name"]] = pod
    return found


def manifest_error(runtime: ContainerRuntime, program: str) -> str:
    """The error with which a component exits because of the flags in its edited manifest; "" if there is none."""
    pod = edited_manifests(runtime).get(program)
    return "" if pod is None else flag_error(program, command_of(pod))


def manifest_kubeconfig_problem(node: NodeConfig, runtime: ContainerRuntime, program: str) -> tuple[str, str] | None:
    """The flag in a component's edited manifest whose kubeconfig cannot be loaded, and the component's error."""
    pod = edited_manifests(runtime).get(program)
    return None if pod is None else kubeconfig_problem(node, runtime, pod)


def _database(runtime: ContainerRuntime, directory: str) -> File | None:
    from kubesim.cluster.etcd_tools import DATABASE  # A cluster starts without a shell.

    return runtime.written_files.get(f"{directory.strip('/')}/{DATABASE}")


def _manifest(name: str, version: str, requests: Mapping[str, str], usual: str, flags: ExtraConfig) -> Object:
    options = dict(word.split("=", 1) for word in usual.split())
    options |= {f"--{flag}": text for flag, text in flags.of(name.removeprefix("kube-")).items()}
    container = {
        "name": name,
        "image": f"registry.k8s.io/{name}:{version}",
        "command": [name, *(f"{option}={options[option]}" for option in sorted(options))],
        "resources": {"requests": dict(requests)},
        "volumeMounts": [
            {"name": volume, "mountPath": path, **({} if name == "etcd" else {"readOnly": True})}
            for volume, path in HOST_PATHS[name].items()
        ],
    }
    volumes = [
        {"name": volume, "hostPath": {"path": path, "type": "FileOrCreate" if "." in path else "DirectoryOrCreate"}}
        for volume, path in HOST_PATHS[name].items()
    ]
    spec = {
        "hostNetwork": True,
        "priorityClassName": "system-node-critical",
        "containers": [container],
        "volumes": volumes,
    }
    labels = {"component": name, "tier": "control-plane"}
    metadata = {"name": name, "namespace": NAMESPACE, "labels": labels}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


class ControlPlanePods:
    """The static Pods of a cluster's first node. Their directory belongs to `node`, so it survives kubelet restarts.

    With `needs_node`, the components stop and start with that node. Those in `without` have no Pod. With
    `has_complete_manifests`, the Pods are Ready only after `STARTUP_SECONDS`, which is longer than the usual boot.
    """

    def __init__(
        self,
        node: NodeConfig,
        flags: ExtraConfig = DEFAULTS,
        *,
        needs_node: bool = False,
        without: tuple[str, ...] = (),
        has_complete_manifests: bool = False,
    ) -> None:
        self._needs_node = needs_node
        found = manifests(node, flags, is_complete=has_complete_manifests)
        self._manifests = {name: each for name, each in found.items() if name not in without}
        self._folder = list(self._manifests.values())
        images = [each["spec"]["containers"][0]["image"] for each in self._folder]
        configuration = msgspec.structs.replace(node.configuration, static_pods=self._folder)
        self.node = msgspec.structs.replace(node, configuration=configuration, images=(*node.images, *images))
        self._cluster: SimCluster | None = None
        self.restored_directory = ""  # The directory that etcd was last restored from.
        self.is_booting = False  # A cluster cannot boot without etcd and the API server, so they fail only afterwards.
        self._has_etcd_failed = False
        self._noticed: dict[str, str] = {}  # By component: the last container whose log got a notice.
        self._restoring: asyncio.Task[None] | None = None  # asyncio keeps only a weak reference to a task.

    def follow(self, cluster: SimCluster) -> None:
        """Subscribes to the cluster's trace, for the logs of these Pods."""
        self._cluster = cluster
        cluster.observer.listen(self._see, needs_heartbeats=False)
        cluster.observer.listen(self._see_deletion, needs_heartbeats=False)
        runtime = cluster.runtimes[self.node.name]
        runtime.subscribe(self._container_changed)
        for uid in runtime.pods():
            self._connect_etcd_programs(cluster, uid)
        if self._needs_node:
            cluster.control_plane_node = self.node.name
            host = cluster.faults.hosts[self.node.name]
            host.on_shutdown.append(partial(self._shut_down, cluster))
            host.on_power_off.append(partial(self._power_off, cluster))
            host.on_power_on.append(partial(self._power_on, cluster))

    def runs_on(self, node_name: str) -> bool:
        """Whether the control plane stops with this node."""
        return self._needs_node and node_name == self.node.name

    def removed(self) -> tuple[str, ...]:
        """The components whose manifest `switch` has removed."""
        return tuple(component for component, manifest in self._manifests.items() if manifest not in self._folder)

    def edited(self) -> list[str]:
        """The processes whose manifest was edited or moved on the node. Each runs only while its container does."""
        assert self._cluster is not None, "it is followed"
        written = written_manifests(self._cluster.runtimes[self.node.name])
        return [process for process in PROCESSES if f"kube-{process}.yaml" in written]

    def stop_components_without_containers(self) -> None:
        """Stops the components whose edited manifest has not started a container."""
        cluster = self._cluster
        assert cluster is not None, "it is followed"
        runtime = cluster.runtimes[self.node.name]
        for process in self.edited():
            if not self._pods_running(runtime, f"kube-{process}") and process in cluster.faults.targets():
                cluster.faults.crash(process)
        if "etcd.yaml" in written_manifests(runtime) and not self._pods_running(runtime, "etcd"):
            self._switch_etcd(cluster, has_failed=True)

    def _pods_running(self, runtime: ContainerRuntime, program: str) -> list[str]:
        """The names of the static Pods that run a component's container; none if its flags are invalid."""
        if manifest_error(runtime, program) or manifest_kubeconfig_problem(self.node, runtime, program):
            return []
        pods = map(runtime.pod_status, runtime.pods())
        sandboxes = (pod.sandbox() for pod in pods if any(each.name == program for each in pod.running()))
        return [each.name for each in sandboxes if each is not None and each.name.endswith(f"-{self.node.name}")]

    def apply_edited_flags(self, programs: Iterable[str] = HOST_PATHS) -> None:
        """Gives the cluster the flags in the manifests of these components, if they were edited and are valid."""
        cluster = self._cluster
        assert cluster is not None, "it is followed"
        for program, pod in edited_manifests(cluster.runtimes[self.node.name]).items():
            if program in programs and not flag_error(program, command_of(pod)):
                set_flags(cluster, with_command(cluster.extra_config, program, command_of(pod)))
        if isinstance(cluster.etcd, Balancer):
            cluster.etcd.cluster.reconfigure(cluster.extra_config.etcd)

    def _switch_etcd(self, cluster: SimCluster, *, has_failed: bool) -> None:
        """Stops etcd because its container does not run, or starts it again."""
        if has_failed == self._has_etcd_failed:
            return
        self._has_etcd_failed = has_failed
        if isinstance(cluster.etcd, Balancer):
            for member in cluster.etcd.cluster.processes():
                (cluster.faults.crash if has_failed else cluster.faults.restart)(member.name)
        else:
            network = cluster.sim.network
            cluster.sim.trace.emit("fault", verb="crash" if has_failed else "restart", name=cluster.etcd.name)
            (network.take_down if has_failed else network.bring_up)(cluster.etcd.name)

    async def _shut_down(self, cluster: SimCluster) -> None:
        for process in reversed(_processes(cluster)):
            if process.is_running:
                await cluster.faults.stop(process.name)

    def _power_off(self, cluster: SimCluster) -> None:
        for process in _processes(cluster):
            if process.is_running:
                cluster.faults.crash(process.name)
        cluster.sim.network.take_down(cluster.etcd.name)

    def _power_on(self, cluster: SimCluster) -> None:
        stay_off = (*self.removed(), *self.edited())
        if "etcd" not in stay_off and not self._has_etcd_failed:
            cluster.sim.network.bring_up(cluster.etcd.name)
        for process in _processes(cluster):
            if not process.is_running and process.name not in stay_off:
                cluster.faults.restart(process.name)

    def _connect_etcd_programs(self, cluster: SimCluster, uid: str) -> None:
        pod = cluster.runtimes[self.node.name].pod_status(uid)
        sandbox = pod.sandbox()
        if sandbox is not None and (sandbox.namespace, sandbox.name) == (NAMESPACE, f"etcd-{self.node.name}"):
            for container in pod.containers:
                container.programs = partial(_etcd_programs, cluster)

    def switch(self, component: str, *, is_on: bool) -> None:
        """Adds or removes the static Pod manifest of a component."""
        manifest = self._manifests.get(component)
        if manifest is None or is_on == (manifest in self._folder):
            return
        (self._folder.append if is_on else self._folder.remove)(manifest)
        assert self._cluster is not None, "a component is switched in a cluster that runs"
        kubelet = self._cluster.running(f"kubelet/{self.node.name}")
        if isinstance(kubelet, Kubelet):
            kubelet.read_manifests()

    def _container_changed(self, uid: str, container: Container) -> None:
        """Connects etcd's programs, and starts or stops a component whose manifest was edited on the node."""
        cluster = self._cluster
        assert cluster is not None, "it is followed"
        self._connect_etcd_programs(cluster, uid)
        runtime = cluster.runtimes[self.node.name]
        if container.name not in HOST_PATHS or f"{container.name}.yaml" not in written_manifests(runtime):
            return
        sandbox = runtime.pod_status(uid).sandbox()
        if sandbox is not None and not sandbox.name.endswith(f"-{self.node.name}"):
            return  # It is not a static Pod, but for example a second scheduler.
        if container.state is ContainerState.RUNNING:
            self._check_kubeconfig(cluster, container)
        process = container.name.removeprefix("kube-")
        pods = self._pods_running(runtime, container.name)
        runs = bool(pods)
        if runs and container.state is not ContainerState.RUNNING:
            return  # The component runs in another container.
        if not runs and self.is_booting and (process == "etcd" or manifest_error(runtime, container.name)):
            return
        if runs:
            self.apply_edited_flags([container.name])
            self._log_flag_notice(cluster, container)
        if process == "etcd":
            self._switch_etcd(cluster, has_failed=not runs)
            if runs:
                self._restore_etcd(cluster)
        elif process in cluster.faults.targets():
            # A restarted kubelet starts the new version of a static Pod before it stops the old one.
            is_replaced = len(set(pods)) < len(pods)
            if (is_replaced or not runs) and not cluster.sim.network.is_down(process):
                cluster.faults.crash(process)
            if runs and cluster.sim.network.is_down(process):
                cluster.faults.restart(process)

    def _check_kubeconfig(self, cluster: SimCluster, container: Container) -> None:
        runtime = cluster.runtimes[self.node.name]
        problem = manifest_kubeconfig_problem(self.node, runtime, container.name)
        if problem is not None and not manifest_error(runtime, container.name):  # Invalid flags are reported first.
            fail_at_start(cluster.sim, runtime, container, problem[1])

    def _log_flag_notice(self, cluster: SimCluster, container: Container) -> None:
        runtime = cluster.runtimes[self.node.name]
        notice = flag_notices(self.node, runtime).get(container.name)
        if notice and self._noticed.get(container.name) != container.id:
            self._noticed[container.name] = container.id
            append_to_log(cluster.sim, runtime, container, notice)

    def _restore_etcd(self, cluster: SimCluster) -> None:
        from kubesim.cluster.etcd_tools import RESTORED, snapshot_in  # A cluster starts without a shell.

        runtime = cluster.runtimes[self.node.name]
        pods = (each for each in static_manifests(self.node, runtime) if each["metadata"]["name"] == "etcd")
        directory = next(map(data_directory, pods), "")
        file = _database(runtime, directory)
        marker = runtime.written_files.pop(f"{directory.strip('/')}/{RESTORED}", None)
        is_new = marker is not None or directory != self.restored_directory
        state = snapshot_in(file.data) if file is not None and is_new else None
        if state is not None and isinstance(cluster.etcd, Balancer):
            self.restored_directory = directory
            bump = cluster.etcd.cluster.store.revision + REVISIONS_BUMPED  # Also exceeds an earlier restore's bump.
            self._restoring = cluster.sim.loop.create_task(cluster.etcd.cluster.restore(state, bump), name="restore")

    def _see_deletion(self, change: Change) -> None:
        """A manifest can be removed before its container has started. Then only its mirror Pod shows the change."""
        assert self._cluster is not None, "it is followed"
        if change.kind != "Pod" or change.verb != "DELETED" or self.node.name not in self._cluster.runtimes:
            return
        for process in _processes(self._cluster):
            if process.is_running and change.new.key == f"{NAMESPACE}/kube-{process.name}-{self.node.name}":
                self.stop_components_without_containers()

    def _see(self, change: Change) -> None:
        """Writes a component's events into the log of its Pod."""
        if change.kind != "Event" or change.verb == "DELETED" or change.initial:
            return
        source = _source(change.object)
        if source == "default-scheduler":
            self._print("kube-scheduler", change.object)
        elif source.endswith(("-controller", "controllermanager")):
            self._print("kube-controller-manager", change.object)

    def _print(self, name: str, event: Object) -> None:
        assert self._cluster is not None, "it is followed"
        runtime = self._cluster.runtimes.get(self.node.name)
        pod = self._cluster.get(PODS, f"{NAMESPACE}/{name}-{self.node.name}")
        if pod is None or not isinstance(runtime, SimulatedRuntime):
            return
        uid = kubelet_uid_of(pod.object)
        sim = self._cluster.sim
        for container in runtime.pod_status(uid).running():
            append_to_log(sim, runtime, container, event_line(event, sim.clock.unix_ns()))


def _processes(cluster: SimCluster) -> list[Process]:
    return [each for name, each in cluster.faults.hosts[CONTROL_PLANE].processes.items() if name in PROCESSES]


def _etcd_programs(cluster: SimCluster) -> Programs:
    from kubesim.cluster.etcd_tools import etcd_programs  # A cluster starts without a shell.

    return etcd_programs(cluster)


def data_directory(etcd: Mapping[str, Any]) -> str:
    """The host path of etcd's --data-dir; "" if it is not in a hostPath volume."""
    return host_path_of(etcd, flags_of(etcd).get("--data-dir", ""))


def _source(event: Object) -> str:
    source: Any = event.get("reportingComponent") or (event.get("source") or {}).get("component")
    return str(source or "")
