"""Maps each actor to the component in which it runs, and a write to the request that made it."""

from functools import cache

from kubesim.api.extension import CUSTOM_METRICS_ADAPTER
from kubesim.api.wire import ADDED, DELETED
from kubesim.controllers.controller import Controller
from kubesim.controllers.manager import ALLOCATING_CONTROLLERS
from kubesim.history.recording.moments import Write

# The names of the components in the picture, in URLs and in scenarios. A node is `node/NAME`.
CONTROLLER_MANAGER = "controller-manager"
SCHEDULER = "scheduler"
APISERVER = "apiserver"
ETCD = "etcd"
NODES = "nodes"
CLIENTS = "clients"  # kubectl, addons and users' programs. Each is drawn under its own name.

NODE_AGENTS = ("kubelet", "kube-proxy", "runtime")
NOT_DRAWN = ("", "fault", "registry")
# The addons whose writes have another name than their process.
USER_AGENTS = {
    "custom-metrics": CUSTOM_METRICS_ADAPTER, "dns": "coredns", "ingress": "ingress-nginx-controller",
    "network-disk": "disk-csi-controller",
}  # fmt: skip
METHODS = {"create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}


def component_of(actor: str) -> str:
    """Returns the component of a writer, such as `node/node-1` for `kubelet/node-1`; "" if it is not drawn."""
    program, _, host = actor.partition("/")
    if program in NOT_DRAWN:
        return ""
    if program in NODE_AGENTS:
        return f"node/{host}" if host else NODES
    if program in _controller_names():
        return CONTROLLER_MANAGER
    name = program.removeprefix("kube-").rstrip("0123456789").removesuffix("-")  # Replicas are numbered.
    return name if name in (CONTROLLER_MANAGER, SCHEDULER, APISERVER, ETCD) else CLIENTS


def request_of(write: Write) -> str:
    """Returns a label such as `PATCH pods/status`. If the request was not recorded, it describes the change."""
    verb, _, path = write.origin.request.partition(" ")
    if verb in METHODS:
        return f"{METHODS[verb]} {path}"
    change = write.change
    return f"{ {ADDED: 'create', DELETED: 'delete'}.get(change.verb, 'update') } {change.kind}"


@cache
def _controller_names() -> frozenset[str]:
    controllers: tuple[type[Controller], ...] = ALLOCATING_CONTROLLERS
    return frozenset(name for each in controllers for name in (each.name, each.service_account) if name)
