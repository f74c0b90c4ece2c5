"""Draws each container's image on its node, and the registry from which the kubelet pulls it."""

from collections.abc import Mapping, Sequence
from itertools import product
from typing import Any, Literal

from kubesim.api.image_names import DEFAULT_REGISTRY, normalised, repository_of, split_image
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.history.recording.unrecorded_refusals import refusal_in
from kubesim.presentation.figures.cluster_state import node_of
from kubesim.presentation.figures.dependencies.diagram import SOURCES, WAITING, Diagram
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import containers_of, statuses_of
from kubesim.presentation.figures.dependencies.views import IMAGES, Entry, Item, Limit, Presence
from kubesim.presentation.figures.figure import Message
from kubesim.runtime.registry import DOWN_KINDS
from kubesim.sim import DecisionRecord

IMAGES_MAX = 4
UNUSED_IMAGES_MAX = 2
EXAMPLES = ("nginx", "redis", "postgres", "python")  # Docker Hub has them before any node has pulled one.
NOT_FOUND = "not found"
# By the kind of the registry's `Refusal`.
REASONS = {
    "no-tag": NOT_FOUND,
    "no-repository": NOT_FOUND,
    "denied": "access denied",
    "unauthorized": "access denied",
    "limit": "toomanyrequests",
    **dict.fromkeys(DOWN_KINDS, "unreachable"),
}
WITHOUT_PULL = {
    "kubelet.container.never-pull": "pull policy Never",
    "kubelet.container.invalid-image": "invalid name",
    "kubelet.container.inspect-failed": "runtime error",
}

# How far the kubelet is with a container's image. "blocked": it cannot try to pull it.
type Stage = Literal["unknown", "blocked", "pulling", "failed", "done"]


class Images:
    """Knows the registries from their latest record."""

    def __init__(self) -> None:
        self._images: dict[str, Object] = {}
        self._down: Sequence[str] = ()
        self._limits: dict[str, Limit] = {}

    def update(self, seconds: float, fields: Object) -> None:
        """Processes a record of the registries' state."""
        self._images = fields["images"]
        self._down = fields["down"]
        self._limits = {}
        for name, limit in fields["limits"].items():
            window = limit["window_seconds"]
            expiries = [round(seconds - age + window, 3) for age in limit["ages"][-limit["pulls"] :]]
            self._limits[name] = Limit(limit["pulls"], window, expiries)

    def draw(self, diagram: Diagram) -> None:
        """Adds the images of the diagram's Pods."""
        uses = [(pod, container) for pod in diagram.pods for container in containers_of(pod.object)]
        urgent = sorted(uses, key=lambda use: _stage_of(*use) not in ("blocked", "failed"))
        names = list(dict.fromkeys(_image_of(container) for _, container in urgent))
        diagram.count_hidden(len(names) - IMAGES_MAX, "image")
        secrets = [(pod, each.target) for pod in diagram.pods for each in pod.needs(IMAGES)]
        for pod, secret in secrets:
            if secret == secrets[0][1]:
                _add_secret(diagram, pod, secret)
        diagram.count_hidden(len({secret for _, secret in secrets}) - 1, "Secret")
        for pod, container in uses:
            if _image_of(container) in names[:IMAGES_MAX]:
                self._add_use(diagram, pod, container)
        self._add_unused(diagram)
        if diagram.focus.is_live:
            self._add_examples(diagram)

    def message(self, pod: PodHistory, fields: Object) -> Message:
        """Returns the request or the response of a pull."""
        image = normalised(fields["part"])
        route = f"{node_of(pod.object)} {image}"
        if fields["result"] == "started":
            return Message(route, "request", "pull with password" if fields["has_credentials"] else "pull", image)
        if fields["result"] == "done":
            return Message(route, "response", _short_name(image), image)
        return Message(route, "error", self._reason_in(image, fields), image)

    def _add_use(self, diagram: Diagram, pod: PodHistory, container: Object) -> None:
        """Adds the image on the Pod's node, and the links from the Pod through it to the registry."""
        image = _image_of(container)
        node = node_of(pod.object)
        copy = f"{node} {image}"
        stage = _stage_of(pod, container)
        wait = _wait_of(pod, container)
        known = self._images.get(image, {})
        is_stored = stage == "done" or _is_stored(diagram.cluster.get(node) or {}, image, wait)
        is_private = known.get("is_private", False)
        has_lock = is_stored and is_private and not diagram.focus.is_asking
        presence: Presence = "present" if is_stored else "missing"
        diagram.add(Item(copy, "image", f"in {node}", _short_name(image), "image", presence, is_locked=has_lock))
        diagram.link(pod.key, copy, "works" if stage == "done" else "idle")
        match stage:
            case "blocked" if wait:
                diagram.link(pod.key, copy, "broken", WITHOUT_PULL[wait.rule.id])
            case "pulling" if not diagram.is_off(node):
                self._add_source(diagram, image)
                diagram.link(copy, image, "pulling", "pulling")
            case "failed":
                self._add_source(diagram, image)
                self._link_failure(diagram, pod, container, copy, is_stored=is_stored)
            case "done" if known:  # Otherwise no pull is recorded.
                self._add_source(diagram, image)
                if known["exists"]:
                    diagram.link(copy, image, "works", "with password" if is_private else "")

    def _link_failure(
        self, diagram: Diagram, pod: PodHistory, container: Object, copy: str, *, is_stored: bool
    ) -> None:
        image = _image_of(container)
        wait = _wait_of(pod, container)
        status = statuses_of(pod.object).get(container["name"], {})
        values = wait.values if wait else {"error": field(status, "state.waiting.message") or ""}
        reads = pod.reads.get(("image", container.get("image", "")))  # A live figure lacks those before it opened.
        reason = self._reason_in(image, reads.fields if reads else values)
        known = self._images.get(image, {})
        is_pushed = reason == NOT_FOUND and known.get("exists", False)
        has_new_secret = values.get("secrets") and _has_secrets(diagram, pod) and known.get("exists", True)
        if is_pushed or has_new_secret:
            diagram.link(copy, image, *WAITING)
        elif is_stored:  # The node has the image, but this Pod may not use it without a pull.
            diagram.link(pod.key, copy, "broken")
            diagram.link(pod.key, image, "broken", reason)
        else:
            diagram.link(copy, image, "broken", reason)

    def _reason_in(self, image: str, failure: Mapping[str, Any]) -> str:
        """Returns the label for the fields of a failed read, or for the values of the kubelet's decision."""
        refusal = failure.get("refusal")
        if refusal is None:
            is_public = not self._images.get(image, {}).get("is_private", True)
            refusal = refusal_in(failure.get("error", ""), is_public=is_public)
        return REASONS.get(refusal, "pull failed")

    def _add_unused(self, diagram: Diagram) -> None:
        """Adds images that stay on a node after their Pods have gone, if there is room."""
        for node, image in product(diagram.nodes, reversed(self._images)):
            row = f"in {node}"
            has_room = sum(each.row == row for each in diagram.items.values()) < UNUSED_IMAGES_MAX
            if (
                has_room
                and f"{node} {image}" not in diagram.items
                and _is_listed(diagram.cluster.get(node) or {}, image)
            ):
                diagram.add(Item(f"{node} {image}", "image", row, _short_name(image), "image"))
                if sum(each.row.startswith("in registry") for each in diagram.items.values()) < IMAGES_MAX:
                    self._add_source(diagram, image)

    def _add_source(self, diagram: Diagram, image: str) -> None:
        presence: Presence = "unrecorded"
        if known := self._images.get(image, {}):
            presence = "present" if known["exists"] else "missing"
        row = self._add_registry(diagram, split_image(image)[0])
        is_locked = known.get("is_private", False)
        diagram.add(Item(image, "image", row, _short_name(image), "image", presence, is_locked=is_locked))

    def _add_registry(self, diagram: Diagram, host: str) -> str:
        """Returns the row of its images."""
        key = f"registry {host}"
        name = "Docker Hub" if host == DEFAULT_REGISTRY else host
        presence: Presence = "missing" if host in self._down else "present"
        diagram.add(Item(key, "registry", SOURCES, name, "Registry", presence, limit=self._limits.get(host)))
        return f"in {key}"

    def _add_examples(self, diagram: Diagram) -> None:
        images = [key for key, each in diagram.items.items() if each.row.startswith("in registry")]
        if any(split_image(each)[0] != DEFAULT_REGISTRY for each in images):
            return
        row = self._add_registry(diagram, DEFAULT_REGISTRY)
        unused = [name for name in EXAMPLES if repository_of(name) not in map(repository_of, images)]
        for name in unused[: max(0, len(EXAMPLES) - len(images))]:
            diagram.add(Item(f"example {name}", "image", row, name, "image", "example"))


