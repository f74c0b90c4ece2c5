"""ComponentStatuses: the health of the other control plane components, computed per request and never stored.

The real server probes their health ports on localhost. Here the scheduler and the controller manager are healthy if
their leader election Lease is current, and etcd is healthy if a read succeeds. The API is deprecated since v1.19.

Left out: the `details` of a NotFound error.
Upstream: pkg/registry/core/componentstatus.
"""

from kubesim.api.errors import MethodNotSupportedError, NotFoundError
from kubesim.api.resources import COMPONENT_STATUSES, LEASES, Resource
from kubesim.api.selection import SelectionPredicate
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response
from kubesim.apiserver.server import UNKNOWN_METHOD, ApiServer
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import parse_timestamp_ns

# Component → its Lease in kube-system, and its health port for error messages.
LEADERS = {"scheduler": ("kube-scheduler", 10259), "controller-manager": ("kube-controller-manager", 10257)}
ETCD = "etcd-0"
ETCD_ERROR = "error getting data from etcd: context deadline exceeded"


def is_component_status(resource: Resource) -> bool:
    """Whether the resource is `componentstatuses`."""
    return resource == COMPONENT_STATUSES


async def handle_component_status(server: ApiServer, request: Request) -> Response:
    """Handles a get or list of ComponentStatuses."""
    server.check_access(request)
    if request.verb == "get":
        if request.name not in (ETCD, *LEADERS):
            raise NotFoundError(f'componentstatus "{request.name}" not found')
        return Response(200, await _status(server, request.name))
    if request.verb != "list":
        raise MethodNotSupportedError(UNKNOWN_METHOD)
    matches = SelectionPredicate(request.resource, "", request.options).matches
    statuses = [await _status(server, name) for name in (*LEADERS, ETCD)]
    return Response(200, items=[stored for stored in statuses if matches is None or matches(stored.object)])


async def _status(server: ApiServer, name: str) -> Stored:
    if name in LEADERS:
        problem = _health_error(server, *LEADERS[name])
    else:
        problem = "" if await server.check_etcd() else ETCD_ERROR
    condition: Object = {"type": "Healthy", "status": "False" if problem else "True", "message": problem or "ok"}
    metadata: Object = {"name": name}
    head = {"kind": COMPONENT_STATUSES.kind, "apiVersion": COMPONENT_STATUSES.api_version, "metadata": metadata}
    return Stored(0, {**head, "conditions": [condition]})


def _health_error(server: ApiServer, lease_name: str, port: int) -> str:
    """Returns why a component is unhealthy, or "" if it is healthy."""
    stored = server.latest(LEASES, lease_name, "kube-system")
    spec = (stored.object.get("spec") or {}) if stored is not None else {}
    renewed = spec.get("renewTime")
    if renewed and spec.get("holderIdentity"):
        age_ns = server.sim.clock.unix_ns() - parse_timestamp_ns(renewed)
        if age_ns <= spec.get("leaseDurationSeconds", 0) * NANOSECONDS_PER_SECOND:
            return ""
    address = f"127.0.0.1:{port}"
    return f'Get "https://{address}/healthz": dial tcp {address}: connect: connection refused'
