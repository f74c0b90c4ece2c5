"""The rules that judge each Binding, and the filters and loads that they are based on."""

from collections import Counter
from collections.abc import Iterator, Mapping

from kubesim.api.quantity import milli, value
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import RuleViolationError, Run, Write
from kubesim.testing.checks.placement import matches_node, placement_problems

from .pods import REQUIRED, scheduler_name

MEBIBYTE = 2**20
RESOURCES = ("cpu", "memory")


def binding_is_feasible(run: Run, write: Write) -> None:
    """A Pod may be bound only by its own scheduler, and only to a node that passes all filters."""
    if write.subresource != "binding" or write.after is None:
        return
    for rule, reason in objections(run, write.after):
        raise RuleViolationError(rule, f"You bound {write.name} to {write.after['spec']['nodeName']}, but {reason}.")


def objections(run: Run, pod: Object) -> Iterator[tuple[str, str]]:
    """Yields the rules that a bound Pod breaks, each with its reason."""
    spec = pod["spec"]
    if spec["schedulerName"] != scheduler_name(run):
        yield "other-scheduler", f"its schedulerName is {spec['schedulerName']}, and yours is {scheduler_name(run)}"
    nodes = {name_of(node): node for node in run.objects(NODES)}
    node = nodes.get(spec["nodeName"])
    if node is None:
        yield "unknown-node", f"there is no such node. The nodes are {', '.join(nodes)}"
        return
    for problem in problems_on(run, pod, node):
        if problem != "anti-affinity of an existing Pod":  # kube-scheduler checks it, but no stage asks for it.
            yield explain(run, problem, pod, node)


def explain(run: Run, problem: str, pod: Object, node: Object) -> tuple[str, str]:
    """The rule and the reason for one of the `placement_problems`."""
    if problem == "taint node.kubernetes.io/unschedulable":
        return "cordoned-node", "that node is cordoned: its spec.unschedulable is true"
    if problem.startswith("taint "):
        taint = next(each for each in node["spec"]["taints"] if problem == f"taint {each['key']}")
        shown = f"{taint['key']}={taint.get('value', '')}".removesuffix("=")
        return "untolerated-taint", f"the Pod does not tolerate that node's taint {shown}:{taint['effect']}"
    if problem in ("not enough cpu", "not enough memory"):
        rule = "stale-cache" if run.connection.delay_seconds else "over-capacity"
        return rule, describe_shortage(run, node, problem.removeprefix("not enough "))
    if problem == "node affinity":
        selector = pod["spec"].get("nodeSelector") or {}
        if not matches_node({"spec": {"nodeSelector": selector}}, node):
            missing = {key: label for key, label in selector.items() if node["metadata"]["labels"].get(key) != label}
            return "node-selector", f"that node lacks {describe_labels(missing)} from the Pod's nodeSelector"
        return "node-affinity", "that node's labels do not match the Pod's required node affinity"
    if problem == "Pod affinity":
        return (
            "pod-affinity",
            f"its podAffinity is not satisfied. It requires {describe_terms(pod, 'podAffinity', 'and')}",
        )
    if problem == "Pod anti-affinity":
        terms = describe_terms(pod, "podAntiAffinity", "or")
        return "pod-anti-affinity", f"its podAntiAffinity forbids {terms}, and there is one"
    return "over-capacity", f"it does not fit there: {problem}"


def describe_shortage(run: Run, node: Object, resource: str) -> str:
    """Compares a node's allocatable CPU or memory with the requests of its Pods."""

    def shown(amount: int) -> str:
        return f"{amount}m" if resource == "cpu" else f"{amount // MEBIBYTE}Mi"

    allocatable = amounts_of(node["status"]["allocatable"])[resource]
    requested = {name_of(pod): requests_of(pod)[resource] for pod in pods_on(run, name_of(node))}
    terms = " + ".join(f"{shown(amount)} ({name})" for name, amount in requested.items())
    return f"that node's allocatable {resource} is {shown(allocatable)}, and its Pods now request {terms}"


def describe_terms(pod: Object, kind: str, conjunction: str) -> str:
    """The terms of a Pod's affinity or anti-affinity."""
    return f", {conjunction} ".join(
        f"a Pod with {describe_labels(term['labelSelector']['matchLabels'])} "
        f"on a node with the same {term['topologyKey']}"
        for term in pod["spec"]["affinity"][kind][REQUIRED]
    )


def describe_labels(labels: Mapping[str, str]) -> str:
    """Labels as in a selector: `app=web,tier=front`."""
    return ",".join(f"{key}={label}" for key, label in labels.items())


