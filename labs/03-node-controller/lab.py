"""The node controller lab: its stages."""

from kubesim.api.resources import NODES, PODS
from kubesim.cluster import CONTROL_PLANE
from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import FaultSearch, Lab, Run, Stage, StudentProgram, Write
from kubesim.testing import faults

from . import cases
from .nodes import (
    DETECTION_SECONDS,
    HEARTBEAT_SECONDS,
    NOT_READY,
    SKEWS,
    UNREACHABLE,
    create_pod,
    expect_no_taints,
    expect_pod_not_ready,
    expect_taints,
    expect_unknown,
    get_node,
    ready_status,
)
from .rules import (
    CONCURRENT_TAINT,
    RECOVERING,
    no_eviction_starts,
    node_condition_is_justified,
    nothing_is_deleted,
    pod_condition_is_justified,
    taint_values_are_kept,
    taints_are_justified,
)
from .workloads import marking, marking_pods, opening, stopping_evictions, tainting, workload

TOLERATION_SECONDS = 15
# Every run boots a cluster, which is faster without the other controllers.
NEEDED_CONTROLLERS = (
    "node-ipam-controller",
    "root-ca-certificate-publisher-controller",
    "serviceaccount-controller",
    "taint-eviction-controller",
)


async def new_nodes(run: Run) -> None:
    """Nodes that are Ready, one of them with an administrator's taint, and one that is not."""
    await run.kubectl("taint node node-2 dedicated=gpu:NoSchedule")
    run.note("creates Node node-3, which is Ready=False and has no Lease")
    starting = {"conditions": [{"type": "Ready", "status": "False", "reason": "KubeletNotReady"}]}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node-3"}, "status": starting}
    await run.cluster.client.create(NODES, node)
    await run.start()
    await expect_no_taints(run, "node-1", "still-tainted")
    await expect_no_taints(run, "node-2", "still-tainted")
    await run.wait(10)


async def heartbeats(run: Run) -> None:
    """One node is healthy, one is down for a short time, and one stays down."""
    await run.start()
    await run.wait(HEARTBEAT_SECONDS)
    run.cluster.faults.crash("node-2")
    run.cluster.faults.crash("node-3")
    run.cluster.sim.loop.call_later(20, run.cluster.faults.restart, "node-3")
    await expect_unknown(run, "node-2")
    await run.wait(HEARTBEAT_SECONDS)


async def taints(run: Run) -> None:
    """A node fails, its Pod is evicted, and the node comes back."""

    def eviction_problem() -> str:
        [pod] = run.objects(PODS)
        return "" if "deletionTimestamp" in pod["metadata"] else "it is not being deleted"

    await run.kubectl("taint node node-2 dedicated=gpu:NoSchedule")
    await create_pod(run, "web", "node-2", tolerates=TOLERATION_SECONDS)
    await run.start()
    run.cluster.faults.crash("node-2")
    await expect_unknown(run, "node-2")
    await expect_taints(run, "node-2", "not-tainted")
    await run.within(TOLERATION_SECONDS + 5, "not-evicted", "your taint evicts Pod web", eviction_problem)
    run.cluster.faults.restart("node-2")
    await wait_for_recovery(run, "node-2")
    await expect_no_taints(run, "node-2", "still-tainted")


async def pod_readiness(run: Run) -> None:
    """Pods in two namespaces on a node that fails, and one on a healthy node."""
    await run.kubectl("create namespace team-b")
    await create_pod(run, "web-1", "node-1")
    await create_pod(run, "web-2", "node-2")
    await create_pod(run, "cache", "node-2", namespace="team-b")
    await run.start()
    run.cluster.faults.crash("node-2")
    await expect_unknown(run, "node-2")
    await expect_pod_not_ready(run, "default/web-2", "pod-still-ready")
    await expect_pod_not_ready(run, "team-b/cache", "pod-still-ready")


async def clock_skew(run: Run) -> None:
    """A healthy node whose clock is behind, and a failing one whose clock is ahead."""
    run.state[SKEWS] = {"node-1": -300, "node-2": 300}
    for name, seconds in run.state[SKEWS].items():
        run.cluster.faults.skew(name, seconds)
    await run.wait(2 * HEARTBEAT_SECONDS)
    await run.start()
    run.cluster.faults.crash("node-2")
    await expect_unknown(run, "node-2", "clock-skew")


