"""Reads the state of the lab's nodes, and waits for it to change."""

from collections.abc import Sequence
from datetime import datetime

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import Run

NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"
NOT_READY_TAINTS = (f"{NOT_READY}:NoSchedule", f"{NOT_READY}:NoExecute")
UNREACHABLE_TAINTS = (f"{UNREACHABLE}:NoSchedule", f"{UNREACHABLE}:NoExecute")
HEALTH_TAINTS = (*NOT_READY_TAINTS, *UNREACHABLE_TAINTS)
DEADLINE_SECONDS = 25
DETECTION_SECONDS = 75
HEARTBEAT_SECONDS = 10
SKEWS = "skews"  # The key in `run.state` for how many seconds the clock of each node is ahead.


def get_node(run: Run, name: str) -> Object:
    """A Node of the script. The rules do not let the student's program delete it."""
    node = run.get(NODES, name)
    assert node is not None, name
    return node


def ready_status(obj: Object) -> str:
    """The status of the Ready condition of a Node or a Pod."""
    return next((each["status"] for each in obj["status"].get("conditions", ()) if each["type"] == "Ready"), "missing")


def taints_of(node: Object) -> list[str]:
    """A Node's taints, as "key:effect"."""
    return [f"{taint['key']}:{taint['effect']}" for taint in node["spec"].get("taints", ())]


def heartbeat_age_seconds(run: Run, node: Object) -> float:
    """The true time since the node's last heartbeat, in its Lease or its Ready condition, or since it was created."""
    name = node["metadata"]["name"]
    lease = run.get(LEASES, f"kube-node-lease/{name}")
    conditions = [each for each in node["status"].get("conditions", ()) if each["type"] == "Ready"]
    timestamps = [each.get("lastHeartbeatTime") for each in conditions if each["status"] != "Unknown"]
    timestamps.append(lease and lease["spec"]["renewTime"])
    skew = run.state.get(SKEWS, {}).get(name, 0)
    heartbeats = [datetime.fromisoformat(each).timestamp() - skew for each in timestamps if each]
    created = datetime.fromisoformat(node["metadata"]["creationTimestamp"]).timestamp()
    return run.cluster.sim.clock.unix_ns() / 1e9 - max([created, *heartbeats])


async def create_pod(run: Run, name: str, node: str, *, namespace: str = "default", tolerates: int = 300) -> None:
    """Creates a Pod on a node, which tolerates the unreachable taint for `tolerates` seconds."""
    run.note(f"creates Pod {namespace}/{name} on {node} (tolerationSeconds {tolerates})")
    toleration = {"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": tolerates}
    spec = {"nodeName": node, "tolerations": [toleration], "containers": [{"name": "main", "image": "nginx"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": namespace}, "spec": spec}
    await run.cluster.client.create(PODS, pod)
    await run.cluster.run_until(lambda: all(ready_status(each) == "True" for each in run.objects(PODS)))


async def expect_unknown(run: Run, name: str, rule: str = "failure-not-detected") -> None:
    """Waits until a node is marked Ready=Unknown."""

    def problem() -> str:
        node = get_node(run, name)
        if ready_status(node) == "Unknown":
            return ""
        age = heartbeat_age_seconds(run, node)
        return f"it still shows Ready={ready_status(node)}, {age:.0f} s after its last heartbeat"

    await run.within(DETECTION_SECONDS, rule, f"you mark {name} Ready=Unknown", problem)


async def expect_taints(
    run: Run, name: str, rule: str, expected: Sequence[str] = UNREACHABLE_TAINTS, seconds: float = DEADLINE_SECONDS
) -> None:
    """Waits until a node has these taints."""

    def problem() -> str:
        missing = [taint for taint in expected if taint not in taints_of(get_node(run, name))]
        return f"it does not have {' or '.join(missing)}" if missing else ""

    await run.within(seconds, rule, f"you taint the unreachable {name}", problem)


async def expect_no_taints(run: Run, name: str, rule: str, unwanted: Sequence[str] = HEALTH_TAINTS) -> None:
    """Waits until a node has none of these taints."""

    def problem() -> str:
        node = get_node(run, name)
        left = [taint for taint in taints_of(node) if taint in unwanted]
        return f"it is Ready={ready_status(node)} and has {' and '.join(left)}" if left else ""

    await run.within(DEADLINE_SECONDS, rule, f"you remove the taint from {name}", problem)


async def expect_pod_not_ready(run: Run, key: str, rule: str) -> None:
    """Waits until a Pod is marked Ready=False."""

    def problem() -> str:
        pod = run.get(PODS, key)
        return "" if pod is None or ready_status(pod) == "False" else f"it still shows Ready={ready_status(pod)}"

    await run.within(DEADLINE_SECONDS, rule, f"you mark Pod {key} on the unreachable node Ready=False", problem)
