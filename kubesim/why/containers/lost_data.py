"""Notes that a database or a message broker without a persistent volume has lost its data with an earlier Pod."""

from collections.abc import Iterable, Iterator
from heapq import nlargest
from itertools import islice

from kubesim.api.conditions import is_active
from kubesim.api.meta import controller_of, field
from kubesim.api.ownership import workload_of
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED
from kubesim.containers.known_images import stores_data
from kubesim.history.recording.moments import Write
from kubesim.sim import subject_name
from kubesim.why.facts.ownership import WORKLOADS, is_controlled_by, matching_pods
from kubesim.why.past.history import History
from kubesim.why.statement import Statement

PODS_MAX = 20  # How many current Pods, and how many earlier ones, are examined.
TEMPORARY_VOLUMES = ("emptyDir", "configMap", "secret", "projected", "downwardAPI", "image")


def lost_data(past: History, stored: Stored | None) -> Iterator[Statement]:
    """Yields at most one note about a Pod, or about the Pods of a workload."""
    for pod in _pods_of(past, stored) if stored else ():
        for name, has_empty_dir in _unprotected_containers(pod.object).items():
            if _is_running(pod, name) and any(_had_data(each, name) for each in _predecessors(past, pod)):
                place = "an emptyDir" if has_empty_dir else "its file system"
                yield Statement(
                    f"Pod {pod.name} started without the data of an earlier Pod: container {name} has no "
                    f"persistent volume, and {place} is deleted with the Pod."
                )
                return


def loses_data_if_moved(pod: Stored) -> bool:
    """Whether a replacement on another node would start without the data of a database or a message broker."""
    return bool(_unprotected_containers(pod.object, (*TEMPORARY_VOLUMES, "hostPath")))


def _pods_of(past: History, stored: Stored) -> Iterable[Stored]:
    if stored.object["kind"] == "Pod":
        return [stored]
    spec = field(stored.object, "spec.template.spec") if stored.object["kind"] in WORKLOADS else None
    if not spec or not any(map(_is_data_server, spec.get("containers") or ())):
        return []
    return islice((pod for pod in matching_pods(past, stored) if is_controlled_by(past, pod, stored)), PODS_MAX)


def _is_data_server(container: Object) -> bool:
    """With a custom command and no port, the image of a database is usually its client."""
    if "image" not in container or not stores_data(container):
        return False
    words = container.get("command") or container.get("args")
    has_default_program = not words or words[0].startswith("-")
    return has_default_program or "ports" in container


def _unprotected_containers(pod: Object, lost_volumes: tuple[str, ...] = TEMPORARY_VOLUMES) -> dict[str, bool]:
    """The containers that store data and can write only to `lost_volumes`, and whether each has an emptyDir."""
    volumes = {each["name"]: each for each in pod["spec"].get("volumes") or ()}
    found = {}
    for container in filter(_is_data_server, pod["spec"]["containers"]):
        mounts = [each for each in container.get("volumeMounts") or () if not each.get("readOnly")]
        sources = {source for each in mounts for source in volumes.get(each["name"], ()) if source != "name"}
        if sources.issubset(lost_volumes):
            found[container["name"]] = "emptyDir" in sources
    return found


def _is_running(pod: Stored, container: str) -> bool:
    statuses = field(pod.object, "status.containerStatuses") or ()
    return any(each["name"] == container and "running" in (each.get("state") or ()) for each in statuses)


def _had_data(pod: Stored, container: str) -> bool:
    return _is_running(pod, container) and container in _unprotected_containers(pod.object)


def _predecessors(past: History, pod: Stored) -> Iterator[Stored]:
    """Yields the last active state of the Pods that a Pod may have replaced."""
    created = list(past.life(subject_name(pod)))[-1].change.revision
    owner = controller_of(pod.object)
    if owner is None or owner["kind"] == "StatefulSet":
        earlier = [each for each in past.revisions(subject_name(pod)) if each < created]
        if earlier and (end := _end_of(past.life(subject_name(pod), earlier[-1]))):
            yield end[0]
        return
    workload = workload_of(pod, past.last_state)
    names = [f"Pod {key}" for key in past.keys("Pod", f"{workload.key}-")]
    older = [name for name in names if past.revisions(name)[0] < created]
    for name in nlargest(PODS_MAX, older, key=lambda each: past.revisions(each)[0]):
        if (end := _end_of(past.life(name))) is None:
            continue
        last, revision = end
        is_rollout = controller_of(last.object) != owner  # It creates the new Pod first.
        if (revision < created or is_rollout) and workload_of(last, past.last_state).uid == workload.uid:
            yield last


def _end_of(life: Iterable[Write]) -> tuple[Stored, int] | None:
    """The last active state of a Pod, and the revision that ended it; None if the Pod is still active."""
    ended = 0
    for change in (each.change for each in life):
        if change.verb != DELETED and is_active(change.object):
            return (change.new, ended) if ended else None
        ended = change.revision
    return None
