"""Syncs one Pod: creates and stops its sandbox and containers, and publishes its status.

The decisions are made by the pure functions `compute_pod_actions` and `generate_api_pod_status`. This module applies
them.

Upstream: `SyncPod`, `SyncTerminatingPod` and `SyncTerminatedPod` in pkg/kubelet/kubelet.go, and
pkg/kubelet/kuberuntime/kuberuntime_manager.go. Left out: preStop hooks and Killing events for orphaned containers.
"""

import asyncio
from collections.abc import Sequence
from typing import Any

from kubesim.api.meta import controller_of
from kubesim.api.views import Container as ContainerSpec
from kubesim.kubelet import sync_rules
from kubesim.kubelet.admission import REJECTED
from kubesim.kubelet.allocation import RESIZE_CANCELLED
from kubesim.kubelet.container.container_killer import MINIMUM_GRACE_SECONDS, ContainerKiller
from kubesim.kubelet.container.container_starter import ContainerStarter
from kubesim.kubelet.container.pod_names import hostname_of
from kubesim.kubelet.container.restart_reasons import failure_decision, lost_files
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.image.images import StartError
from kubesim.kubelet.image.pull_secrets import missing_secrets_message
from kubesim.kubelet.pod_actions import PodActions, compute_pod_actions, is_sidecar
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_resources import cgroup_memory_bytes, pod_level_limits
from kubesim.kubelet.pod_state import PodState, Rejection, Stage
from kubesim.kubelet.prober.prober_manager import ProbeManager
from kubesim.kubelet.runtime_state import RuntimeState
from kubesim.kubelet.status.container_status import ContainerFacts
from kubesim.kubelet.status.pod_status import (
    SUCCEEDED,
    TERMINAL,
    PodFacts,
    generate_api_pod_status,
    is_restarting,
    last_termination,
    rejected_status,
    with_phase_of,
)
from kubesim.kubelet.status.status_manager import StatusManager
from kubesim.kubelet.volume.volumes import VolumeManager
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, CriError, SandboxConfig
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Simulation

REFRESH_NS = NANOSECONDS_PER_SECOND  # The delay until the status shows why a start failed.
ERROR_RETRY_NS = 10 * NANOSECONDS_PER_SECOND  # The retry delay for failures without their own backoff.
POD_GRACE_SECONDS_MIN = 1.0  # So a preStop hook runs even in a forced deletion.
DEADLINE_EXCEEDED = ("DeadlineExceeded", "Pod was active on the node longer than the specified deadline")
REJECTION_SECONDS = 0.02  # Keeps a controller that replaces rejected Pods from looping while no time passes.


