"""The reclaim policy Recycle: a Pod deletes the files of a Released hostPath or NFS volume.

Left out: copying the Pod's Events to the volume. A deleted Pod is replaced without marking the volume as Failed.
Upstream: recycleVolumeOperation in pkg/controller/volume/persistentvolume, and pkg/volume/util/recyclerclient.
"""

from contextlib import suppress

from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import PersistentVolume, Pod
from kubesim.api.volume_match import size
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers.controller import Controller
from kubesim.controllers.pods import is_pod_terminal
from kubesim.sim import Effect, Rule

NAMESPACE = "default"
POD_PREFIX = "recycler-for-"
DEADLINE_MIN_SECONDS = {"hostPath": 60, "nfs": 300}  # By the type of the volume.
DEADLINE_SECONDS_PER_GIB = 30
IMAGE = "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6"
SCRIPT = 'test -e /scrub && find /scrub -mindepth 1 -delete && test -z "$(ls -A /scrub)" || exit 1'
NO_RECYCLER = "No recycler plugin found for the volume!"


def recycler_pod(volume: Stored) -> Object | None:
    """Returns the Pod that empties a volume, or None if the volume's type cannot be recycled."""
    volume_spec = volume.object["spec"]
    volume_type = next((name for name in DEADLINE_MIN_SECONDS if name in volume_spec), None)
    if volume_type is None:
        return None
    source = {name: value for name, value in volume_spec[volume_type].items() if name in ("server", "path")}
    gibibytes = size(volume_spec["capacity"]) // size({"storage": "1Gi"})
    container = {
        "name": "pv-recycler",
        "image": IMAGE,
        "command": ["/bin/sh"],
        "args": ["-c", SCRIPT],
        "volumeMounts": [{"name": "vol", "mountPath": "/scrub"}],
    }
    spec = {
        "activeDeadlineSeconds": max(DEADLINE_MIN_SECONDS[volume_type], gibibytes * DEADLINE_SECONDS_PER_GIB),
        "restartPolicy": "Never",
        "volumes": [{"name": "vol", volume_type: source}],
        "containers": [container],
    }
    return {"metadata": {"name": POD_PREFIX + volume.name, "namespace": NAMESPACE}, "spec": spec}


async def recycle(controller: Controller, volume: Stored) -> str | None:
    """Runs the recycler Pod. Returns None while it runs, "" once the volume is empty, or else the error message."""
    desired = recycler_pod(volume)
    if desired is None:
        return NO_RECYCLER
    name = desired["metadata"]["name"]
    scope = controller.decide(volume, RECYCLING(pod=name, waits_for=(f"Pod {NAMESPACE}/{name}",)))
    try:
        pod = await controller.client.get(PODS, name, NAMESPACE)
    except NotFoundError:
        try:
            with scope:
                await controller.client.create(PODS, desired)
        except ApiError as error:
            return f"Recycle failed: unexpected error creating recycler pod:  {error}"
        return None
    phase = field(pod.object, "status.phase")
    if phase not in ("Succeeded", "Failed"):
        return None
    with scope:
        await controller.client.delete(PODS, name, NAMESPACE)
    if phase == "Succeeded":
        return ""
    message = field(pod.object, "status.message") or "pod failed, pod.Status.Message unknown"
    return f"Recycle failed: failed to recycle volume: {message}"


def needs_recycling(volume: Stored | None) -> bool:
    """Whether a volume is waiting for the result of a recycler Pod."""
    if volume is None or volume.metadata.deletion_timestamp:
        return False
    view = volume.view(PersistentVolume)
    return view.spec.persistent_volume_reclaim_policy == "Recycle" and view.status.phase in ("Released", "Failed")


async def delete_finished_pod(client: Client, pods: Informer, volume_name: str) -> None:
    """Deletes a leftover recycler Pod, which the next recycling would mistake for its own."""
    pod = pods.get(f"{NAMESPACE}/{POD_PREFIX}{volume_name}")
    if pod is not None and is_pod_terminal(pod.view(Pod)):
        with suppress(NotFoundError):
            await client.delete(PODS, pod.name, NAMESPACE, uid=pod.uid)


IN_USE = Rule(
    "pv.recycler.in-use",
    Effect.WAITS,
    brief="not recycled, because it is still used by {waits_for}",
    text="PersistentVolume {name} is not recycled yet, because its deleted PVC is still used by {waits_for}.",
    remedy="Delete {waits_for}.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RECYCLING = Rule(
    "pv.recycling",
    Effect.WAITS,
    brief="Pod {pod} deletes the files to recycle the PV",
    text="PersistentVolume {name} is Released and its reclaim policy is Recycle, so Pod {pod} deletes its files. "
    "After that, the volume becomes Available.",
    remedy="Wait until Pod {pod} has completed.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RECYCLED = Rule(
    "pv.recycler.finished",
    Effect.ACTS,
    brief="its files were deleted, so the PV is Available again",
    text="The PersistentVolume controller made PersistentVolume {name} Available again, because its PVC {claim} had "
    "been deleted, its reclaim policy was Recycle, and a recycler Pod had deleted its files.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RECYCLE_FAILED = Rule(
    "pv.recycle-failed",
    Effect.REFUSES,
    brief="Failed, because the volume cannot be recycled",
    text='PersistentVolume {name} is Failed, because its reclaim policy is Recycle and recycling failed: "{problem}" '
    "Only hostPath and NFS volumes can be recycled, and the controller retries those every 15 s.",
    remedy="Delete the PersistentVolume yourself, or remove `spec.claimRef` to reuse it with its data.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
