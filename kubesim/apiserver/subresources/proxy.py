"""`pods/proxy`, `services/proxy` and `nodes/proxy`: proxy an HTTP request through the API server.

The options are `method`, `path` (the part after `proxy`), `headers` and `body`. The result is a session whose `head`
has the status code and headers.

Left out: connection upgrades, the scheme in the URL, and ports of a node other than the kubelet's.
Upstream: pkg/registry/core/{pod,service,node}/rest, and ResourceLocation in their strategies.
"""

from collections.abc import Iterator

from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    ServiceUnavailableError,
    not_found,
)
from kubesim.api.resources import ENDPOINT_SLICES, PODS
from kubesim.api.services import is_endpoint_ready
from kubesim.api.session import STDOUT, Session, session_pair
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import POD_HTTP, KubeletCall, KubeletError
from kubesim.apiserver.kubelet_client import DialError
from kubesim.apiserver.subresources.connect import ConnectRequest, split_scheme_name_port

DEFAULT_PORT = "80"


async def proxy_to_pod(connect: ConnectRequest) -> Session:
    """Proxies to a port of a Pod, by default the first containerPort."""
    pod = await connect.stored()
    _, _, port = split_scheme_name_port(connect.request.name)
    if not port:
        containers = pod.object["spec"]["containers"]
        ports = [each["containerPort"] for container in containers for each in container.get("ports") or ()]
        port = str(ports[0]) if ports else DEFAULT_PORT
    if not port.isdecimal():
        raise BadRequestError(f'address not allowed: port "{port}" is not a number')
    return await _proxy_to_port(connect, pod, int(port))


async def proxy_to_service(connect: ConnectRequest) -> Session:
    """Proxies to a random ready Pod behind a Service. A URL without a port selects only an unnamed port."""
    service = await connect.stored()
    _, _, port = split_scheme_name_port(connect.request.name)
    if port.isdecimal():
        names = {str(each["port"]): each.get("name", "") for each in service.object["spec"].get("ports") or ()}
        if port not in names:
            raise ServiceUnavailableError(f'no service port {port} found for service "{service.name}"')
        port = names[port]
    slices = [each.object for each in connect.all_latest(ENDPOINT_SLICES) if _belongs_to(each, service)]
    backends = [backend for slice_ in slices for backend in _ready_backends(connect, slice_, port)]
    if not backends:
        raise ServiceUnavailableError(f'no endpoints available for service "{service.name}"')
    pod, number = connect.sim.chance.stream("apiserver/service-proxy").choice(backends)
    return await _proxy_to_port(connect, pod, number)


def _belongs_to(slice_: Stored, service: Stored) -> bool:
    labels = slice_.object["metadata"].get("labels") or {}
    return slice_.namespace == service.namespace and labels.get("kubernetes.io/service-name") == service.name


def _ready_backends(connect: ConnectRequest, slice_: Object, port_name: str) -> Iterator[tuple[Stored, int]]:
    """Yields the ready Pods of an EndpointSlice, each with the number of the named port."""
    number = next((each.get("port") for each in slice_.get("ports") or () if each.get("name", "") == port_name), None)
    if number is None:
        return
    for endpoint in slice_.get("endpoints") or ():
        target = endpoint.get("targetRef") or {}
        if not is_endpoint_ready(endpoint) or target.get("kind") != "Pod":
            continue
        pod = connect.latest(PODS, target.get("name", ""), connect.request.namespace)
        if pod is not None:
            yield pod, number


async def proxy_to_node(connect: ConnectRequest) -> Session:
    """Proxies to the kubelet's API."""
    node = await connect.stored()
    address = connect.kubelets.address(node.name)
    try:
        return await connect.kubelets.call(node.name, address, KubeletCall(connect.options.get("path", "")))
    except DialError as error:
        raise _unreachable_error(str(error)) from None
    except KubeletError as error:
        return text_response(error.code, error.message)


async def _proxy_to_port(connect: ConnectRequest, pod: Stored, port: int) -> Session:
    node = pod.object["spec"].get("nodeName", "")
    address = (pod.object.get("status") or {}).get("podIP", "")
    if not node or not address:
        raise BadRequestError("address not allowed")
    call = KubeletCall(POD_HTTP, pod.namespace, pod.name, options={**connect.options, "port": port})
    try:
        return await connect.kubelets.call(node, f"{address}:{port}", call)
    except DialError as error:
        raise _unreachable_error(str(error)) from None
    except KubeletError as error:
        if error.code:
            raise not_found(PODS, pod.name) from None
        raise _unreachable_error(error.message) from None


def _unreachable_error(message: str) -> ApiError:
    return ServiceUnavailableError(f"error trying to reach service: {message}")


def text_response(code: int, text: str) -> Session:
    """Returns a session that contains one plain-text HTTP response."""
    head: Object = {"code": code, "headers": {"Content-Type": "text/plain; charset=utf-8"}}
    client_end, server_end = session_pair(head)
    server_end.send(STDOUT, text.encode())
    server_end.finish()
    return client_end