def _stage_of(pod: PodHistory, container: Object) -> Stage:
    """Uses the kubelet's decision and its last read. Without those, the container's status decides."""
    wait = _wait_of(pod, container)
    rule = wait.rule.id if wait else ""
    reads = pod.reads.get(("image", container.get("image", "")))
    result = reads.result if reads else ""
    if rule in WITHOUT_PULL:
        return "blocked"
    if result == "done":
        return "done"
    if result == "started" or (not result and "pulling" in rule):
        return "pulling"
    status = statuses_of(pod.object).get(container["name"], {})
    waiting = field(status, "state.waiting.reason") or ""
    if (wait and "image" in wait.values) or "Image" in waiting:
        return "failed"
    has_run = status.get("imageID") and pod.run_images.get(container["name"]) in (None, container.get("image"))
    if has_run or waiting.startswith("CreateContainer"):
        return "done"  # Also after a failure: the kubelet may have pulled it for another Pod since.
    return "failed" if result == "failed" else "unknown"


def _wait_of(pod: PodHistory, container: Object) -> DecisionRecord | None:
    return pod.waits.get(("kubelet.container", container["name"]))


def _add_secret(diagram: Diagram, pod: PodHistory, key: str) -> None:
    presence = diagram.objects.presence(key)
    diagram.add_object(key, "secret", [Entry("credentials")] if presence == "present" else [])
    if presence == "missing":
        diagram.link(pod.key, key, "broken", "not found")
    else:
        diagram.link(pod.key, key, "works" if presence == "present" else "idle")


def _has_secrets(diagram: Diagram, pod: PodHistory) -> bool:
    return all(diagram.objects.get(each.target) for each in pod.needs(IMAGES))


def _image_of(container: Object) -> str:
    return normalised(container.get("image", ""))


def _short_name(image: str) -> str:
    return image.rpartition("/")[2].removesuffix(":latest")


def _is_stored(node: Object, image: str, wait: DecisionRecord | None) -> bool:
    """Whether a node has an image. The kubelet's decision is more recent than the Node's status."""
    if wait and "image" in wait.values:
        return bool(wait.values.get("is_present"))
    return _is_listed(node, image)


def _is_listed(node: Object, image: str) -> bool:
    stored = (node.get("status") or {}).get("images") or ()
    return any(normalised(name) == image for each in stored for name in each.get("names") or ())
