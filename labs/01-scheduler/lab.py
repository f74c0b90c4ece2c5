"""The scheduler lab: its stages, and the benchmark for the final score."""

from collections import Counter

from kubesim.api.errors import InternalError
from kubesim.api.resources import NODES, PODS
from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import FaultSearch, Lab, RuleViolationError, Run, Stage, StudentProgram, Write
from kubesim.testing import faults

from . import cases
from .pods import HOSTNAME, ZONE, create_pods, expect_bound, node_affinity, node_of, pod_affinity
from .rules import binding_is_feasible, node_is_least_allocated, requests_on
from .scheduler_name import detect_scheduler_name
from .workloads import workload

CONFLICTS_MAX = 10
# Every run boots a cluster, which is faster without the other controllers.
NEEDED_CONTROLLERS = (
    "node-ipam-controller",
    "node-lifecycle-controller",
    "root-ca-certificate-publisher-controller",
    "serviceaccount-controller",
)


async def bind(run: Run) -> None:
    """Pods that exist before the scheduler starts, Pods that come later, and a Pod of another scheduler."""
    await create_pods(run, ["early"])
    await run.start()
    await expect_bound(run, ["early"])
    await create_pods(run, ["not-yours"], schedulerName="another-scheduler")
    await create_pods(run, ["late-1", "late-2"])
    await expect_bound(run, ["late-1", "late-2"])
    await run.wait(15)


async def taints(run: Run) -> None:
    """A cordoned node, taints, tolerations and node selectors."""
    await run.kubectl("cordon node-1")
    await run.kubectl("taint node node-2 dedicated=gpu:NoSchedule")
    await run.kubectl("taint node node-4 spot=true:PreferNoSchedule")
    await run.kubectl("label node node-2 accelerator=gpu")
    await run.kubectl("label node node-4 disk=ssd")
    await run.start()
    web = ["web-1", "web-2", "web-3", "web-4"]
    await create_pods(run, web)
    await expect_bound(run, web, "filters-too-much")

    toleration = {"key": "dedicated", "operator": "Equal", "value": "gpu", "effect": "NoSchedule"}
    on_gpu = {"accelerator": "gpu"}
    await create_pods(run, ["archive"], nodeSelector={"disk": "tape"})
    await create_pods(run, ["batch"], nodeSelector=on_gpu, tolerations=[{**toleration, "value": "batch"}])
    await create_pods(run, ["database"], nodeSelector={"disk": "ssd"})
    await create_pods(run, ["training"], nodeSelector=on_gpu, tolerations=[toleration])
    await create_pods(run, ["monitor"], nodeSelector=on_gpu, tolerations=[{"operator": "Exists"}])
    await expect_bound(run, ["database", "training", "monitor"], "filters-too-much")
    await run.wait(10)


async def resources(run: Run) -> None:
    """More requests than the nodes can hold, and room that is freed later."""
    await run.kubectl("create namespace team-b")
    await create_pods(run, ["neighbor"], cpu="1500m", namespace="team-b", nodeName="node-1")
    await create_pods(run, ["finished"], cpu="1500m", nodeName="node-2", command=["true"], restartPolicy="Never")
    await run.wait(20)
    await run.start()
    large = ["large-1", "large-2", "large-3"]
    await create_pods(run, large, cpu="1500m")
    await expect_bound(run, large, "room-not-used", count=2)
    await create_pods(run, ["huge"], memory="5Gi")
    await create_pods(run, ["small"], cpu="0.25", memory="1G")
    await expect_bound(run, ["small"], "room-not-used")
    await run.wait(10)
    await run.kubectl("delete pod neighbor --namespace=team-b")
    await expect_bound(run, large, "pending-not-retried")


async def scoring(run: Run) -> None:
    """Equal Pods, one at a time, on nodes with unequal loads."""
    await create_pods(run, ["old-1", "old-2", "old-3"], cpu="200m", memory="400Mi", nodeName="node-1")
    await create_pods(run, ["old-4"], cpu="200m", memory="400Mi", nodeName="node-3")
    await run.start()
    for number in range(1, 7):
        await create_pods(run, [f"web-{number}"], cpu="200m", memory="400Mi")
        await expect_bound(run, [f"web-{number}"])
        await run.wait(2)


async def affinity(run: Run) -> None:
    """Node affinity, Pod affinity and Pod anti-affinity, in two zones."""
    await run.kubectl(f"label node node-1 node-2 {ZONE}=east --overwrite")
    await run.kubectl(f"label node node-3 node-4 {ZONE}=west --overwrite")
    await run.start()
    await create_pods(run, ["cache"], app="cache", affinity=node_affinity(ZONE, "In", ["west"]))
    await create_pods(run, ["backup"], affinity=node_affinity(HOSTNAME, "NotIn", ["node-1", "node-2", "node-3"]))
    await expect_bound(run, ["cache", "backup"], "affinity-too-strict")
    await run.wait(2)

    web = ["web-1", "web-2"]
    near_cache = pod_affinity("podAffinity", "cache", ZONE)
    await create_pods(run, web, app="web", affinity=near_cache | pod_affinity("podAntiAffinity", "web", HOSTNAME))
    await expect_bound(run, web, "affinity-too-strict")

    databases = ["db-1", "db-2", "db-3"]
    await create_pods(run, databases, app="db", affinity=pod_affinity("podAntiAffinity", "db", ZONE))
    await expect_bound(run, databases, "affinity-too-strict", count=2)
    await run.wait(10)