def node_is_least_allocated(run: Run, write: Write) -> None:
    """No feasible node may have had a smaller share of both CPU and memory requested.

    As in kube-scheduler, the share may include the new Pod, and may be rounded to a whole percentage.
    """
    if write.subresource != "binding" or write.after is None:
        return
    own = requests_of(write.after)
    chosen = write.after["spec"]["nodeName"]
    loads = {name: requests_on(run, name) for name in feasible_nodes(run, write.after) if name != chosen}
    loads[chosen] = requests_on(run, chosen) - own
    # Concurrent Bindings can arrive in any order, so the scheduler may already count a Pending Pod on another node.
    assumed = dict(loads)
    for pod in pending_pods(run):
        for name in (loads.keys() - {chosen}).intersection(feasible_nodes(run, pod)):
            assumed[name] = assumed[name] + requests_of(pod)
        if "podAntiAffinity" in write.after["spec"].get("affinity", {}) and feasible_nodes(run, pod):
            return

    def better_nodes(extra: Counter[str]) -> list[str]:
        shares = {name: shares_of(run, name, load + extra) for name, load in assumed.items()}
        return [name for name in shares if all(shares[name][each] < shares[chosen][each] - 0.01 for each in RESOURCES)]

    def shown(name: str) -> str:
        shares = shares_of(run, name, loads[name])
        return f"{shares['cpu']:.0%} of its CPU and {shares['memory']:.0%} of its memory"

    if (better := better_nodes(Counter())) and better_nodes(own):
        raise RuleViolationError(
            "not-least-allocated",
            f"You bound {write.name} to {chosen}, whose Pods already requested {shown(chosen)}. "
            f"The Pods on {better[0]} requested only {shown(better[0])}.",
        )


def shares_of(run: Run, name: str, requests: Counter[str]) -> dict[str, float]:
    """Requests as shares of a node's allocatable resources."""
    [node] = [each for each in run.objects(NODES) if name_of(each) == name]
    allocatable = amounts_of(node["status"]["allocatable"])
    return {resource: requests[resource] / allocatable[resource] for resource in RESOURCES}


def feasible_nodes(run: Run, pod: Object) -> list[str]:
    """The nodes that pass all filters. A scheduler may let a Pod tolerate a cordon, but need not."""
    candidates = [node for node in run.objects(NODES) if matches_node(pod, node)]
    return [
        name_of(node)
        for node in candidates
        if not node["spec"].get("unschedulable") and not problems_on(run, pod, node)
    ]


def problems_on(run: Run, pod: Object, node: Object) -> list[str]:
    """The filters that reject a node for a Pod."""
    nodes = {name_of(each): each for each in run.objects(NODES)}
    others = [
        (other, nodes[other["spec"]["nodeName"]])
        for other in active_pods(run)
        if other["spec"]["nodeName"] in nodes and key_of(other) != key_of(pod)
    ]
    return placement_problems(pod, node, others, list(nodes.values()), {})


def pending_pods(run: Run) -> list[Object]:
    """The Pods that need the scheduler under test."""
    unbound = [pod for pod in run.objects(PODS) if not pod["spec"].get("nodeName")]
    return [pod for pod in unbound if pod["spec"]["schedulerName"] == scheduler_name(run)]


def requests_on(run: Run, node: str) -> Counter[str]:
    """The total requests of a node's Pods."""
    return sum((requests_of(pod) for pod in pods_on(run, node)), Counter())


def pods_on(run: Run, node: str) -> list[Object]:
    """The Pods that use a node's resources."""
    return [pod for pod in active_pods(run) if pod["spec"]["nodeName"] == node]


def active_pods(run: Run) -> list[Object]:
    """The Pods that are bound and have not finished."""
    bound = [pod for pod in run.objects(PODS) if pod["spec"].get("nodeName")]
    return [pod for pod in bound if pod["status"].get("phase") not in ("Succeeded", "Failed")]


def requests_of(pod: Object) -> Counter[str]:
    """The sum of the requests of a Pod's containers."""
    requests = [(container.get("resources") or {}).get("requests") or {} for container in pod["spec"]["containers"]]
    return sum(map(amounts_of, requests), Counter())


def amounts_of(quantities: Object) -> Counter[str]:
    """CPU in millicores and memory in bytes."""
    return Counter(cpu=milli(quantities.get("cpu", "0")), memory=value(quantities.get("memory", "0")))


def name_of(obj: Object) -> str:
    """An object's name."""
    return obj["metadata"]["name"]


def key_of(pod: Object) -> str:
    """A Pod's "namespace/name"."""
    return f"{pod['metadata']['namespace']}/{name_of(pod)}"
