"""The ReplicaSet controller lab: its stages."""

from functools import partial

from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import FaultSearch, Lab, RuleViolationError, Run, Stage, StudentProgram
from kubesim.testing import faults

from . import cases
from .election import Election, LockOutage
from .replica_sets import (
    DEADLINE_SECONDS,
    PROGRAM,
    RECOVERY_SECONDS,
    SETTLE_SECONDS,
    active_pods,
    create_replica_set,
    expect_pods,
    expect_status,
)
from .rules import deleted_pod_is_surplus, new_pod_is_needed, pod_has_controller
from .workloads import workload

IDLE_SECONDS = 60
IDLE_READS_MAX = 15
EXPECTATION_SECONDS_MAX = 300
EVENT_SECONDS = 15
# Every run boots a cluster, which is faster without the other controllers.
NEEDED_CONTROLLERS = (
    "deployment-controller",
    "node-ipam-controller",
    "node-lifecycle-controller",
    "root-ca-certificate-publisher-controller",
    "serviceaccount-controller",
)


async def reconcile(run: Run) -> None:
    """One ReplicaSet, whose Pods are deleted and fail, and which is scaled down."""
    await create_replica_set(run, "web", 2)
    await run.start()
    await expect_pods(run, 2)
    await run.kubectl(f"delete pod {active_pods(run)[0]} --wait=false")
    await expect_pods(run, 2)

    failing = active_pods(run)[0]
    run.note(f"sets activeDeadlineSeconds, so that Pod {failing} fails")
    await run.cluster.client.merge_patch(PODS, failing, {"spec": {"activeDeadlineSeconds": 1}}, "default")
    await run.cluster.run_until(lambda: failing not in active_pods(run))
    await expect_pods(run, 2)
    await run.kubectl("scale replicaset web --replicas=1")
    await expect_pods(run, 1)


async def ownership(run: Run) -> None:
    """ReplicaSets with the same selector or the same name, and one that is being deleted."""
    await run.kubectl("create namespace team-b")
    await run.start()
    await create_replica_set(run, "web", 2)
    await expect_pods(run, 2)
    await create_replica_set(run, "twin", 1)
    await create_replica_set(run, "web", 1, namespace="team-b")
    await expect_pods(run, 1, "wrong-owner", key="default/twin")
    await expect_pods(run, 1, "wrong-owner", key="team-b/web")

    run.note("adds a finalizer to ReplicaSet twin")
    finalizer = {"metadata": {"finalizers": ["example.com/backup"]}}
    await run.cluster.client.merge_patch(REPLICA_SETS, "twin", finalizer, "default")
    [pod] = active_pods(run, "default/twin")
    await run.kubectl("delete replicaset twin --wait=false")
    await run.wait(SETTLE_SECONDS)
    await run.kubectl(f"delete pod {pod} --wait=false")
    await run.wait(15)


async def status(run: Run) -> None:
    """Pods that never become ready, and a rollout that depends on the status."""

    def rollout_problem() -> str:
        [deployment] = run.objects(DEPLOYMENTS)
        counts = {name: deployment["status"].get(name, 0) for name in ("replicas", "updatedReplicas", "readyReplicas")}
        return ", and ".join(f"its status.{name} is {count}" for name, count in counts.items() if count != 1)

    await run.start()
    await create_replica_set(run, "web", 1, is_healthy=False)
    await expect_pods(run, 1)
    await expect_status(run, "default/web", replicas=1, ready=0)
    await run.kubectl("create deployment shop --image=nginx:1.26")
    await run.within(30, "wrong-status", "Deployment shop has 1 ready replica", rollout_problem)
    await run.kubectl("set image deployment/shop nginx=nginx:1.27")
    await run.within(60, "wrong-status", "the rollout of Deployment shop is complete", rollout_problem)
    await run.kubectl("scale replicaset web --replicas=0")
    await expect_status(run, "default/web", replicas=0, ready=0)


async def informers(run: Run) -> None:
    """An idle minute, and then short deadlines for a change of each resource."""
    await create_replica_set(run, "web", 1)
    await run.start()
    await expect_pods(run, 1)

    # Get requests are not limited, because leader election needs them.
    run.note(f"changes nothing for {IDLE_SECONDS} s")
    before = run.connection.requests.copy()
    await run.wait(IDLE_SECONDS)
    sent = run.connection.requests - before
    if (reads := sent["list"] + sent["watch"]) > IDLE_READS_MAX:
        message = f"Nothing changed for {IDLE_SECONDS} s, but your program sent {reads} list and watch requests."
        raise RuleViolationError("polling", f"{message} The limit is {IDLE_READS_MAX}.")

    await run.kubectl("scale replicaset web --replicas=2")
    await expect_pods(run, 2, "slow-reaction", seconds=1)
    await run.kubectl(f"delete pod {active_pods(run)[0]} --force --grace-period=0")
    await expect_pods(run, 2, "slow-reaction", seconds=1)


async def expectations(run: Run) -> None:
    """A ReplicaSet changes again before the events of the controller's last writes have arrived."""
    await run.start()
    run.connection.late_events(PODS, 2)
    await create_replica_set(run, "web", 2)
    await run.wait(1)
    await run.kubectl("scale replicaset web --replicas=3")
    await expect_pods(run, 3)
    await run.kubectl("scale replicaset web --replicas=2")
    await run.wait(1)
    await run.kubectl("scale replicaset web --replicas=1")
    await expect_pods(run, 1)


