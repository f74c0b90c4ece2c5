"""Stops one container gracefully: runs its preStop hook, sends SIGTERM, and sends SIGKILL when the grace period ends.

A sidecar also waits for the containers that must stop before it. The hook and this wait count against the grace period,
in whole seconds, but there are always at least 2 s between SIGTERM and SIGKILL.

Upstream: `killContainer` in pkg/kubelet/kuberuntime/kuberuntime_container.go, and the termination order in the same
package.
"""

import asyncio
from collections.abc import Awaitable, Callable

from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import LifecycleHandler
from kubesim.kubelet.container.hooks import HookRunner
from kubesim.kubelet.decisions import CONTAINER_WAIT_ENDED, KubeletDecisions
from kubesim.kubelet.eviction.oom_killer import EXIT_CODE_KILLED
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState
from kubesim.sim import NANOSECONDS_PER_SECOND, Effect, Rule, Simulation

MINIMUM_GRACE_SECONDS = 2.0  # Even a forced deletion gives the containers this long.
Waiter = Callable[[], Awaitable[object]]


class ContainerKiller:
    """Kills the containers of one kubelet's Pods."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        events: PodEvents,
        hooks: HookRunner,
        decisions: KubeletDecisions,
    ) -> None:
        self._decisions = decisions
        self._clock = sim.clock
        self._runtime = runtime
        self._events = events
        self._hooks = hooks

    async def kill_container(
        self,
        pod: PodState,
        container: Container,
        message: str,
        grace_seconds: float,
        wait_for_turn: Waiter | None = None,
    ) -> None:
        """Stops the container and returns when it has exited. `wait_for_turn` is awaited after the preStop hook."""
        self._events.normal(pod, container.name, "Killing", message)
        hook = pre_stop_of(pod, container.name) if not self._runtime.is_hollow else None
        is_cut_off = False
        name = container.name
        period_seconds = round(grace_seconds)
        if hook is not None and grace_seconds > 0:
            self._decisions.record(pod, PRE_STOP(part=name, grace=period_seconds, wait_seconds=grace_seconds))
            began = self._clock.now()
            spent = await self._within(grace_seconds, lambda: self._execute_pre_stop_hook(pod, container, *hook))
            is_cut_off = hook[1].exec is not None and self._clock.now() - began >= grace_seconds - 1e-6
            grace_seconds -= spent
        if wait_for_turn is not None and grace_seconds > 0:
            self._decisions.record(pod, SIDECAR_STOPS_LAST(part=name, wait_seconds=grace_seconds))
            grace_seconds -= await self._within(grace_seconds, wait_for_turn)
        await self._stop(pod, container, max(grace_seconds, MINIMUM_GRACE_SECONDS), period_seconds)
        if is_cut_off:  # The hook's process was killed with the container.
            self._events.warning(pod, container.name, "FailedPreStopHook", "PreStopHook failed")

    async def _stop(self, pod: PodState, container: Container, timeout_seconds: float, period_seconds: int) -> None:
        """Has the runtime send the stop signal, and SIGKILL after `timeout_seconds`."""
        name = container.name
        began = self._clock.now()
        if container.state is ContainerState.RUNNING and not self._runtime.is_hollow:
            self._decisions.record(pod, STOPPING(part=name, grace=period_seconds, wait_seconds=timeout_seconds))
        await self._runtime.stop_container(container, timeout_seconds)
        self._decisions.resolve(pod, CONTAINER_WAIT_ENDED(part=name))
        if container.exit_code == EXIT_CODE_KILLED and self._clock.now() - began >= timeout_seconds - 1e-6:
            self._decisions.record(pod, SIGKILL(part=name, grace=period_seconds, waited=round(timeout_seconds)))

    async def _execute_pre_stop_hook(
        self, pod: PodState, container: Container, spec: ContainerSpec, handler: LifecycleHandler
    ) -> None:
        if await self._hooks.run(pod, spec, container, handler):
            self._events.warning(pod, container.name, "FailedPreStopHook", "PreStopHook failed")

    async def _within(self, seconds: float, work: Waiter) -> int:
        """Awaits `work` for at most `seconds`, and returns the elapsed whole seconds."""
        began_ns = self._clock.now_ns()
        try:
            async with asyncio.timeout(seconds):
                await work()
        except TimeoutError:
            pass
        return (self._clock.now_ns() - began_ns) // NANOSECONDS_PER_SECOND


def pre_stop_of(pod: PodState, name: str) -> tuple[ContainerSpec, LifecycleHandler] | None:
    """A container's spec and its preStop hook, if it has one."""
    for each in (*pod.spec.containers, *pod.spec.init_containers):
        if each.name == name and each.lifecycle is not None and each.lifecycle.pre_stop is not None:
            return each, each.lifecycle.pre_stop
    return None


PRE_STOP = Rule(
    "kubelet.container.pre-stop",
    Effect.WAITS,
    brief="container {part}: running its preStop hook",
    text="The kubelet is stopping container {part} of Pod {name} and waits for its preStop hook before it sends the "
    "stop signal. The hook counts against the grace period of {grace:duration}, which ends in {wait}.",
    remedy="Wait for the hook, or delete the Pod with a shorter `--grace-period`.",
    controlled_by="spec.containers[].lifecycle.preStop, spec.terminationGracePeriodSeconds",
)
SIDECAR_STOPS_LAST = Rule(
    "kubelet.container.sidecar-stops-last",
    Effect.WAITS,
    brief="sidecar {part} stops after the other containers",
    text="Sidecar {part} of Pod {name} keeps running until the containers that started after it have exited, or until "
    "the grace period ends in {wait}.",
    remedy="Wait for the other containers to exit.",
    controlled_by="spec.terminationGracePeriodSeconds",
)
STOPPING = Rule(
    "kubelet.container.stopping",
    Effect.WAITS,
    brief="container {part}: stop signal sent, SIGKILL in {wait}",
    text="Container {part} of Pod {name} has received its stop signal (SIGTERM by default), but has not exited yet. "
    "The grace period is {grace:duration}, so the container gets SIGKILL in {wait}.",
    remedy="Make process 1 of the container handle SIGTERM; a shell or `sleep` as process 1 ignores it. Or lower "
    "terminationGracePeriodSeconds.",
    controlled_by="spec.terminationGracePeriodSeconds",
)
SIGKILL = Rule(
    "kubelet.stop.sigkill",
    Effect.ACTS,
    brief="the grace period is over, so container {part} gets SIGKILL",
    text="Container {part} of Pod {name} was still running {waited:duration} after its stop signal, so it got SIGKILL "
    "(exit code 137). The grace period was {grace:duration}, including any preStop hook; the minimum wait is 2 s.",
    remedy="Make process 1 of the container handle SIGTERM, or raise terminationGracePeriodSeconds if it needs longer.",
    controlled_by="spec.terminationGracePeriodSeconds",
)
