"""Says when a closed port may come from kubesim's description of an image, and not from the user's manifest."""

from __future__ import annotations

from collections.abc import Iterable

from kubesim.api.stored import Object
from kubesim.containers.known_images import known_image
from kubesim.why.statement import SIMULATOR_LIMIT


def described_ports_notice(containers: Iterable[Object], port: int) -> str:
    """A sentence if a container declares this port and none of its image's described ports; otherwise ""."""
    for container in containers:
        known = known_image(container["image"])
        declared = {each["containerPort"] for each in container.get("ports") or ()}
        if (
            known is not None
            and known.ports
            and not known.serves
            and port in declared
            and declared.isdisjoint(known.ports)
        ):
            return (
                f"{SIMULATOR_LIMIT}: the open ports come from kubesim's description, which covers all "
                f"tags, so the real {container['image']} may listen on port {port}."
            )
    return ""
