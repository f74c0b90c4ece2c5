"""The Endpoints controller: lists all addresses behind a Service in one Endpoints object.

Kubernetes itself now uses EndpointSlices, but older programs and `kubectl get endpoints` still read Endpoints.
Upstream: pkg/controller/endpoint/endpoints_controller.go.
"""

from collections.abc import Mapping, Sequence

from kubesim.api.errors import ApiError, NotFoundError, TransportError, is_namespace_terminating
from kubesim.api.resources import ENDPOINTS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.endpoints.endpoints_plan import desired_subsets, plan_endpoints
from kubesim.controllers.endpoints.mirroring_plan import LEADER
from kubesim.controllers.endpoints.service_pods import ServicePodsController
from kubesim.controllers.pods import get_pod_ready_condition
from kubesim.sim import Tasks


class EndpointsController(ServicePodsController):
    """Reconciles Endpoints. The queue holds Service keys, which are also the keys of their Endpoints."""

    name = "endpoint-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        # Service key → the last trigger time of the Service and of each of its Pods.
        self._trigger_times: dict[str, tuple[str, Mapping[str, str]]] = {}
        self._consistency = ConsistencyStore()
        self._endpoints = self.informers.of(ENDPOINTS)
        self._endpoints.add_handler(on_delete=self.enqueue)

    def background(self, tasks: Tasks) -> None:
        """Starts the check for leftover Endpoints."""
        tasks.spawn(self._check_leftover_endpoints(), "leftovers")

    async def reconcile(self, key: str) -> None:
        """Creates, updates or deletes the Endpoints of one Service."""
        service = self._services.get(key)
        if service is None:
            await self._delete(key)
            return
        view = service.view(Service)
        if view.spec.type == "ExternalName" or not view.spec.selector:
            return
        self._consistency.ensure_ready(key)
        pods = self._pods.labelled(service.namespace, view.spec.selector)
        trigger_time = self._trigger_time(service, pods)
        existing = self._endpoints.get(key)
        plan = plan_endpoints(service, desired_subsets(view, pods), existing, trigger_time)
        if plan is not None:
            await self._write(service, plan, is_new=existing is None)
        await self.simulate_sync_duration(len(pods))

    async def _write(self, service: Stored, plan: Object, *, is_new: bool) -> None:
        write = self.client.create if is_new else self.client.update
        try:
            written = await write(ENDPOINTS, plan)
        except (ApiError, TransportError) as error:
            if is_new and is_namespace_terminating(error):
                return
            if is_new:
                reason = "FailedToCreateEndpoint"
                message = f"Failed to create endpoint for service {service.key}"
            else:
                reason = "FailedToUpdateEndpoint"
                message = f"Failed to update endpoint {service.key}"
            self.recorder.event(plan, "Warning", reason, f"{message}: {error}")
            raise
        self._consistency.wrote_at(service.key, self._endpoints, written.revision)

    async def _delete(self, key: str) -> None:
        self._trigger_times.pop(key, None)
        self._consistency.clear(key)
        namespace, _, name = key.partition("/")
        try:
            await self.client.delete(ENDPOINTS, name, namespace)
        except NotFoundError:
            return

    def _trigger_time(self, service: Stored, pods: Sequence[Stored]) -> str:
        """Returns the time of the earliest change that has not been written yet, or "" if there is none.

        For the first sync, that is the creation of the Service.
        """
        service_time, pod_times = self._trigger_times.get(service.key, ("", {}))
        created = service.metadata.creation_timestamp
        times = {pod.key: time for pod in pods if (time := ready_time(pod))}
        new_times = [time for key, time in times.items() if time > pod_times.get(key, "")]
        if created > service_time:
            new_times.append(created)
        self._trigger_times[service.key] = (created, times)
        return min(new_times, default="") if service_time else created

    async def _check_leftover_endpoints(self) -> None:
        """Enqueues all Endpoints without a Service, since it may have been deleted while no controller was running."""
        for endpoints in self._endpoints.list():
            if self._services.get(endpoints.key) is None and LEADER not in endpoints.metadata.annotations:
                self.enqueue(endpoints)


def ready_time(pod: Stored) -> str:
    """Returns the last transition time of the Pod's Ready condition."""
    condition = get_pod_ready_condition(pod.view(Pod))
    return condition.last_transition_time if condition is not None else ""
