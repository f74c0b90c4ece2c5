"""Follows what a cluster does during a run, to tell whether the run's result can be due to its speed."""

import asyncio
import math
import re
from contextlib import suppress

from kubesim.api.conditions import condition, has_terminated, is_ready
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.client.observer import Change, Observer, is_heartbeat
from kubesim.compare.real_cluster.pull_failures import PULL_ERRORS
from kubesim.compare.real_cluster.requirements import images_in
from kubesim.presentation.picture.entries import total_requests
from kubesim.testing.repeating.verdict import REACTION_SECONDS, Ending
from kubesim.testing.repeating.visibility import is_cached

WATCH_SECONDS = 10  # After the end of a run. A real kubelet reports some progress of a container within this time.
QUIET_SECONDS = 0.3  # Real controllers react to each other's writes within this time.
CATCH_UP_SECONDS_MAX = 1.0
CONTAINER_LISTS = {"spec.initContainers": "status.initContainerStatuses", "spec.containers": "status.containerStatuses"}
INSUFFICIENT = re.compile(r"Insufficient ([\w./-]*\w)")


class Activity:
    """Counts the changes of the objects that a test sees, apart from heartbeats and Events."""

    def __init__(self, observer: Observer) -> None:
        self.changes = 0
        self.images: dict[str, None] = {}
        self.insufficient: set[str] = set()  # The resources for which a Pod did not fit on a node.
        self.largest_milli_cpu = 0
        self.has_cron_jobs = False
        self._failed_pulls: dict[tuple[str, str, str], None] = {}  # The Pod's UID, the container and its image.
        self._observer = observer
        self._clock = observer.sim.clock
        self._began = self._clock.now()
        self._changed_at = -math.inf
        self._written_at = -math.inf
        self._is_refused = False
        self._changed = asyncio.Event()
        observer.listen(self._see, needs_heartbeats=False)

    @property
    def seconds(self) -> float:
        """The cluster's time since the run began."""
        return self._clock.now() - self._began

    @property
    def missing_images(self) -> list[str]:
        """The images that a kubelet could not pull, also when it tried again."""
        return list(dict.fromkeys(image for _, _, image in self._failed_pulls))

    def note_write(self, *, is_refused: bool) -> None:
        """Called after each write of the test."""
        self._written_at = self._clock.now()
        self._is_refused = is_refused

    async def catch_up(self) -> None:
        """Lets the controllers react to the test's last write. Those of kubesim need no time for that."""
        deadline = self._written_at + CATCH_UP_SECONDS_MAX
        while self._clock.now() < deadline:
            quiet_at = max(self._written_at, self._changed_at) + QUIET_SECONDS
            if not await self._changes_within(min(quiet_at, deadline) - self._clock.now()):
                return

    async def ending(self) -> Ending:
        """The state of the cluster now, and whether it changes soon."""
        seconds = self.seconds
        is_early = self._clock.now() - self._written_at < REACTION_SECONDS
        busy_pods = sum(
            _is_busy(pod.object) for pod in self._observer.latest.get("Pod", {}).values() if is_cached(PODS, pod)
        )
        is_refused = is_early and self._is_refused
        return Ending(seconds, is_early, await self._changes_within(WATCH_SECONDS), busy_pods, is_refused)

    async def _changes_within(self, seconds: float) -> bool:
        self._changed.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._changed.wait()
        return self._changed.is_set()

    def _see(self, change: Change) -> None:
        if change.kind in ("Lease", "Event") or is_heartbeat(change) or not is_cached(change.resource, change.new):
            return
        self.changes += 1
        self._changed_at = self._clock.now()
        self._changed.set()
        self.has_cron_jobs |= change.kind == "CronJob"
        if change.kind == "Pod":
            pod = change.object
            self.images.update(dict.fromkeys(images_in([pod])))
            self.insufficient.update(INSUFFICIENT.findall(condition(pod, "PodScheduled").get("message", "")))
            self.largest_milli_cpu = max(self.largest_milli_cpu, total_requests(pod["spec"], "cpu"))
            self._note_pulls(pod)

    def _note_pulls(self, pod: Object) -> None:
        for containers, statuses in CONTAINER_LISTS.items():
            images = {container["name"]: container.get("image", "") for container in field(pod, containers) or ()}
            for status in field(pod, statuses) or ():
                pull = (pod["metadata"]["uid"], status["name"], images.get(status["name"], ""))
                if field(status, "state.waiting.reason") in PULL_ERRORS:
                    self._failed_pulls[pull] = None
                elif status.get("imageID") and field(status, "state.waiting") is None:
                    self._failed_pulls.pop(pull, None)


def _is_busy(pod: Object) -> bool:
    """Whether a Pod's containers are starting or stopping."""
    if field(pod, "metadata.deletionTimestamp"):
        return True
    return bool(field(pod, "spec.nodeName")) and not is_ready(pod) and not has_terminated(pod)
