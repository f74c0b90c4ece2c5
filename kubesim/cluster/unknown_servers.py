"""Predicts from a manifest whether a cluster would replace a container's program with a placeholder server."""

from collections.abc import Mapping
from typing import Protocol

from kubesim.api.image_names import is_valid_image
from kubesim.api.stored import Stored
from kubesim.api.views import Container
from kubesim.containers.commands import SHELLS
from kubesim.containers.entrypoint import main_process
from kubesim.containers.known_images import known_image
from kubesim.containers.listening import mounts_volumes, starts_unknown_server
from kubesim.containers.profile import (
    BEHAVIOUR_ANNOTATION,
    PROFILES,
    BehaviourError,
    behaviour_of,
    configured_behaviour,
)
from kubesim.runtime import ContainerRuntime, Profile, Registries
from kubesim.runtime.cluster_programs import is_cluster_program
from kubesim.sim import Simulation


class Cluster(Protocol):
    """What the prediction needs of a `SimCluster`."""

    sim: Simulation
    behavior: str | Profile
    registries: Registries
    runtimes: dict[str, ContainerRuntime]


def is_unknown_server(cluster: Cluster, spec: Container, annotations: Mapping[str, str]) -> bool:
    """Whether a container starts a program that is not simulated, and that no behaviour describes."""
    if not cluster.runtimes or not _image_exists(cluster, spec.image):
        return False
    profile = PROFILES[cluster.behavior] if isinstance(cluster.behavior, str) else cluster.behavior
    published = cluster.registries.published_behaviour(spec.image)
    try:
        configured = configured_behaviour(spec, annotations.get(BEHAVIOUR_ANNOTATION, ""), profile, published)
    except BehaviourError:
        return False  # The container does not start, and the kubelet reports why.
    main = main_process(known_image(spec.image), spec.command, spec.args)
    if configured is not None or not starts_unknown_server(main, spec):
        return False
    if main.name in SHELLS and (spec.env or spec.env_from or mounts_volumes(spec)):
        return True  # Only the kubelet has the variables and files on which the script may depend.
    behaviour = behaviour_of(spec, main, profile)
    return not behaviour.start_error and behaviour.run_seconds is None


def is_unknown_server_in(cluster: Cluster, pod: Stored, spec: Container) -> bool:
    """Like `is_unknown_server`, for an existing Pod, in which a component or an addon may handle the requests."""
    if is_cluster_program(cluster.sim.network, pod.namespace, pod.name, spec.image):
        return False
    return is_unknown_server(cluster, spec, pod.metadata.annotations)


def _image_exists(cluster: Cluster, image: str) -> bool:
    if not is_valid_image(image):
        return False
    registries = cluster.registries
    if registries.has(image) or registries.was_loaded(image):
        return True
    return any(runtime.images.manifest(image) is not None for runtime in cluster.runtimes.values())
