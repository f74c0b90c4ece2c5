"""The response headers that name the FlowSchema and the priority level of a request.

Upstream: k8s.io/apiserver/pkg/server/filters/priority-and-fairness.go. Left out: the headers of watches and sessions.
Unlike upstream, the response to a request for logs can have them.
"""

from aiohttp import web

from kubesim.api.errors import ApiError
from kubesim.api.resources import FLOW_SCHEMAS, PRIORITY_LEVELS
from kubesim.api.wire import Credential, Request
from kubesim.apiserver.auth.attributes import Attributes, attributes_of
from kubesim.apiserver.flow_classification import classify
from kubesim.apiserver.http.paths import RequestInfo, verb_of
from kubesim.apiserver.server import ApiServer

FLOW_SCHEMA_UID = "X-Kubernetes-Pf-Flowschema-Uid"
PRIORITY_LEVEL_UID = "X-Kubernetes-Pf-Prioritylevel-Uid"


def flow_headers(
    server: ApiServer, http: web.BaseRequest, target: RequestInfo | None, credential: Credential
) -> dict[str, str]:
    """Returns the headers for a request; none if it is invalid or its user is not authenticated."""
    try:
        user = server.authenticate(credential)
        attributes = _attributes(http, target)
    except ApiError:
        return {}  # The request's handler reports the error.
    found = classify(user, attributes, server.all_latest(FLOW_SCHEMAS), server.all_latest(PRIORITY_LEVELS))
    if found is None:
        return {}
    return {FLOW_SCHEMA_UID: found.flow_schema.uid, PRIORITY_LEVEL_UID: found.priority_level.uid}


def _attributes(http: web.BaseRequest, target: RequestInfo | None) -> Attributes:
    if target is None:
        return Attributes(http.method.lower(), path=http.path)
    verb = verb_of(http.method, target, http.query)
    return attributes_of(Request(verb, target.resource, target.namespace, target.name, target.subresource))
