"""Control API: changes the registries and the images on the nodes.

Registry changes are stored in the profile's settings and applied again at the next start.
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.api.image_names import familiar, is_valid_image
from kubesim.api.resources import PODS
from kubesim.api.views import Pod
from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import REGISTRY
from kubesim.runtime.image_service import ImageService
from kubesim.runtime.layers import library_manifest
from kubesim.runtime.registry import Refusal

IMAGE_LOADED = "image_loaded"  # A trace event.


def list_images(cluster: SimCluster) -> dict[str, Any]:
    """Every image that a node has, by name, and the nodes that have it."""
    found: dict[str, dict[str, Any]] = {}
    for node in cluster.nodes:
        for image in cluster.runtimes[node.name].list_images():
            entry = found.setdefault(image.name, {"name": image.name, "bytes": image.size_bytes, "nodes": []})
            entry["nodes"].append(node.name)
    return {"images": [found[name] for name in sorted(found)]}


def load_image(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """Loads an image onto every node, like `ctr images import`. That does not push it to a registry."""
    name = str(body.get("name") or "")
    if not is_valid_image(name):
        raise BadRequestError(f'"{name}" is not a valid image name')
    try:
        manifest = cluster.registries.look_up(name)
    except Refusal:
        manifest = library_manifest(name)
    _mark_used_images(cluster)
    cluster.registries.mark_local(name)
    for node in cluster.nodes:
        runtime = cluster.runtimes[node.name]
        assert isinstance(runtime, ImageService), "simulated runtimes keep images"
        runtime.images.add(manifest)
    cluster.sim.trace.emit(IMAGE_LOADED, image=manifest.name)
    return {"name": manifest.name, "nodes": [node.name for node in cluster.nodes]}


def change_registry(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """Applies one change, written as in a scenario: {"publish": "example.com/app:2"}."""
    from pydantic import ValidationError

    from kubesim.scenario.spec.problems import words_of
    from kubesim.scenario.spec.registries import RegistryAction, act

    try:
        action = RegistryAction.model_validate(dict(body))
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(str(part) for part in first["loc"])
        words = words_of(first)
        raise BadRequestError(f"{where}: {words}" if where else words) from None
    if action.publish is not None:
        _mark_used_images(cluster)
    done = act(cluster.registries, action)
    cluster.sim.trace.emit(REGISTRY, change=dict(body))
    return {"done": done}


def _mark_used_images(cluster: SimCluster) -> None:
    """Running Pods must be able to restart, and a rollback needs the images that only the nodes still have."""
    if not cluster.registries.has_only_provided_tags:
        return
    for pod in cluster.all(PODS):
        spec = pod.view(Pod).spec
        cluster.registries.mark_used(each.image for each in (*spec.init_containers, *spec.containers))
    for runtime in cluster.runtimes.values():
        cluster.registries.mark_used(familiar(each.name) for each in runtime.images.manifests())
