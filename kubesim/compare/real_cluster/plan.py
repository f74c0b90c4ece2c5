"""Plans the replay of a scenario on a real cluster before anything is changed.

For each step, the plan lists what its kubectl commands change and which driver commands inject its faults. It reports
impossible steps, and marks those that affect the whole cluster. It also lists the adaptations to the cluster.
"""

import shlex
from collections.abc import Sequence

import msgspec

from kubesim.api.masking import masked_command
from kubesim.api.quantity import milli
from kubesim.api.resources import BY_KIND, NAMESPACES, Resource, find_resource
from kubesim.compare.real_cluster.drivers import Driver, Operation, operations, undo_of
from kubesim.compare.real_cluster.drivers.choosing import CONTAINERS
from kubesim.compare.real_cluster.drivers.driver import COMPONENTS, CONTROL_PLANE, RUNTIME, STATIC_PODS, UNDOES
from kubesim.compare.real_cluster.drivers.minikube import MINIKUBE
from kubesim.compare.real_cluster.drivers.programs import program_needed
from kubesim.compare.real_cluster.errors import THE_SCENARIO
from kubesim.compare.real_cluster.fitting import (
    CpuFit,
    RealNode,
    fit_cpu,
    is_control_plane,
    node_map,
    with_control_plane_taint,
    without_skipped_commands,
)
from kubesim.compare.real_cluster.in_pod.container import IMAGE
from kubesim.compare.real_cluster.in_pod.plan import ProgramPlan, plan_programs
from kubesim.compare.real_cluster.in_pod.senders import why_not_sent
from kubesim.compare.real_cluster.new_cluster import NewCluster
from kubesim.compare.real_cluster.renaming import DEFAULT, NODE_LEASES
from kubesim.compare.real_cluster.requirements import (
    Requirements,
    checks_of,
    manifests_of,
    names_of_images,
    pod_specs_in,
    replaced_images,
    requirements_of,
)
from kubesim.compare.real_cluster.static_pods import StaticPod, static_pods_of, why_impossible, write_commands
from kubesim.compare.real_cluster.storage import REPLACED_ADDONS
from kubesim.kubectl import parse_command
from kubesim.kubectl.command import Command
from kubesim.phrases import pluralize
from kubesim.presentation.picture.entries import total_requests
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import node_names
from kubesim.scenario.setup.pod_nodes import names_node_of_pod, pod_reference, with_node
from kubesim.scenario.spec.schema import Step

NOT_MARKED = "its author has not marked it replayable"
LARGE_MILLI_CPU = 1000
NODE_VERBS = ("cordon", "uncordon", "drain", "taint")
LOOKING_VERBS = ("get", "describe", "wait", "diff")
UNPLANNED = ("certificate", "debug", "--kustomize", "--overrides", "--prune", "--raw", "--recursive")
MORE_NODES = {  # For the tools other than minikube.
    "kind": "create a cluster with {nodes} nodes of `role: worker` in the file of `kind create cluster --config`",
    "k3d": "create a cluster with `k3d cluster create --agents {nodes}`",
    "kubesim": "create a cluster with `kubesim start --nodes {nodes}`",
}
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
    impossible_commands: list[str] = []
    impossible_actions: dict[str, str] = {}  # The step's other impossible fields, each with a description.
    choice: str = ""  # A target such as `node of deployment/db`. Then the run chooses one of the `acts`.


