"""Expectations: the creations and deletions that a controller has requested but not yet seen in its cache.

After a controller has created three Pods, its informer cache may still show none, and the next sync would create three
more. To prevent this, the controller records that it expects three creations, and its event handlers count them down as
the Pods appear. Until the count reaches zero, a sync only updates the status. An expectation that is never fulfilled,
for example because a watch event was lost, expires after five minutes.
Upstream: UIDTrackingControllerExpectations in pkg/controller/controller_utils.go.
"""

from collections.abc import Callable, Iterable

EXPECTATIONS_TIMEOUT_SECONDS = 300.0
# The templates of the `expectations` rule of each controller that uses this module.
EXPECTATIONS_BRIEF = "waiting for its cache to show {pending:#Pod change}"
EXPECTATIONS_TEXT = (
    "The controller of {kind} {name} has created or deleted {pending:#Pod} that its cache does not reflect yet. Until "
    "it does, the controller creates and deletes no Pods, because its count would be wrong."
)
EXPECTATIONS_REMEDY = "The watch events normally arrive within milliseconds. If not, the expectations expire in 5 min."


class Expectations:
    """The pending creations (a count) and deletions (Pod keys) of each owner, by the owner's key."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._creations: dict[str, int] = {}
        self._deletions: dict[str, dict[str, None]] = {}
        self._set_at: dict[str, float] = {}

    def expect_creations(self, key: str, count: int) -> None:
        """Records that `count` Pods are about to be created. Replaces earlier expectations."""
        self.set_expectations(key, count, ())

    def expect_deletions(self, key: str, pod_keys: Iterable[str]) -> None:
        """Records that these Pods are about to be deleted. Replaces earlier expectations."""
        self.set_expectations(key, 0, pod_keys)

    def set_expectations(self, key: str, creations: int, pod_keys: Iterable[str]) -> None:
        """Records both creations and deletions. Replaces earlier expectations."""
        self._set_at[key] = self._now()
        self._creations[key] = creations
        self._deletions[key] = dict.fromkeys(pod_keys)

    def creation_observed(self, key: str, count: int = 1) -> None:
        """Counts creations that have appeared in the cache, or that failed and never will."""
        if key in self._creations:
            self._creations[key] -= count

    def deletion_observed(self, key: str, pod_key: str) -> None:
        """Counts a Pod that is now terminating or deleted, or whose deletion failed.

        Deletions are tracked by key, because a graceful deletion causes two events for the same Pod.
        """
        self._deletions.get(key, {}).pop(pod_key, None)

    def satisfied_expectations(self, key: str) -> bool:
        """Whether all expectations are fulfilled or have expired, so that the owner may create and delete Pods."""
        if key not in self._set_at:
            return True
        if self._creations.get(key, 0) <= 0 and not self._deletions.get(key):
            return True
        return self._now() - self._set_at[key] > EXPECTATIONS_TIMEOUT_SECONDS

    def pending(self, key: str) -> int:
        """Returns the number of creations and deletions that have not been observed yet."""
        return max(0, self._creations.get(key, 0)) + len(self._deletions.get(key, ()))

    def delete_expectations(self, key: str) -> None:
        """Drops the expectations of a deleted owner."""
        for table in (self._creations, self._deletions, self._set_at):
            table.pop(key, None)
