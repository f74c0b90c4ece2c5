"""Draws each container's image on its node, and the registry from which the kubelet pulls it."""

import re
from collections.abc import Sequence
from itertools import product

from kubesim.api.image_names import DEFAULT_REGISTRY, normalised, repository_of, split_image
from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import node_of
from kubesim.presentation.figures.dependencies.diagram import SOURCES, WAITING, Diagram
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import containers_of, statuses_of
from kubesim.presentation.figures.dependencies.views import IMAGES, Entry, Item, Limit, LinkState, Presence
from kubesim.presentation.figures.figure import Message

IMAGES_MAX = 4
UNUSED_IMAGES_MAX = 2
EXAMPLES = ("nginx", "redis", "postgres", "python")  # Docker Hub has them before any node has pulled one.
# What the errors of the three runtimes have in common. They quote the image's name, so single words come last.
REASONS = {
    "dial tcp|Service Unavailable|Timeout exceeded|deadline exceeded": "unreachable",
    "toomanyrequests|Too Many Requests": "toomanyrequests",
    "not found|manifest unknown|name unknown": "not found",
    "denied|[Uu]nauthorized|authoriz|authentic|credentials|password": "access denied",
}
WITHOUT_PULL = {
    "kubelet.container.never-pull": "pull policy Never",
    "kubelet.container.invalid-image": "invalid name",
    "kubelet.container.inspect-failed": "runtime error",
}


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
        urgent = sorted(uses, key=lambda use: self._pull(*use)[0] != "broken")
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
        return Message(route, "error", self._reason(image, fields["error"]), image)

    def _add_use(self, diagram: Diagram, pod: PodHistory, container: Object) -> None:
        image = _image_of(container)
        node = node_of(pod.object)
        copy = f"{node} {image}"
        state, reason = self._pull(pod, container)
        wait = pod.waits.get(("kubelet.container", container["name"]))
        known = self._images.get(image, {})
        has_new_secret = wait and wait.values.get("secrets") and _has_secrets(diagram, pod)
        if state == "broken" and has_new_secret and known.get("exists", True):
            state, reason = WAITING
        elif state == "pulling" and diagram.is_off(node):
            state = "idle"
            reason = ""
        if wait and "image" in wait.values and state != "works":
            is_stored = bool(wait.values.get("is_present"))
        else:
            is_stored = state == "works" or _is_listed(diagram.cluster.get(node) or {}, image)
        presence: Presence = "present" if is_stored else "missing"
        is_locked = is_stored and known.get("is_private", False)
        has_lock = is_locked and not diagram.focus.is_asking
        diagram.add(Item(copy, "image", f"in {node}", _short_name(image), "image", presence, is_locked=has_lock))
        if reason in WITHOUT_PULL.values():
            diagram.link(pod.key, copy, "broken", reason)
            return
        diagram.link(pod.key, copy, "works" if state == "works" else "idle")
        if state == "idle" or (state == "works" and not known):
            return  # No pull is recorded.
        self._add_source(diagram, image)
        if is_stored and state == "broken":
            diagram.link(pod.key, copy, "broken")
            diagram.link(pod.key, image, state, reason)
        elif state != "works" or known["exists"]:
            diagram.link(copy, image, state, reason or ("with password" if is_locked else ""))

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

    def _pull(self, pod: PodHistory, container: Object) -> tuple[LinkState, str]:
        image = _image_of(container)
        wait = pod.waits.get(("kubelet.container", container["name"]))
        rule = wait.rule.id if wait else ""
        reads = pod.reads.get(("image", container.get("image", "")))
        result = reads.result if reads else ""
        status = statuses_of(pod.object).get(container["name"], {})
        waiting = (status.get("state") or {}).get("waiting") or {}
        if rule in WITHOUT_PULL:
            return "broken", WITHOUT_PULL[rule]
        if result == "done":
            return "works", ""
        if result == "started" or (not result and "pulling" in rule):
            return "pulling", "pulling"
        has_run = status.get("imageID") and pod.run_images.get(container["name"]) in (None, container.get("image"))
        has_image = has_run or waiting.get("reason", "").startswith("CreateContainer")
        has_failed = result == "failed" and not has_image  # The kubelet may have pulled it for another Pod since.
        if has_failed or (wait and "image" in wait.values) or "Image" in waiting.get("reason", ""):
            values = wait.values if wait else {}
            error = reads.fields["error"] if reads else values.get("error", waiting.get("message", ""))
            reason = self._reason(image, error)
            is_pushed = reason == "not found" and self._images.get(image, {}).get("exists")
            return WAITING if is_pushed else ("broken", reason)
        return "works" if has_image else "idle", ""

    def _reason(self, image: str, error: str) -> str:
        reason = next((words for pattern, words in REASONS.items() if re.search(pattern, error)), "pull failed")
        # Docker Hub denies access to a repository that does not exist.
        is_public = not self._images.get(image, {}).get("is_private", True)
        return "not found" if reason == "access denied" and is_public else reason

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


def _is_listed(node: Object, image: str) -> bool:
    stored = (node.get("status") or {}).get("images") or ()
    return any(normalised(name) == image for each in stored for name in each.get("names") or ())