class Plan(msgspec.Struct, frozen=True):
    """The plan of a replay. `nodes` maps scenario node names to the cluster's."""

    steps: list[PlannedStep]
    nodes: dict[str, str]
    warnings: list[str]
    adaptations: list[str] = []  # How the scenario is changed for this cluster.
    too_few_nodes: str = ""  # What the scenario needs and how to get it; "" if the cluster has enough nodes.
    real_nodes: list[RealNode] = []  # The nodes that are Ready and not cordoned.
    control_plane: str = ""  # The node that runs the control plane, if there is exactly one.
    images: list[str] = []  # Under the scenario's names.
    always_pulled: list[str] = []  # See `Requirements`.
    pulled_by_kubesim: set[str] | None = None  # Of `images`; None if only a run of the scenario can tell.
    milli_cpu: int = 0  # See `Requirements`.
    cpu: CpuFit = CpuFit()
    min_version: str = ""
    static_pods: list[StaticPod] = []  # Those that the driver can write.
    impossible_setup: list[str] = []  # What cannot be prepared before the first step.
    flags: dict[str, str] = {}  # The cluster's simulated flags that differ from their defaults.
    lacks: list[str] = []  # What else the scenario needs of the cluster, and how to get it.
    aliases: dict[str, str] = {}  # Like `nodes`, for unused nodes whose names the scenario gives to others.
    programs: ProgramPlan = ProgramPlan()
    tainted: list[str] = []  # The control plane's nodes that get a taint, because a fault can target any Pod's node.

    @property
    def impossible(self) -> list[str]:
        """The impossible actions, each with its step."""
        steps = [f"step {step.number} ({step.when}): {why}" for step in self.steps for why in step.impossible]
        return [*self.impossible_setup, *steps]

    @property
    def impossible_commands(self) -> list[str]:
        """The kubectl commands that --skip-impossible skips, masked for the recording."""
        return [line for step in self.steps for line in step.impossible_commands]

    @property
    def left_out(self) -> list[str]:
        """Describes everything in the steps that --skip-impossible skips."""
        actions = (text for step in self.steps for text in step.impossible_actions.values())
        return [*(f"kubectl {line}" for line in self.impossible_commands), *actions]

    @property
    def disrupts(self) -> list[str]:
        """The actions that affect the whole cluster, each with its step."""
        steps = [f"step {step.number} ({step.when}): {why}" for step in self.steps for why in step.disrupts]
        setup = [*(f"writing {pod.text}" for pod in self.static_pods), *(f"tainting {name}" for name in self.tainted)]
        return [*(f"before the first step: {action}" for action in setup), *steps]

    @property
    def scenario_names(self) -> dict[str, str]:
        """Maps the cluster's node names to the scenario's."""
        return {real: name for name, real in (self.nodes | self.aliases).items()}


def fit_plan(loaded: Loaded, driver: Driver, given: Sequence[RealNode], tool: str, new_cluster: NewCluster) -> Plan:
    """Plans the replay on a cluster with these nodes. `tool` is the program that created the cluster."""
    required = requirements_of(loaded)
    if not required.faults_node_of_pod:
        return _fit_to_nodes(loaded, required, driver, given, tool, new_cluster)
    cluster = list(map(with_control_plane_taint, given))
    plan = _fit_to_nodes(loaded, required, driver, cluster, tool, new_cluster)
    if not plan.too_few_nodes and any(step.choice and step.acts for step in plan.steps):
        tainted = [new.name for old, new in zip(given, cluster, strict=True) if new is not old]
        notes = [f"{name} gets a taint, so that the Pods run on nodes that can be stopped" for name in tainted]
        return msgspec.structs.replace(plan, tainted=tainted, adaptations=[*plan.adaptations, *notes])
    # With --skip-impossible, the other steps run without the taint.
    others = msgspec.structs.replace(required, faults_node_of_pod=False)
    untainted = _fit_to_nodes(loaded, others, driver, given, tool, new_cluster)
    return msgspec.structs.replace(untainted, too_few_nodes=plan.too_few_nodes)


