"""Keeps a test's wait from ending on the state before a node failure that is still unnoticed (ADR 83)."""

import math
from collections.abc import Awaitable, Callable, Collection
from typing import Any, NamedTuple

from kubesim.api.conditions import has_terminated, is_ready
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.client.observer import Observer
from kubesim.cluster.reader import ClusterReader
from kubesim.cluster.waiting import NotReachedError, OwnCondition, check_takes_no_argument, finish_instant, is_true
from kubesim.phrases import join_names
from kubesim.testing.conditions.explaining import calling_line, observe, with_observation

AFTER_NOTICE_SECONDS = 1  # For the controllers, after a node has been marked.


def unnoticed_losses(observer: Observer, nodes: Collection[str], is_unreachable: Callable[[str], bool]) -> list[str]:
    """Those of `nodes` that are unreachable but still show as Ready, or that were deleted but still have Pods."""
    known = observer.current(NODES)
    lost = {name for name in nodes if name in known and is_unreachable(name) and is_ready(known[name].object)}
    if deleted := {name for name in nodes if name not in known}:
        pods = (pod.object for pod in observer.current(PODS).values())
        lost |= deleted & {pod["spec"].get("nodeName") for pod in pods if not _is_collected(pod)}
    return sorted(lost)


def _is_collected(pod: Object) -> bool:
    """Whether the Pod garbage collector is done with a Pod, and only a finalizer keeps it."""
    return has_terminated(pod) and "deletionTimestamp" in pod["metadata"]


class UserWait(NamedTuple):
    """The `run_until` of a test, on a simulated or a real cluster."""

    cluster: ClusterReader
    ordinary: Callable[..., Awaitable[None]]  # The `run_until` that ends as soon as its condition is true.
    find_losses: Callable[[], list[str]]
    detection_seconds: float  # The longest time until the control plane notices a loss.
    # Added to the rest of the timeout if components are late. Otherwise a condition that is false only until they have
    # reacted would fail when no time is left.
    spare_seconds: float = 0

    async def run_until(self, holds: Callable[[], bool], *, timeout_seconds: float = 600, **options: Any) -> None:
        """See `SimCluster.run_until`."""
        if isinstance(holds, OwnCondition):
            await self.ordinary(holds, timeout_seconds=timeout_seconds, **options)
            return
        check_takes_no_argument(holds)
        try:
            if lost := self.find_losses():
                await finish_instant(self.cluster.observer)  # A status may lag behind the test's last write.
            if lost and is_true(holds()):
                await self._wait_after_loss(lost, holds, timeout_seconds, options)
            else:
                await self.ordinary(holds, timeout_seconds=timeout_seconds, **options)
        except NotReachedError as error:
            error.observation = observe(self.cluster, holds)
            with_observation(error, error.observation, calling_line())
            raise

    async def _wait_after_loss(
        self, lost: list[str], holds: Callable[[], bool], timeout_seconds: float, options: dict[str, Any]
    ) -> None:
        clock = self.cluster.observer.sim.clock
        began = clock.now()
        await self._wait_while(lambda: is_true(holds()) and bool(self.find_losses()), self.detection_seconds, options)
        if not self.find_losses():
            rest = began + self.detection_seconds - clock.now()
            await self._wait_while(lambda: is_true(holds()), min(AFTER_NOTICE_SECONDS, rest), options)
        passed = clock.now() - began
        try:
            await self.ordinary(holds, timeout_seconds=max(0, timeout_seconds - passed) + self.spare_seconds, **options)
        except NotReachedError:
            what = options.get("what", "the condition")
            raise NotReachedError(
                f"timed out after {timeout_seconds:g} virtual seconds waiting for {what}\n"
                f"It was true for the first {passed:.0f} s, before the control plane had noticed the loss of "
                f"{join_names(lost)}. To check that state, use `assert`."
            ) from None

    async def _wait_while(self, goes_on: Callable[[], bool], seconds: float, options: dict[str, Any]) -> None:
        limits = {"timeout_seconds": max(0, seconds), "stalled_seconds": math.inf}
        try:
            await self.ordinary(lambda: not goes_on(), **(options | limits))
        except NotReachedError:
            await finish_instant(self.cluster.observer)  # The Pod garbage collector can act exactly at the limit.
