"""Stops one container gracefully: runs its preStop hook, sends SIGTERM, and sends SIGKILL when the grace period ends.

A sidecar also waits for the containers that must stop before it. The hook and this wait count against the grace period,
in whole seconds, but there are always at least 2 s between SIGTERM and SIGKILL.

Upstream: `killContainer` in pkg/kubelet/kuberuntime/kuberuntime_container.go, and the termination order in the same
package.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import LifecycleHandler
from kubesim.kubelet.hooks import HookRunner
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Simulation

MINIMUM_GRACE_SECONDS = 2.0  # Even a forced deletion gives the containers this long.
Waiter = Callable[[], Awaitable[object]]


class ContainerKiller:
    """Kills the containers of one kubelet's Pods."""

    def __init__(self, sim: Simulation, runtime: ContainerRuntime, events: PodEvents, hooks: HookRunner) -> None:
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
        if hook is not None and grace_seconds > 0:
            began = self._clock.now()
            spent = await self._within(grace_seconds, lambda: self._execute_pre_stop_hook(pod, container, *hook))
            is_cut_off = hook[1].exec is not None and self._clock.now() - began >= grace_seconds - 1e-6
            grace_seconds -= spent
        if wait_for_turn is not None and grace_seconds > 0:
            grace_seconds -= await self._within(grace_seconds, wait_for_turn)
        await self._runtime.stop_container(container, max(grace_seconds, MINIMUM_GRACE_SECONDS))
        if is_cut_off:  # The hook's process was killed with the container.
            self._events.warning(pod, container.name, "FailedPreStopHook", "PreStopHook failed")

    async def _execute_pre_stop_hook(
        self, pod: PodState, container: Container, spec: ContainerSpec, handler: LifecycleHandler
    ) -> None:
        if await self._hooks.run(pod, spec, container, handler):
            self._events.warning(pod, container.name, "FailedPreStopHook", "PreStopHook failed")

    async def _within(self, seconds: float, work: Waiter) -> int:
        """Awaits `work` for at most `seconds`, and returns the elapsed whole seconds."""
        began = self._clock.now()
        try:
            async with asyncio.timeout(seconds):
                await work()
        except TimeoutError:
            pass
        return int(self._clock.now() - began)


def pre_stop_of(pod: PodState, name: str) -> tuple[ContainerSpec, LifecycleHandler] | None:
    """A container's spec and its preStop hook, if it has one."""
    for each in (*pod.spec.containers, *pod.spec.init_containers):
        if each.name == name and each.lifecycle is not None and each.lifecycle.pre_stop is not None:
            return each, each.lifecycle.pre_stop
    return None