async def watch(run: Run) -> None:
    """An idle minute with a Pending Pod, short deadlines, and a cache that lags behind the scheduler's own Bindings."""
    await create_pods(run, ["huge"], memory="5Gi")
    await run.start()
    await run.wait(5)
    await run.expect_no_polling(60, reads_max=15)
    for name in ("quick-1", "quick-2"):
        await create_pods(run, [name])
        await expect_bound(run, [name], "polling", seconds=1)
        await run.wait(2)

    run.connection.late_events(PODS, 2)
    large = ["large-1", "large-2", "large-3", "large-4"]
    for name in large:
        await create_pods(run, [name], cpu="1500m")
        await run.wait(1)
    await expect_bound(run, large, "room-not-used", count=3)
    await run.wait(10)


async def conflicts(run: Run) -> None:
    """Bindings that fail with 409 Conflict, 404 Not Found and 500 Internal Server Error."""
    attempts = Counter[str]()

    async def interfere(write: Write) -> None:
        if write.subresource != "binding":
            return
        attempts[write.name] += 1
        if write.name in ("contested", "deleted") and attempts[write.name] > CONFLICTS_MAX:
            message = f"You tried to bind {write.name} {attempts[write.name]} times, although that can never succeed."
            run.fail(RuleViolationError("retries-forever", message))
        if attempts[write.name] > 1 or write.before is None:
            return
        if write.name == "contested":
            node = "node-2" if write.body["target"]["name"] == "node-1" else "node-1"
            run.note_fault(f"another scheduler binds contested to {node} first")
            await run.cluster.client.bind("default", write.name, write.before["metadata"]["uid"], node)
        elif write.name == "deleted":
            run.note_fault("a user deletes the Pod just before your Binding")
            await run.cluster.client.delete(PODS, write.name, "default")
        elif write.name == "unlucky":
            run.note_fault("etcd is electing a new leader")
            raise InternalError("etcdserver: leader changed")

    run.connection.before_write.append(interfere)
    await run.start()
    for name in ("contested", "deleted"):
        await create_pods(run, [name], cpu="1500m")
        await run.wait(20)
    await create_pods(run, ["next"], cpu="1500m")
    await expect_bound(run, ["next"], "reservation-not-released")
    await run.wait(15)  # Until the events have stopped, so that none of them causes the retry.
    await create_pods(run, ["unlucky"], cpu="1500m")
    await expect_bound(run, ["unlucky"], "error-not-retried")


async def fault_search(run: Run) -> None:
    """A small workload, which is repeated with one fault after another."""
    await run.start()
    large = ["large-1", "large-2", "large-3"]
    await create_pods(run, large, cpu="1500m")
    await expect_bound(run, large, "stuck-after-fault", count=2)
    await run.wait(15)
    bound = [name for name in large if node_of(run, name)]
    await run.kubectl(f"delete pod {bound[0]} --force --grace-period=0")
    await expect_bound(run, [name for name in large if name != bound[0]], "stuck-after-fault")


async def benchmark(run: Run) -> None:
    """Small Pods and then large ones. Spreading the small ones evenly leaves less room for the large ones."""
    await run.start()
    small = {f"small-{number}": cpu for number, cpu in enumerate([200, 500, 300, 200, 300, 500, 200, 200, 300], 1)}
    large = {f"large-{number}": 1200 for number in range(1, 5)}
    for name, cpu in small.items():
        await create_pods(run, [name], cpu=f"{cpu}m")
        await run.wait(1)
    await run.wait(10)
    loads = [requests_on(run, node["metadata"]["name"])["cpu"] for node in run.objects(NODES)]
    await create_pods(run, list(large), cpu="1200m")
    await run.wait(30)
    placed = [name for name in small | large if node_of(run, name)]
    run.score["Pods placed"] = f"{len(placed)} of {len(small | large)}"
    run.score["CPU gap between nodes after the small Pods"] = f"{max(loads) - min(loads)}m"
    run.score["API requests"] = str(run.connection.requests.total())


FAULTS = (
    faults.missed_events()
    | faults.away_during_each_step()
    | faults.crash_after_each_write()
    | faults.lost_answers()
    | faults.refused_writes()
    | faults.late_events()
    | faults.repeated_events()
)
SCORED = [node_is_least_allocated]

LAB = Lab(
    programs=[StudentProgram("my-scheduler", "python scheduler.py", replaces="scheduler")],
    cluster={"without": ["proxy", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)]},
    settings={"schedulerName": ""},
    rules=[binding_is_feasible],
    prepare=Stage(detect_scheduler_name),
    stages=[
        Stage(bind, workload=workload(cases.bind, "not-bound")),
        Stage(taints, cluster={"nodes": 4}, workload=workload(cases.taints, "filters-too-much")),
        Stage(resources, workload=workload(cases.resources, "room-not-used")),
        Stage(scoring, rules=SCORED, workload=workload(cases.scoring, "not-bound")),
        Stage(affinity, cluster={"nodes": 4}, rules=SCORED, workload=workload(cases.affinity, "affinity-too-strict")),
        Stage(watch, workload=workload(cases.watch, "room-not-used")),
        Stage(conflicts, must_keep_running=True, workload=workload(cases.conflicts, "stuck-after-error")),
        Stage(
            fault_search,
            cluster={"nodes": 2},
            must_keep_running=True,
            search=FaultSearch(FAULTS, runs=12),
            workload=workload(cases.fault_search, "stuck-after-fault", seconds=90),
        ),
    ],
    score=Stage(benchmark, cluster={"nodes": 4}),
)
