"""The messages of the whole-cluster figure: requests to the API server, and their errors."""

import re
from collections.abc import Mapping
from typing import Any

from kubesim.api.wire import ADDED, DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import REFUSED, Line
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of, kind_of, node_of
from kubesim.presentation.figures.control_plane import COMPONENTS
from kubesim.presentation.figures.figure import Focus, Message, MessageKind
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.figures.whole_cluster.views import RequestView
from kubesim.presentation.figures.write_labels import label_of
from kubesim.presentation.picture.actors import (
    APISERVER,
    CLIENTS,
    CONTROLLER_MANAGER,
    ETCD,
    SCHEDULER,
    component_of,
)
from kubesim.sim import Record
from kubesim.sim.outages import OutageChange

REQUEST = "api_request"
NODE = "node"  # The route from a kubelet or a Pod.
VERBS = {ADDED: "create", DELETED: "delete"}
SERVICE_ACCOUNT = "system:serviceaccount:"
# These programs also run in Pods. Only the record of a request names the user, so it is drawn instead of the write.
HTTP_CLIENTS = ("curl/", "Wget")
REJECTION = re.compile("forbidden|invalid|webhook", re.I)  # Its record is drawn, and its text may quote another error.
# The labels for errors of kubectl that have no record, or one that is not drawn.
KUBECTL_ERRORS = {
    "no matches for kind": "unknown kind",
    '" not found': "404 NotFound",
    "apiserver: connect: connection refused": "connection refused",
}


class Call(Message, frozen=True):
    """A request or its response. The page removes its arrow soon after the time at which it was sent."""

    sent: float = 0.0
    by: str = ""


class Packet(Message, frozen=True):
    """A request in the Pod network. It carries its path, which the state has only after it has arrived."""

    request: RequestView | None = None


def calls_at(moment: Moment, cluster: ClusterState) -> list[Call]:
    """Returns the messages of the moment that the cluster has observed last."""
    source = moment.source
    if isinstance(source, Record) and source.event == REQUEST:
        return _calls_of_request(source.fields, cluster)
    if isinstance(source, Write) and not source.origin.by.startswith(HTTP_CLIENTS):
        return _routed("request", _label(source, cluster), source.origin.by, cluster)
    if isinstance(source, Line) and source.text.startswith(REFUSED) and not REJECTION.search(source.text):
        labels = (label for words, label in KUBECTL_ERRORS.items() if words in source.text)
        return _routed("error", next(labels, ""), "kubectl", cluster)
    return []


def storage_calls_at(moment: Moment, cluster: ClusterState) -> tuple[Call, ...]:
    """Returns the messages between the API server and etcd."""
    source = moment.source
    if isinstance(source, Write) and label_of(source, cluster):
        verb = "delete" if source.change.verb == DELETED else "store"
        label = f"{verb} {source.change.kind} {cluster.letter_of(key_of(source))}".strip()
        return (Call(ETCD, "request", label, sent=cluster.now),)
    if isinstance(source, OutageChange) and source.states.get(APISERVER) == "running":
        return (Call(ETCD, "response", "all objects", sent=cluster.now),)
    return ()


def named_component(focus: Focus) -> str:
    """Returns the component that a stop marks, or else the one that acts at its moment. Any kubelet is `node`."""
    return focus.mark if focus.mark in COMPONENTS else component_of(focus.actor).partition("/")[0]


def is_named(call: Call, moment: Moment, focus: Focus) -> bool:
    """Whether a stop shows a message: an error, or a request of a user, of a Pod or of the component that it names."""
    if not focus.is_live and isinstance(moment.source, Write) and not _is_drawn(key_of(moment.source), focus):
        return False
    if focus.is_live and isinstance(moment.source, Record) and moment.source.fields.get("dry_run"):
        return False  # An exercise repeats dry runs to check its goals.
    if focus.is_live or call.kind == "error" or call.route == CLIENTS or call.target.startswith("Pod "):
        return True
    is_about_node = isinstance(moment.source, Write) and moment.source.change.kind == "Node"
    is_related = not focus.objects or any((kind_of(key) == "Node") == is_about_node for key in focus.objects)
    is_of_kubelet = call.route == NODE and focus.actor.startswith("kubelet")  # No mark names a kubelet.
    return is_related and (is_of_kubelet or call.route == named_component(focus))


def _label(write: Write, cluster: ClusterState) -> str:
    """Labels a write. That a user creates or deletes an object is never only bookkeeping."""
    change = write.change
    label = label_of(write, cluster)
    if label or change.initial or change.verb not in VERBS or not write.origin.by.startswith("kubectl"):
        return label
    return f"{VERBS[change.verb]} {change.kind}"


def _is_drawn(key: str, focus: Focus) -> bool:
    targets = list(filter(is_target, focus.shown))
    if not targets or kind_of(key) in ("Pod", "Node") or key in focus.objects:
        return True
    return any(key in find_target(each, [key]) for each in targets)


def _calls_of_request(fields: Mapping[str, Any], cluster: ClusterState) -> list[Call]:
    by = fields.get("by", "")
    request = f"{fields['verb']} {fields.get('resource', '')}".strip()
    status = f"{fields.get('code', '')} {fields.get('reason', '')}".strip()
    is_refused = bool(fields.get("refused_at"))
    is_http_client = by.startswith(HTTP_CLIENTS)
    if (is_refused or is_http_client) and (pod := _sender(fields, cluster)):
        response = Call(NODE, "error" if is_refused else "response", status, pod, cluster.now, by)
        return [Call(NODE, "request", request, pod, cluster.now, by), response]
    if not is_refused:
        return _routed("request", request, by, cluster) if is_http_client else []
    is_users_error = by.startswith("kubectl") and fields.get("reason") in ("AlreadyExists", "Forbidden")
    if not is_users_error and (fields["verb"] == "get" or fields["code"] in (404, 409)):
        return []  # Clients expect these, and continue.
    return _routed("error", status, by, cluster)


def _sender(fields: Mapping[str, Any], cluster: ClusterState) -> str:
    """Returns the Pod that a request's token is bound to; in an old recording, the only one with its ServiceAccount."""
    user = fields.get("user", "")
    namespace, _, name = user.removeprefix(SERVICE_ACCOUNT).partition(":")
    if not user.startswith(SERVICE_ACCOUNT) or namespace == "kube-system":
        return ""
    if bound := fields.get("from_pod"):
        return f"Pod {namespace}/{bound}"
    if fields.get("by", "").startswith("kubectl"):
        return ""  # It impersonates the ServiceAccount.
    pods = [
        key
        for key, pod in cluster.all("Pod").items()
        if node_of(pod)
        and (pod["metadata"].get("namespace"), pod["spec"].get("serviceAccountName")) == (namespace, name)
    ]
    return pods[0] if len(pods) == 1 else ""


def _routed(kind: MessageKind, label: str, by: str, cluster: ClusterState) -> list[Call]:
    route, _, node = component_of(by).partition("/")
    if not label or route not in (CLIENTS, SCHEDULER, CONTROLLER_MANAGER, NODE):
        return []
    return [Call(route, kind, label, f"Node {node}" if node else "", cluster.now, by)]
