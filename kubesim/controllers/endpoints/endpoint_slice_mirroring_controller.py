"""Mirrors the Endpoints that users create for Services without a selector into EndpointSlices, which kube-proxy reads.

Endpoints with the label `endpointslice.kubernetes.io/skip-mirror: "true"` are not mirrored, nor are those that older
clients use for leader election. `mirroring_plan.py` calculates the slices.

Unlike upstream, it also syncs after its own writes and after any update of the Service, which repeats warning Events.
Upstream: pkg/controller/endpointslicemirroring.
"""

from collections.abc import Sequence

from kubesim.api.errors import ApiError, NotFoundError, is_namespace_terminating
from kubesim.api.resources import ENDPOINT_SLICES, ENDPOINTS, SERVICES
from kubesim.api.stored import Stored
from kubesim.api.views import Service
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.endpoints import rules
from kubesim.controllers.endpoints.endpoint_slice_plan import ExistingSlice, SlicePlan, service_of_managed_slice
from kubesim.controllers.endpoints.mirroring_plan import (
    ADDRESSES_MAX,
    MANAGER,
    desired_endpoints,
    plan_mirror,
    should_mirror,
)

MIRROR_INDEX = "endpointslicemirroring/service"


class EndpointSliceMirroringController(Controller):
    """Reconciles mirrored slices. The queue holds Endpoints keys, which are also the keys of their Services."""

    name = "endpointslicemirroring-controller"
    kind = "Endpoints"
    event_source = "endpoint-slice-mirroring-controller"
    workers = 5
    retries_max = 15
    retry_seconds = (1.0, 100.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._consistency = ConsistencyStore()
        self._services = self.informers.of(SERVICES)
        self._endpoints = self.informers.of(ENDPOINTS)
        self._slices = self.informers.of(ENDPOINT_SLICES)
        self._slices.add_index(MIRROR_INDEX, mirrored_keys)
        for informer in (self._services, self._endpoints):
            informer.add_handler(
                on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue
            )
        self._slices.add_handler(
            on_add=self._slice_changed, on_update=self._slice_updated, on_delete=self._slice_changed
        )

    async def reconcile(self, key: str) -> None:
        """Creates, updates or deletes the slices that mirror one Endpoints object."""
        self._consistency.ensure_ready(key)
        slices = self._slices.by_index(MIRROR_INDEX, key)
        endpoints = self._endpoints.get(key)
        service = self._services.get(key)
        if endpoints is None or service is None or service.view(Service).spec.selector or not should_mirror(endpoints):
            for stored in slices:
                with self.decide(self.subject_of(key), rules.DO_NOT_MIRROR()):
                    await self._delete(key, stored)
            return
        mirror = desired_endpoints(endpoints)
        if mirror.invalid:
            message = f"Skipped {mirror.invalid} invalid IP addresses when mirroring to EndpointSlices"
            self.recorder.event(endpoints, "Warning", "InvalidIPAddress", message)
        if mirror.skipped > mirror.invalid:
            message = f"A max of {ADDRESSES_MAX} addresses can be mirrored to EndpointSlices per Endpoints subset. "
            message += f"{mirror.skipped} addresses were skipped"
            self.recorder.event(endpoints, "Warning", "TooManyAddressesToMirror", message)
        try:
            with self.decide(endpoints, rules.MIRROR()):
                await self._write(key, plan_mirror(endpoints, mirror, [ExistingSlice(each) for each in slices]))
        except ApiError as error:
            if not is_namespace_terminating(error):
                raise

    async def _write(self, key: str, plan: SlicePlan) -> None:
        for write, objects in ((self.client.create, plan.create), (self.client.update, plan.update)):
            for obj in objects:
                written = await write(ENDPOINT_SLICES, obj)
                self._consistency.wrote_at(key, self._slices, written.revision)
        for existing in plan.delete:
            await self._delete(key, existing.stored)

    async def _delete(self, key: str, stored: Stored) -> None:
        try:
            await self.client.delete(ENDPOINT_SLICES, stored.name, stored.namespace)
        except NotFoundError:
            self._consistency.clear(key)

    def _slice_updated(self, old: Stored, stored: Stored) -> None:
        if old.metadata.generation != stored.metadata.generation:  # It covers the labels, but not the annotations.
            self._slice_changed(old)  # Its labels may have named other Endpoints.
            self._slice_changed(stored)

    def _slice_changed(self, stored: Stored) -> None:
        for key in mirrored_keys(stored):
            self.queue.add(key)


def mirrored_keys(stored: Stored) -> Sequence[str]:
    """An index function: the key of the Endpoints that a slice mirrors, if this controller manages the slice."""
    return service_of_managed_slice(stored, MANAGER)
