"""How a node says that it lives: its Node object, with facts about the machine and conditions, and its Lease.

Conditions are checked every 10 s but only written when something changed, or every 5 minutes (after a change the next
such report moves by up to half of that, so that nodes do not report together). The check looks only at what can change:
images on our side, and at the apiserver the conditions, which the node controller overwrites when heartbeats are
missing. So it costs next to nothing.

The Lease in `kube-node-lease` is renewed every 10 s. When it goes stale for 40 s (50 s with the controller's grace),
the node controller calls the node Unknown. This is by far the most frequent write of an idle cluster, so a renewal is
one PUT of a copy of the last answer that differs in `renewTime`; it is read again only after a conflict.

Upstream: pkg/kubelet/kubelet_node_status.go, pkg/kubelet/nodestatus/setters.go,
k8s.io/component-helpers/apimachinery/lease/controller.go.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import LEASES, NODES
from kubesim.api.scheduling import is_extended
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.runtime_state import RuntimeState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Image
from kubesim.sim import CAUSES, Simulation

IMAGES_MAX = 50  # nodeStatusMaxImages
DECLARED_FEATURES = (
    "ExtendWebSocketsToKubelet",
    "InPlacePodLevelResourcesVerticalScaling",
    "InPlacePodVerticalScalingInitContainers",
    "RestartAllContainersOnContainerExits",
)
# What a kubelet says in an event when a condition takes a value.
EVENT_REASONS = {
    ("MemoryPressure", "False"): "NodeHasSufficientMemory",
    ("MemoryPressure", "True"): "NodeHasInsufficientMemory",
    ("DiskPressure", "False"): "NodeHasNoDiskPressure",
    ("DiskPressure", "True"): "NodeHasDiskPressure",
    ("PIDPressure", "False"): "NodeHasSufficientPID",
    ("PIDPressure", "True"): "NodeHasInsufficientPID",
    ("Ready", "True"): "NodeReady",
    ("Ready", "False"): "NodeNotReady",
}
CHECK_SECONDS = 10.0  # nodeStatusUpdateFrequency
REPORT_SECONDS = 300.0  # nodeStatusReportFrequency
JITTER = 0.04
READY_CONDITION = "Ready"
SHUTTING_DOWN = "node is shutting down"
STARTUP_SECONDS = (0.2, 0.4)  # Until runtime, network and CSI are up.
UPDATE_TRIES_MAX = 5  # nodeStatusUpdateRetry
REGISTER_RETRY_SECONDS_FIRST = 0.1
REGISTER_RETRY_SECONDS_MAX = 7.0
KUBELET_FIELDS = (
    "capacity", "allocatable", "conditions", "addresses", "daemonEndpoints", "nodeInfo", "images", "volumesInUse",
    "runtimeHandlers", "features", "declaredFeatures",
)  # fmt: skip
DURATION_SECONDS = 40  # nodeLeaseDurationSeconds
RENEW_SECONDS = DURATION_SECONDS * 0.25
RETRY_SECONDS_FIRST = 0.2
RETRY_SECONDS_MAX = 7.0


class Feeling(NamedTuple):
    """A condition's value: status, reason, message."""

    status: str
    reason: str
    message: str


