"""Plans the replay of a scenario on a real cluster before anything is changed.

For each step, the plan lists what its kubectl commands change and which driver commands inject its faults. It reports
impossible steps, and marks those that affect the whole cluster.
"""

from __future__ import annotations

import shlex

import msgspec

from kubesim.api.resources import BY_KIND, NAMESPACES, Resource, find_resource
from kubesim.history.picture import total_requests
from kubesim.interop.realcluster.drivers import Driver, Operation, operations
from kubesim.interop.realcluster.drivers.choosing import CONTAINERS
from kubesim.interop.realcluster.drivers.minikube import MINIKUBE
from kubesim.interop.realcluster.renaming import DEFAULT
from kubesim.kubectl import parse_command
from kubesim.kubectl.command import Command
from kubesim.kubectl.manifests import read_manifests
from kubesim.lessons.scenario import Loaded
from kubesim.lessons.scenario.load import node_names
from kubesim.lessons.scenario.schema import Step

LARGE_MILLI_CPU = 1000
NODE_VERBS = ("cordon", "uncordon", "drain", "taint")
LOOKING_VERBS = ("get", "describe", "wait", "diff")
UNPLANNED = ("certificate", "debug", "--kustomize", "--overrides", "--prune", "--raw", "--recursive")
TYPED_VERBS = ("set", "delete", "label", "annotate", "patch", "scale", "create")


class PlannedFault(msgspec.Struct, frozen=True):
    """One fault, and the commands that inject it."""

    operation: Operation
    commands: list[list[str]]


class PlannedStep(msgspec.Struct, frozen=True):
    """One step: its kubectl commands, its faults, and why it is impossible or disruptive."""

    number: int
    when: str
    kubectl: list[str]
    acts: list[PlannedFault]
    impossible: list[str]
    disrupts: list[str]  # Why it affects the whole cluster.


class Plan(msgspec.Struct, frozen=True):
    """The plan of a replay. `nodes` maps scenario node names to the cluster's."""

    steps: list[PlannedStep]
    nodes: dict[str, str]
    warnings: list[str]

    @property
    def impossible(self) -> list[str]:
        """The impossible actions, each with its step."""
        return [f"step {step.number} ({step.when}): {why}" for step in self.steps for why in step.impossible]

    @property
    def disrupts(self) -> list[str]:
        """The actions that affect the whole cluster, each with its step."""
        return [f"step {step.number} ({step.when}): {why}" for step in self.steps for why in step.disrupts]


def make_plan(loaded: Loaded, driver: Driver, nodes: dict[str, str], present: int) -> Plan:
    """Plans all steps. `nodes` maps scenario node names to the cluster's; `present` is the cluster's node count."""
    steps = [plan_step(loaded, driver, nodes, number, step) for number, step in enumerate(loaded.scenario.spec.steps)]
    return Plan(steps, nodes, warnings_of(loaded, present))


def plan_step(loaded: Loaded, driver: Driver, nodes: dict[str, str], number: int, step: Step) -> PlannedStep:
    """Plans one step."""
    planned = PlannedStep(number, when_of(step), list(step.kubectl), [], [], [])
    for line in step.kubectl:
        check_command(loaded, parse_command(line), line, planned)
    if step.registry:
        planned.impossible.append("image registries can only be changed in a simulation")
    if step.fault is None:
        return planned
    verb = step.fault.verbs[0]
    found = operations(step.fault)
    if found is None:
        planned.impossible.append(
            f"the fault {verb} of {getattr(step.fault, verb)} cannot be injected into a real cluster"
        )
    for operation in found or ():
        node = nodes.get(operation.node)
        commands = driver.commands(operation, node) if node is not None else None
        if commands is None and driver.limit:
            planned.impossible.append(f"{operation.text}: {driver.name} cannot do that, since {driver.limit}")
        elif node is None:
            planned.impossible.append(f"{operation.text}: the cluster has no node to map to {operation.node}")
        elif commands is None:
            planned.impossible.append(f"{operation.text}: the driver {driver.name} cannot do that")
        else:
            planned.acts.append(PlannedFault(operation, commands))
            planned.disrupts.append(f"{operation.text} ({shlex.join(commands[0])})")
    return planned


