"""`pods/exec`, `pods/attach` and `pods/portforward`: streaming sessions with a Pod's containers.

A request fails if it is invalid or the kubelet is unreachable. The kubelet's errors, such as a missing container, are
reported on the session's error channel, as upstream does for a kubelet without the feature ExtendWebSocketsToKubelet.

Left out: upstream reports a missing Pod before a missing command.
Upstream: pkg/registry/core/pod/rest/subresources.go, k8s.io/apiserver/pkg/util/proxy/streamtranslator.go.
"""

from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import (
    ApiError,
    BadRequestError,
)
from kubesim.api.session import ERROR, Session, session_pair
from kubesim.api.stored import Stored
from kubesim.api.wire import ATTACH, EXEC, PORT_FORWARD, KubeletCall, KubeletError
from kubesim.apiserver.kubelet_client import DialError
from kubesim.apiserver.subresources.connect import ConnectRequest, validate_container

QUERY_NAMES = {"stdin": "input", "stdout": "output", "stderr": "error", "tty": "tty"}  # In the kubelet's API.
STREAM_FLAGS = ("stdin", "stdout", "stderr")
SPECIFY_A_STREAM = "you must specify at least 1 of stdin, stdout, stderr"


async def execute(connect: ConnectRequest) -> Session:
    """Runs a command in a container."""
    if not connect.options.get("command"):
        raise BadRequestError("you must specify at least one command for the container")
    return await _stream(connect, EXEC)


async def attach(connect: ConnectRequest) -> Session:
    """Attaches to the main process of a container."""
    return await _stream(connect, ATTACH)


async def _stream(connect: ConnectRequest, path: str) -> Session:
    options = connect.options
    request = connect.request
    pod = await connect.stored()
    container = validate_container(pod, options.get("container", ""))
    node = _node_of(pod)
    if not any(options.get(name) for name in STREAM_FLAGS):
        raise BadRequestError(SPECIFY_A_STREAM)
    address = connect.kubelets.address(node)
    call = KubeletCall(path, request.namespace, pod.name, container, options)
    try:
        return await connect.kubelets.call(node, address, call)
    except DialError as error:
        raise ApiError(f"error dialing backend: {error}") from None
    except KubeletError as error:
        return error_session(f"unable to upgrade connection: {error.message}")


async def forward_port(connect: ConnectRequest) -> Session:
    """Opens one connection to a port of a Pod."""
    request = connect.request
    pod = await connect.stored()
    node = _node_of(pod)
    address = connect.kubelets.address(node)
    call = KubeletCall(PORT_FORWARD, request.namespace, pod.name, options=connect.options, uid=pod.uid)
    try:
        return await connect.kubelets.call(node, address, call)
    except DialError as error:
        raise ApiError(f"error dialing backend: {error}") from None
    except KubeletError as error:
        return error_session(error.message)


def _node_of(pod: Stored) -> str:
    node: str = pod.object["spec"].get("nodeName", "")
    if not node:
        raise BadRequestError(f"pod {pod.name} does not have a host assigned")
    return node


def error_session(message: str) -> Session:
    """A session that only reports an error."""
    client_end, server_end = session_pair()
    status: dict[str, Any] = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": f"Internal error occurred: {message}",
        "reason": "InternalError",
        "details": {"causes": [{"message": message}]},
        "code": 500,
    }
    server_end.send(ERROR, json_codec.dumps(status))
    server_end.finish()
    return client_end
