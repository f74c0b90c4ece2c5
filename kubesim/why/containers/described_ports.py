"""Says when a closed port may come from kubesim's description of an image, and not from the user's manifest."""

from collections.abc import Iterable

from kubesim.api.image_names import DEFAULT_TAG, split_image
from kubesim.api.stored import Object
from kubesim.containers.known_images import KnownImage, known_image
from kubesim.runtime.well_known_tags import is_of_publisher
from kubesim.why.statement import SIMULATOR_LIMIT


def described_ports_notice(containers: Iterable[Object], port: int) -> str:
    """A sentence if a container declares this port and none of its image's uncertain ports; otherwise ""."""
    for container in containers:
        known = known_image(container["image"])
        if known is None or not known.ports or _has_certain_ports(container["image"], known):
            continue
        declared = {each["containerPort"] for each in container.get("ports") or ()}
        if port in declared and declared.isdisjoint(known.ports):
            return (
                f"{SIMULATOR_LIMIT}: the open ports come from kubesim's description, which covers all "
                f"tags, so the real {container['image']} may listen on port {port}."
            )
    return ""


def _has_certain_ports(image: str, known: KnownImage) -> bool:
    """Whether the description is that of this very image. `--port=80` for tomcat is then the user's mistake."""
    registry, repository, tag = split_image(image)
    if known.serves or known.is_complete or is_of_publisher(registry, repository):
        return True
    is_of_authors = repository == f"{known.name}/{known.name}"
    return is_of_authors and (bool(known.versions) or tag == f":{DEFAULT_TAG}")
