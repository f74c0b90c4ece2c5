"""Tells the containers of components and addons from those of users."""

from kubesim.api.traffic import program_of
from kubesim.containers.known_images import known_image
from kubesim.sim.network import Network


def is_cluster_program(network: Network, namespace: str, pod_name: str, image: str) -> bool:
    """Whether a container is a component or an addon, whose program kubesim implements."""
    if namespace == "kube-system" and known_image(image) is not None:
        return True
    return network.handler(program_of(namespace, pod_name)) is not None
