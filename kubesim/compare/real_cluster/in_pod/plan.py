"""The part of a replay's plan that needs `program.py`: the clients of its traffic, and its stand-ins."""

from collections.abc import Iterator, Mapping, Sequence

import msgspec

from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.fitting import RealNode, run_real_containers
from kubesim.compare.real_cluster.in_pod.container import IMAGE
from kubesim.compare.real_cluster.in_pod.senders import NO_SENDERS, Senders, plan_senders, traffic_of
from kubesim.compare.real_cluster.in_pod.stand_ins import (
    CONTAINER_LISTS,
    StandIns,
    is_expected_to_end,
    stand_ins_of,
    templates_of,
)
from kubesim.compare.real_cluster.requirements import Requirements, images_of_command
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.kubectl import parse_command
from kubesim.kubectl.command import Command
from kubesim.phrases import join_names
from kubesim.scenario import Loaded


class ProgramPlan(msgspec.Struct, frozen=True):
    """Images have the scenario's names."""

    senders: Senders = NO_SENDERS
    stand_ins: StandIns | None = None  # None if no container needs one.
    imitated: list[str] = []  # The images of the containers that get a stand-in.
    unused: list[str] = []  # Those of them that no other container runs.
    missing: list[str] = []  # The images that exist only in kubesim, of the containers that get no stand-in.

    def warnings(self) -> list[str]:
        """The traffic that is not sent."""
        return [f"the traffic {name} is skipped: {reason}" for name, reason in self.senders.skipped.items()]

    def adaptations(self, loaded: Loaded, names: Mapping[str, str]) -> Iterator[str]:
        """Describes the Pods that run the program. `names` maps the cluster's nodes to the scenario's."""
        for traffic in traffic_of(loaded):
            if node := self.senders.nodes.get(traffic.name):
                instead = f", instead of {traffic.source}" if traffic.source not in ("", names.get(node)) else ""
                yield f"a client Pod on {names.get(node, node)} sends the traffic {traffic.name}{instead}"
        if self.imitated:
            yield f"a stand-in in {IMAGE} imitates {join_names(self.imitated, limit=None)}"


def plan_programs(
    loaded: Loaded, required: Requirements, cluster: Sequence[RealNode], nodes: Mapping[str, str], control_plane: str
) -> ProgramPlan:
    """`nodes` maps the scenario's nodes to those of `cluster`. No fault stops the node `control_plane`."""
    spec = loaded.scenario.spec
    if not run_real_containers(cluster):
        reason = "the cluster's nodes run no real containers"
        return ProgramPlan(Senders({}, {traffic.name: reason for traffic in traffic_of(loaded)}))
    stand_ins = stand_ins_of(spec, required.manifests, [node.object for node in cluster if node.is_schedulable])
    commands = (parse_command(line) for step in spec.steps for line in step.kubectl)
    objects = [*required.manifests, *(pod for each in commands for pod in _pods_of_command(each, required.manifests))]
    containers = [each for obj in objects for each in _containers_of(obj, stand_ins)]
    imitated = list(dict.fromkeys(each["image"] for each, is_imitated in containers if is_imitated))
    others = [each for each, is_imitated in containers if not is_imitated]
    return ProgramPlan(
        senders=plan_senders(loaded, required, nodes, control_plane),
        stand_ins=stand_ins if imitated else None,
        imitated=imitated,
        unused=[image for image in imitated if all(each["image"] != image for each in others)],
        missing=list(dict.fromkeys(each["image"] for each in others if stand_ins.is_only_simulated(each))),
    )


def _containers_of(obj: Object, stand_ins: StandIns) -> Iterator[tuple[Object, bool]]:
    """Yields each container, and whether it gets a stand-in."""
    for _, template in templates_of(obj):
        for key in CONTAINER_LISTS:
            for container in template["spec"].get(key) or ():
                if isinstance(container, dict) and isinstance(container.get("image"), str):
                    ends = is_expected_to_end(obj, key, container)
                    yield container, stand_ins.settings_for(container, template, ends=ends) is not None


def _pods_of_command(command: Command, manifests: Sequence[Object]) -> list[Object]:
    """Pods with the containers that a command creates or changes. `set image` keeps the behavior of its target."""
    if command.verb.path != ("set", "image"):
        return [_pod_of_command(command)]
    images = dict(word.split("=", 1) for word in command.arguments if "=" in word)
    names = [word.rpartition("/")[2] for word in command.arguments]
    found = []
    for obj in (each for each in manifests if field(each, "metadata.name") in names):
        for _, template in templates_of(obj):
            containers = [
                each | {"image": image}
                for each in template["spec"]["containers"]
                if isinstance(each, dict) and (image := images.get(each.get("name", ""), images.get("*")))
            ]
            found.append(with_fields(template, {"containers": containers, "initContainers": None}, "spec"))
    changed = {each["image"] for pod in found for each in pod["spec"]["containers"]}
    return found if changed == set(images.values()) else [_pod_of_command(command)]


def _pod_of_command(command: Command) -> Object:
    """A Pod with the images that a command such as `run` or `set image` names."""
    prefix = f"{BEHAVIOUR_ANNOTATION}="
    given = [each.removeprefix(prefix) for each in command.flags.get("annotations", ()) if each.startswith(prefix)]
    policy = command.flag("image-pull-policy") or ("" if command.flags.get("image") else "IfNotPresent")
    containers = [{"name": "main", "image": image, "imagePullPolicy": policy} for image in images_of_command(command)]
    return {"metadata": {"annotations": {BEHAVIOUR_ANNOTATION: "".join(given)}}, "spec": {"containers": containers}}
