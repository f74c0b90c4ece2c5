"""`webhook`: an admission webhook server that allows, denies and mutates objects based on their content.

Each path is one webhook. They look for labels, names and data with values such as `webhook-disallow`.
"""

import base64
import json
from collections.abc import Callable
from typing import Any

from kubesim.api.stored import Object
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import JSON, certificates_of, compact, klog, path_of, text
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.program import HttpHandling, Program, ServeHttp, Sleep
from kubesim.containers.shell.shell import Shell

FLAGS = {"tls-cert-file": "", "tls-private-key-file": "", "port": "443", "sidecar-image": ""}
MARK = "webhook-e2e-test"
FORBIDDEN = "webhook-disallow"
LASTING = "webhook-nondeletable"
INIT_CONTAINER = "webhook-added-init-container"
SIDECAR = "webhook-added-sidecar"
DELAY_SECONDS = 5.0
Review = Callable[[Object], Object]  # From the request of an AdmissionReview to its response, without the uid.


def webhook(shell: Shell, flags: Flags) -> Program:
    """Listens until it is stopped."""
    reviews: dict[str, Review] = {
        **REVIEWS, "/mutating-pods-sidecar": lambda wanted: add_sidecar(wanted, flags.text("sidecar-image")),
    }  # fmt: skip

    def answer(request: HttpRequest) -> HttpHandling:
        path = path_of(request)
        if path == "/readyz":
            return text("ok")
        review = reviews.get(path)
        if review is None:
            return text("404 page not found\n", 404)
        try:
            asked = json.loads(request.body)
            wanted = asked["request"]
        except json.JSONDecodeError, KeyError, TypeError:
            return text("Request could not be decoded: it is not an AdmissionReview\n", 400)
        yield klog(shell, "main.go:153", f"handling request: {request.body.decode(errors='replace')}")
        if path == "/always-allow-delay-5s":
            yield Sleep(DELAY_SECONDS)
        if waits_for_ever(path, wanted):
            yield Sleep(None)
        response = {"uid": wanted.get("uid", ""), **review(wanted)}
        said = {"kind": "AdmissionReview", "apiVersion": asked.get("apiVersion", ""), "response": response}
        return text(compact(said), content_type=JSON)

    yield ServeHttp(flags.number("port"), answer, True, certificates_of(shell, flags))
    yield Sleep(None)
    return 0


def allowed(patch: list[Object] | None = None) -> Object:
    """Allows the request, optionally with a patch."""
    if not patch:
        return {"allowed": True}
    return {"allowed": True, "patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(patch).encode()).decode()}


def refused(**status: Any) -> Object:
    """Denies the request."""
    return {"allowed": False, "status": {"metadata": {}, **status}}


def waits_for_ever(path: str, wanted: Object) -> bool:
    """Whether a Pod has the label that makes the webhook hang."""
    return path == "/pods" and labels_of(wanted).get(MARK) == "wait-forever"


def labels_of(wanted: Object) -> Object:
    """The labels of the object in a request."""
    return ((wanted.get("object") or {}).get("metadata") or {}).get("labels") or {}


def add_label(wanted: Object) -> Object:
    """Gives everything the label `added-label`."""
    labels = labels_of(wanted)
    if not labels:
        return allowed([{"op": "add", "path": "/metadata/labels", "value": {"added-label": "yes"}}])
    if labels.get("added-label") == "yes":
        return allowed()
    verb = "replace" if "added-label" in labels else "add"
    return allowed([{"op": verb, "path": "/metadata/labels/added-label", "value": "yes"}])


def review_data(kind: str) -> Review:
    """Refuses to write or delete what has a certain value in its data."""

    def review(wanted: Object) -> Object:
        deletes = wanted.get("operation") == "DELETE"
        data = (wanted.get("oldObject" if deletes else "object") or {}).get("data") or {}
        if data.get(MARK) == LASTING and deletes:
            return refused(reason=f"the {kind} cannot be deleted because it contains unwanted key and value")
        if data.get(MARK) == FORBIDDEN and not deletes:
            what = "unwanted key and value" if kind == "configmap" else "unwanted data"
            return refused(reason=f"the {kind} contains {what}")
        return allowed()

    return review


def change_data(wanted: Object) -> Object:
    """Adds `mutation-stage-1` to data with `mutation-start`, and `mutation-stage-2` once that is there."""
    data = (wanted.get("object") or {}).get("data") or {}
    for present, added in (("mutation-stage-1", "mutation-stage-2"), ("mutation-start", "mutation-stage-1")):
        if data.get(present) == "yes":
            return allowed([{"op": "add", "path": f"/data/{added}", "value": "yes"}])
    return allowed(None)


def review_pod(wanted: Object) -> Object:
    """Refuses Pods by a label and by names of containers."""
    containers = ((wanted.get("object") or {}).get("spec") or {}).get("containers") or ()
    reasons = ["the pod contains unwanted label;"] if labels_of(wanted).get(MARK) == FORBIDDEN else []
    reasons += ["the pod contains unwanted container name;" for each in containers if FORBIDDEN in each["name"]]
    return refused(message=" ".join(reasons)) if reasons else allowed()


def review_attachment(wanted: Object) -> Object:
    """Refuses `kubectl attach to-be-attached-pod -i -c container1`."""
    options = wanted.get("object") or {}
    if wanted.get("name") == "to-be-attached-pod" and options.get("stdin") and options.get("container") == "container1":
        return refused(message="attaching to pod 'to-be-attached-pod' is not allowed")
    return allowed()


def add_init_container(wanted: Object) -> Object:
    """Gives the Pod `webhook-to-be-mutated` an init container."""
    pod = wanted.get("object") or {}
    containers = pod["spec"].get("initContainers") or ()
    if pod["metadata"].get("name") != "webhook-to-be-mutated" or any(
        each["name"] == INIT_CONTAINER for each in containers
    ):
        return allowed()
    container = {"image": "webhook-added-image", "name": INIT_CONTAINER, "resources": {}}
    return allowed([{"op": "add", "path": "/spec/initContainers", "value": [container]}])


def add_sidecar(wanted: Object, image: str) -> Object:
    """Adds a sidecar to every Pod, if a sidecar image was configured."""
    if not image:
        return refused(status="Failure", message="No image specified by the sidecar-image parameter", code=500)
    containers = ((wanted.get("object") or {}).get("spec") or {}).get("containers") or ()
    if any(each["name"] == SIDECAR for each in containers):
        return allowed()
    container = {"image": image, "name": SIDECAR, "resources": {}}
    return allowed([{"op": "add", "path": "/spec/containers/-", "value": container}])


def review_crd(wanted: Object) -> Object:
    """Refuses CustomResourceDefinitions by a label."""
    if labels_of(wanted).get(MARK) == FORBIDDEN:
        return refused(message="the crd contains unwanted label")
    return allowed()


REVIEWS: dict[str, Review] = {
    "/add-label": add_label,
    "/always-allow-delay-5s": lambda _: {"allowed": True, "status": {"message": "this webhook allows all requests"}},
    "/always-deny": lambda _: refused(message="this webhook denies all requests"),
    "/configmaps": review_data("configmap"),
    "/crd": review_crd,
    "/custom-resource": review_data("custom resource"),
    "/mutating-configmaps": change_data,
    "/mutating-custom-resource": change_data,
    "/mutating-pods": add_init_container,
    "/pods": review_pod,
    "/pods/attach": review_attachment,
}
