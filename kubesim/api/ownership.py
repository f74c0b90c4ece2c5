"""Follows the controller references of an object: from a Pod to its ReplicaSet, and on to the Deployment.

The caller passes the function that finds an owner. It selects the source, such as a cluster or its history, and the
kinds that are followed: a caller that wants the Job of a CronJob's Pod does not find CronJobs.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import NamedTuple

from kubesim.api.meta import controller_of
from kubesim.api.stored import Object, Stored

Find = Callable[[str, str], Stored | None]  # Takes a kind and NAMESPACE/NAME.

CONTROLLERS_MAX = 4  # References can form a cycle.
WORKLOAD_DEPTH = 2  # A ReplicaSet or a Job, and then a Deployment or a CronJob.


class Controller(NamedTuple):
    """A controller reference, and the object that was found under its kind and name."""

    kind: str
    name: str
    uid: str
    found: Stored | None

    @property
    def stored(self) -> Stored | None:
        """The controller itself. An object with its name but another UID was created after its deletion."""
        return self.found if self.found is not None and self.found.uid == self.uid else None


def workload_of(stored: Stored, find: Find) -> Stored:
    """The controller of an object's controller, such as a Deployment; else its controller, or the object itself.

    Only controllers that still exist count.
    """
    for controller in islice(controllers_of(stored.object, find), WORKLOAD_DEPTH):
        if controller.stored is None:
            break
        stored = controller.stored
    return stored


def controllers_of(obj: Object, find: Find) -> Iterator[Controller]:
    """Yields an object's controller, then that one's controller, and so on. One that is not found is the last.

    The references are followed by name, so the old Pods of a recreated Deployment lead to the new one.
    """
    namespace = obj["metadata"].get("namespace", "")
    for _ in range(CONTROLLERS_MAX):
        reference = controller_of(obj)
        if reference is None:
            return
        found = find(reference["kind"], f"{namespace}/{reference['name']}")
        yield Controller(reference["kind"], reference["name"], reference.get("uid", ""), found)
        if found is None:
            return
        obj = found.object
