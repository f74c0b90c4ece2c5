"""Tracks the containers whose result is unknown, and the objects whose status they determine.

A result is unknown if the runtime has recorded a doubt about that container.
"""

from collections.abc import Iterator, Mapping

import msgspec

from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED
from kubesim.history.recording import Change
from kubesim.history.where import World
from kubesim.sim.doubts import Doubt, Doubts

STUDENTS_REMEDY = "use a program that kubesim can run, such as a shell command, or let a teacher check this goal"
KEEP_RESULTS = ("Job", "CronJob")  # Their status still counts a Pod that has been deleted.
OWNERS_MAX = 4  # Owner references can form a cycle.


class UnknownResult(msgspec.Struct, frozen=True):
    """A container whose program has not been run. It is stored, so a new field needs a default."""

    container: str
    reason: str
    remedy: str
    is_init: bool = False  # It has to end before the Pod starts.
    writes_files: bool = False  # It mounts a volume that it can write to.
    may_succeed_more: bool = False  # The real program could make a Pod succeed that fails here.

    @property
    def doubt(self) -> Doubt:
        """Its reason and remedy."""
        return Doubt(self.reason, self.remedy)


Unknown = Mapping[str, tuple[UnknownResult, ...]]  # By the UID of a Pod, or of one of its owners.


class UnknownResults:
    """The unknown results in one cluster. `saved` is what `save` returned before a restart.

    Only the exercise's author is advised to add a behavior, because that would not check a student's program.
    """

    def __init__(self, doubts: Doubts, saved: Unknown, *, is_author: bool = False) -> None:
        self._doubts = doubts
        self._is_author = is_author
        self._kept = dict(saved)  # For Pods and KEEP_RESULTS.

    def save(self) -> Unknown:
        """What a restart would lose."""
        return dict(self._kept)

    def by_object(self, world: World) -> Unknown:
        """The unknown results of each Pod and each owner."""
        found = dict(self._kept)
        for pod in world.get("Pod", {}).values() if found else ():
            for owner in owners_of(pod, world) if pod.uid in self._kept else ():
                if owner.object["kind"] not in KEEP_RESULTS:
                    found[owner.uid] = joined(found.get(owner.uid, ()), self._kept[pod.uid])
        return found

    def refresh(self, world: World) -> None:
        """Looks at all Pods, because a doubt can arise without a change of its Pod."""
        for pod in world.get("Pod", {}).values():
            self._see_pod(pod, world)

    def see(self, change: Change, world: World) -> None:
        """Takes a change into account. Call it before the goals are evaluated."""
        if change.kind == "Pod":
            self._see_pod(change.new, world)
        if change.verb == DELETED:
            self._kept.pop(change.new.uid, None)
        elif change.kind == "Job" and change.new.uid not in self._kept and has_just_succeeded(change):
            for cron_job in owners_of(change.new, world):
                self._kept.pop(cron_job.uid, None)

    def _see_pod(self, pod: Stored, world: World) -> None:
        found = tuple(self._results_in(pod))
        if not found or {each.container for each in found} <= {each.container for each in self._kept.get(pod.uid, ())}:
            return
        for each in (pod, *(owner for owner in owners_of(pod, world) if owner.object["kind"] in KEEP_RESULTS)):
            self._kept[each.uid] = joined(self._kept.get(each.uid, ()), found)

    def _results_in(self, pod: Stored) -> Iterator[UnknownResult]:
        for doubt in self._doubts.of_pod(pod.uid):
            if doubt.container:
                remedy = doubt.remedy if self._is_author else STUDENTS_REMEDY
                yield unknown_result(pod.object, doubt.container, doubt.reason, remedy)


def joined(earlier: tuple[UnknownResult, ...], later: tuple[UnknownResult, ...]) -> tuple[UnknownResult, ...]:
    """The latest result for each name of a container."""
    return tuple({each.container: each for each in (*earlier, *later)}.values())


def owners_of(stored: Stored, world: World) -> Iterator[Stored]:
    """Its controller, the controller of that, and so on."""
    for _ in range(OWNERS_MAX):
        reference = controller_of(stored.object)
        owner = reference and world.get(reference["kind"], {}).get(f"{stored.namespace}/{reference['name']}")
        if not reference or not owner or owner.uid != reference["uid"]:
            return
        yield owner
        stored = owner


def has_just_succeeded(change: Change) -> bool:
    """Whether a change is the first success of a Job."""
    had_succeeded = change.old is None or field(change.old.object, "status.succeeded")
    return bool(field(change.object, "status.succeeded")) and not had_succeeded


def unknown_result(pod: Object, name: str, reason: str, remedy: str) -> UnknownResult:
    """Describes what the program of a container can affect in its Pod."""
    spec = pod["spec"]
    init_containers = spec.get("initContainers") or []
    containers = [*init_containers, *spec["containers"]]
    own: Object = next((each for each in containers if each["name"] == name), {})
    is_sidecar = own.get("restartPolicy") == "Always"
    written = {mount["name"] for mount in own.get("volumeMounts") or () if not mount.get("readOnly")}
    read_only = ("configMap", "secret", "projected", "downwardAPI")
    written -= {volume["name"] for volume in spec.get("volumes") or () if any(kind in volume for kind in read_only)}
    mounted = {mount["name"] for each in containers if each is not own for mount in each.get("volumeMounts") or ()}
    return UnknownResult(
        name,
        reason,
        remedy,
        is_init=own in init_containers and not is_sidecar,
        writes_files=bool(written),
        may_succeed_more=is_sidecar or not written.isdisjoint(mounted),
    )
