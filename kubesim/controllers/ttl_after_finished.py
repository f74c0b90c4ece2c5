"""The TTL-after-finished controller: deletes a Job `spec.ttlSecondsAfterFinished` seconds after it has finished.

Before deleting a Job, it rereads it from the API server, because a user may have extended the TTL. The garbage
collector deletes the Job's Pods.

Left out: upstream's retries for a Job whose final condition has no time. That Job is kept there too. The deletion has
a precondition on the resourceVersion, while upstream checks only the UID.
Upstream: pkg/controller/ttlafterfinished.
"""

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import JOBS
from kubesim.api.stored import Stored
from kubesim.api.views import Job
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.job.conditions import finished_condition
from kubesim.sim import Effect, Rule


class TTLAfterFinishedController(Controller):
    """Deletes expired Jobs. The queue holds the keys of finished Jobs."""

    name = "ttl-after-finished-controller"
    kind = "Job"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._jobs = self.informers.of(JOBS)
        self._jobs.add_handler(on_add=self._job_changed, on_update=lambda _, new: self._job_changed(new))

    async def reconcile(self, key: str) -> None:
        """Deletes the Job if its TTL has expired according to both the cache and the API server."""
        job = self._jobs.get(key)
        if job is None or not self._process_ttl(job):
            return
        try:
            fresh = await self.client.get(JOBS, job.name, job.namespace)
            if fresh.uid != job.uid or not self._process_ttl(fresh):
                return
            with self.decide(fresh, EXPIRED(ttl_seconds=fresh.view(Job).spec.ttl_seconds_after_finished)):
                await self.client.delete(
                    JOBS,
                    job.name,
                    job.namespace,
                    propagation_policy="Foreground",
                    uid=job.uid,
                    resource_version=fresh.metadata.resource_version,
                )
        except NotFoundError:
            return

    def _process_ttl(self, job: Stored) -> bool:
        left = self._seconds_left(job)
        if left is not None and left > 0:
            self.queue.add_after(job.key, left)
        return left is not None and left <= 0

    def _job_changed(self, job: Stored) -> None:
        left = self._seconds_left(job)
        if left is not None:
            self.queue.add_after(job.key, left)
            if left > 0:
                self.decide(job, WAITING(ttl_seconds=job.view(Job).spec.ttl_seconds_after_finished, wait_seconds=left))
        elif job.metadata.deletion_timestamp:
            self.sim.decisions.resolve(self.client.name, job, BEING_DELETED())
        elif finished_condition(job) is not None and job.view(Job).spec.ttl_seconds_after_finished is None:
            self.decide(job, NO_TTL())

    def _seconds_left(self, job: Stored) -> float | None:
        """Returns the time until the Job expires, or None if it has no TTL, is still running or is being deleted."""
        seconds = job.view(Job).spec.ttl_seconds_after_finished
        finished = finished_condition(job)
        if seconds is None or finished is None or job.metadata.deletion_timestamp:
            return None
        if not finished.last_transition_time:
            return None
        return seconds - self.sim.clock.since(finished.last_transition_time)


WAITING = Rule(
    "ttl-after-finished.waiting",
    Effect.WAITS,
    brief="the finished Job is deleted in {wait}",
    text="Job {name} is deleted with its Pods in {wait}, which is {ttl_seconds:duration} after it finished.",
    remedy="To keep the Job, raise or remove spec.ttlSecondsAfterFinished before then.",
    controlled_by="spec.ttlSecondsAfterFinished",
)
EXPIRED = Rule(
    "ttl-after-finished.expired",
    Effect.ACTS,
    brief="the finished Job was kept for its TTL of {ttl_seconds:duration}",
    text="Job {name} was selected for deletion with its Pods, because its ttlSecondsAfterFinished ({ttl_seconds}) had "
    "passed since it finished.",
    controlled_by="spec.ttlSecondsAfterFinished",
)
NO_TTL = Rule(
    "ttl-after-finished.no-ttl",
    Effect.SETTLED,
    brief="the finished Job is kept, because it has no TTL",
    text="Job {name} has no ttlSecondsAfterFinished, so the finished Job and its Pods stay until a user or a CronJob "
    "deletes the Job.",
    remedy="Set spec.ttlSecondsAfterFinished, or delete the Job.",
    controlled_by="spec.ttlSecondsAfterFinished",
)
BEING_DELETED = Rule(
    "ttl-after-finished.being-deleted",
    Effect.SETTLED,
    brief="the Job is already being deleted",
    text="Job {name} is already being deleted, so its TTL no longer applies.",
)
