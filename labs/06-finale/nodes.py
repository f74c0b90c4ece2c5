"""Powers a node off and on, and waits for each component's part of the recovery."""

from kubesim.api.resources import NODES, PODS
from kubesim.labs import Run

from .deployment import DEADLINE_SECONDS, TOLERATION_SECONDS, UNREACHABLE, active_pods, is_ready, names_of

TAINT_SECONDS = 100  # The node controller lab allows 75 s for the condition, and 25 s for the taints.


async def power_off(run: Run, node: str) -> None:
    """Powers a node off, and waits until its Pods are evicted."""

    def unmarked() -> str:
        conditions = (run.get(NODES, node) or {})["status"].get("conditions", ())
        ready = next((each["status"] for each in conditions if each["type"] == "Ready"), "missing")
        if ready != "Unknown":
            return f"its Ready condition is {ready}"
        taints = taints_by_node(run)[node]
        return "" if f"{UNREACHABLE}:NoExecute" in taints else f"its taints are: {', '.join(taints) or 'none'}"

    def not_evicted() -> str:
        pods = active_pods(run, node)
        return f"these are not being deleted: {names_of(pods)}" if pods else ""

    run.cluster.faults.crash(node)
    expected = f"your node controller marks {node} Ready=Unknown and taints it with {UNREACHABLE}:NoExecute"
    await run.within(TAINT_SECONDS, "not-evicted", expected, unmarked)
    await run.within(TOLERATION_SECONDS + 5, "not-evicted", f"the taint evicts the Pods of {node}", not_evicted)


async def power_on(run: Run, node: str) -> None:
    """Powers a node on after its Pods have been evicted, and waits until it is empty and usable."""

    def leftovers() -> str:
        if terminating := [pod for pod in run.objects(PODS) if "deletionTimestamp" in pod["metadata"]]:
            return f"these are still Terminating: {names_of(terminating)}"
        return "their sandboxes still exist" if run.cluster.runtimes[node].pods() else ""

    def not_ready() -> str:
        nodes = [each for each in run.objects(NODES) if not is_ready(each)]
        return f"{names_of(nodes)} is not" if nodes else ""

    run.state["recovering"] = node  # For the rules of the node controller lab.
    run.cluster.faults.restart(node)
    await run.within(DEADLINE_SECONDS, "not-cleaned-up", "your kubelet removes the evicted Pods", leftovers)
    await run.within(DEADLINE_SECONDS, "node-not-usable", "your kubelets report every node Ready", not_ready)
    await expect_no_taints(run)


async def expect_no_taints(run: Run) -> None:
    """Waits until Pods can be scheduled on every node."""

    def problem() -> str:
        return next((f"{node} has {taints[0]}" for node, taints in taints_by_node(run).items() if taints), "")

    await run.within(DEADLINE_SECONDS, "node-not-usable", "your node controller untaints the Ready nodes", problem)


def taints_by_node(run: Run) -> dict[str, list[str]]:
    """Each taint as `KEY:EFFECT`."""
    return {
        node["metadata"]["name"]: [f"{taint['key']}:{taint['effect']}" for taint in node["spec"].get("taints", ())]
        for node in run.objects(NODES)
    }
