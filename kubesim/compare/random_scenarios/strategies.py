"""Hypothesis strategies for cases: workloads and their timers, quotas, scaling, rollouts, deletions and taints."""

import json
import shlex
from collections.abc import Mapping

from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.compare.random_scenarios.case import (
    APP,
    BROKEN_GATES,
    BROKEN_VERSION,
    DAEMON_SET,
    DEPLOYMENT,
    FIRST_VERSION,
    HOSTNAME,
    JOB,
    NAMES,
    QUOTA,
    REPLICA_SET,
    RESOURCE_QUOTA,
    SHELL_IMAGE,
    STATEFUL_SET,
    TAINT,
    VERSION,
    Case,
    Command,
    Nodes,
    Workload,
)

REPLICAS_MAX = 4
COMMANDS_MIN = 3
COMMANDS_MAX = 7
DRAIN_SECONDS = 25  # A drain retries every 5 s, so a PDB that allows any eviction lets it finish in time.
ROLLED_OUT = (DEPLOYMENT, STATEFUL_SET, DAEMON_SET)
KINDS = (DEPLOYMENT, JOB, *ROLLED_OUT, *ROLLED_OUT, REPLICA_SET, JOB)  # Weighted by the rules of their controllers.
# A timer must be longer than the tolerance of a comparison, and short enough for a case to end in about a minute.
MIN_READY_SECONDS = st.sampled_from([3, 5])
DEADLINE_SECONDS = st.sampled_from([8, 14])
TOLERATION_SECONDS = st.sampled_from([4, 8])


def generate_case(nodes: Nodes, number: int) -> Case:
    """The case of this seed."""
    drawn: list[Case] = []

    # Hypothesis always begins with the simplest example, so the second one is the first random one.
    @seed(number)
    @settings(
        max_examples=2, database=None, deadline=None, phases=[Phase.generate], suppress_health_check=list(HealthCheck)
    )
    @given(cases(nodes))
    def collect(case: Case) -> None:
        drawn.append(case)

    collect()
    return drawn[-1]


@st.composite
def cases(draw: st.DrawFn, nodes: Nodes) -> Case:
    """One or two workloads, and commands that act on them, on their quota and on the nodes."""
    quota_pods = draw(st.sampled_from([0, 0, 0, 0, 0, 2, 3, 4]))
    count = 1 if quota_pods else draw(st.integers(1, 2))  # Two workloads would race for a quota.
    kinds = dict.fromkeys(draw(st.sampled_from(KINDS)) for _ in range(count))
    chosen = tuple(draw(workloads(kind, nodes)) for kind in kinds)
    commands: list[Command] = []
    if nodes.empty and any(map(_has_toleration_seconds, chosen)):
        commands += draw(evictions(nodes))
    for _ in range(draw(st.integers(COMMANDS_MIN, COMMANDS_MAX))):
        workload = draw(st.sampled_from(chosen))
        choices = [changes(workload), changes(workload), deletions(workload)]
        if nodes.disruptable:
            choices.append(node_commands(workload, nodes))
        if quota_pods:
            choices.append(quota_changes())
        commands += draw(draw(st.sampled_from(choices)))
    return Case(chosen, tuple(commands), quota_pods)


def _has_toleration_seconds(workload: Workload) -> bool:
    return any("tolerationSeconds" in toleration for toleration in workload.pod_spec.get("tolerations", ()))


def workloads(kind: str, nodes: Nodes) -> st.SearchStrategy[Workload]:
    """A workload of this kind."""
    labels = {APP: NAMES[kind]}
    companions = {"Service": st.just({"selector": labels, "ports": [{"port": 80}]})}
    if kind not in (DAEMON_SET, JOB):  # A PDB cannot read the scale of these.
        companions["PodDisruptionBudget"] = budgets(labels)
    return st.builds(
        Workload,
        kind=st.just(kind),
        replicas=st.integers(1, REPLICAS_MAX),
        spec=some_of(spec_options(kind)),
        pod_spec=some_of(pod_options(kind, nodes)),
        companions=some_of(companions),
    )


