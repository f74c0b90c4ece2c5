"""The base class of the EndpointSlice and Endpoints controllers: maps Pod events to Services.

A Pod event enqueues only the Services that select the Pod, and simultaneous events are batched into one sync.

Left out: if only a Pod's labels change, upstream skips the Services that select the Pod both before and after. It
syncs after every update of a terminating Pod, even one that cannot change an endpoint.
Upstream: addPod, updatePod and onServiceUpdate in pkg/controller/{endpoint,endpointslice}.
"""

from collections.abc import Sequence

from kubesim.api.resources import PODS, SERVICES
from kubesim.api.stored import Stored
from kubesim.api.views import Service
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.endpoints.pod_endpoint import pod_endpoints_changed

BATCH_SECONDS = 0.001  # A real sync takes milliseconds, which batches the events of several Pods.


class ServicePodsController(Controller):
    """Watches Services and Pods. The queue holds Service keys."""

    kind = "Service"
    workers = 5
    retries_max = 15

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._services = self.informers.of(SERVICES)
        self._pods = self.informers.of(PODS)
        self._services.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue
        )
        self._pods.add_handler(on_add=self._pod_changed, on_update=self._pod_updated, on_delete=self._pod_changed)

    def enqueue_services(self, pod: Stored, services: Sequence[str]) -> None:  # noqa: ARG002 (for subclasses)
        """Enqueues the Services of a Pod that has changed."""
        for key in services:
            self.queue.add_after(key, BATCH_SECONDS)

    def _pod_changed(self, pod: Stored) -> None:
        self.enqueue_services(pod, self._services_of(pod))

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        services = self._services_of(pod)
        if old.metadata.labels != pod.metadata.labels:
            services += self._services_of(old)
        if services and pod_endpoints_changed(old, pod):
            self.enqueue_services(pod, services)

    def _services_of(self, pod: Stored) -> list[str]:
        services = self._services.selecting(pod.namespace, pod.metadata.labels)
        return [service.key for service in services if service.view(Service).spec.type != "ExternalName"]
