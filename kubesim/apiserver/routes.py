"""The routing table: maps a resource, subresource and verb to its handler.

Upstream builds the same table in k8s.io/apiserver/pkg/endpoints/installer.go.
"""

from collections.abc import Mapping
from functools import lru_cache

from kubesim.api.resources import Resource
from kubesim.apiserver.registry.create import create
from kubesim.apiserver.registry.delete import delete, delete_collection
from kubesim.apiserver.registry.get import get, list_objects
from kubesim.apiserver.registry.patch import patch, patch_status
from kubesim.apiserver.registry.registry import Handler
from kubesim.apiserver.registry.update import update, update_status
from kubesim.apiserver.subresources.approval import patch_approval, update_approval
from kubesim.apiserver.subresources.binding import bind
from kubesim.apiserver.subresources.connect import Connector
from kubesim.apiserver.subresources.ephemeral_containers import patch_ephemeral, update_ephemeral
from kubesim.apiserver.subresources.eviction import evict
from kubesim.apiserver.subresources.exec_attach import attach, execute, forward_port
from kubesim.apiserver.subresources.finalize import finalize
from kubesim.apiserver.subresources.log import read_log
from kubesim.apiserver.subresources.proxy import proxy_to_node, proxy_to_pod, proxy_to_service
from kubesim.apiserver.subresources.resize import patch_resize, update_resize
from kubesim.apiserver.subresources.scale import get_scale, patch_scale, update_scale

RouteKey = tuple[str, str, str, str]  # (group, plural, subresource, verb)

MAIN: dict[str, Handler] = {
    "get": get,
    "list": list_objects,
    "create": create,
    "update": update,
    "patch": patch,
    "delete": delete,
    "deletecollection": delete_collection,
}
SUBRESOURCES: dict[str, dict[str, Handler]] = {
    "status": {"get": get, "update": update_status, "patch": patch_status},
    "approval": {"get": get, "update": update_approval, "patch": patch_approval},
    "scale": {"get": get_scale, "update": update_scale, "patch": patch_scale},
    "binding": {"create": bind},
    "eviction": {"create": evict},
    "finalize": {"update": finalize},
    "ephemeralcontainers": {"get": get, "update": update_ephemeral, "patch": patch_ephemeral},
    "resize": {"get": get, "update": update_resize, "patch": patch_resize},
}
# (plural, subresource) → the function that opens the connection, for any verb.
CONNECTORS: dict[tuple[str, str], Connector] = {
    ("pods", "log"): read_log,
    ("pods", "exec"): execute,
    ("pods", "attach"): attach,
    ("pods", "portforward"): forward_port,
    ("pods", "proxy"): proxy_to_pod,
    ("services", "proxy"): proxy_to_service,
    ("nodes", "proxy"): proxy_to_node,
}
STREAMING = ("exec", "attach", "portforward")


def connector_of(resource: Resource, subresource: str) -> Connector | None:
    """Returns the function that connects to a subresource, or None if it is not a connect subresource."""
    return None if resource.group else CONNECTORS.get((resource.plural, subresource))


@lru_cache(256)  # Every API server installs the same built-in resources.
def routes_of(resource: Resource) -> Mapping[RouteKey, Handler]:
    """Returns the handlers of a resource for all verbs except watch."""
    routes: dict[RouteKey, Handler] = {
        (resource.group, resource.plural, "", verb): handler for verb, handler in MAIN.items() if verb in resource.verbs
    }
    for subresource in resource.subresources:
        for verb, handler in SUBRESOURCES.get(subresource, {}).items():
            routes[resource.group, resource.plural, subresource, verb] = handler
    return routes
