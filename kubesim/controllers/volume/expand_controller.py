"""Hands claims that request more than their volume's capacity to the CSI driver's resizer.

It writes the driver's name into an annotation of the claim, and records an event. Other kinds of volumes are not
expanded.
Upstream: pkg/controller/volume/expand. Left out: plugins inside the controller manager.
"""

from __future__ import annotations

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim
from kubesim.api.volume_match import size, wanted_size
from kubesim.controllers.controller import Controller, ControllerContext

RESIZER = "volume.kubernetes.io/storage-resizer"
WAITS = "waiting for an external controller to expand this PVC"


class ExpandController(Controller):
    """The queue holds keys of claims."""

    name = "persistentvolume-expander-controller"
    service_account = "expand-controller"
    event_source = "volume_expand"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._claims.add_handler(on_add=self._seen, on_update=lambda _, new: self._seen(new))

    async def reconcile(self, key: str) -> None:
        """Writes the annotation for the resizer."""
        claim = self._claims.get(key)
        if claim is None or not is_growing(claim):
            return
        volume = self._volumes.get(claim.view(PersistentVolumeClaim).spec.volume_name)
        source = volume.view(PersistentVolume).spec.csi if volume else None
        if source is None:
            return
        self.recorder.event(claim, "Normal", "ExternalExpanding", WAITS)
        patch = {"metadata": {"annotations": {RESIZER: source.driver}}}
        await self.client.patch(PERSISTENT_VOLUME_CLAIMS, claim.name, patch, claim.namespace, subresource="status")

    def _seen(self, claim: Stored) -> None:
        if is_growing(claim) and RESIZER not in claim.metadata.annotations:
            self.enqueue(claim)


def is_growing(claim: Stored) -> bool:
    """Whether a bound claim requests more than its capacity."""
    status = claim.view(PersistentVolumeClaim).status
    return status.phase == "Bound" and wanted_size(claim.object) > size(status.capacity)
