"""Draws PersistentVolumeClaims above their disks, the nodes to which those are attached, and a StatefulSet's names."""

import re
from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.dependencies.diagram import SOURCES, Diagram
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import CLAIM, Reference
from kubesim.presentation.figures.dependencies.views import VOLUMES, Entry, Identity, Item, LinkState, Presence
from kubesim.presentation.picture.entries import is_of_system, short

VOLUME = "PersistentVolume"
COLUMNS_MAX = 4
IDENTITIES_MAX = 3
GENERATED_NAME = re.compile(r"(pvc-\w{4})[\w-]{32}")


def draw_volumes(diagram: Diagram) -> None:
    """Adds the PVCs of the diagram's Pods, and other PVCs and unbound volumes if there is room."""
    objects = diagram.objects
    uses = [(pod, each) for pod in diagram.pods for each in pod.needs(VOLUMES)]
    claims = objects.all(CLAIM)
    by_uid = {each["metadata"].get("uid"): key for key, each in claims.items()}
    columns = {key: by_uid.get(field(each, "spec.claimRef.uid"), key) for key, each in objects.all(VOLUME).items()}
    named = [columns.get(key, key) for key in diagram.named if key in claims or key in columns]
    used = [each.target for _, each in uses]
    keys = list(dict.fromkeys([*claims, *used, *columns.values()]))
    chosen = list(dict.fromkeys([*named, *used, *keys]))[:COLUMNS_MAX]
    diagram.count_hidden(len(keys) - COLUMNS_MAX, "volume")
    for key in filter(chosen.__contains__, keys):
        if kind_of(key) == CLAIM:
            _add_claim(diagram, key)
        else:
            _add_unclaimed(diagram, objects.get(key) or {}, "present")
    for volume in list(objects.deleted_volumes)[: COLUMNS_MAX - len(chosen)]:
        if field(volume, "spec.claimRef.uid") not in by_uid:
            _add_unclaimed(diagram, volume, "deleted")
    for pod, use in uses:
        if use.target in chosen:
            _add_use(diagram, pod, use)


def volume_of(cluster: ClusterState, claim: str) -> str:
    """Returns the key of a PVC's PersistentVolume; "" if it has none."""
    name = field(cluster.get(claim) or {}, "spec.volumeName")
    return f"{VOLUME} {name}" if name else ""


def identities_of(diagram: Diagram, key: str) -> Iterator[Identity]:
    """Yields the first names of a StatefulSet, each with the Pod that has it."""
    cluster = diagram.cluster
    spec = (cluster.get(key) or {}).get("spec") or {}
    first = field(spec, "ordinals.start") or 0
    decision = cluster.decision(key, "statefulset")
    awaited = decision.values.get("pod") if decision and decision.rule.id == "statefulset.ordered-ready" else ""
    is_concealed = diagram.focus.is_asking and diagram.focus.mark != "names"
    for ordinal in range(first, first + min(spec.get("replicas", 0), IDENTITIES_MAX)):
        pod = f"Pod {key.partition(' ')[2]}-{ordinal}"
        if cluster.get(pod) is None:
            yield Identity(short(pod), None, f"waits for {awaited}" if awaited else "free")
        else:
            is_blocked = cluster.pod_state(pod) == "terminating" and not is_concealed
            yield Identity(short(pod), cluster.pod_view(pod), "name in use" if is_blocked else "")


def _add_claim(diagram: Diagram, key: str) -> None:
    claim = diagram.objects.get(key) or {}
    column = field(claim, "metadata.uid") or key
    note = ", ".join(field(claim, "spec.accessModes") or ())
    if field(claim, "metadata.deletionTimestamp"):
        note = "Terminating"
    name = diagram.name_of(key)
    diagram.add(Item(key, "claim", SOURCES, name, "PVC", diagram.objects.presence(key), note, column=column))
    if volume := volume_of(diagram.cluster, key):
        presence = diagram.objects.presence(volume)
        _add_disk(diagram, volume, diagram.objects.get(volume) or {}, column, presence)
        _add_plugs(diagram, volume, key)
    elif claim:
        volume = f"volume of {key}"
        diagram.add(Item(volume, "disk", SOURCES, "none yet", "PV", "missing", column=column))
    phase = field(claim, "status.phase") or "Pending"
    states: dict[str, LinkState] = {"Bound": "works", "Pending": "waiting"}
    if claim:
        diagram.link(key, volume, states.get(phase, "broken"), "" if phase == "Bound" else phase)


