"""Registers the Node object and keeps its status up to date.

By default, the kubelet checks its conditions every 10 s, but writes the status only after a change, or every 5 minutes.
Between those writes, the Lease in `node_lease.py` shows that the node is alive. After a change, the next periodic
report is shifted by up to half of its period, so that nodes do not report at the same time.

If heartbeats stop, the node lifecycle controller sets the conditions to Unknown. The kubelet sees that through its Node
informer and writes the actual status again. `node_setters.py` builds the status.

Upstream: pkg/kubelet/kubelet_node_status.go. It reverts any edit of its status fields at the next check. Here, edits
of other fields than the `watched_fields` and a condition's status are reverted by the next report.
"""

import asyncio
from collections.abc import Callable, Sequence
from random import Random

from kubesim.api.errors import AlreadyExistsError, ApiError, ForbiddenError, NotFoundError, TransportError
from kubesim.api.resources import NODES
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.node.node_setters import (
    CONTROLLER_MANAGED_ATTACH,
    DEFAULT_LABELS,
    NO_PRESSURE,
    READY,
    REQUIRED_LABELS,
    STARTING,
    ConditionValue,
    changed_conditions,
    initial_node,
    missing_labels,
    node_patch,
    node_status,
    node_status_has_changed,
    watched_fields,
)
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.runtime_state import RuntimeState
from kubesim.runtime import ContainerRuntime
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Effect, Rule, Simulation, as_heartbeat
from kubesim.sim.clock import format_seconds

# The event that the kubelet records when a condition changes to a status.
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
JITTER = 0.04
READY_CONDITION = "Ready"
SHUTTING_DOWN = "node is shutting down"
STARTUP_SECONDS = (0.2, 0.4)  # The time until the runtime, the network and CSI are ready.
UPDATE_TRIES_MAX = 5  # nodeStatusUpdateRetry
REGISTER_RETRY_SECONDS_FIRST = 0.1
REGISTER_RETRY_SECONDS_MAX = 7.0