def _fit_to_nodes(
    loaded: Loaded, required: Requirements, driver: Driver, cluster: Sequence[RealNode], tool: str,
    new_cluster: NewCluster,
) -> Plan:  # fmt: skip
    settings = loaded.scenario.spec.replay
    names = node_names(loaded.scenario)
    available = [node for node in cluster if node.is_available]
    schedulable = [node for node in available if node.is_schedulable]
    nodes = node_map(names, [node.object for node in schedulable], required.faulted_nodes, required.named_nodes)
    if required.faults_node_of_pod:  # The Pod can also run on a node that the scenario does not have.
        nodes |= {node.name: node.name for node in schedulable if node.name not in (*nodes, *nodes.values())}
    control_planes = [node.name for node in cluster if is_control_plane(node.object)]
    control_plane = control_planes[0] if len(control_planes) == 1 else ""
    targets = {**nodes, CONTROL_PLANE: control_plane} if control_plane else nodes
    cpu = CpuFit()
    if settings.free_cpu is not None and nodes:
        cpu = fit_cpu(milli(settings.free_cpu), schedulable, list(nodes.values()))
    too_few_nodes = ""
    if len(schedulable) < required.min_nodes or not set(required.named_nodes) <= set(nodes):
        too_few_nodes = nodes_needed(required, len(schedulable), tool, new_cluster)
    unused = [node.name for node in cluster if node.name not in nodes.values()]
    plan = make_plan(loaded, driver, targets, len(schedulable), may_choose=required.faults_node_of_pod)
    plan = msgspec.structs.replace(
        plan,
        lacks=[*runtime_needed(plan, driver, cluster, new_cluster), *programs_needed(plan, driver, targets)],
        nodes=nodes,
        aliases={f"other-{name}": name for name in unused if name in nodes},
        adaptations=adaptations_of(loaded, cpu),
        too_few_nodes=too_few_nodes,
        real_nodes=available,
        control_plane=control_plane,
        images=required.images,
        always_pulled=required.always_pulled,
        milli_cpu=required.milli_cpu,
        cpu=cpu,
        min_version=settings.min_version,
    )
    return with_programs(plan, loaded, required)


def with_programs(plan: Plan, loaded: Loaded, required: Requirements) -> Plan:
    """Adds the clients of the traffic and the stand-ins."""
    is_available = any(node.name == plan.control_plane for node in plan.real_nodes)
    programs = plan_programs(loaded, required, plan.real_nodes, plan.nodes, plan.control_plane if is_available else "")
    spec = loaded.scenario.spec
    warnings = [*plan.warnings, *programs.warnings()]
    replaced = names_of_images([*replaced_images(loaded), *programs.imitated])
    if images := [image for image in spec.cluster.images if image not in replaced]:
        warnings.append(
            f"containers of {', '.join(images)} run the real images; the behavior defined in {THE_SCENARIO} is ignored"
        )
    adaptations = [*plan.adaptations, *programs.adaptations(loaded, plan.scenario_names)]
    images = [image for image in plan.images if image not in programs.unused]
    return msgspec.structs.replace(
        plan,
        programs=programs,
        warnings=warnings,
        adaptations=adaptations,
        images=[*images, IMAGE] if programs.imitated else images,
    )


def runtime_needed(plan: Plan, driver: Driver, cluster: Sequence[RealNode], new_cluster: NewCluster) -> list[str]:
    """Says if a fault targets a runtime other than containerd, the only one that the built-in drivers can stop."""
    faults = [act.operation for step in plan.steps for act in step.acts]
    targets = {plan.nodes[fault.node] for fault in faults if fault.what == RUNTIME}
    others = [node for node in cluster if node.name in targets and not node.runtime_version.startswith("containerd:")]
    if not others or driver.name == "exec":
        return []
    return [f"needs containerd; {new_cluster.advice}"]


def programs_needed(plan: Plan, driver: Driver, nodes: dict[str, str]) -> list[str]:
    """Says if a program for the faults, for their cleanup or for the static Pods cannot be used."""
    commands = []
    for act in (act for step in plan.steps for act in step.acts):
        undo = act.operation._replace(verb=UNDOES.get(act.operation.verb, ""))
        commands += [*act.commands, *(driver.commands(undo, nodes[undo.node]) or ())]
    for number, pod in enumerate(plan.static_pods):
        commands += write_commands(driver, Operation(STATIC_PODS, "write", nodes[pod.node]), number, pod.manifest)
    programs = dict.fromkeys(command[0] for command in commands)
    return list(filter(None, map(program_needed, programs)))


def nodes_needed(required: Requirements, present: int, tool: str, new_cluster: NewCluster) -> str:
    """Says which nodes a scenario needs, and how to create them."""
    problem = f"needs {pluralize(required.min_nodes, 'schedulable node')}, and the cluster has {present}"
    if required.faults_node_of_pod:
        problem = f"needs {pluralize(required.min_nodes, 'worker node')}, since the control plane must keep running"
    elif present >= required.min_nodes:
        problem = (
            f"needs {pluralize(len(required.faulted_nodes), 'worker node')}, since the control plane must keep running"
        )
    advice = MORE_NODES[tool].format(nodes=new_cluster.nodes) if tool in MORE_NODES else new_cluster.advice
    return f"{problem}; {advice}"