def check_command(loaded: Loaded, command: Command, line: str, planned: PlannedStep) -> None:
    """Records in `planned` whether a kubectl command is impossible or affects the whole cluster."""
    verb = command.words[0]
    namespace = command.flag("namespace")
    if namespace not in ("", DEFAULT):
        planned.impossible.append(
            f"kubectl {line}: a replay is limited to its own namespace and cannot use {namespace}"
        )
    if command.switch("all-namespaces"):
        planned.impossible.append(
            f"kubectl {line}: a replay is limited to its own namespace and cannot use all namespaces"
        )
    if unplanned := [word for word in (verb, *(f"--{name}" for name in command.flags)) if word in UNPLANNED]:
        planned.impossible.append(
            f"kubectl {line}: the effects of {unplanned[0]} cannot be determined before the replay"
        )
        return
    if verb in NODE_VERBS:
        planned.disrupts.append(f"kubectl {line}")
    for resource, where in written_resources(loaded, command):
        if resource == NAMESPACES:
            planned.impossible.append(f"kubectl {line}: a replay uses one namespace and cannot create or change others")
        elif not resource.namespaced and verb not in NODE_VERBS:
            planned.disrupts.append(f"kubectl {line}: {resource.plural} are cluster-scoped")
        elif where not in ("", DEFAULT):
            planned.impossible.append(
                f"kubectl {line}: an object is in namespace {where}, outside the replay's namespace"
            )


def written_resources(loaded: Loaded, command: Command) -> list[tuple[Resource, str]]:
    """The kinds that a command writes, with the namespace if a manifest names one."""
    if command.words[0] in LOOKING_VERBS:
        return []
    if command.flag("filename"):
        manifests = [m for name in command.values("filename") for m in read_manifests(loaded.folder / name)]
        found = [(BY_KIND.get((m.object["apiVersion"], m.object["kind"])), m.object) for m in manifests]
        return [(row, obj["metadata"].get("namespace") or "") for row, obj in found if row is not None]
    if command.words[0] not in TYPED_VERBS:
        return []
    words = command.verb.path[1:2] if command.words[0] == "create" else command.arguments
    kinds = (
        [word.partition("/")[0] for word in words if "/" in word and "=" not in word]
        if "/" in "".join(words[:1])
        else "".join(words[:1]).split(",")
    )
    # A kind that is not built in may be cluster-scoped.
    return [
        (find_resource(kind) or Resource("", "", kind, kind, kind in ("all", "token")), "") for kind in kinds if kind
    ]


def why_not_replayable(loaded: Loaded) -> str:
    """Why a scenario cannot be replayed on an ordinary cluster such as minikube; "" if it is marked replayable."""
    spec = loaded.scenario.spec
    nodes = node_names(loaded.scenario)
    if spec.replayable:
        return ""
    cluster = spec.cluster
    able = Driver("minikube", {**CONTAINERS, **MINIKUBE}, {"profile": "", "network": ""})
    impossible = make_plan(loaded, able, {node: node for node in nodes}, len(nodes)).impossible
    files = (name for step in spec.steps for line in step.kubectl for name in parse_command(line).values("filename"))
    specs = (each.object.get("spec") or {} for name in files for each in read_manifests(loaded.folder / name))
    largest = max(
        (total_requests((each.get("template") or {}).get("spec") or each, "cpu") for each in specs), default=0
    )
    reasons = {
        "it needs a highly available control plane": cluster.etcd_members > 1 or cluster.apiservers > 1,
        "it needs simulated image registries": cluster.registries,
        f"it defines the behavior of the image {next(iter(cluster.images), '')}": cluster.images,
        "".join(impossible[:1]): impossible,
        "it needs specially configured nodes": isinstance(cluster.nodes, list) or cluster.kubelet,
        "it needs a custom scheduler configuration": cluster.scheduler_config,
        f"it needs kubesim's addon {', '.join(cluster.addons)}": cluster.addons,
        "it shows traffic, which is only generated in a simulation": spec.traffic
        or any(step.packet for step in spec.steps),
        "its Pods are sized to fill the simulated nodes": largest >= LARGE_MILLI_CPU,
    }
    return next((reason for reason, holds in reasons.items() if holds), "its author has not marked it replayable")


def warnings_of(loaded: Loaded, present: int) -> list[str]:
    """Differences between the cluster and the scenario that do not prevent the replay."""
    spec = loaded.scenario.spec.cluster
    wanted = len(node_names(loaded.scenario))
    found = []
    if present != wanted:
        found.append(f"the scenario is for {wanted} nodes, the cluster has {present}: placements may differ")
    if loaded.scenario.spec.traffic or any(step.packet is not None for step in loaded.scenario.spec.steps):
        found.append("connections and traffic are only generated in a simulation: these steps are skipped")
    if spec.images:
        found.append(
            f"containers of {', '.join(spec.images)} run the real images; the behavior defined in the scenario is "
            "ignored"
        )
    if spec.scheduler_config:
        found.append("the scenario's scheduler configuration is ignored")
    if spec.registries:
        found.append("the scenario's image registries are ignored")
    if spec.addons:
        found.append(f"no addons are installed for the replay; the scenario uses {', '.join(spec.addons)}")
    return found


def when_of(step: Step) -> str:
    """`at 60s`, `5s later`, `when deployment/web …`."""
    if step.when is not None:
        return f"when {step.when.get} matches"
    if step.at is not None:
        return f"at {step.at:g}s"
    return f"{step.after or 0:g}s later"
