"""Records SubjectAccessReviews for a kubelet. The node, its Pod and all objects that the Pod references are named x."""

import json
import time
import urllib.request
from itertools import product
from typing import Any

from tools.real_control_plane import ControlPlane, real_control_plane
from tools.recorders.golden import GOLDEN, write_json

GRAPH_SECONDS = 2  # For the authorizer to receive the Pod.
VERBS = ("get", "list", "create", "patch", "delete")
NAMES = ("", "x", "y")
RESOURCES = (
    "secrets", "configmaps", "pods", "pods/log", "pods/status", "nodes", "nodes/status", "persistentvolumeclaims",
    "persistentvolumeclaims/status", "persistentvolumes", "serviceaccounts", "serviceaccounts/token", "services",
    "csinodes.storage.k8s.io", "csinodes.storage.k8s.io/status", "volumeattachments.storage.k8s.io",
    "clustertrustbundles.certificates.k8s.io", "podcertificaterequests.certificates.k8s.io",
    "podcertificaterequests.certificates.k8s.io/status",
)  # fmt: skip
VOLUMES = (
    {"name": "a", "secret": {"secretName": "x"}},
    {"name": "b", "configMap": {"name": "x"}},
    {"name": "c", "persistentVolumeClaim": {"claimName": "x"}},
)


def record() -> None:
    """What the Node authorizer allows a kubelet."""
    with real_control_plane() as plane:
        rows = _reviews(plane)
    write_json(GOLDEN / "node_authorizer.json.gz", rows)


def _reviews(plane: ControlPlane) -> list[tuple[str, str, str, Any]]:
    """The verb, resource, name and status of each review."""
    spec = {"nodeName": "x", "serviceAccountName": "x", "containers": [{"name": "c", "image": "x"}], "volumes": VOLUMES}
    create(plane, "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "x"}})
    create(plane, "/api/v1/namespaces/default/pods", {"metadata": {"name": "x"}, "spec": spec})
    time.sleep(GRAPH_SECONDS)
    return [
        (verb, what, name, review(plane, verb, what, name)) for what, verb, name in product(RESOURCES, VERBS, NAMES)
    ]


def review(plane: ControlPlane, verb: str, what: str, name: str) -> Any:
    """Asks whether the kubelet of x may send a request."""
    qualified, _, subresource = what.partition("/")
    plural, _, group = qualified.partition(".")
    attributes = {"verb": verb, "group": group, "resource": plural, "subresource": subresource, "name": name}
    attributes["namespace"] = "" if group or plural in ("nodes", "persistentvolumes") else "default"
    spec = {"user": "system:node:x", "groups": ["system:nodes"], "resourceAttributes": attributes}
    return create(plane, "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": spec})["status"]


def create(plane: ControlPlane, path: str, obj: dict[str, Any]) -> Any:
    """Sends a POST, and returns the response."""
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=plane.ssl_context)
    )
    request = urllib.request.Request(plane.url + path, json.dumps(obj).encode(), {"Content-Type": "application/json"})
    with opener.open(request, timeout=30) as response:
        return json.load(response)
