"""What a scenario needs from a real cluster: images, nodes and CPU. They are read from its steps and manifests."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.image_names import default_pull_policy, repository_of, short_name
from kubesim.api.stored import Object
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.compare.real_cluster.static_pods import static_pods_of
from kubesim.kubectl import KubectlError, ManifestError, parse_command
from kubesim.kubectl.command import Command
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.presentation.picture.entries import total_requests
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import node_names
from kubesim.scenario.setup.pod_nodes import names_node_of_pod
from kubesim.scenario.spec.schema import Check

IMAGE_IN_PATCH = re.compile(r'"image"\s*:\s*"([^"]+)"')
SURGE = 1.25  # The default maxSurge of a Deployment.


class Requirements(msgspec.Struct, frozen=True):
    """The needs of one scenario, under its own names."""

    images: list[str]
    named_nodes: list[str]  # The nodes that a step, a manifest or an expectation names.
    faulted_nodes: list[str]  # The nodes that a fault targets. They must not run the control plane.
    min_nodes: int  # The number of schedulable nodes.
    milli_cpu: int  # An estimate of the most CPU that its Pods request at one time.
    always_pulled: list[str]  # The images that a node pulls even if it has them.
    faults_node_of_pod: bool  # Whether a fault targets `node of KIND/NAME`, which can be any node.
    manifests: list[Object]  # Those of the steps.


def requirements_of(loaded: Loaded) -> Requirements:
    """Reads the requirements of a scenario."""
    spec = loaded.scenario.spec
    commands = [parse_command(line) for step in spec.steps for line in step.kubectl]
    applied = [manifest for command in commands for manifest in manifests_of(loaded, command)]
    static_pods = static_pods_of(loaded)
    manifests = [*applied, *(pod.manifest for pod in static_pods)]
    nodes = node_names(loaded.scenario)
    targets = {name.rpartition("/")[2] for step in spec.steps if step.fault for name in step.fault.names}
    faulted = [node for node in nodes if node in targets]
    mentions = [manifests, [step.kubectl for step in spec.steps], [check.model_dump() for check in checks_of(loaded)]]
    words = set(re.findall(r"[\w.-]+", json_codec.dumps(mentions, default=str).decode()))
    words.update(pod.node for pod in static_pods)
    named = [node for node in nodes if node in words or node in targets]
    # A node that fails or is drained needs another one for its Pods.
    faults_node_of_pod = any(names_node_of_pod(step.fault) for step in spec.steps)
    moves_pods = bool(faulted) or faults_node_of_pod or any(command.words[0] == "drain" for command in commands)
    min_nodes = max(spec.replay.min_nodes, len(named), min(len(nodes), 2) if moves_pods else 1)
    images = [*images_in(manifests), *(image for command in commands for image in images_of_command(command))]
    return Requirements(
        images=list(dict.fromkeys(images)),
        named_nodes=named,
        faulted_nodes=faulted,
        min_nodes=min_nodes,
        milli_cpu=peak_milli_cpu(manifests, commands),
        always_pulled=always_pulled(loaded, manifests, commands),
        faults_node_of_pod=faults_node_of_pod,
        manifests=applied,
    )


def always_pulled(loaded: Loaded, manifests: list[Object], commands: list[Command]) -> list[str]:
    """The images that a container has with the pull policy Always, which is the default without a tag."""
    policies = [(each["image"], each.get("imagePullPolicy")) for each in containers_in(manifests)]
    for command in commands:
        policies += [(image, command.flag("image-pull-policy")) for image in command.flags.get("image", ())]
    return [
        image for image, policy in policies if (policy or default_pull_policy(real_image(loaded, image))) == "Always"
    ]


def real_image(loaded: Loaded, image: str) -> str:
    """The image that a real cluster runs for one of the scenario."""
    stand_in = loaded.scenario.spec.replay.stand_ins.get(image)
    return stand_in.image if stand_in else image


def replaced_images(loaded: Loaded) -> list[str]:
    """The images in `replay.standIns`, apart from those that are named there only to run as they are."""
    stand_ins = loaded.scenario.spec.replay.stand_ins
    return [image for image, stand_in in stand_ins.items() if stand_in.image != image or stand_in.command]


def names_of_images(images: Iterable[str]) -> set[str]:
    """The keys of `cluster.images` that describe these images. A key can also be a repository."""
    return {name for image in images for name in (image, repository_of(image), short_name(image))}


def checks_of(loaded: Loaded) -> list[Check]:
    """The checks of all expectations and steps."""
    spec = loaded.scenario.spec
    checks = [check for each in spec.expect for check in (each.check, each.cause) if check]
    return checks + [step.when for step in spec.steps if step.when]


def manifests_of(loaded: Loaded, command: Command) -> list[Object]:
    """The objects in the files of a command. A step may expect an invalid file, and reports it when it runs."""
    with suppress(KubectlError, ManifestError), lenient_syntax(loaded.consent.warn):
        terminal = StepTerminal(loaded.folder, None, loaded.consent, loaded.expand)
        return [each.object for each in step_manifests(command, terminal)]
    return []


def pod_specs_in(value: Any) -> Iterator[Object]:
    """Yields the Pod specs at any depth of a JSON value."""
    if isinstance(value, dict) and isinstance(value.get("containers"), list):
        yield value
    elif isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            yield from pod_specs_in(part)


def images_in(manifests: list[Object]) -> Iterator[str]:
    """Yields the images of all containers in the manifests."""
    return (container["image"] for container in containers_in(manifests))


def containers_in(manifests: list[Object]) -> Iterator[Object]:
    """Yields all containers in the manifests that have an image."""
    for spec in pod_specs_in(manifests):
        for container in (*(spec.get("initContainers") or ()), *spec["containers"]):
            if isinstance(container, dict) and isinstance(container.get("image"), str):
                yield container


def images_of_command(command: Command) -> list[str]:
    """The images that `run`, `create`, `set image` or `patch` names."""
    if command.verb.path == ("set", "image"):
        return [word.partition("=")[2] for word in command.arguments if "=" in word]
    patches = " ".join(command.flags.get("patch", ()))
    return [*command.flags.get("image", ()), *IMAGE_IN_PATCH.findall(patches)]


def peak_milli_cpu(manifests: list[Object], commands: list[Command]) -> int:
    """Estimates the CPU requests with every workload at its largest size, during a rolling update."""
    scaled_to = [int(count) for command in commands for count in command.flags.get("replicas", ()) if count.isdecimal()]
    total = 0
    for manifest in manifests:
        with suppress(AttributeError, TypeError, ValueError):  # The API server will reject such a manifest.
            replicas = max([(manifest.get("spec") or {}).get("replicas") or 1, *scaled_to])
            total += replicas * sum(total_requests(spec, "cpu") for spec in pod_specs_in(manifest))
    return round(total * SURGE)