def adaptations_of(loaded: Loaded, cpu: CpuFit) -> list[str]:
    """Describes what a replay changes in the scenario."""
    settings = loaded.scenario.spec.replay
    found = []
    for image in replaced_images(loaded):
        stand_in = settings.stand_ins[image]
        words = " ".join(stand_in.command).strip().replace("\n", "; ")
        command = f" with the command `{words}`" if words else ""
        found.append(f"{stand_in.image}{command} replaces {image}")
    crashed = {step.fault.crash for step in loaded.scenario.spec.steps if step.fault is not None}
    found += [f"the {name} is stopped gracefully instead of crashing" for name in COMPONENTS if name in crashed]
    if any(name and name.startswith(f"{RUNTIME}/") for name in crashed):
        found.append("the container runtime is stopped gracefully instead of crashing")
    if settings.host_path_storage and "network-disk" in loaded.scenario.spec.cluster.addons:
        found.append("minikube's hostPath provisioner replaces the addon network-disk")
    found += [f"`kubectl {masked_command(line)}` is skipped" for line in settings.skip_commands]
    if cpu.percent < 100:
        found.append(f"CPU requests are scaled to {cpu.percent}%, because the nodes have less free CPU than it expects")
    if cpu.reserved_milli_cpu:
        amounts = ", ".join(f"{amount}m on {node}" for node, amount in cpu.reserved_milli_cpu.items())
        found.append(f"placeholder Pods reserve the CPU that {THE_SCENARIO} does not expect to be free: {amounts}")
    return found


def make_plan(loaded: Loaded, driver: Driver, nodes: dict[str, str], present: int, *, may_choose: bool = True) -> Plan:
    """Plans all steps. `nodes` maps scenario node names to the cluster's; `present` is the cluster's node count.

    `may_choose`: all of `nodes` are workers, so a fault can target the node of a Pod.
    """
    spec = without_skipped_commands(loaded).scenario.spec
    steps = [
        plan_step(loaded, driver, nodes, index, step, may_choose=may_choose) for index, step in enumerate(spec.steps)
    ]
    plan = Plan(steps, nodes, warnings_of(loaded, present) + reboot_warnings(steps))
    for pod in static_pods_of(loaded):
        if why := why_impossible(pod, driver, nodes):
            plan.impossible_setup.append(f"{pod.text}: {why}")
        else:
            plan.static_pods.append(pod)
    return plan


def plan_step(
    loaded: Loaded, driver: Driver, nodes: dict[str, str], index: int, step: Step, *, may_choose: bool
) -> PlannedStep:
    """Plans one step."""
    planned = PlannedStep(index, when_of(step), list(map(masked_command, step.kubectl)), [], [], [])
    for line in step.kubectl:
        shown = masked_command(line)
        reasons = len(planned.impossible)
        check_command(loaded, parse_command(line), shown, planned)
        if len(planned.impossible) > reasons:
            planned.impossible_commands.append(shown)
    if step.registry:
        planned.impossible.append("image registries can only be changed in a simulation")
        planned.impossible_actions["registry"] = f"registry in step {index}"
    if step.etcd:
        planned.impossible.append("the etcd of a real cluster is never saved or restored")
        planned.impossible_actions["etcd"] = f"etcd {step.etcd}"
    if step.fault is None:
        return planned
    verb = step.fault.verbs[0]
    found = operations(step.fault)
    choice = next(filter(pod_reference, step.fault.names), "")
    if choice and not may_choose:
        planned.impossible.append(f"{verb} {choice}: that needs worker nodes, and a driver that can inject this fault")
        planned.impossible_actions["fault"] = f"{verb} {choice}"
        return planned
    if choice:
        planned = msgspec.structs.replace(planned, choice=choice)
        faults = (with_node(step.fault, node) for node in nodes if node != CONTROL_PLANE)
        found = [each for fault in faults for each in operations(fault) or ()] or None
    if found is None:
        planned.impossible.append(
            f"the fault {verb} of {getattr(step.fault, verb)} cannot be injected into a real cluster"
        )
    for operation in found or ():
        node = nodes.get(operation.node)
        commands = driver.commands(operation, node) if node is not None else None
        if commands is None and driver.limit:
            planned.impossible.append(f"{operation.text}: {driver.name} cannot do that, since {driver.limit}")
        elif node is None and operation.node == CONTROL_PLANE:
            planned.impossible.append(f"{operation.text}: that needs a cluster with exactly one control-plane node")
        elif node is None:
            planned.impossible.append(f"{operation.text}: the cluster has no node to map to {operation.node}")
        elif commands is None:
            planned.impossible.append(f"{operation.text}: the driver {driver.name} cannot do that")
        else:
            planned.acts.append(PlannedFault(operation, commands))
            planned.disrupts.append(f"{operation.text} ({shlex.join(commands[0])})")
    if choice and planned.acts:
        planned.disrupts[-len(planned.acts) :] = [f"{verb} {choice}"]
    if not planned.acts:
        planned.impossible_actions["fault"] = found[0].text if found else f"{verb} in step {index}"
    return planned