async def conflicts(run: Run) -> None:
    """An administrator taints a node between the controller's read and its write."""

    async def taint_first(write: Write) -> None:
        if (write.resource, write.name, write.subresource) == (NODES, "node-2", "") and not run.state:
            run.state[CONCURRENT_TAINT] = "maintenance:NoSchedule"
            run.note_fault("an administrator changes node-2 just before your write")
            await run.kubectl("taint node node-2 maintenance=disk:NoSchedule")

    run.connection.before_write.append(taint_first)
    await run.start()
    await expect_no_taints(run, "node-2", "conflict-not-retried")
    await run.wait(5)


async def full_disruption(run: Run) -> None:
    """All nodes lose their connection to the control plane, and then one of them gets it back."""
    names = [node.name for node in run.cluster.nodes]
    await run.start()
    for name in names:
        run.cluster.faults.partition(name, CONTROL_PLANE)
    for name in names:
        await expect_unknown(run, name)
    await run.wait(HEARTBEAT_SECONDS)  # The first node may be tainted while the second is still in its grace period.
    for name in names:
        await expect_no_taints(run, name, "mass-eviction", [f"{UNREACHABLE}:NoExecute", f"{NOT_READY}:NoExecute"])
    run.rules.append(no_eviction_starts)
    await run.wait(15)

    run.rules.remove(no_eviction_starts)
    run.cluster.faults.repair("node-1", CONTROL_PLANE)
    await wait_for_recovery(run, "node-1")
    await expect_taints(run, "node-2", "eviction-not-resumed", seconds=DETECTION_SECONDS)


async def fault_search(run: Run) -> None:
    """One node failure, which is repeated with one fault after another."""
    # Without these taints, all of the controller's writes belong to the failure, and the faults hit those.
    await run.kubectl(f"taint node node-1 node-2 {NOT_READY}-")
    await create_pod(run, "web", "node-2")
    await run.start()
    run.cluster.faults.crash("node-2")
    await expect_unknown(run, "node-2", "stuck-after-fault")
    await expect_taints(run, "node-2", "stuck-after-fault")
    await expect_pod_not_ready(run, "default/web", "stuck-after-fault")


async def wait_for_recovery(run: Run, name: str) -> None:
    """Waits until the kubelet of a node that has come back reports Ready=True."""
    run.state[RECOVERING] = name
    await run.within(
        90,
        "marked-too-early",
        f"{name} is Ready again, because its kubelet sends heartbeats",
        lambda: "" if ready_status(get_node(run, name)) == "True" else "it is not",
    )


FAULTS = faults.crash_after_each_write() | faults.refused_writes() | faults.lost_answers()

LAB = Lab(
    programs=[StudentProgram("my-node-controller", "python node_controller.py", replaces="node-lifecycle-controller")],
    cluster={
        "nodes": 2,
        "without": ["proxy", "scheduler", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)],
    },
    rules=[
        nothing_is_deleted,
        node_condition_is_justified,
        taints_are_justified,
        taint_values_are_kept,
        pod_condition_is_justified,
    ],
    stages=[
        Stage(new_nodes, workload=workload(cases.new_nodes, opening)),
        Stage(heartbeats, cluster={"nodes": 3}, workload=workload(cases.heartbeats, marking)),
        Stage(taints, workload=workload(cases.taints, tainting)),
        Stage(pod_readiness, workload=workload(cases.pod_readiness, marking_pods)),
        Stage(clock_skew, workload=workload(cases.clock_skew, marking_pods)),
        Stage(conflicts, must_keep_running=True, workload=workload(cases.conflicts, marking_pods)),
        Stage(full_disruption, workload=workload(cases.full_disruption, stopping_evictions)),
        Stage(
            fault_search,
            must_keep_running=True,
            search=FaultSearch(FAULTS, runs=7),
            workload=workload(cases.fault_search, stopping_evictions),
        ),
    ],
)
