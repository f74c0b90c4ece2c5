"""Finds the images that are certainly wrong. Any other name may be a placeholder, or exist in a private registry."""

from collections.abc import Iterator

from kubesim.api.image_names import is_valid_image
from kubesim.api.stored import Object
from kubesim.importing.cluster.world import pod_specs
from kubesim.runtime import Registries
from kubesim.runtime.well_known_tags import is_known_repository, is_mistaken_well_known_image
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, subject_of

ADVICE = "Correct the image. If your nodes really have it, pass --no-strict-images."


def image_mistakes(obj: Object, registries: Registries, *, is_upgrade: bool = False) -> Iterator[Mistake]:
    """One mistake if the Pods of an object have an impossible tag of a well-known image, or a typo of its name."""
    if not registries.has_strict_images:
        return
    wrong = (each for each in images_of(obj) if is_mistaken_well_known_image(each) and not registries.has(each))
    if causes := list(map(_explain, wrong)):
        subject = subject_of(obj)
        summary = f"Pods of {subject} cannot pull their image"
        if is_upgrade:
            summary = f"New {summary} after the upgrade"
        yield Mistake(FindingKind.NOT_STARTED, subject, summary, " ".join(causes), Fix(subject, "image", ADVICE))


def images_of(obj: Object) -> list[str]:
    """The valid image names in an object's Pods, including those of init containers."""
    lists = (spec.get(name) or () for spec in pod_specs(obj) for name in ("initContainers", "containers"))
    images = (container.get("image") for containers in lists for container in containers)
    return list(dict.fromkeys(each for each in images if isinstance(each, str) and is_valid_image(each)))


def _explain(image: str) -> str:
    reason = "its repository has no such tag" if is_known_repository(image) else "it misspells a well-known image"
    return f"The image {image} does not exist, because {reason}."
