"""`pods/log`: streams a container's log from its kubelet.

Left out: the status 204 for a Pod without a node.
Upstream: LogREST in pkg/registry/core/pod/rest/log.go, LocationStreamer in k8s.io/apiserver/pkg/registry/generic/rest.
"""

from typing import Any

from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    FieldError,
    InternalError,
    NotFoundError,
    invalid,
)
from kubesim.api.resources import Resource
from kubesim.api.session import Session, session_pair
from kubesim.api.validation.field import NOT_NEGATIVE, forbidden
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.wire import LOGS, KubeletCall, KubeletError
from kubesim.apiserver.kubelet_client import DialError, url
from kubesim.apiserver.subresources.connect import ConnectRequest, validate_container

POD_LOG_OPTIONS = Resource("", "v1", "PodLogOptions", "podlogoptions")
KUBELET_QUERY_OPTIONS = ("follow", "limitBytes", "previous", "sinceSeconds", "sinceTime", "tailLines", "timestamps")


async def read_log(connect: ConnectRequest) -> Session:
    """Opens a container's log, as a session with only stdout and stderr."""
    options = connect.options
    request = connect.request
    if problems := validate_log_options(options):
        raise invalid(POD_LOG_OPTIONS, request.name, problems)
    pod = await connect.stored()
    container = validate_container(pod, options.get("container", ""))
    node = pod.object["spec"].get("nodeName", "")
    if not node:
        client_end, server_end = session_pair()
        server_end.finish()  # The Pod is not scheduled yet, so its log is empty.
        return client_end
    address = connect.kubelets.address(node)
    query = {
        name: _query_value(options[name])
        for name in KUBELET_QUERY_OPTIONS
        if options.get(name) not in (None, "") and options[name] is not False
    }
    call = KubeletCall(LOGS, request.namespace, pod.name, container, options)
    try:
        return await connect.kubelets.call(node, address, call)
    except DialError as error:
        where = url(address, f"{LOGS}/{request.namespace}/{pod.name}/{container}", query)
        raise ApiError(f'Get "{where}": {error}') from None
    except KubeletError as error:
        raise log_error(error, pod.name) from None


def log_error(error: KubeletError, name: str) -> ApiError:
    """Converts a kubelet's error to an API error."""
    if error.code == BadRequestError.code:
        return BadRequestError(error.message)
    if error.code == NotFoundError.code:
        cause = {"reason": "UnexpectedServerResponse", "message": error.message}
        details = {"name": name, "kind": "pods/log", "causes": [cause]}
        return NotFoundError(f"the server could not find the requested resource ( pods/log {name})", details)
    return InternalError(f"Internal error occurred: {error.message}", {"causes": [{"message": error.message}]})


def validate_log_options(options: dict[str, Any]) -> list[FieldError]:
    """Validates PodLogOptions."""
    problems: list[FieldError] = []
    tail, limit, seconds = (options.get(name) for name in ("tailLines", "limitBytes", "sinceSeconds"))
    if tail is not None and tail < 0:
        problems.append(invalid_field("tailLines", tail, NOT_NEGATIVE))
    if limit is not None and limit < 1:
        problems.append(invalid_field("limitBytes", limit, "must be greater than 0"))
    if seconds is not None and options.get("sinceTime"):
        problems.append(forbidden("[]", "at most one of `sinceTime` or `sinceSeconds` may be specified"))
    elif seconds is not None and seconds < 1:
        problems.append(invalid_field("sinceSeconds", seconds, "must be greater than 0"))
    if options.get("stream"):  # The feature gate PodLogsQuerySplitStreams is off.
        problems.append(forbidden("stream", "may not be specified"))
    return problems


def _query_value(value: object) -> str:
    return "true" if value is True else str(value)