@st.composite
def some_of(draw: st.DrawFn, options: Mapping[str, st.SearchStrategy[object]]) -> Object:
    """Has each option in about half of the cases, which is more often than `fixed_dictionaries` does."""
    return {name: draw(values) for name, values in options.items() if draw(st.booleans())}


def budgets(labels: Object) -> st.SearchStrategy[Object]:
    """The spec of a PodDisruptionBudget."""
    return st.builds(
        lambda field, amount: {"selector": {"matchLabels": labels}, field: amount},
        st.sampled_from(["minAvailable", "maxUnavailable"]),
        st.sampled_from([1, 2, "50%"]),
    )


def spec_options(kind: str) -> dict[str, st.SearchStrategy[object]]:
    """The optional fields of a workload's spec."""
    if kind == JOB:
        return {
            "completionMode": st.just("Indexed"),
            "suspend": st.booleans(),
            "backoffLimit": st.integers(0, 2),
            "activeDeadlineSeconds": DEADLINE_SECONDS,
        }
    options: dict[str, st.SearchStrategy[object]] = {"minReadySeconds": MIN_READY_SECONDS}
    if kind == REPLICA_SET:
        return options
    options["revisionHistoryLimit"] = st.sampled_from([0, 1])
    if kind == DEPLOYMENT:
        options["progressDeadlineSeconds"] = DEADLINE_SECONDS
        limits = [(1, 0), (0, 1), (2, 1), ("50%", "50%")]
        options["strategy"] = st.sampled_from([{"type": "Recreate"}, *(_rolling(*each) for each in limits)])
    elif kind == DAEMON_SET:
        limits = [(1, 0), (0, 2), (0, "50%")]
        options["updateStrategy"] = st.sampled_from([{"type": "OnDelete"}, *(_rolling(*each) for each in limits)])
    else:
        options["updateStrategy"] = st.sampled_from([{"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}])
        options["podManagementPolicy"] = st.just("Parallel")
        options["ordinals"] = st.just({"start": 2})
    return options


def _rolling(surge: object, unavailable: object) -> Object:
    return {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


def pod_options(kind: str, nodes: Nodes) -> dict[str, st.SearchStrategy[object]]:
    """The optional fields of a Pod's spec: its placement, its tolerations, and for a Job a container that exits."""
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    own_pods = [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {APP: NAMES[kind]}}}]
    node_terms = st.builds(
        lambda operator, node: [{"matchExpressions": [{"key": HOSTNAME, "operator": operator, "values": [node]}]}],
        st.sampled_from(["In", "NotIn"] if len(nodes.usable) > 1 else ["In"]),
        st.sampled_from(nodes.usable),
    )
    affinities: list[st.SearchStrategy[object]] = [
        node_terms.map(lambda terms: {"nodeAffinity": {required: {"nodeSelectorTerms": terms}}})
    ]
    if kind != DAEMON_SET:
        affinities += [st.just({field: {required: own_pods}}) for field in ("podAntiAffinity", "podAffinity")]
    options: dict[str, st.SearchStrategy[object]] = {"affinity": st.one_of(affinities)}
    if kind == JOB:
        options["containers"] = st.sampled_from([_exiting_containers(code) for code in (1, 1, 0)])
    elif nodes.disruptable:
        timed = TOLERATION_SECONDS.map(lambda seconds: {"effect": "NoExecute", "tolerationSeconds": seconds})
        effects = st.one_of(timed, st.just({"effect": "NoSchedule"}))
        options["tolerations"] = effects.map(lambda effect: [{"key": TAINT, "operator": "Exists", **effect}])
    return options


def _exiting_containers(code: int) -> list[Object]:
    return [{"name": "main", "image": SHELL_IMAGE, "command": ["sh", "-c", f"sleep 2; exit {code}"]}]


def changes(workload: Workload) -> st.SearchStrategy[list[Command]]:
    """Scales the workload, changes a Job, or begins, undoes, pauses or resumes a rollout."""
    target = workload.reference
    replicas = st.integers(0, REPLICAS_MAX)
    choices = []
    if workload.kind == JOB:
        choices.append(replicas.map(lambda count: _patch(target, {"parallelism": count})))
        choices.append(st.booleans().map(lambda suspend: _patch(target, {"suspend": suspend})))
        choices.append(DEADLINE_SECONDS.map(lambda seconds: _patch(target, {"activeDeadlineSeconds": seconds})))
    elif workload.kind != DAEMON_SET:
        choices.append(replicas.map(lambda count: f"scale {target} --replicas={count}"))
    if workload.kind != JOB:
        versions = st.sampled_from(["v2", "v3", BROKEN_VERSION, BROKEN_VERSION])
        choices.append(versions.map(lambda version: _patch(target, _template_of(version))))
    if workload.kind in ROLLED_OUT:
        verbs = ["undo", "undo", "pause", "resume"] if workload.kind == DEPLOYMENT else ["undo"]
        choices.append(st.sampled_from(verbs).map(lambda verb: f"rollout {verb} {target}"))
    return st.one_of(choices).map(lambda line: [Command(line, workload.kind)])


def quota_changes() -> st.SearchStrategy[list[Command]]:
    """Raises or lowers the quota."""
    limits = st.integers(1, REPLICAS_MAX + 1).map(lambda pods: {"hard": {"pods": pods}})
    return limits.map(lambda spec: [Command(_patch(f"quota/{QUOTA}", spec), RESOURCE_QUOTA)])


def _template_of(version: str) -> Object:
    gates = BROKEN_GATES if version == BROKEN_VERSION else None
    return {"template": {"metadata": {"labels": {VERSION: version}}, "spec": {"readinessGates": gates}}}


def _patch(target: str, spec: Object) -> str:
    return f"patch {target} -p {shlex.quote(json.dumps({'spec': spec}, separators=(',', ':')))}"


def deletions(workload: Workload) -> st.SearchStrategy[list[Command]]:
    """Deletes the workload and creates it again, or deletes its dependents."""
    sequences = [
        [f"delete {workload.reference} --cascade={policy} --wait=false", f"apply -f {workload.file}"]
        for policy in ("background", "foreground", "orphan")
    ]
    if workload.kind != JOB:
        sequences += [[f"delete pods -l {APP}={workload.name} --wait=false"]] * 2
    if workload.kind == DEPLOYMENT:
        # One at a time: the revision of a new ReplicaSet depends on which others still exist.
        selectors = (f"{APP}={workload.name},{VERSION}={version}" for version in (FIRST_VERSION, BROKEN_VERSION))
        sequences += [[f"delete replicasets -l {selector} --wait=false"] for selector in selectors]
    return st.sampled_from(sequences).map(lambda lines: [Command(line, workload.kind) for line in lines])


@st.composite
def evictions(draw: st.DrawFn, nodes: Nodes) -> list[Command]:
    """Gives one empty node or all of them a NoExecute taint, and may remove it in the next step.

    The NoSchedule taint keeps replacements away, which would tolerate the other taint and be evicted in turn.
    """
    targets = draw(st.sampled_from([" ".join(nodes.empty), draw(st.sampled_from(nodes.empty))]))
    taint = Command(f"taint node {targets} {TAINT}=true:NoSchedule {TAINT}=true:NoExecute --overwrite")
    return [taint, Command(f"taint node {targets} {TAINT}-")] if draw(st.booleans()) else [taint]


@st.composite
def node_commands(draw: st.DrawFn, workload: Workload, nodes: Nodes) -> list[Command]:
    """Cordons, taints or drains a node, and may undo that in the next step."""
    node = draw(st.sampled_from(nodes.disruptable))
    uncordon = Command(f"uncordon {node}")
    untaint = Command(f"taint node {node} {TAINT}-")
    effects = ["NoSchedule", "NoExecute"] if node in nodes.empty else ["NoSchedule"]
    pairs = [(Command(f"taint node {node} {TAINT}=true:{effect} --overwrite"), untaint) for effect in effects]
    pairs.append((Command(f"cordon {node}"), uncordon))
    if workload.kind not in (DAEMON_SET, JOB):
        drain = f"drain {node} --pod-selector {APP}={workload.name} --force --timeout={DRAIN_SECONDS}s"
        pairs.append((Command(drain, workload.kind), uncordon))
    disruption, undo = draw(st.sampled_from(pairs))
    return [disruption, undo] if draw(st.booleans()) else [disruption]
