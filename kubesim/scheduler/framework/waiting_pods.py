"""Pods that wait in the Permit phase until every plugin that returned WAIT allows them.

A plugin allows or rejects a Pod through `handle.waiting_pods`. A timeout counts as a rejection.

Upstream: pkg/scheduler/framework/runtime/waiting_pods_map.go.
"""

import asyncio

from kubesim.api.durations import go_duration
from kubesim.scheduler.framework.status import SUCCESS, Status, failed, unschedulable
from kubesim.scheduler.pod_info import PodInfo

PERMIT_SECONDS_MAX = 15 * 60


class WaitingPod:
    """A Pod that waits for Permit plugins, each with its timeout in seconds."""

    def __init__(self, pod: PodInfo, timeouts: dict[str, float]) -> None:
        self.pod = pod
        self._verdict: asyncio.Future[Status] = asyncio.get_running_loop().create_future()
        self._timers = {
            plugin: asyncio.get_running_loop().call_later(seconds, self._time_out, plugin, seconds)
            for plugin, seconds in timeouts.items()
        }

    @property
    def pending_plugins(self) -> list[str]:
        """The plugins that have not allowed the Pod yet."""
        return sorted(self._timers)

    def allow(self, plugin: str) -> None:
        """Records that one plugin allows the Pod. The binding continues once all have."""
        timer = self._timers.pop(plugin, None)
        if timer is not None:
            timer.cancel()
        if not self._timers:
            self._decide(SUCCESS)

    def reject(self, plugin: str, message: str) -> None:
        """Rejects the Pod on behalf of a plugin."""
        self._decide(unschedulable(message).by(plugin))

    def preempt(self) -> bool:
        """Ends the wait with an error. Returns False if the Pod was already allowed or rejected."""
        was_waiting = not self._verdict.done()
        self._decide(failed("waiting on permit for pod: preempted"))
        return was_waiting

    async def verdict(self) -> Status:
        """Waits until the Pod is allowed or rejected."""
        try:
            return await self._verdict
        finally:
            for timer in self._timers.values():
                timer.cancel()

    def _time_out(self, plugin: str, seconds: float) -> None:
        self.reject(plugin, f"rejected due to timeout after waiting {go_duration(seconds)} at plugin {plugin}")

    def _decide(self, status: Status) -> None:
        if not self._verdict.done():
            self._verdict.set_result(status)
