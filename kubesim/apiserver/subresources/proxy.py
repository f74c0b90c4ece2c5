"""`pods/proxy`, `services/proxy` and `nodes/proxy`: proxy an HTTP request through the API server.

The options are `method`, `path` (the part after `proxy`), `headers` and `body`. The result is a session whose `head`
has the status code and headers.

Left out: connection upgrades.
Upstream: pkg/registry/core/{pod,service,node}/rest, and ResourceLocation in their strategies.
"""

from __future__ import annotations

from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    ServiceUnavailableError,
    not_found,
)
from kubesim.api.resources import ENDPOINT_SLICES, PODS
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
    if not port.isdigit():
        raise BadRequestError(f'address not allowed: port "{port}" is not a number')
    return await _proxy_to_port(connect, pod, int(port))


async def proxy_to_service(connect: ConnectRequest) -> Session:
    """Proxies to a ready Pod behind a Service."""
    service = await connect.stored()
    _, _, wanted = split_scheme_name_port(connect.request.name)
    ports = (service.object.get("spec") or {}).get("ports") or []
    if not wanted and len(ports) == 1:
        wanted = ports[0].get("name", "") or str(ports[0]["port"])
    port = next((each for each in ports if wanted in (each.get("name", ""), str(each["port"])) and wanted), None)
    if port is None and wanted:
        raise ServiceUnavailableError(f'no service port "{wanted}" found for service "{service.name}"')
    for slice_ in connect.all_latest(ENDPOINT_SLICES):
        labels = slice_.object["metadata"].get("labels") or {}
        if slice_.namespace != service.namespace or labels.get("kubernetes.io/service-name") != service.name:
            continue
        port_name = (port or {}).get("name", "")
        numbers = [each["port"] for each in slice_.object.get("ports") or () if each.get("name", "") == port_name]
        for endpoint in slice_.object.get("endpoints") or ():
            target = endpoint.get("targetRef") or {}
            if not numbers or (endpoint.get("conditions") or {}).get("ready") is False or target.get("kind") != "Pod":
                continue
            pod = connect.latest(PODS, target["name"], service.namespace)
            if pod is not None:
                return await _proxy_to_port(connect, pod, numbers[0])
    raise ServiceUnavailableError(f'no endpoints available for service "{connect.request.name}"')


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