HEALTHY: Mapping[str, Feeling] = {
    "MemoryPressure": Feeling("False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
    "DiskPressure": Feeling("False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    "PIDPressure": Feeling("False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
}
READY = Feeling("True", "KubeletReady", "kubelet is posting ready status")
PRESSED: Mapping[str, Feeling] = {
    "MemoryPressure": Feeling("True", "KubeletHasInsufficientMemory", "kubelet has insufficient memory available"),
    "DiskPressure": Feeling("True", "KubeletHasDiskPressure", "kubelet has disk pressure"),
    "PIDPressure": Feeling("True", "KubeletHasInsufficientPID", "kubelet has insufficient PID available"),
}
STARTING = Feeling("False", "KubeletNotReady", "CSINode is not yet initialized")


def new_node(config: NodeConfig, runtime: ContainerRuntime, now: str) -> Object:
    """The Node that a kubelet registers: not ready yet."""
    metadata: Object = {"name": config.name, "labels": config.all_labels()}
    if config.annotations:
        metadata["annotations"] = dict(config.annotations)
    spec: Object = {}
    if config.provider_id:
        spec["providerID"] = config.provider_id
    if config.taints:
        spec["taints"] = [dict(taint) for taint in config.taints]
    status = node_status(config, runtime, {}, STARTING, now)
    return {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status}


def node_status(
    config: NodeConfig, runtime: ContainerRuntime, old: Mapping[str, Any], ready: Feeling, now: str,
    pressures: Sequence[str] = (),
) -> Object:  # fmt: skip
    """The status of a node at `now`, with these pressures; what did not change keeps its transition time."""
    known = {each["type"]: each for each in old.get("conditions") or ()}
    feelings = {**HEALTHY, **{name: PRESSED[name] for name in pressures}, "Ready": ready}
    others = [each for name, each in known.items() if name not in feelings]
    devices = extended_resources(config, old.get("capacity"))
    status: Object = {
        "capacity": {**config.capacity, **devices},
        "allocatable": {**config.allocatable_resources(), **devices},
        "conditions": others + [condition(name, feeling, known.get(name), now) for name, feeling in feelings.items()],
        "addresses": [
            {"type": "InternalIP", "address": config.internal_ip()},
            {"type": "Hostname", "address": config.name},
        ],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": config.kubelet_port}},
        "nodeInfo": node_info(config, runtime),
    }
    if images := node_images(runtime.list_images()):
        status["images"] = images
    if runtime.handlers and not runtime.is_hollow:
        features = {"recursiveReadOnlyMounts": True, "userNamespaces": True}
        status["runtimeHandlers"] = [{"name": name, "features": features} for name in ("", *runtime.handlers)]
        status["features"] = {"supplementalGroupsPolicy": True}
    status["declaredFeatures"] = list(DECLARED_FEATURES)
    return status


def extended_resources(config: NodeConfig, amounts: Mapping[str, str] | None) -> dict[str, str]:
    """Those that others have added to the capacity of a node: all of them can be allocated."""
    return {name: each for name, each in (amounts or {}).items() if is_extended(name) and name not in config.capacity}


def condition(name: str, feeling: Feeling, old: Mapping[str, Any] | None, now: str) -> Object:
    """One condition, with its heartbeat at `now`."""
    unchanged = old is not None and old["status"] == feeling.status
    return {
        "type": name,
        "status": feeling.status,
        "lastHeartbeatTime": now,
        "lastTransitionTime": old["lastTransitionTime"] if old is not None and unchanged else now,
        "reason": feeling.reason,
        "message": feeling.message,
    }


def node_info(config: NodeConfig, runtime: ContainerRuntime) -> Object:
    """Versions and ids of the machine."""
    return {
        "machineID": config.name,
        "systemUUID": config.name,
        "bootID": runtime.boot_id,
        "kernelVersion": config.kernel_version,
        "osImage": config.os_image,
        "containerRuntimeVersion": runtime.version,
        "kubeletVersion": config.version,
        "kubeProxyVersion": "",
        "operatingSystem": "linux",
        "architecture": config.architecture,
    }


def node_images(images: Sequence[Image]) -> list[Object]:
    """The images of a node, the biggest first."""
    ordered = sorted(images, key=lambda image: (-image.size_bytes, image.name))[:IMAGES_MAX]
    return [{"names": list(image.names), "sizeBytes": image.size_bytes} for image in ordered]


def changed_conditions(old: Mapping[str, Any], new: Mapping[str, Any]) -> list[tuple[str, str]]:
    """(type, status) of the conditions that have another status now."""
    known = {condition["type"]: condition["status"] for condition in old.get("conditions") or ()}
    return [
        (condition["type"], condition["status"])
        for condition in new["conditions"]
        if known.get(condition["type"]) != condition["status"]
    ]


def status_differs(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Whether anything but heartbeat times differs."""
    return _without_heartbeats(old) != _without_heartbeats(new)


def _without_heartbeats(status: Mapping[str, Any]) -> Object:
    copy = {name: value for name, value in status.items() if value not in (None, [], {})}
    copy["conditions"] = [
        {name: value for name, value in condition.items() if name != "lastHeartbeatTime"}
        for condition in status.get("conditions") or ()
    ]
    return copy


class NodeReporter:
    """Writes the Node object of one kubelet."""

    def __init__(
        self, sim: Simulation, client: Client, recorder: EventRecorder, config: NodeConfig,
        runtime: ContainerRuntime, random: Random, state: RuntimeState,
        pressures: Callable[[], Sequence[str]] = tuple, volumes: Callable[[], Sequence[str]] = tuple,
    ) -> None:  # fmt: skip
        self._clock = sim.clock
        self._client = client
        self._recorder = recorder
        self._config = config
        self._runtime = runtime
        self._state = state
        self._random = random
        self._pressures = pressures  # The conditions of pressure that hold now.
        self._volumes = volumes  # What is attached to the node for its Pods.
        self._volumes_told: tuple[str, ...] = ()
        self._pressures_told: tuple[str, ...] = ()
        self._reference: Object = {"kind": "Node", "name": config.name, "uid": config.name, "apiVersion": "v1"}
        self._reported_at = 0.0
        self._delay_seconds = 0.0  # Of the next periodic report.
        self._images_reported = runtime.images_changed()
        self._ready = STARTING
        self.shutting_down = False
        self._told = STARTING  # What was last sent.
        self._contradicted = False  # Another component, e.g. the node controller, overwrote what is ours to write.
        self.is_new = True  # The Node did not exist before this kubelet registered it.
        self._loop = sim.loop
        self._due = asyncio.Event()
        self._timer: asyncio.TimerHandle | None = None

    async def register(self) -> Stored:
        """Makes the Node, or takes the one that is there; tries until the apiserver lets it."""
        delay_seconds = REGISTER_RETRY_SECONDS_FIRST
        while True:
            try:
                return await self._register()
            except (ApiError, TransportError):
                await asyncio.sleep(delay_seconds)
                delay_seconds = min(delay_seconds * 2, REGISTER_RETRY_SECONDS_MAX)

    async def run(self) -> None:
        """Becomes ready, then checks every 10 s until cancelled."""
        CAUSES.set((f"timer kubelet/node-status {self._config.name}",))
        await asyncio.sleep(self._random.uniform(*STARTUP_SECONDS))
        self._ready = self._feeling()
        await self._update()
        self._check_after(CHECK_SECONDS * self._random.random())
        try:
            while True:
                await self._due.wait()
                self._due.clear()
                await self._update()
        finally:
            if self._timer is not None:
                self._timer.cancel()

    def _check_after(self, seconds: float) -> None:
        self._timer = self._loop.call_later(seconds, self._check)

    def _check(self) -> None:
        """The check itself is only a timer; the task is woken when there is something to send."""
        self._check_after(CHECK_SECONDS * (1 + JITTER * self._random.random()))
        self._ready = self._feeling()
        if self._is_due():
            self._due.set()

    def hurry(self) -> None:
        """Sends the status now instead of at the next check.

        A real kubelet waits for its next check, up to 10 s. Meanwhile Pods are made, bound to it and refused as fast
        as requests go: with requests that take no time there would be no end of them.
        """
        if self._ready is STARTING:
            return  # The first status is about to be sent anyway.
        self._ready = self._feeling()
        if self._is_due():
            self._due.set()

    def _feeling(self) -> Feeling:
        """The condition Ready as it is now."""
        errors = self._state.errors()
        if self.shutting_down:
            errors = f"[{errors.strip('[]')}, {SHUTTING_DOWN}]" if errors else SHUTTING_DOWN
        return Feeling("False", "KubeletNotReady", errors) if errors else READY

    def see(self, node: Stored) -> None:
        """The Node as the apiserver has it now."""
        status = node.object.get("status") or {}
        known = {each["type"]: each["status"] for each in status.get("conditions") or ()}
        ours = {name: "True" if name in self._pressures_told else "False" for name in HEALTHY}
        ours[READY_CONDITION] = self._ready.status
        capacity, allocatable = (extended_resources(self._config, status.get(e)) for e in ("capacity", "allocatable"))
        self._contradicted = any(known.get(name) != each for name, each in ours.items()) or capacity != allocatable

    def event(self, reason: str, message: str, kind: str = NORMAL) -> None:
        """Writes an event about the node; a hollow kubelet writes none."""
        if not self._runtime.is_hollow:
            self._recorder.event(self._reference, kind, reason, message)

    async def _register(self) -> Stored:
        node = new_node(self._config, self._runtime, self._clock.timestamp())
        try:
            stored = await self._client.create(NODES, node)
        except AlreadyExistsError:
            self.is_new = False
            return await self._reconcile(await self._client.get(NODES, self._config.name))
        self._say_changes({}, node["status"])
        return stored

    async def _reconcile(self, stored: Stored) -> Stored:
        """A Node of this name is there already: its labels are brought up to date."""
        old_boot = (stored.object["status"].get("nodeInfo") or {}).get("bootID", "")
        if old_boot and old_boot != self._runtime.boot_id:
            message = f"Node {self._config.name} has been rebooted, boot id: {self._runtime.boot_id}"
            self.event("Rebooted", message, WARNING)
        labels = stored.object["metadata"].get("labels") or {}
        missing = {name: value for name, value in self._config.all_labels().items() if labels.get(name) != value}
        if missing:
            return await self._client.patch(NODES, stored.name, {"metadata": {"labels": missing}})
        return stored

    def _is_due(self) -> bool:
        waited_seconds = self._clock.now() - self._reported_at
        return (
            self._contradicted
            or self._ready != self._told
            or tuple(self._pressures()) != self._pressures_told
            or tuple(self._volumes()) != self._volumes_told
            or waited_seconds >= REPORT_SECONDS + self._delay_seconds
            or self._runtime.images_changed() != self._images_reported
        )

    async def _update(self) -> None:
        """Sends the status if it changed or is due; a few tries, then at the next check."""
        for _ in range(UPDATE_TRIES_MAX):
            try:
                await self._try_update()
                return
            except NotFoundError:
                return  # The Node was deleted; a kubelet registers only when it starts.
            except (ApiError, TransportError):
                continue

    async def _try_update(self) -> None:
        stored = await self._client.get(NODES, self._config.name)
        old = stored.object.get("status") or {}
        images = self._runtime.images_changed()
        ready = self._ready
        pressures = tuple(self._pressures())
        new = node_status(self._config, self._runtime, old, ready, self._clock.timestamp(), pressures)
        volumes = tuple(self._volumes())
        if volumes:
            new["volumesInUse"] = list(volumes)
        new["nodeInfo"]["containerRuntimeVersion"] = self._state.version()
        changed = status_differs(old, new)
        due = self._clock.now() - self._reported_at >= REPORT_SECONDS + self._delay_seconds
        if changed or due:
            await self._client.patch(NODES, self._config.name, node_patch(old, new), subresource="status")
            self._say_changes(old, new)
            self._reported_at = self._clock.now()
            self._delay_seconds = REPORT_SECONDS * (self._random.random() - 0.5) if changed else 0.0
        self._images_reported = images
        self._told = ready
        self._pressures_told = pressures
        self._volumes_told = volumes

    def _say_changes(self, old: Object, new: Object) -> None:
        name = self._config.name
        for kind, status in changed_conditions(old, new):
            if (kind, status) != ("Ready", "False") or old:
                reason = EVENT_REASONS[kind, status]
                self.event(reason, f"Node {name} status is now: {reason}")


def node_patch(old: Object, new: Object) -> Object:
    """The strategic merge patch from one Node status to the other."""
    status: Object = {name: None for name in old if name not in new and name in KUBELET_FIELDS}
    for name, value in new.items():
        if value == old.get(name):
            continue
        if name == "conditions":
            status["$setElementOrder/conditions"] = [{"type": condition["type"]} for condition in value]
            known = old.get("conditions") or ()
            value = [condition for condition in value if condition not in known]
        elif name == "addresses":
            status["$setElementOrder/addresses"] = [{"type": address["type"]} for address in value]
        elif name == "allocatable":
            value = {**dict.fromkeys(each for each in old.get(name) or () if each not in value), **value}
        status[name] = value
    return {"status": status}


class NodeLease:
    """Keeps one node's Lease fresh. `node` is the Node object: its Lease goes when it goes."""

    def __init__(self, sim: Simulation, client: Client, name: str, random: Random) -> None:
        self._clock = sim.clock
        self._client = client
        self._name = name
        self._random = random
        self._lease: Stored | None = None
        self.node: Stored | None = None

    async def run(self) -> None:
        """Renews until cancelled."""
        CAUSES.set((f"timer kubelet/lease {self._name}",))
        # The machines of a cluster were not switched on in the same instant.
        await self._renew()
        await asyncio.sleep(RENEW_SECONDS * self._random.random())
        while True:
            await self._renew()
            await asyncio.sleep(RENEW_SECONDS * (1 + JITTER * self._random.random()))

    async def _renew(self) -> None:
        """One heartbeat: a few quick tries on the Lease we know, else from the beginning."""
        for _ in range(UPDATE_TRIES_MAX):
            lease = self._lease
            if lease is None:
                break
            try:
                renewed = with_fields(lease.object, {"renewTime": self._clock.micro_timestamp()}, "spec")
                self._lease = await self._client.update(LEASES, renewed)
            except NotFoundError:
                self._lease = None
            except (ApiError, TransportError):
                self._lease = await self._read() or lease
            else:
                return
        if self._lease is None:
            await self._ensure()

    async def _read(self) -> Stored | None:
        try:
            return await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        except (ApiError, TransportError):
            return None

    async def _ensure(self) -> None:
        """Reads the Lease, or makes it; tries until one of the two works."""
        delay_seconds = RETRY_SECONDS_FIRST
        while True:
            try:
                self._lease = await self._get_or_create()
                return
            except (ApiError, TransportError):
                await asyncio.sleep(delay_seconds)
                delay_seconds = min(delay_seconds * 2, RETRY_SECONDS_MAX)

    async def _get_or_create(self) -> Stored:
        try:
            lease = await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        except NotFoundError:
            try:
                return await self._client.create(LEASES, self._new_lease())
            except AlreadyExistsError:
                lease = await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        renewed = with_fields(
            lease.object,
            {"holderIdentity": self._name, "renewTime": self._clock.micro_timestamp()},
            "spec",
        )
        if self.node is not None:
            renewed = with_fields(renewed, {"ownerReferences": [owner(self.node)]}, "metadata")
        return await self._client.update(LEASES, renewed)

    def _new_lease(self) -> Object:
        metadata: Object = {"name": self._name, "namespace": NODE_LEASE_NAMESPACE}
        if self.node is not None:
            metadata["ownerReferences"] = [owner(self.node)]
        return {
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": metadata,
            "spec": {
                "holderIdentity": self._name,
                "leaseDurationSeconds": DURATION_SECONDS,
                "renewTime": self._clock.micro_timestamp(),
            },
        }


def owner(node: Stored) -> Object:
    """The reference by which a Lease belongs to its Node: no controller, so nothing waits for it."""
    return {"apiVersion": "v1", "kind": "Node", "name": node.name, "uid": node.uid}
