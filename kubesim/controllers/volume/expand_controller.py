"""The expand controller: hands a PVC that requests more than its capacity over to the CSI driver's resizer.

It records an Event for each larger request. For a CSI volume, it also writes the driver's name into an annotation of
the PVC, which in a real cluster the resizer does itself. Other volumes are not expanded.

Left out: in-tree volume plugins.
Upstream: pkg/controller/volume/expand.
"""

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim
from kubesim.api.volume_match import size, wanted_size
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

RESIZER = "volume.kubernetes.io/storage-resizer"
EXTERNAL_EXPANDING_MESSAGE = "waiting for an external controller to expand this PVC"


class ExpandController(Controller):
    """Reconciles PVCs that need to be expanded."""

    name = "persistentvolume-expander-controller"
    kind = "PersistentVolumeClaim"
    service_account = "expand-controller"
    event_source = "volume_expand"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._claims.add_handler(on_add=self._claim_changed, on_update=self._claim_updated)

    async def reconcile(self, key: str) -> None:
        """Annotates a PVC with the name of its resizer."""
        claim = self._claims.get(key)
        if claim is None or not is_growing(claim):
            return
        volume = self._volumes.get(claim.view(PersistentVolumeClaim).spec.volume_name)
        source = volume.view(PersistentVolume).spec.csi if volume else None
        self.recorder.event(claim, "Normal", "ExternalExpanding", EXTERNAL_EXPANDING_MESSAGE)
        if source is None:
            self.decide(claim, NOT_CSI())
            return
        patch = {"metadata": {"annotations": {RESIZER: source.driver}}}
        with self.decide(claim, WAIT_FOR_RESIZER(driver=source.driver)):
            await self.client.patch(PERSISTENT_VOLUME_CLAIMS, claim.name, patch, claim.namespace, subresource="status")

    def _claim_changed(self, claim: Stored) -> None:
        if is_growing(claim):
            self.enqueue(claim)
        else:
            self.resolve(claim, LARGE_ENOUGH())

    def _claim_updated(self, old: Stored, claim: Stored) -> None:
        if not (is_growing(old) and is_growing(claim)) or wanted_size(claim.object) > wanted_size(old.object):
            self._claim_changed(claim)


def is_growing(claim: Stored) -> bool:
    """Whether a bound PVC requests more than its capacity."""
    status = claim.view(PersistentVolumeClaim).status
    return status.phase == "Bound" and wanted_size(claim.object) > size(status.capacity)


WAIT_FOR_RESIZER = Rule(
    "volume-expansion.external-resizer",
    Effect.WAITS,
    brief="waiting for the CSI driver {driver} to expand the volume",
    text="PVC {name} requests more than its capacity, and waits for the CSI driver {driver} to expand the volume.",
    remedy="Check that the driver is running. If the PVC has the condition FileSystemResizePending, a Pod has to "
    "mount the volume to finish the expansion.",
    controlled_by="spec.resources.requests.storage",
)
NOT_CSI = Rule(
    "volume-expansion.not-csi",
    Effect.REFUSES,
    brief="only a CSI volume can be expanded",
    text="PVC {name} requests more than its capacity, but it is not expanded, because its PersistentVolume has no "
    "CSI driver.",
    remedy="Create a larger PVC and copy the data, or use a StorageClass with a CSI driver.",
    controlled_by="spec.resources.requests.storage",
)
LARGE_ENOUGH = Rule(
    "volume-expansion.done",
    Effect.SETTLED,
    brief="nothing left to expand",
    text="PVC {name} no longer waits for an expansion.",
    controlled_by="spec.resources.requests.storage",
)
