"""The exponential backoff before a Job replaces a failed Pod.

The delay starts at 10 s and doubles with each failure since the last success, up to 10 minutes. It is measured from the
time at which the last failed Pod finished.
Upstream: pkg/controller/job/backoff_utils.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.views import ContainerStatus, Pod
from kubesim.controllers.pods import sidecar_statuses
from kubesim.sim import parse_timestamp

BASE_SECONDS = 10.0
MAX_SECONDS = 600.0
EXPONENT_MAX = 16  # Bounds the power of two, which is far above MAX_SECONDS by then.


class BackoffRecord(msgspec.Struct, frozen=True):
    """The number of failures since the last success, and the Unix time of the latest one."""

    failures: int = 0
    last_failure: float | None = None

    def get_remaining_time(self, now: float) -> float:
        """Returns the remaining backoff in seconds, or 0 if it has expired."""
        return get_remaining_time(self.failures, self.last_failure, now)


def get_remaining_time(failures: int, last_failure: float | None, now: float) -> float:
    """Returns the remaining backoff in seconds after this many failures."""
    if failures == 0 or last_failure is None:
        return 0.0
    delay = min(BASE_SECONDS * 2.0 ** min(failures - 1, EXPONENT_MAX), MAX_SECONDS)
    return max(0.0, last_failure + delay - now)


def new_backoff_record(previous: BackoffRecord, succeeded: Sequence[Pod], failed: Sequence[Pod]) -> BackoffRecord:
    """Returns the backoff record updated with these newly finished Pods."""
    failures = sorted(get_finished_time(pod) for pod in failed)
    if not succeeded:
        return BackoffRecord(previous.failures + len(failures), failures[-1]) if failures else previous
    last_success = max(get_finished_time(pod) for pod in succeeded)
    later = [time for time in failures if time > last_success]
    return BackoffRecord(len(later), later[-1]) if later else BackoffRecord()


def get_finished_time(pod: Pod) -> float:
    """Returns when a Pod finished: when its last container or sidecar exited, or it became unready or was deleted."""
    ends = _finish_times(pod.status.container_statuses) or []
    sidecar_ends = _finish_times(sidecar_statuses(pod))
    if sidecar_ends is not None and (ends or sidecar_ends):
        return max(ends + sidecar_ends)
    for condition in pod.status.conditions:
        if condition.type == "Ready" and condition.status == "False" and condition.last_transition_time:
            return parse_timestamp(condition.last_transition_time)
    if pod.metadata.deletion_timestamp:
        return parse_timestamp(pod.metadata.deletion_timestamp) - (pod.metadata.deletion_grace_period_seconds or 0)
    return parse_timestamp(pod.metadata.creation_timestamp)


def _finish_times(statuses: Sequence[ContainerStatus]) -> list[float] | None:
    """Returns when each container exited, or None if any has not."""
    times = []
    for status in statuses:
        terminated = status.state.terminated if status.state else None
        if terminated is None or not terminated.finished_at:
            return None
        times.append(parse_timestamp(terminated.finished_at))
    return times