def _add_unclaimed(diagram: Diagram, volume: Object, presence: Presence) -> None:
    key = f"{VOLUME} {volume['metadata']['name']}"
    uid = field(volume, "spec.claimRef.uid")
    _add_disk(diagram, key, volume, uid or key, presence)
    phase = field(volume, "status.phase")
    claim = f"{CLAIM} {field(volume, 'spec.claimRef.namespace')}/{field(volume, 'spec.claimRef.name')}"
    is_gone = not is_of_system(claim) and diagram.objects.presence(claim) == "missing"
    if uid and (is_gone or phase in ("Released", "Failed") or presence == "deleted"):
        diagram.add(Item(uid, "claim", SOURCES, volume["spec"]["claimRef"].get("name", ""), "PVC", "deleted"))
        if presence == "present":
            diagram.link(uid, key, "broken", "" if phase == "Bound" else phase or "")
    _add_plugs(diagram, key, key)


def _add_disk(diagram: Diagram, key: str, volume: Object, column: str, presence: Presence) -> None:
    name = GENERATED_NAME.sub(r"\1…", short(key))
    policy = field(volume, "spec.persistentVolumeReclaimPolicy")
    is_notable = diagram.focus.is_live or any(kind_of(each) == VOLUME for each in diagram.named)
    if diagram.focus.is_asking and field(volume, "status.phase") == "Bound":
        is_notable = False
    note = f"policy: {policy}" if policy and is_notable else field(volume, "spec.capacity.storage") or ""
    files = [Entry(each) for each in diagram.objects.files.get(key, ())]
    diagram.add(Item(key, "disk", SOURCES, name, "PV", presence, note, files, column))


def _add_plugs(diagram: Diagram, volume: str, end: str) -> None:
    source = field(diagram.objects.get(volume) or {}, "spec.csi") or {}
    unique = f"kubernetes.io/csi/{source.get('driver')}^{source.get('volumeHandle')}"
    for node in diagram.nodes:
        attached = field(diagram.cluster.get(node) or {}, "status.volumesAttached") or ()
        if any(each["name"] == unique for each in attached):
            diagram.add(Item(f"{node} {end}", "plug", f"in {node}", "attached", column=volume))
            diagram.link(f"{node} {end}", end, "works")


def _add_use(diagram: Diagram, pod: PodHistory, use: Reference) -> None:
    node = node_of(pod.object)
    plug = f"{node} {use.target}"
    attach = pod.waits.get(("attach-detach", short(volume_of(diagram.cluster, use.target))))
    mount = pod.waits.get(("kubelet.volume", use.volume))
    reads = pod.reads.get(("volume", use.volume))
    phase = field(pod.object, "status.phase")
    is_mounted = phase == "Running" or (phase == "Pending" and reads is not None and reads.result == "done")
    end = plug if plug in diagram.items else use.target
    if diagram.objects.presence(use.target) == "missing":
        diagram.link(pod.key, end, "broken", "not found")
    elif attach and "attached_to" in attach.values:
        diagram.link(pod.key, end, "broken", f"attached to {attach.values['attached_to']}")
    elif attach and "error" in attach.values:
        diagram.link(pod.key, end, "broken", "attach failed")
    elif mount and "error" in mount.values:
        diagram.link(pod.key, end, "broken", "mount failed")
    elif mount and end != plug:
        diagram.link(pod.key, end, "waiting", "not attached yet")
    elif is_mounted and diagram.is_off(node):
        diagram.link(pod.key, end, "waiting", "still writing?")
    else:
        diagram.link(pod.key, end, "works" if is_mounted else "idle")
