"""Explains missing data: files that were written outside a volume, or to a hostPath on another node."""

from collections.abc import Iterator, Sequence
from itertools import islice

from kubesim.api.meta import controller_of, field
from kubesim.api.pod_references import claim_name, claim_names
from kubesim.api.stored import Object, Stored
from kubesim.defaults import SHARED_STORAGE
from kubesim.phrases import join_names
from kubesim.sim import DecisionRecord
from kubesim.why.containers.crashes import printable
from kubesim.why.decisions.recent import RECENT_NS
from kubesim.why.past.history import History, shared
from kubesim.why.references.reference import POD_SPECS, pod_fields
from kubesim.why.statement import Statement, age

PODS_MAX = 200  # How many Pods of the namespace are searched for an earlier user of the volume.
SYSTEM_PATHS = ("/dev/", "/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo")


def lost_files(past: History, stored: Stored) -> list[Statement]:
    """Reports the files that a Pod, or a Pod of a workload or of a PVC, has recently lost with a container."""
    kind = stored.object["kind"]
    if kind not in ("Pod", "Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "PersistentVolumeClaim"):
        return []
    for record in _losses(past, stored.namespace):
        pod = past.as_of(record.after).last_state("Pod", record.subject.partition(" ")[2])  # Not its successor.
        if pod is None or past.now_ns - record.time_ns > RECENT_NS or not _belongs_to(pod, stored):
            continue
        name, paths = next(iter(record.values["lost"].items()))
        claims = claim_names(pod.object)
        mounts = [
            f"PVC {claims[mount['name']]} was mounted at {mount['mountPath']}"
            for container in pod.object["spec"]["containers"]
            for mount in container.get("volumeMounts") or ()
            if container["name"] == name and mount["name"] in claims
        ]
        if mounts:
            files = join_names([printable(each) for each in paths])
            text = f"Container {name} of Pod {pod.name} wrote {files} outside its volumes: {join_names(mounts)}."
            when = age(record.time_ns, past.now_ns)
            return [
                Statement(text, "To keep such files, mount the volume at the directory that the program writes to."),
                Statement(f"Such files last only as long as their container, which ended {when}."),
            ]
    return []


@shared
def _losses(past: History, namespace: str) -> Sequence[DecisionRecord]:
    """The decisions that name the lost files of a namespace's Pods, newest first."""
    keys = islice(past.keys("Pod", f"{namespace}/"), PODS_MAX)
    records = [each for key in keys for each in past.decisions(f"Pod {key}") if "lost" in each.values]
    return sorted(records, key=lambda each: -each.number)


def unmounted_claims(stored: Stored) -> Iterator[Statement]:
    """Reports a PVC of a Pod or of a workload's Pods that no container uses."""
    if stored.object["kind"] not in POD_SPECS:
        return
    volumes = [each.value for each in pod_fields(stored, "volumes[]")]
    names = [each["name"] for each in volumes if "persistentVolumeClaim" in each]
    names += [field(each, "metadata.name") for each in field(stored.object, "spec.volumeClaimTemplates") or ()]
    used = [each.value for each in pod_fields(stored, "initContainers|containers[].volumeMounts|volumeDevices[].name")]
    for name in (each for each in names if each not in used):
        yield Statement(
            f"The volume {name} has a PVC, but no container lists it in volumeMounts, so nothing is written to it.",
            "Mount the volume at the directory that the program writes to.",
        )


def _belongs_to(pod: Stored, stored: Stored) -> bool:
    """Whether a Pod is the object, its predecessor, one of its Pods or a user of it."""
    owner = controller_of(pod.object) or {}
    kind = stored.object["kind"]
    if kind == "Pod":
        is_successor = owner.get("kind") == "ReplicaSet" and owner == controller_of(stored.object)
        return pod.name == stored.name or (is_successor and claim_names(pod.object) == claim_names(stored.object))
    if kind == "PersistentVolumeClaim":
        return stored.name in claim_names(pod.object).values()
    if kind == "Deployment":
        return owner.get("kind") == "ReplicaSet" and owner["name"].rpartition("-")[0] == stored.name
    return owner.get("uid") == stored.uid


def moved_host_paths(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports each writable hostPath of a Pod that an earlier Pod used on another node."""
    node = field(pod.object, "spec.nodeName")
    if not node or (controller_of(pod.object) or {}).get("kind") == "DaemonSet":
        return
    for volume in _writable_volumes(pod.object):
        path = _host_path(past, pod, volume)
        users = _users(past, pod, volume) if path else ()
        earlier = next((each for each in users if field(each.object, "spec.nodeName") not in (None, node)), None)
        if earlier is None:
            continue
        other = earlier.object["spec"]["nodeName"]
        user = f"an earlier Pod {pod.name}" if earlier.name == pod.name else f"Pod {earlier.name}"
        moved = f"Pod {pod.name} mounts the hostPath {path} on {node}, and {user} mounted it on {other}."
        if _is_shared(past, path):
            yield Statement(
                f"{moved} Both see the same data only because the addon {SHARED_STORAGE} mounts one file system there "
                "on all nodes. Any other hostPath is local to its node."
            )
        else:
            yield Statement(
                f"{moved} A hostPath is a separate directory on each node, so the data written on {other} stays there "
                "and is missing here.",
                "Use a PersistentVolume that all nodes can reach, or a `local` one, whose nodeAffinity keeps the Pod "
                "on the node with the data. `kubesim addons enable network-disk` provides the first kind.",
            )


def _writable_volumes(pod: Object) -> list[Object]:
    mounts = [mount for container in pod["spec"]["containers"] for mount in container.get("volumeMounts") or ()]
    writable = {mount["name"] for mount in mounts if not mount.get("readOnly")}
    return [volume for volume in pod["spec"].get("volumes") or () if volume["name"] in writable]


def _host_path(past: History, pod: Stored, volume: Object) -> str:
    """The host path of a volume or of its PersistentVolume; "" if it has none, or is a socket or a system file."""
    source = volume
    if name := claim_name(pod.object, volume):
        claim = past.get("PersistentVolumeClaim", f"{pod.namespace}/{name}")
        bound = past.get("PersistentVolume", field(claim.object, "spec.volumeName") or "") if claim else None
        source = bound.object["spec"] if bound else {}
    path = str(field(source, "hostPath.path") or "")
    return "" if path.endswith(".sock") or path.startswith(SYSTEM_PATHS) else path


def _is_shared(past: History, path: str) -> bool:
    settings = past.get("ConfigMap", f"kube-system/{SHARED_STORAGE}")
    return settings is not None and f"{path}/".startswith(f"{field(settings.object, 'data.path')}/")


def _users(past: History, pod: Stored, volume: Object) -> Iterator[Stored]:
    """Yields the last state of other Pods that had the same volume, beginning with an earlier Pod of the same name."""
    source = _source(past, pod, volume)
    for other in filter(None, _other_pods(past, pod)):
        if source and any(_source(past, other, each) == source for each in field(other.object, "spec.volumes") or ()):
            yield other


def _other_pods(past: History, pod: Stored) -> Iterator[Stored | None]:
    name = f"Pod {pod.key}"
    writes = filter(None, map(past.written, reversed(past.revisions(name))))
    yield next((each.change.new for each in writes if each.change.new.uid != pod.uid), None)
    for key in islice(past.keys("Pod", f"{pod.namespace}/"), PODS_MAX):
        yield past.last_state("Pod", key) if key != pod.key else None


def _source(past: History, pod: Stored, volume: Object) -> str:
    """The hostPath of a volume, or the UID of its PVC: a later PVC with the same name has other data."""
    key = f"{pod.namespace}/{claim_name(pod.object, volume)}"
    claim = past.get("PersistentVolumeClaim", key, pod.revision)
    return claim.uid if claim else str(field(volume, "hostPath.path") or "")
