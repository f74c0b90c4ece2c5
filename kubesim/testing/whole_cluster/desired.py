"""What the spec of an object asks for."""

from kubesim.testing.checks.placement import matches_node, tolerates
from kubesim.testing.whole_cluster.state import ApiObject, State

# The DaemonSet controller adds these to every Pod.
DAEMON_TOLERATIONS = (
    {"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute"},
    {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"},
    {"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"},
    {"key": "node.kubernetes.io/memory-pressure", "operator": "Exists", "effect": "NoSchedule"},
    {"key": "node.kubernetes.io/disk-pressure", "operator": "Exists", "effect": "NoSchedule"},
)


def scaled(value: int | str, total: int, *, round_up: bool) -> int:
    """Resolves a number or a percentage of `total`."""
    if isinstance(value, int):
        return value
    hundredths = int(value.removesuffix("%")) * total
    return (hundredths + 99) // 100 if round_up else hundredths // 100


def toleration_seconds(pod: ApiObject, node: ApiObject) -> float:
    """How long a Pod may stay on a node, given the node's NoExecute taints."""
    limits = [float("inf")]
    for taint in node.spec.get("taints", ()):
        if taint["effect"] == "NoExecute":
            tolerations = (each for each in pod.spec.get("tolerations", ()) if tolerates(each, taint))
            toleration = next(tolerations, {"tolerationSeconds": 0})
            limits.append(toleration.get("tolerationSeconds", float("inf")))
    return min(limits)


def daemon_nodes(
    daemon_set: ApiObject, state: State, effects: tuple[str, ...] = ("NoSchedule", "NoExecute")
) -> set[str]:
    """The nodes that a DaemonSet selects, and whose taints with these effects it tolerates."""
    template = daemon_set.spec["template"]
    tolerations = [*DAEMON_TOLERATIONS, *template["spec"].get("tolerations", ())]

    def is_tolerated(node: ApiObject) -> bool:
        taints = (taint for taint in node.spec.get("taints", ()) if taint["effect"] in effects)
        return all(any(tolerates(each, taint) for each in tolerations) for taint in taints)

    nodes = (node for node in state.all("Node") if template["spec"].get("nodeName") in (None, node.name))
    return {node.name for node in nodes if matches_node(template, node.raw) and is_tolerated(node)}


def ordinal_of(pod: ApiObject) -> int:
    """The ordinal of a StatefulSet's Pod."""
    return int(pod.name.rpartition("-")[2])


def ordinals(stateful_set: ApiObject) -> range:
    """The ordinals that a StatefulSet should have."""
    start = stateful_set.get("spec.ordinals.start", 0)
    return range(start, start + stateful_set.spec["replicas"])


def updated_ordinals(stateful_set: ApiObject) -> range:
    """The ordinals that a rollout replaces."""
    if stateful_set.get("spec.updateStrategy.type") == "OnDelete":
        return range(0)
    partition: int = stateful_set.get("spec.updateStrategy.rollingUpdate.partition", 0)
    return ordinals(stateful_set)[partition:]


def expected_pods(budget: ApiObject, state: State) -> int:
    """The replicas of the workloads whose Pods a PodDisruptionBudget selects."""

    def workload_of(owner: ApiObject) -> ApiObject:
        parent = state.resolve(owner.controller)
        return parent if parent and parent.kind == "Deployment" else owner

    owners = (state.resolve(pod.controller) for pod in state.selected(budget.spec.get("selector")))
    workloads = dict.fromkeys(workload_of(owner) for owner in owners if owner)
    return sum(each.spec.get("replicas", 0) for each in workloads)


def healthy_min(budget: ApiObject, state: State) -> int:
    """The number of healthy Pods that a PodDisruptionBudget requires."""
    expected = expected_pods(budget, state)
    if "maxUnavailable" in budget.spec:
        return max(0, expected - scaled(budget.spec["maxUnavailable"], expected, round_up=True))
    return scaled(budget.spec.get("minAvailable", 0), expected, round_up=True)


def counts_all_pods(quota: ApiObject) -> bool:
    """Whether a ResourceQuota limits the number of Pods, and has no scope."""
    return bool(quota.get("spec.hard.pods")) and list(quota.spec) == ["hard"]
