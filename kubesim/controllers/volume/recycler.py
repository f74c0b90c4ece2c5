"""The reclaim policy Recycle: a Pod deletes the files of a Released hostPath or NFS volume.

Left out: the retries after the Pod has failed, and a deadline that grows with the volume's size.
Upstream: recycleVolumeOperation in pkg/controller/volume/persistentvolume, and pkg/volume/util/recyclerclient.
"""

from __future__ import annotations

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object, Stored
from kubesim.controllers.controller import Controller
from kubesim.sim import Effect, Rule

NAMESPACE = "default"
POD_PREFIX = "recycler-for-"
DEADLINE_SECONDS = 60
IMAGE = "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6"
SCRIPT = 'test -e /scrub && find /scrub -mindepth 1 -delete && test -z "$(ls -A /scrub)" || exit 1'
NO_RECYCLER = "No recycler plugin found for the volume!"
FAILURES = (NO_RECYCLER, "Recycle failed")  # How the status message of a volume that was not recycled begins.


def recycler_pod(volume: Stored) -> Object | None:
    """Returns the Pod that empties a volume, or None if the volume's type cannot be recycled."""
    source = {name: value for name, value in volume.object["spec"].items() if name in ("hostPath", "nfs")}
    if not source:
        return None
    container = {
        "name": "pv-recycler",
        "image": IMAGE,
        "command": ["/bin/sh"],
        "args": ["-c", SCRIPT],
        "volumeMounts": [{"name": "vol", "mountPath": "/scrub"}],
    }
    spec = {
        "activeDeadlineSeconds": DEADLINE_SECONDS,
        "restartPolicy": "Never",
        "volumes": [{"name": "vol", **source}],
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
        with scope:
            await controller.client.create(PODS, desired)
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
    "Only hostPath and NFS volumes can be recycled. Unlike Kubernetes, kubesim does not retry.",
    remedy="Delete the PersistentVolume yourself, or remove `spec.claimRef` to reuse it with its data.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