async def relist(run: Run) -> None:
    """A Pod is deleted while the watches deliver nothing, and then they end with 410 Gone."""
    await create_replica_set(run, "web", 2)
    await run.start()
    await expect_pods(run, 2)
    with run.connection.missed_events():
        await run.kubectl(f"delete pod {active_pods(run)[0]} --force --grace-period=0")
        await run.wait(5)
    await expect_pods(run, 2, "missed-deletion", seconds=RECOVERY_SECONDS)
    await run.kubectl("scale replicaset web --replicas=1")
    await expect_pods(run, 1, "watch-not-restarted")
    await lose_a_new_pod(run)


async def lose_a_new_pod(run: Run) -> None:
    """A Pod is created and deleted while its events are lost, so that an expectation for it is never met."""
    old = active_pods(run)

    def new_pods() -> list[str]:
        return [name for name in active_pods(run) if name not in old]

    def problem() -> str:
        return "" if new_pods() else "it is still missing"

    run.connection.late_events(PODS, 2)
    await run.kubectl(f"scale replicaset web --replicas={len(old) + 1}")
    await run.within(DEADLINE_SECONDS, "wrong-pod-count", "you create a Pod", problem)
    with run.connection.missed_events():
        await run.kubectl(f"delete pod {new_pods()[0]} --force --grace-period=0")
    run.connection.delay_seconds.clear()
    seconds = EXPECTATION_SECONDS_MAX + RECOVERY_SECONDS
    for number in range(seconds // EVENT_SECONDS):
        await run.wait(EVENT_SECONDS)
        if new_pods():
            return
        # The built-in controller also notices a timeout only at the next event.
        annotation = {"metadata": {"annotations": {"example.com/event": str(number)}}}
        await run.cluster.client.merge_patch(REPLICA_SETS, "web", annotation, "default")
    raise run.missed_deadline(seconds, "expectation-never-met", "you replace the deleted Pod", problem())


async def leader_election(run: Run) -> None:
    """Two replicas. The first leader cannot renew its Lease, and the second one crashes."""
    election = Election()
    run.rules.insert(0, election.only_leader_writes)
    run.cluster.between["replica-1"] = partial(LockOutage, election, "replica-1")
    await create_replica_set(run, "web", 1)
    run.start_replica(PROGRAM, "replica-1")
    await expect_pods(run, 1)
    run.start_replica(PROGRAM, "replica-2")
    await run.wait(SETTLE_SECONDS)
    await run.kubectl("scale replicaset web --replicas=2")
    await expect_pods(run, 2)

    run.note_fault("fail all requests of replica-1 for the Lease with status 500")
    election.locked_out = "replica-1"
    await run.within(
        RECOVERY_SECONDS,
        "no-takeover",
        "replica-2 acquires the Lease",
        lambda: "" if election.leader == "replica-2" else "it has not written the Lease",
    )
    await run.kubectl("scale replicaset web --replicas=3")
    await expect_pods(run, 3, "no-takeover")

    run.note("lets replica-1 reach the Lease again")
    election.locked_out = ""
    run.cluster.faults.crash("replica-2")
    await run.kubectl("scale replicaset web --replicas=2")
    await expect_pods(run, 2, "no-takeover", seconds=RECOVERY_SECONDS)


async def fault_search(run: Run) -> None:
    """A small workload, which is repeated with one fault after another."""
    await run.start()
    await create_replica_set(run, "web", 2)
    await expect_pods(run, 2, "stuck-after-fault")
    await run.kubectl("scale replicaset web --replicas=1")
    await expect_pods(run, 1, "stuck-after-fault")
    await expect_status(run, "default/web", replicas=1, ready=1, rule="stuck-after-fault")


FAULTS = (
    faults.crash_after_each_write()
    | faults.lost_answers()
    | faults.refused_writes()
    | faults.missed_events()
    | faults.repeated_events()
    | faults.away_during_each_step()
)
OWNED = [pod_has_controller]

LAB = Lab(
    programs=[StudentProgram(PROGRAM, "python replicaset.py", replaces="replicaset-controller")],
    cluster={"nodes": 1, "without": ["proxy", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)]},
    rules=[new_pod_is_needed, deleted_pod_is_surplus],
    stages=[
        Stage(reconcile, workload=workload(cases.reconcile, has_status=False)),
        Stage(ownership, rules=OWNED, workload=workload(cases.ownership, "wrong-owner", has_status=False)),
        Stage(status, rules=OWNED, workload=workload(cases.status)),
        Stage(informers, rules=OWNED, workload=workload(cases.informers, "slow-reaction", seconds=1)),
        Stage(expectations, rules=OWNED, workload=workload(cases.expectations)),
        Stage(relist, rules=OWNED, must_keep_running=True, workload=workload(cases.relist, "watch-not-restarted")),
        Stage(leader_election, rules=OWNED),
        Stage(
            fault_search,
            rules=OWNED,
            must_keep_running=True,
            search=FaultSearch(FAULTS, runs=8),
            workload=workload(cases.fault_search, "stuck-after-fault", seconds=75),
        ),
    ],
)