def check_command(loaded: Loaded, command: Command, line: str, planned: PlannedStep) -> None:
    """Records in `planned` whether a kubectl command is impossible or affects the whole cluster."""
    verb = command.words[0]
    own = ("", DEFAULT, *loaded.scenario.spec.replay.namespaces)
    namespace = command.flag("namespace")
    if namespace not in own:
        planned.impossible.append(
            f"kubectl {line}: a replay is limited to its own namespace and cannot use {namespace}"
        )
    if command.switch("all-namespaces"):
        planned.impossible.append(
            f"kubectl {line}: a replay is limited to its own namespace and cannot use all namespaces"
        )
    if word := unplanned_word(command):
        planned.impossible.append(f"kubectl {line}: the effects of {word} cannot be determined before the replay")
        return
    if verb in NODE_VERBS:
        planned.disrupts.append(f"kubectl {line}")
    for resource, where in written_resources(loaded, command):
        if resource == NAMESPACES:
            if not where or where not in own:
                planned.impossible.append(
                    f"kubectl {line}: a replay can only create or change the namespaces in `replay.namespaces`"
                )
        elif not resource.namespaced and verb not in NODE_VERBS:
            certainty = "are" if resource.version else "may be"
            planned.disrupts.append(f"kubectl {line}: {resource.plural} {certainty} cluster-scoped")
        elif where not in own:
            planned.impossible.append(
                f"kubectl {line}: an object is in namespace {where}, outside the replay's namespace"
            )


def unplanned_word(command: Command) -> str:
    """The verb or flag that makes a command's effects unknown in advance, or ""."""
    words = (*command.words[:1], *(f"--{name}" for name in command.flags))
    return next((word for word in words if word in UNPLANNED), "")


