"""Lets the nodes of a draft run the images that the user builds, which no registry has."""

from collections.abc import Sequence

from kubesim.api.image_names import default_pull_policy, is_valid_image
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.runtime.well_known_tags import is_local_image

POD_SPECS = ("spec", "spec.template.spec", "spec.jobTemplate.spec.template.spec")


def with_own_images(objects: Sequence[Object]) -> tuple[list[Object], list[str]]:
    """The objects, and a note for each image that is assumed."""
    notes: list[str] = []
    adapted = []
    for written in objects:
        obj = written
        for path in POD_SPECS:
            for key in ("initContainers", "containers"):
                if containers := field(obj, f"{path}.{key}"):
                    obj = with_fields(obj, {key: [_runnable(each, notes) for each in containers]}, *path.split("."))
        adapted.append(obj)
    return adapted, list(dict.fromkeys(notes))


def _runnable(container: Object, notes: list[str]) -> Object:
    if not (image := container.get("image")):
        return container
    if not is_valid_image(image):  # A pipeline replaces a placeholder such as `${IMAGE}`.
        own = f"own-{container['name']}:1"
        notes.append(f"{image} is not a valid image name, so your image is assumed to be {own}.")
        return {**container, "image": own, "imagePullPolicy": "IfNotPresent"}
    policy = container.get("imagePullPolicy") or default_pull_policy(image)
    if policy == ("Always" if is_local_image(image) else "Never"):
        notes.append(f"The nodes are assumed to have the image {image}, so its pull policy is now IfNotPresent.")
        return {**container, "imagePullPolicy": "IfNotPresent"}
    return container
