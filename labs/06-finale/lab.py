"""The finale: the student's components join the cluster one by one, and then a node fails."""

from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import Lab, Run, Stage

from . import generated
from .components import LABS, PROGRAMS, missing_file, require_solutions, start_components
from .deployment import (
    REPLICAS,
    active_pods,
    create_deployment,
    expect_available,
    expect_created,
    expect_spread,
    names_of,
    pod_has_whole_spec,
)
from .nodes import expect_no_taints, power_off, power_on

FAILING_NODE = "node-2"
# Every run boots a cluster, which is faster without the other controllers.
NEEDED_CONTROLLERS = (
    "deployment-controller",
    "node-ipam-controller",
    "node-lifecycle-controller",
    "replicaset-controller",
    "root-ca-certificate-publisher-controller",
    "serviceaccount-controller",
    "taint-eviction-controller",
)


async def scheduler(run: Run) -> None:
    """All Pods of a Deployment arrive at once."""
    await start_components(run, "scheduler")
    await create_deployment(run)
    await expect_available(run)
    expect_spread(run)


async def replicaset(run: Run) -> None:
    """One program creates the Pods that the other one binds."""
    await start_components(run, "scheduler", "replicaset")
    await create_deployment(run, 3)
    await expect_available(run, 3)
    await run.kubectl(f"delete pod {names_of(active_pods(run)[:1])} --wait=false")
    await expect_available(run, 3)


async def node_controller(run: Run) -> None:
    """The Pods are Pending until the node controller removes the taint that every new node has."""
    require_solutions(run, ["node-controller"])
    await start_components(run, "scheduler", "replicaset")
    await create_deployment(run, 3)
    await expect_created(run, 3)
    await run.wait(5)
    await start_components(run, "node-controller")
    await expect_no_taints(run)
    await expect_available(run, 3)


async def kubelets(run: Run) -> None:
    """All four components, with a copy of the kubelet on each node."""
    await start_components(run)
    await expect_no_taints(run)
    await create_deployment(run)
    await expect_available(run)
    expect_spread(run)


async def node_failure(run: Run) -> None:
    """The node-failure lesson, with a shorter toleration."""
    await kubelets(run)
    await power_off(run, FAILING_NODE)
    await expect_available(run)


async def node_recovery(run: Run) -> None:
    """The failed node is powered on again. Its Pods have been deleted, and its containers have exited."""
    await node_failure(run)
    await power_on(run, FAILING_NODE)
    await run.kubectl(f"scale deployment web --replicas={REPLICAS + 1}")
    await expect_available(run, REPLICAS + 1)
    expect_spread(run)


async def detect_scheduler_name(run: Run) -> None:
    """Finds the `schedulerName` as the scheduler lab does."""
    prepare = LABS["scheduler"].prepare
    if prepare is not None and not missing_file(run, "scheduler"):
        await prepare.script(run)


def programs_of(*labs: str) -> list[str]:
    """The names of the programs of these labs."""
    return [PROGRAMS[lab].name for lab in labs]


LAB = Lab(
    programs=list(PROGRAMS.values()),
    cluster={"without": ["proxy", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)]},
    settings=LABS["scheduler"].settings,
    rules=[pod_has_whole_spec],
    hints_from=list(LABS),
    prepare=Stage(detect_scheduler_name, cluster={"nodes": 1}, programs=programs_of("scheduler")),
    stages=[
        Stage(scheduler, programs=programs_of("scheduler")),
        Stage(replicaset, programs=programs_of("scheduler", "replicaset"), workload=generated.SCALING),
        Stage(node_controller, programs=programs_of("scheduler", "replicaset", "node-controller")),
        Stage(kubelets),
        Stage(node_failure, workload=generated.FAILURE),
        Stage(node_recovery, workload=generated.RECOVERY),
    ],
)