def written_resources(loaded: Loaded, command: Command) -> list[tuple[Resource, str]]:
    """The kinds that a command writes, with the namespace that an object is in or that it is, if that is named."""
    if command.words[0] in LOOKING_VERBS:
        return []
    if command.flag("filename"):
        found = [(BY_KIND.get((obj["apiVersion"], obj["kind"])), obj) for obj in manifests_of(loaded, command)]
        return [
            (row, obj["metadata"].get("name" if row == NAMESPACES else "namespace") or "")
            for row, obj in found
            if row is not None
        ]
    if command.words[0] not in TYPED_VERBS:
        return []
    targets = [word for word in command.arguments if "=" not in word and not word.endswith("-")]  # Not labels.
    words = list(command.verb.path[1:2]) if command.words[0] == "create" else targets
    kinds = (
        [word.partition("/")[0] for word in words if "/" in word]
        if "/" in "".join(words[:1])
        else "".join(words[:1]).split(",")
    )
    if len(kinds) == 1 and find_resource(kinds[0]) == NAMESPACES:
        after_kind = words if "/" in words[0] else words[1:]
        names = targets if command.words[0] == "create" else after_kind
        return [(NAMESPACES, name.rpartition("/")[2]) for name in names] or [(NAMESPACES, "")]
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
    impossible = make_plan(loaded, able, {node: node for node in (*nodes, CONTROL_PLANE)}, len(nodes)).impossible
    commands = (parse_command(line) for step in spec.steps for line in step.kubectl)
    specs = pod_specs_in([manifests_of(loaded, command) for command in commands])
    largest = max((total_requests(each, "cpu") for each in specs), default=0)
    required = requirements_of(loaded)
    unsent = next(filter(None, (why_not_sent(loaded, traffic, required) for traffic in spec.traffic)), "")
    reasons = {
        "it needs a highly available control plane": cluster.etcd_members > 1 or cluster.apiservers > 1,
        "it needs simulated image registries": cluster.registries,
        f"it defines the behavior of the image {next(iter(cluster.images), '')}": cluster.images,
        "".join(impossible[:1]): impossible,
        "it needs specially configured nodes": isinstance(cluster.nodes, list) or cluster.kubelet,
        "it needs a custom scheduler configuration": cluster.scheduler_config,
        f"it needs kubesim's addon {', '.join(missing_addons(loaded))}": missing_addons(loaded),
        "it shows single connections, which only a simulation can trace": any(step.packet for step in spec.steps),
        f"its traffic cannot be sent there, because {unsent}": unsent,
        "its Pods fill the simulated nodes, and it does not set `replay.freeCpu`": largest >= LARGE_MILLI_CPU,
    }
    return next((reason for reason, holds in reasons.items() if holds), NOT_MARKED)


def warnings_of(loaded: Loaded, present: int) -> list[str]:
    """Differences between the cluster and the scenario that do not prevent the replay."""
    spec = loaded.scenario.spec.cluster
    wanted = len(node_names(loaded.scenario))
    found = []
    follows_placement = any(names_node_of_pod(step.fault) for step in loaded.scenario.spec.steps)
    if present != wanted and not follows_placement:
        found.append(
            f"{THE_SCENARIO} is for {pluralize(wanted, 'node')}, the cluster has {present}: placements may differ"
        )
    if any(step.packet is not None for step in loaded.scenario.spec.steps):
        found.append("`packet` steps run only in a simulation, and are skipped")
    if spec.runtime != "containerd":
        found.append(f"the nodes keep their container runtime; {THE_SCENARIO}'s setting {spec.runtime} is ignored")
    if spec.scheduler_config:
        found.append(f"{THE_SCENARIO}'s scheduler configuration is ignored")
    if spec.registries:
        found.append(f"{THE_SCENARIO}'s image registries are ignored")
    if addons := missing_addons(loaded):
        found.append(f"no addons are installed for the replay; {THE_SCENARIO} uses {', '.join(addons)}")
    watched = {"", "*", DEFAULT, NODE_LEASES, *loaded.scenario.spec.replay.namespaces}
    if others := sorted({check.namespace for check in checks_of(loaded)} - watched):
        found.append(f"checks find no objects in {', '.join(others)}, because a replay watches only its own namespaces")
    return found


def reboot_warnings(steps: list[PlannedStep]) -> list[str]:
    """A simulated `restart` first stops a running target, whereas a driver only starts it."""
    done: list[Operation] = []
    found = []
    for step in steps:
        for act in step.acts:
            if act.operation.verb == "restart" and act.operation not in undo_of(done):
                target = act.operation.target
                found.append(
                    f"step {step.number} does not reboot {target} if it is running; stop it in an earlier step"
                )
            done.append(act.operation)
    return found


def missing_addons(loaded: Loaded) -> list[str]:
    """The scenario's addons that a real cluster does not replace."""
    spec = loaded.scenario.spec
    provided = REPLACED_ADDONS if spec.replay.host_path_storage else ()
    return [name for name in spec.cluster.addons if name not in provided]


def when_of(step: Step) -> str:
    """`at 60s`, `5s later`, `when deployment/web …`."""
    if step.when is not None:
        return f"when {step.when.get} matches"
    if step.at is not None:
        return f"at {step.at:g}s"
    return f"{step.after or 0:g}s later"