class NodeReporter:
    """Registers one node and reports its status."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        recorder: EventRecorder,
        config: NodeConfig,
        runtime: ContainerRuntime,
        random: Random,
        state: RuntimeState,
        decisions: KubeletDecisions,
        pressures: Callable[[], Sequence[str]] = tuple,
        volumes: Callable[[], Sequence[str]] = tuple,
    ) -> None:
        self._clock = sim.clock
        self._client = client
        self._recorder = recorder
        self._config = config
        heartbeats = config.configuration.heartbeats
        self._check_ns = round(heartbeats.status_update_frequency * NANOSECONDS_PER_SECOND)
        self._report_ns = round(heartbeats.status_report_frequency * NANOSECONDS_PER_SECOND)
        self._runtime = runtime
        self._state = state
        self._decisions = decisions
        self._random = random
        self._pressures = pressures  # Returns the pressure conditions that are true.
        self._volumes = volumes  # Returns the volumes in use.
        self.knows_volumes = False  # Until the kubelet has read its Pods, it keeps the Node's `volumesInUse`.
        self._volumes_reported: tuple[str, ...] = ()
        self._pressures_reported: tuple[str, ...] = ()
        self._report_due_ns = 0  # A kubelet that starts always reports.
        self._skipped_report_ns: int | None = None  # The time of the last report that was skipped with idle time.
        self._check_period_ns = 0  # Drawn at the first check.
        self._images_reported = runtime.images_changed()
        self._ready = STARTING
        self.shutting_down = False
        self._ready_reported = STARTING
        self._version_reported = runtime.version
        self._overwritten = False  # Another component has changed the conditions or the `watched_fields`.
        self._node: Stored | None = None  # The latest Node from the informer.
        self._fields_reported: list[object] = []
        self._was_unschedulable = False
        self.is_new = True  # The Node did not exist before this kubelet registered it.
        self._loop = sim.loop
        self._due = asyncio.Event()
        self._timer: asyncio.TimerHandle | None = None

    async def register_with_api_server(self) -> Stored:
        """Creates the Node, or reuses an existing one. Retries with backoff until that succeeds."""
        delay_seconds = REGISTER_RETRY_SECONDS_FIRST
        while True:
            try:
                return await self._try_register_with_api_server()
            except ApiError, TransportError:
                await asyncio.sleep(delay_seconds)
                delay_seconds = min(delay_seconds * 2, REGISTER_RETRY_SECONDS_MAX)

    async def run(self) -> None:
        """Reports the node as Ready after startup, then checks the status periodically until cancelled."""
        CAUSES.set((f"timer kubelet/node-status {self._config.name}",))
        await asyncio.sleep(self._random.uniform(*STARTUP_SECONDS))
        self._ready = self._ready_condition()
        await self._update_node_status()
        first_check = self._loop.call_later(
            self._check_ns * self._random.random() / 1e9, self._check_for_the_first_time
        )
        try:
            while True:
                await self._due.wait()
                self._due.clear()
                await self._update_node_status()
        finally:
            first_check.cancel()
            if self._timer is not None:
                self._timer.cancel()

    def _check_for_the_first_time(self) -> None:
        self._check_period_ns = round(self._check_ns * (1 + JITTER * self._random.random()))
        self._check()

    def _check(self) -> None:
        """Checks whether a report is due. This is only a timer callback, which keeps idle nodes cheap."""
        now_ns = self._loop.now_ns
        period_ns = self._check_period_ns
        self._timer = self._loop.call_periodic(
            now_ns + period_ns, period_ns, self._check, is_idle=self._is_idle, on_skip=self._send_skipped_report
        )
        self._ready = self._ready_condition()
        if self._is_due():
            self._due.set()

    def _send_skipped_report(self, last_check_ns: int) -> None:
        """Sends the last report of skipped idle time at once. Later, it could count as the last heartbeat."""
        if last_check_ns >= self._report_due_ns:
            self._skipped_report_ns = last_report_ns(
                self._report_due_ns, last_check_ns, self._check_period_ns, self._report_ns
            )
            self._due.set()

    def report_now(self) -> None:
        """Reports a changed status now instead of at the next check.

        A real kubelet waits up to 10 s. Meanwhile Pods are created, bound to the node and rejected as fast as the API
        allows. In virtual time requests can be instant, so that loop would never end.
        """
        if self._ready is STARTING:
            return  # The first status is about to be sent anyway.
        self._ready = self._ready_condition()
        if self._is_due():
            self._due.set()

    def _ready_condition(self) -> ConditionValue:
        """The current value of the Ready condition."""
        errors = self._state.errors()
        if self.shutting_down:
            errors = f"[{errors.strip('[]')}, {SHUTTING_DOWN}]" if errors else SHUTTING_DOWN
        return ConditionValue("False", "KubeletNotReady", errors) if errors else READY

    def observe_node(self, node: Stored) -> None:
        """Compares the Node from the informer with the kubelet's own view, to detect changes by other clients."""
        self._node = node
        status = node.object.get("status") or {}
        known = {each["type"]: each["status"] for each in status.get("conditions") or ()}
        ours = {name: "True" if name in self._pressures_reported else "False" for name in NO_PRESSURE}
        ours[READY_CONDITION] = self._ready.status
        is_edited = watched_fields(node.object) != self._fields_reported
        self._overwritten = is_edited or any(known.get(name) != each for name, each in ours.items())

    def event(self, reason: str, message: str, kind: str = NORMAL) -> None:
        """Records an event for the node. A hollow kubelet records none."""
        if self._runtime.is_hollow:
            return
        name = self._config.name
        uid = name if self._node is None else self._node.uid  # `kubectl describe node` finds events by either.
        self._recorder.event({"kind": "Node", "name": name, "uid": uid, "apiVersion": "v1"}, kind, reason, message)

    async def _try_register_with_api_server(self) -> Stored:
        node = initial_node(self._config, self._runtime, self._clock.timestamp())
        try:
            stored = await self._client.create(NODES, node)
        except AlreadyExistsError, ForbiddenError:
            stored = await self._reconcile_existing_node(await self._client.get(NODES, self._config.name))
            self.is_new = False
        self._record_node_status_events({}, node["status"])
        return stored

    async def _reconcile_existing_node(self, stored: Stored) -> Stored:
        """Updates the well-known labels and annotations of an existing Node, and records an event after a reboot."""
        old_boot = (stored.object["status"].get("nodeInfo") or {}).get("bootID", "")
        if old_boot and old_boot != self._runtime.boot_id:
            message = f"Node {self._config.name} has been rebooted, boot id: {self._runtime.boot_id}"
            self.event("Rebooted", message, WARNING)
        metadata: Object = {}
        if missing := missing_labels(self._config, stored.object, DEFAULT_LABELS):
            metadata["labels"] = missing
        if not self._runtime.is_hollow and stored.metadata.annotations.get(CONTROLLER_MANAGED_ATTACH) != "true":
            metadata["annotations"] = {CONTROLLER_MANAGED_ATTACH: "true"}
        if metadata:
            return await self._client.patch(NODES, stored.name, {"metadata": metadata})
        return stored

    def _is_idle(self) -> bool:
        """Whether only periodic reports are to come. While the runtime is down, the status depends on the time."""
        return self._runtime.is_up and not self._state.errors() and not self._has_changed()

    def _is_due(self) -> bool:
        return self._loop.now_ns >= self._report_due_ns or self._has_changed()

    def _has_changed(self) -> bool:
        return (
            self._overwritten
            or self._ready != self._ready_reported
            or (self._ready is not READY and self._state.version() != self._version_reported)
            or tuple(self._pressures()) != self._pressures_reported
            or tuple(self._volumes()) != self._volumes_reported
            or self._runtime.images_changed() != self._images_reported
        )

    async def _update_node_status(self) -> None:
        """Updates the status, with a few immediate retries. After those, the next check tries again."""
        for _ in range(UPDATE_TRIES_MAX):
            try:
                await self._try_update_node_status()
                return
            except NotFoundError:
                return  # The Node was deleted. A kubelet registers only at startup.
            except ApiError, TransportError:
                continue

    async def _try_update_node_status(self) -> None:
        stored = await self._client.get(NODES, self._config.name)
        old = stored.object.get("status") or {}
        images = self._runtime.images_changed()
        ready = self._ready
        pressures = tuple(self._pressures())
        age_ns = 0 if self._skipped_report_ns is None else self._loop.now_ns - self._skipped_report_ns
        self._skipped_report_ns = None
        timestamp = format_seconds((self._clock.unix_ns() - age_ns) // NANOSECONDS_PER_SECOND)
        new = node_status(self._config, self._runtime, old, ready, timestamp, pressures)
        volumes = tuple(self._volumes() if self.knows_volumes else old.get("volumesInUse") or ())
        if volumes:
            new["volumesInUse"] = list(volumes)
        new["nodeInfo"]["containerRuntimeVersion"] = self._state.version()
        labels = missing_labels(self._config, stored.object, REQUIRED_LABELS)
        changed = bool(labels) or node_status_has_changed(old, new)
        if changed or self._loop.now_ns >= self._report_due_ns:
            patch = node_patch(old, new)
            if labels:
                patch["metadata"] = {"labels": labels}
            with as_heartbeat(not changed):
                stored = await self._client.patch(NODES, self._config.name, patch, subresource="status")
            self._record_node_status_events(old, new)
            offset_ns = round(self._report_ns * (self._random.random() - 0.5)) if changed else 0
            self._report_due_ns = self._loop.now_ns - age_ns + self._report_ns + offset_ns
        if ready != self._ready_reported:
            self._explain_readiness(ready)
        self._images_reported = images
        self._ready_reported = ready
        self._version_reported = new["nodeInfo"]["containerRuntimeVersion"]
        self._pressures_reported = pressures
        self._volumes_reported = volumes
        self._fields_reported = watched_fields(stored.object)
        self._record_node_schedulable_event(stored)
        if self._overwritten and self._node is not None:
            self.observe_node(self._node)  # No further watch event may follow that would clear the flag.

    def _record_node_schedulable_event(self, node: Stored) -> None:
        is_unschedulable = bool(node.object["spec"].get("unschedulable"))
        if is_unschedulable != self._was_unschedulable:
            self._was_unschedulable = is_unschedulable
            reason = "NodeNotSchedulable" if is_unschedulable else "NodeSchedulable"
            self.event(reason, f"Node {node.name} status is now: {reason}")

    def _explain_readiness(self, ready: ConditionValue) -> None:
        if ready is READY:
            self._decisions.resolve_for_node(NODE_READY())
        else:
            self._decisions.record_for_node(NODE_SHUTTING_DOWN() if self.shutting_down else NODE_RUNTIME_DOWN())

    def _record_node_status_events(self, old: Object, new: Object) -> None:
        name = self._config.name
        for kind, status in changed_conditions(old, new):
            if (kind, status) != ("Ready", "False") or old:
                reason = EVENT_REASONS[kind, status]
                self.event(reason, f"Node {name} status is now: {reason}")


def last_report_ns(due_ns: int, last_check_ns: int, check_period_ns: int, report_ns: int) -> int:
    """The time of the last periodic report up to a check. The first one is sent by the first check from `due_ns` on."""
    first_ns = due_ns + (last_check_ns - due_ns) % check_period_ns
    interval_ns = -(-report_ns // check_period_ns) * check_period_ns
    return last_check_ns - (last_check_ns - first_ns) % interval_ns


NODE_RUNTIME_DOWN = Rule(
    "kubelet.node.runtime-down",
    Effect.WAITS,
    brief="NotReady, because the container runtime is down",
    text="The kubelet reports Node {name} as NotReady, because its container runtime does not respond. The kubelet "
    "cannot start or stop containers until it does.",
    remedy="Start the container runtime of {name}.",
)
NODE_SHUTTING_DOWN = Rule(
    "kubelet.node.shutting-down",
    Effect.WAITS,
    brief="NotReady, because the node is shutting down",
    text="The kubelet reported Node {name} as NotReady, because the machine began to shut down.",
    remedy="Power the node on again.",
    controlled_by="shutdownGracePeriod",
)
NODE_READY = Rule(
    "kubelet.node.ready",
    Effect.SETTLED,
    brief="Ready again",
    text="The kubelet reported Node {name} as Ready again.",
)