class PodSyncer:
    """Reconciles the containers of one node's Pods with their specs."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        statuses: StatusManager,
        events: PodEvents,
        host_ip: str,
        starter: ContainerStarter,
        killer: ContainerKiller,
        volumes: VolumeManager,
        probes: ProbeManager,
        state: RuntimeState,
        decisions: KubeletDecisions,
    ) -> None:
        self.statuses = statuses
        self.decisions = decisions
        self._clock = sim.clock
        self._loop = sim.loop
        self._runtime = runtime
        self._events = events
        self._host_ip = host_ip
        self._starter = starter
        self._killer = killer
        self._volumes = volumes
        self._probes = probes
        self._state = state

    # -- status ---------------------------------------------------------------------------------------

    def publish(self, pod: PodState, *, ended: bool = False) -> None:
        """Generates the Pod's status and sends it if it changed."""
        if self._suppresses_status(pod):
            return
        status = generate_api_pod_status(self._facts(pod, ended=ended))
        if status["phase"] in TERMINAL and (self.running(pod) or (pod.disruption and not ended)):
            # A terminal phase frees the Pod's resources, so it has to wait, and so does its reason.
            status = with_phase_of(status, pod.status)
        self._publish(pod, status)

    def _publish(self, pod: PodState, status: dict[str, Any]) -> None:
        if status != pod.status:
            self.statuses.set_pod_status(pod, status)
            if pod.spec.readiness_gates:
                self._explain_readiness_gates(pod)

    def _explain_readiness_gates(self, pod: PodState) -> None:
        ready = next(each for each in pod.status["conditions"] if each["type"] == "Ready")
        if ready.get("reason") == "ReadinessGatesNotReady":
            self.decisions.record(pod, sync_rules.GATES_CLOSED(message=ready["message"]))
        else:
            self.decisions.resolve(pod, sync_rules.GATES_NOT_BLOCKING())

    def explain_runtime_down(self, pod: PodState) -> None:
        """Records that the Pod waits for the container runtime, and so for nothing else."""
        self.decisions.end_waits(pod)
        self.decisions.record(pod, sync_rules.RUNTIME_DOWN(node=pod.spec.node_name))

    def _facts(self, pod: PodState, *, ended: bool) -> PodFacts:
        old = pod.status
        api_phase = pod.api_phase
        if api_phase in TERMINAL:  # Another component, such as the Pod garbage collector, may have ended the Pod.
            old = {**old, "phase": api_phase}
        known = {
            status["name"]: status
            for field in ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
            for status in old.get(field) or ()
        }
        containers = ContainerFacts(
            pod.spec,
            self._runtime.pod_status(pod.uid),
            self._runtime.name,
            known,
            pod.reasons,
            pod.ready,
            pod.started,
            pod.deleting,
            ended,
            self._runtime.always_ready,
            is_restarting(old),
            pod.starting,
        )
        return PodFacts(
            containers,
            pod.generation,
            old,
            self._host_ip,
            pod.start_time,
            self._clock.timestamp(),
            pod.failure,
            pod.other_conditions,
            pod.disruption,
            pod.resize_pending,
            pod.resize_in_progress,
            pod.allocated(),
            pod.is_static,
        )

    def _suppresses_status(self, pod: PodState) -> bool:
        """Whether the status would only report ContainerCreating, on a runtime that skips that state."""
        return (
            not self._runtime.reports_creating
            and pod.status.get("phase") == "Pending"
            and pod.stage is Stage.SYNC
            and not pod.reasons
            and pod.failure is None
            and not any(container.started_ns for container in self._runtime.pod_status(pod.uid).containers)
        )

    def container_changed(self, pod: PodState, container: Container) -> None:
        """Starts or stops a container's probes after it has started or exited."""
        if container.state is ContainerState.RUNNING:
            self.decisions.resolve(pod, sync_rules.CONTAINER_STARTED(part=container.name))
            self._probes.container_started(pod, container)
        else:
            self.decisions.resolve(pod, sync_rules.CONTAINER_EXITED(part=container.name, exit_code=container.exit_code))
            self._probes.container_ended(pod, container)

    def running(self, pod: PodState) -> Sequence[Container]:
        """The Pod's running containers."""
        return self._runtime.pod_status(pod.uid).running()

    # -- running Pods ----------------------------------------------------------------------------------

    async def sync_pod(self, pod: PodState) -> int:
        """Syncs the Pod once. Returns the nanoseconds until the next sync, or 0 to wait for an event."""
        if pod.rejection is not None:
            await self._reject_pod(pod, pod.rejection)
            return 0
        if not self._suppresses_status(pod):
            status = generate_api_pod_status(self._facts(pod, ended=False))
            if pod.failure is not None or status["phase"] in TERMINAL:
                pod.stage = Stage.TERMINATING  # The final status is published after all containers have stopped.
                return 0
            self._publish(pod, status)
        deadline_ns = self._until_deadline_ns(pod)
        if deadline_ns == 0:
            self._fail_at_deadline(pod)
            return 0
        retry_ns = await self._apply_actions(pod)
        if retry_ns and deadline_ns:
            return min(retry_ns, deadline_ns)
        return retry_ns or deadline_ns or 0

    async def _apply_actions(self, pod: PodState) -> int:
        """Mounts volumes, then kills and starts containers. Returns the nanoseconds until a retry, or 0."""
        if self._needs_volume_setup(pod) and (wait_ns := await self._volumes.mount(pod)):
            if not self._runtime.reports_creating:
                self._publish(pod, generate_api_pod_status(self._facts(pod, ended=False)))
            self.decisions.resolve(pod, sync_rules.POD_WAIT_ENDED())
            return wait_ns  # The sandbox is created only after all volumes are mounted.
        actions = self._compute_actions(pod)
        self._explain_actions(pod, actions)
        previous_reasons = dict(pod.reasons)
        killed: Sequence[Container] = ()
        try:
            if actions.kill_pod:
                self._probes.stop_liveness_and_startup(pod)
                killed = self.running(pod)
                await self._kill_pod(pod, pod.grace_seconds)
                pod.grace_end_ns = None
            for kill in actions.kill:
                killed = (kill.container,)
                if kill.cause:
                    pod.kills[kill.container.name] = (kill.container.id, kill.cause)
                grace_seconds = self._probe_grace_seconds(pod, kill.container, kill.probe)
                await self._killer.kill_container(pod, kill.container, kill.message, grace_seconds)
            if actions.reset:
                killed = self.running(pod)
                await self._remove_for_restart(pod, actions.reset)
                actions = self._compute_actions(pod)
        except CriError as error:
            pod.grace_end_ns = None
            self._record_failed_kill(pod, killed, error, sandbox=actions.kill_pod)
            return ERROR_RETRY_NS
        try:
            retries = await self._start(pod, actions)
        except CriError as error:
            self._events.warning(pod, "", "FailedCreatePodSandBox", f"Failed to create pod sandbox: {error}")
            wait_seconds = ERROR_RETRY_NS / NANOSECONDS_PER_SECOND
            rule = sync_rules.SANDBOX_OOM_KILLED if "OOM-killed" in str(error) else sync_rules.SANDBOX_FAILED
            failed = rule(node=pod.spec.node_name, error=str(error), wait_seconds=wait_seconds)
            self.decisions.record(pod, failed)
            return ERROR_RETRY_NS
        if not retries:
            return 0
        return REFRESH_NS if pod.reasons != previous_reasons else min(retries)

    def _explain_actions(self, pod: PodState, actions: PodActions) -> None:
        if actions.create_sandbox:
            self.decisions.record(pod, sync_rules.START_POD(node=pod.spec.node_name))
        elif actions.waits is not None:
            self.decisions.record(pod, actions.waits)
        else:
            self.decisions.resolve(pod, sync_rules.POD_WAIT_ENDED())

    def _compute_actions(self, pod: PodState) -> PodActions:
        return compute_pod_actions(pod.spec, self._runtime.pod_status(pod.uid), pod.started, pod.failed_probes)

    async def _remove_for_restart(self, pod: PodState, containers: Sequence[Container]) -> None:
        """Removes containers for RestartAllContainers. preStop hooks and backoff do not apply."""
        trigger = containers[-1]
        self.decisions.end_waits(pod)
        self.decisions.record(pod, sync_rules.RESTART_ALL_CONTAINERS(part=trigger.name, exit_code=trigger.exit_code))
        for container in containers:
            if container.state is ContainerState.RUNNING:
                await self._killer.kill_container(pod, container, "killing", 0)
            self._runtime.remove_container(container)
        pod.reasons.clear()
        await asyncio.sleep(self._runtime.cleanup_seconds)
        self.publish(pod)

    def _needs_volume_setup(self, pod: PodState) -> bool:
        """Whether to set up volumes. A hollow node does so only for Pods with ConfigMap or Secret volumes."""
        return not self._runtime.is_hollow or any(
            volume.config_map is not None or volume.secret is not None for volume in pod.spec.volumes
        )

    async def _reject_pod(self, pod: PodState, rejection: Rejection) -> None:
        """Reports a Pod that the kubelet did not admit as Failed."""
        reason, message, decision = rejection
        self.decisions.resolve(pod, sync_rules.POD_WAIT_ENDED())
        self._events.warning(pod, "", reason, message.removeprefix(REJECTED))
        if not self._runtime.is_hollow:
            await asyncio.sleep(REJECTION_SECONDS)
        self.decisions.record(pod, decision)
        if self._runtime.pod_status(pod.uid).sandboxes:  # The Pod was started before the kubelet restarted.
            await self.remove_orphan(pod.uid)
            self._probes.remove(pod)
        status = rejected_status(pod.status, pod.generation, pod.start_time, reason, message)
        self.statuses.set_pod_status(pod, status)
        pod.stage = Stage.FINISHED

    def _fail_at_deadline(self, pod: PodState) -> None:
        """Starts to terminate a Pod whose `activeDeadlineSeconds` have passed."""
        self.decisions.record(pod, sync_rules.ACTIVE_DEADLINE(seconds=pod.spec.active_deadline_seconds))
        pod.failure = DEADLINE_EXCEEDED
        self._events.normal(pod, "", *DEADLINE_EXCEEDED)
        pod.stage = Stage.TERMINATING

    def _until_deadline_ns(self, pod: PodState) -> int | None:
        """The time until `activeDeadlineSeconds` expires, or None if the Pod has no deadline."""
        seconds = pod.spec.active_deadline_seconds
        if seconds is None:
            return None
        return max(0, round((seconds - self._clock.since(pod.start_time)) * NANOSECONDS_PER_SECOND))

    async def _start(self, pod: PodState, actions: PodActions) -> list[int]:
        """Creates the sandbox if needed and starts containers. Returns a retry delay for each failure."""
        if not (actions.create_sandbox or actions.start_init or actions.start):
            return []
        runtime_pod = self._runtime.pod_status(pod.uid)
        sandbox = runtime_pod.sandbox()
        if actions.create_sandbox or sandbox is None:
            if sandbox is not None:
                self._events.normal(pod, "", "SandboxChanged", "Pod sandbox changed, it will be killed and re-created.")
            name = pod.stored.name
            namespace = pod.stored.namespace
            limits = pod_level_limits(pod.spec)
            config = SandboxConfig(
                pod.uid,
                namespace,
                name,
                actions.attempt,
                pod.spec.host_network,
                limits,
                bool(pod.spec.share_process_namespace),
                pod.spec.service_account_name not in ("", "default"),
                cgroup_memory_bytes(pod.spec),
                hostname_of(pod.stored.object, pod.spec.node_name),
                (owner["kind"], owner["name"]) if (owner := controller_of(pod.stored.object)) else None,
            )
            sandbox = await self._runtime.run_pod_sandbox(config)
            self.publish(pod)
        containers = (*actions.start_init, *actions.start)
        killed = {kill.container.name for kill in actions.kill}
        if self._runtime.is_hollow or not any(each.lifecycle and each.lifecycle.post_start for each in containers):
            return await self._start_containers(pod, containers, killed)
        names = pod.starting = tuple(each.name for each in containers)
        try:
            retries = await self._start_containers(pod, containers, killed)
        finally:
            pod.starting = ()
        for container in self.running(pod):
            if container.name in names:
                self._probes.container_started(pod, container)
        return retries

    async def _start_containers(
        self, pod: PodState, containers: Sequence[ContainerSpec], killed: set[str]
    ) -> list[int]:
        retries = []
        missing_secrets: Sequence[str] = ()
        for container in containers:
            try:
                await self._starter.start_container(pod, container, killed=container.name in killed)
                pod.reasons.pop(container.name, None)
            except StartError as error:
                self.decisions.record(pod, error.decision)
                pod.reasons[container.name] = (error.reason, error.message)
                retries.append(error.retry_ns or ERROR_RETRY_NS)
                if error.reason == "ErrImagePull":
                    missing_secrets = error.missing_secrets
        if missing_secrets:
            self._events.warning(pod, "", "FailedToRetrieveImagePullSecret", missing_secrets_message(missing_secrets))
        return retries

    # -- terminating Pods ------------------------------------------------------------------------------

    async def sync_terminating_pod(self, pod: PodState) -> None:
        """Stops all containers, sidecars last, within the Pod's grace period; then the sandbox."""
        self._probes.stop_liveness_and_startup(pod)
        pod.reasons.clear()
        self.decisions.end_waits(pod)
        self.decisions.resolve(pod, RESIZE_CANCELLED())
        is_deleted = pod.deleting
        is_explained = pod.failure is not None or pod.status.get("phase") in TERMINAL or pod.api_phase in TERMINAL
        running = self.running(pod)
        if pod.deleting or (running and pod.failure in (None, DEADLINE_EXCEEDED)):  # An evicted Pod stays ready.
            self.publish(pod)
        while True:
            self.decisions.resolve(pod, sync_rules.POD_WAIT_ENDED())
            try:
                await self._kill_pod(pod, max(pod.grace_seconds, POD_GRACE_SECONDS_MIN))
                break
            except CriError as error:  # Termination cannot complete until the runtime responds.
                pod.grace_end_ns = None
                self._record_failed_kill(pod, self._runtime.pod_status(pod.uid).running(), error, sandbox=True)
                await asyncio.sleep(ERROR_RETRY_NS / NANOSECONDS_PER_SECOND)
                await self._state.wait_usable()
        self._probes.remove(pod)
        if pod.failure is not None and pod.failure[0] == "Evicted" and not pod.disruption:
            # The Pod exceeded a local storage limit. Its containers are removed to free the space, before the status
            # has recorded their exit codes.
            self._remove_containers(pod)
            self.publish(pod)
            await asyncio.sleep(self._runtime.cleanup_seconds)
        self.publish(pod, ended=True)
        if is_explained:
            return
        if is_deleted:
            lost = lost_files(self._runtime, pod, *running)
            stopped = sync_rules.STOPPED_FOR_DELETION(node=pod.spec.node_name, grace=pod.grace_seconds, **lost)
            self.decisions.record(pod, stopped)
        elif (decision := self._completion(pod)) is not None:
            self.decisions.record(pod, decision)

    def _completion(self, pod: PodState) -> Decision | None:
        """Explains the terminal phase of a Pod whose containers have exited by themselves."""
        if pod.status["phase"] == SUCCEEDED:
            return sync_rules.POD_SUCCEEDED(policy=pod.spec.restart_policy)
        statuses = (*pod.status.get("initContainerStatuses", ()), *pod.status["containerStatuses"])
        by_name = {status["name"]: status for status in statuses}
        for spec in (*pod.spec.init_containers, *pod.spec.containers):
            code = (last_termination(by_name[spec.name]) or {}).get("exitCode")
            if code and not (spec in pod.spec.init_containers and is_sidecar(spec)):
                exited = self._runtime.pod_status(pod.uid).latest(spec.name)
                return failure_decision(self._runtime, pod, spec, exited, code)
        return None

    async def _kill_pod(self, pod: PodState, grace_seconds: float) -> None:
        """Stops all containers concurrently, then the sandbox. Sidecars stop last, in reverse order."""
        pod.grace_end_ns = self._clock.now_ns() + round(pod.grace_seconds * NANOSECONDS_PER_SECOND)
        running = self._runtime.pod_status(pod.uid).running()
        sidecars = [each.name for each in pod.spec.init_containers if is_sidecar(each)]
        order = {name: number for number, name in enumerate(sidecars)}
        ended = {each.id: self._loop.create_future() for each in running}

        async def stop(container: Container) -> None:
            place = order.get(container.name)
            before = []
            if place is not None:
                later = [*sidecars[place + 1 :], *(each.name for each in pod.spec.containers)]
                before = [each for each in running if each.name in later]

            async def wait_for_turn() -> None:
                for other in before:
                    await asyncio.shield(ended[other.id])

            try:
                message = f"Stopping container {container.name}"
                await self._killer.kill_container(
                    pod, container, message, grace_seconds, wait_for_turn if before else None
                )
            finally:
                if not ended[container.id].done():
                    ended[container.id].set_result(None)

        mains = [each for each in running if each.name not in order]
        stops = [stop(each) for each in (*mains, *reversed([each for each in running if each.name in order]))]
        if len(stops) == 1:
            await stops[0]
        elif stops:
            for failed in await asyncio.gather(*stops, return_exceptions=True):
                if isinstance(failed, BaseException):
                    raise failed
        for sandbox in self._runtime.pod_status(pod.uid).sandboxes:
            await self._runtime.stop_pod_sandbox(sandbox)

    def _record_failed_kill(
        self, pod: PodState, containers: Sequence[Container], error: CriError, *, sandbox: bool
    ) -> None:
        """Records a FailedKillPod event with the runtime's errors."""
        self.explain_runtime_down(pod)
        escaped = str(error).replace('"', '\\"')
        tried = [
            f'failed to "KillContainer" for "{each.name}" with KillContainerError: "{escaped}"' for each in containers
        ]
        if sandbox:
            tried.append(f'failed to "KillPodSandbox" for "{pod.uid}" with KillPodSandboxError: "{escaped}"')
        text = tried[0] if len(tried) == 1 else f"[{', '.join(tried)}]"
        self._events.warning(pod, "", "FailedKillPod", f"error killing pod: {text}")

    def _probe_grace_seconds(self, pod: PodState, container: Container, probe: str) -> float:
        """The grace period for killing a container. A failed probe may override the Pod's."""
        for each in (*pod.spec.init_containers, *pod.spec.containers):
            if each.name == container.name:
                probe_spec = {"liveness": each.liveness_probe, "startup": each.startup_probe}.get(probe)
                if probe_spec is not None and probe_spec.termination_grace_period_seconds is not None:
                    return float(probe_spec.termination_grace_period_seconds)
        seconds = pod.spec.termination_grace_period_seconds
        return float(seconds) if seconds is not None else pod.grace_seconds

    async def sync_terminated_pod(self, pod: PodState) -> None:
        """Cleans up after termination: removes the Pod's cgroup and unmounts its volumes."""
        await asyncio.sleep(self._runtime.cleanup_seconds)
        self._volumes.unmount(pod)
        if pod.status.get("reason") == "Evicted" and self._runtime.is_up:
            self._remove_containers(pod)

    def _remove_containers(self, pod: PodState) -> None:
        """Removes the containers of an evicted Pod, and with them their logs."""
        for container in list(self._runtime.pod_status(pod.uid).containers):
            self._runtime.remove_container(container)

    async def remove_orphan(self, pod_uid: str) -> None:
        """Stops and removes the containers of a Pod that no longer exists in the API."""
        await self._state.wait_usable()
        while running := self._runtime.pod_status(pod_uid).running():
            try:
                await self._runtime.stop_container(running[0], MINIMUM_GRACE_SECONDS)
            except CriError:  # The runtime is down.
                await asyncio.sleep(ERROR_RETRY_NS / NANOSECONDS_PER_SECOND)
        self._runtime.remove_pod(pod_uid)

    def forget(self, pod: PodState) -> None:
        """Drops the Pod and removes its dead containers."""
        self._starter.forget(pod)
        self._volumes.unmount(pod)  # Reading the log of a finished Pod fills the caches again.
        self._runtime.remove_pod(pod.uid)
