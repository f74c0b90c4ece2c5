"""Warns a client of `minikube-env` about an image that kubesim only assumes to exist. Upstream has no counterpart.

kubesim sees neither `docker build` nor `docker push`, so a step that needs a missing image would go wrong silently.
"""

from collections.abc import Iterator

import msgspec

from kubesim.api.image_names import normalised
from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.wire import Request, Response
from kubesim.apiserver.http.api import SendRequest
from kubesim.apiserver.omissions.finding import BUILT_IN, POD_PATHS
from kubesim.cluster import SimCluster

CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")


class AssumedImages:
    """Warns once about each image. The Pods that a restarted cluster already has are not reported again."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._named = {normalised(image) for pod in cluster.all(PODS) for image in images_of(pod.object)}

    async def warn_in_response(self, ask: SendRequest, request: Request) -> Response:
        """Sends a request to the API server. If it is the first to write such an image, the response warns."""
        response = await ask(request)
        is_write = request.verb in ("create", "update", "patch") and not request.options.dry_run
        if not is_write or response.stored is None:
            return response
        warnings = []
        for image in images_of(response.stored.object):
            if normalised(image) not in self._named and (assumption := self._assumption(image)):
                self._named.add(normalised(image))
                warnings.append(
                    f"kubesim: the image {image} is assumed to {assumption}; if it must be missing, run "
                    f"`kubesim registry delete {image}` before this command"
                )
        return msgspec.structs.replace(response, warnings=(*response.warnings, *warnings))

    def _assumption(self, image: str) -> str:
        """What is assumed of an image; "" if it is known to exist or to be missing."""
        registries = self._cluster.registries
        if not registries.is_assumed(image) or normalised(image) in registries.local_images:
            return ""
        if registries.was_loaded(image):
            return "have been built on every node"
        return "have been pushed" if registries.has(image) else ""


def images_of(obj: Object) -> Iterator[str]:
    """Yields the images of a Pod or of a workload's Pod template."""
    if (obj.get("apiVersion"), obj.get("kind")) in BUILT_IN and (prefix := POD_PATHS.get(obj["kind"])) is not None:
        for name in CONTAINER_LISTS:
            yield from (each["image"] for each in field(obj, f"{prefix}spec.{name}") or () if each.get("image"))
