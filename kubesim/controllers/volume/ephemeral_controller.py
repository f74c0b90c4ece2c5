"""Creates the PVCs for generic ephemeral volumes (`volumes[].ephemeral`).

The PVC is named after the Pod and the volume. The Pod owns it, so the garbage collector deletes it with the Pod. An
existing PVC of that name that the Pod does not own is not used.
Upstream: pkg/controller/volume/ephemeral.
"""

from typing import Any

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import owner_reference
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.ownership import is_controlled_by
from kubesim.controllers.volume.protection_controllers import CLAIM_INDEX, pods_by_claim
from kubesim.sim import Effect, Rule, subject_name


class EphemeralVolumeController(Controller):
    """Reconciles the Pods that have ephemeral volumes."""

    name = "ephemeral-volume-controller"
    kind = "Pod"
    event_source = "ephemeral_volume"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._pods = pods_by_claim(self.informers)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._pods.add_handler(on_add=self._enqueue_pod)
        self._claims.add_handler(on_delete=self._claim_deleted)

    async def reconcile(self, key: str) -> None:
        """Creates the missing PVCs of a Pod."""
        pod = self._pods.get(key)
        if pod is None or pod.metadata.deletion_timestamp:
            return
        for volume in pod.view(Pod).spec.volumes:
            if volume.ephemeral is not None:
                await self._handle_volume(pod, volume.name, volume.ephemeral.get("volumeClaimTemplate") or {})

    async def _handle_volume(self, pod: Stored, volume: str, template: Object) -> None:
        name = f"{pod.name}-{volume}"
        existing = self._claims.get(f"{pod.namespace}/{name}")
        if existing is not None:
            if not is_controlled_by(existing, pod):
                self.decide(pod, NAME_TAKEN(claim=name, part=volume, waits_for=[subject_name(existing)]))
                message = f"PVC {pod.namespace}/{name} was not created for pod {pod.key} (pod is not owner)"
                self.recorder.event(pod, "Warning", "FailedBinding", f"ephemeral volume {volume}: {message}")
                raise RetryLaterError(message)
            return
        template_metadata: Object = template.get("metadata") or {}
        metadata: dict[str, Any] = {"name": name, "ownerReferences": [owner_reference(pod.object)]}
        metadata |= {
            field: template_metadata[field] for field in ("annotations", "labels") if template_metadata.get(field)
        }
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template["spec"]}
        try:
            with self.decide(pod, CREATE_CLAIM(claim=name, part=volume)):
                await self.client.create(PERSISTENT_VOLUME_CLAIMS, claim, pod.namespace)
        except (ApiError, TransportError) as error:
            message = f"ephemeral volume {volume}: create PVC {name}: {error}"
            self.recorder.event(pod, "Warning", "FailedBinding", message)
            raise

    def _enqueue_pod(self, pod: Stored) -> None:
        if any(volume.ephemeral is not None for volume in pod.view(Pod).spec.volumes):
            self.enqueue(pod)

    def _claim_deleted(self, claim: Stored) -> None:
        for pod in self._pods.by_index(CLAIM_INDEX, claim.key):
            self._enqueue_pod(pod)


CREATE_CLAIM = Rule(
    "ephemeral-volume.create",
    Effect.ACTS,
    brief="the ephemeral volume {part} needs PVC {claim}",
    text="The ephemeral volume controller requested PVC {claim} for the volume {part} of Pod {name}. The Pod owns "
    "that PVC, so both are deleted together.",
    controlled_by="spec.volumes[].ephemeral",
)
NAME_TAKEN = Rule(
    "ephemeral-volume.name-taken",
    Effect.WAITS,
    brief="PVC {claim} exists and does not belong to the Pod",
    text="Pod {name} cannot use its ephemeral volume {part}, because a PVC named {claim} already exists and the "
    "Pod does not own it.",
    remedy="Delete PVC {claim}, or rename the Pod or its volume.",
    controlled_by="spec.volumes[].ephemeral",
)
