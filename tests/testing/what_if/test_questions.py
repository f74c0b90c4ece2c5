"""What-if questions about a copy of a cluster: drain, crash, scale and fit."""

from pathlib import Path
from typing import Any

import pytest

from kubesim.api.resources import PODS
from kubesim.cli.test.what_if_table import summary
from kubesim.cluster import SimCluster
from kubesim.scenario import Loaded, load_scenario
from kubesim.testing.what_if import Answer, Blocked, Capacity, Move, WhatIfError, ask, crash, drain, fit, scale

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 60s
  cluster:
    nodes:
      - {name: node-1, cpu: 1}
      - {name: node-2, cpu: 1}
      - {name: node-3, cpu: 1, pods: 4}
  steps:
    - at: 0s
      kubectl: apply -f all.yaml
    - at: 10s
      kubectl: apply -f more.yaml
"""
SOMETHING = "{apiVersion: v1, kind: ConfigMap, metadata: {name: something}}\n"
WORKLOADS = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: c, image: nginx, resources: {requests: {cpu: 300m}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 1
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-2}
      containers: [{name: c, image: nginx}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: c, image: "agent:1"}]}
"""
BUDGET = """\
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: WORKLOAD}
spec: {minAvailable: NUMBER, selector: {matchLabels: {app: WORKLOAD}}}
"""
SECONDS = 600.0


def made(folder: Path, more: str = SOMETHING) -> Loaded:
    (folder / "scenario.yaml").write_text(SCENARIO)
    (folder / "all.yaml").write_text(WORKLOADS)
    (folder / "more.yaml").write_text(more)
    return load_scenario(folder / "scenario.yaml")


def budget(workload: str, number: int) -> str:
    return BUDGET.replace("WORKLOAD", workload).replace("NUMBER", str(number))


async def test_a_drain_reports_which_pods_move_and_which_stay_pending(tmp_path: Path, sim: Any) -> None:
    answer: Answer = await ask(made(tmp_path), lambda cluster: drain(cluster, ("node-2",), SECONDS))
    moves = {move.owner.split("/")[1]: move for move in answer.moves}
    assert sorted(moves) == ["ReplicaSet", "StatefulSet"]
    web = moves["ReplicaSet"]
    assert (web.node, web.state) == ("node-2", "Ready")
    assert web.to_node in ("node-1", "node-3")
    assert web.seconds is not None
    db = moves["StatefulSet"]
    assert (db.pod, db.successor, db.to_node, db.state) == ("default/db-0", "default/db-0", "", "Pending")
    assert "node-2 is cordoned" in db.why
    assert "nodeSelector requires kubernetes.io/hostname" in db.why
    assert answer.notes == ("1 DaemonSet or static Pod stays",)
    assert not answer.ok


async def test_a_pdb_that_allows_no_disruption_blocks_a_drain(tmp_path: Path, sim: Any) -> None:
    answer: Answer = await ask(made(tmp_path, budget("db", 1)), lambda cluster: drain(cluster, ("node-2",), 60))
    assert [(each.pod, each.seconds) for each in answer.blocked] == [("default/db-0", None)]
    assert "Cannot evict pod as it would violate the pod's disruption budget." in answer.blocked[0].message
    assert "The disruption budget db needs 1 healthy pods and has 1 currently" in answer.blocked[0].message
    assert not answer.ok


async def test_a_pdb_that_allows_one_disruption_only_slows_a_drain(tmp_path: Path, sim: Any) -> None:
    loaded = made(tmp_path, budget("web", 2))
    answer: Answer = await ask(loaded, lambda cluster: drain(cluster, ("node-1", "node-3"), SECONDS))
    assert [(each.pod.startswith("default/web"), each.seconds) for each in answer.blocked] == [(True, 5.0)]
    assert [move.to_node for move in answer.moves if "ReplicaSet" in move.owner] == ["node-2", "node-2"]
    assert answer.ok


async def test_after_a_crash_pods_are_replaced_only_when_their_toleration_expires(tmp_path: Path, sim: Any) -> None:
    """The toleration lasts five minutes. A StatefulSet Pod is not replaced while it might still be running."""
    answer: Answer = await ask(made(tmp_path), lambda cluster: crash(cluster, ("node-2",), SECONDS))
    moves = {move.owner.split("/")[1]: move for move in answer.moves}
    web = moves["ReplicaSet"]
    assert web.seconds is not None
    assert 340 < web.seconds < 360
    assert (web.state, moves["StatefulSet"].state) == ("Ready", "Terminating")
    assert "is not replaced, until its kubelet confirms" in moves["StatefulSet"].why
    assert answer.notes == ("1 DaemonSet or static Pod stays on the failed node",)


async def test_scaling_reports_ready_pending_and_deleted_pods(tmp_path: Path, sim: Any) -> None:
    """Nine replicas fit on three nodes with one CPU each."""
    answer: Answer = await ask(
        made(tmp_path), lambda cluster: scale(cluster, "deploy/web", 10, "default", SECONDS)
    )  # fmt: skip
    assert [move.state for move in answer.moves].count("Ready") == 6
    pending = [move for move in answer.moves if move.state == "Pending"]
    assert len(pending) == 1
    assert "Insufficient cpu" in pending[0].why
    smaller: Answer = await ask(made(tmp_path), lambda cluster: scale(cluster, "deployment/web", 1, "default", SECONDS))
    assert ([move.state for move in smaller.moves], smaller.ok) == (["gone", "gone"], True)


QUOTA = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: '8'}}}\n"


async def test_a_quota_is_reported_as_the_limit(tmp_path: Path, sim: Any) -> None:
    """Pods that the quota rejects are never created, so they are never Pending."""
    answer: Answer = await ask(
        made(tmp_path, QUOTA), lambda cluster: scale(cluster, "deployment/web", 6, "default", SECONDS)
    )
    assert len(answer.moves) == 1
    assert "exceeded quota: q" in answer.blocked[0].message
    assert not answer.ok


def pod(cpu: str, **spec: Any) -> dict[str, Any]:
    requests = {"requests": {"cpu": cpu}}
    containers = [{"name": "c", "image": "busybox", "resources": requests}]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"containers": containers, **spec}}


async def test_the_maximum_number_of_pods_that_fit_is_counted_per_node(tmp_path: Path, sim: Any) -> None:
    found: list[Capacity] = await ask(
        made(tmp_path), lambda cluster: fit(cluster, [pod("100m")], None, as_many=True)
    )  # fmt: skip
    assert [(each.what, each.fitting, each.ok) for each in found] == [("Pod/p", 16, True)]
    assert found[0].by_node == {"node-1": 7, "node-2": 7, "node-3": 2}
    assert found[0].limit.startswith("0/3 nodes are available: 1 Too many pods, 2 Insufficient cpu.")


async def test_fit_reports_whether_the_desired_replicas_fit(tmp_path: Path, sim: Any) -> None:
    wanted = {
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "w", "namespace": "new"},
        "spec": {"replicas": 3, "template": {"spec": pod("600m")["spec"]}},
    }  # fmt: skip
    for replicas, fitting, ok in ((None, 3, True), (4, 3, False)):
        found: list[Capacity] = await ask(
            made(tmp_path), lambda cluster, number=replicas: fit(cluster, [wanted], number, as_many=False)
        )
        assert [(each.fitting, each.ok) for each in found] == [(fitting, ok)]
    assert found[0].limit.startswith("0/3 nodes are available: 3 Insufficient cpu.")


async def test_fit_does_not_preempt_pods(tmp_path: Path, sim: Any) -> None:
    high = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000}
    objects = [high, pod("900m", priorityClassName="high")]
    found: list[Capacity] = await ask(made(tmp_path), lambda cluster: fit(cluster, objects, None, as_many=True))
    assert found[0].fitting == 0
    assert "not eligible due to preemptionPolicy=Never" in found[0].limit


@pytest.mark.parametrize(
    ("question", "words"),
    [
        (
            lambda cluster: drain(cluster, ("nowhere",), SECONDS),
            'nodes "nowhere" not found; available nodes: node-1, node-2',
        ),
        (lambda cluster: crash(cluster, ("nowhere",), SECONDS), 'nodes "nowhere" not found'),
        (lambda cluster: scale(cluster, "web", 2, "default", 60), '"web" cannot be scaled'),
        (lambda cluster: scale(cluster, "daemonset/agent", 2, "default", 60), "cannot be scaled"),
        (lambda cluster: scale(cluster, "deployment/x", 2, "default", 60), 'deployments.apps "x" not found'),
        (lambda cluster: fit(cluster, [], None, as_many=True), "the file contains nothing to schedule"),
    ],
)
async def test_invalid_questions_are_rejected(tmp_path: Path, sim: Any, question: Any, words: str) -> None:
    with pytest.raises(WhatIfError) as refused:
        await ask(made(tmp_path), question)
    assert words in str(refused.value)


def workload(kind: str, replicas: int = 1, cpu: str = "100m", **container: Any) -> dict[str, Any]:
    name = kind.lower()
    template = {"metadata": {"labels": {"app": name}}, "spec": pod(cpu)["spec"]}
    template["spec"]["containers"][0] |= {"image": "nginx", **container}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    if kind != "DaemonSet":
        spec["replicas"] = replicas
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


async def node_of_started(cluster: SimCluster, obj: dict[str, Any]) -> tuple[str]:
    await cluster.apply(obj)
    await cluster.run_until(lambda: cluster.all_ready(PODS))
    return (cluster.pods()[0].object["spec"]["nodeName"],)


async def test_the_answer_waits_for_pods_that_start_and_stop_slowly(cluster: SimCluster) -> None:
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 90}
    slow = workload("Deployment", readinessProbe=probe, lifecycle={"preStop": {"sleep": {"seconds": 40}}})
    slow["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 60
    answers = [await drain(cluster, await node_of_started(cluster, slow), SECONDS)]
    answers += [await scale(cluster, "deploy/deployment", each, "default", SECONDS) for each in (2, 1)]
    assert [move.state for each in answers for move in each.moves] == ["Ready", "Ready", "gone"]


async def test_scaling_waits_for_the_min_ready_seconds_of_a_stateful_set(cluster: SimCluster) -> None:
    slow = workload("StatefulSet")
    slow["spec"]["minReadySeconds"] = 60
    await node_of_started(cluster, slow)
    assert len((await scale(cluster, "sts/statefulset", 3, "default", SECONDS)).moves) == 2


async def test_a_rejected_pod_counts_only_while_it_is_missing(cluster: SimCluster) -> None:
    nodes = await node_of_started(cluster, workload("Deployment"))
    await cluster.kubectl.run("label namespace default pod-security.kubernetes.io/enforce=restricted")
    drained = await drain(cluster, nodes, 60)
    await cluster.kubectl.run("label namespace default pod-security.kubernetes.io/enforce-")
    await cluster.run_until(lambda: cluster.all_ready(PODS))
    scaled = await scale(cluster, "deploy/deployment", 2, "default", 60)
    assert (drained.ok, scaled.ok) == (False, True)
    assert "violates PodSecurity" in drained.moves[0].why


async def test_scaling_fails_if_an_autoscaler_undoes_it(cluster: SimCluster) -> None:
    await node_of_started(cluster, workload("Deployment"))
    await cluster.kubectl.run("autoscale deployment/deployment --max=1")
    answer = await scale(cluster, "deploy/deployment", 2, "default", 60)
    assert not answer.ok
    assert "changed the replicas to 1" in answer.blocked[0].message


@pytest.mark.parametrize(("question", "retries", "state"), [(crash, 1, "Succeeded"), (drain, 0, "Failed")])
async def test_a_job_recovers_only_if_it_may_retry(cluster: SimCluster, question: Any, retries: int, state: str):
    template = workload("Job", command=["sleep", "100"])["spec"]["template"]
    template["spec"]["restartPolicy"] = "Never"
    spec = {"backoffLimit": retries, "ttlSecondsAfterFinished": 10, "template": template}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a"}, "spec": spec}
    answer = await question(cluster, await node_of_started(cluster, job), SECONDS)
    assert [move.state for move in answer.moves] == [state]


async def test_a_pod_that_finishes_on_another_node_is_not_affected(cluster: SimCluster) -> None:
    task = pod("1m", restartPolicy="Never", nodeName="node-1")
    task["spec"]["containers"][0]["command"] = ["sleep", "10"]
    await node_of_started(cluster, task)
    assert (await crash(cluster, ("node-2", "node-2"), 20)).moves == ()


def core(kind: str, namespace: str | None = "default", **fields: Any) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "a", "namespace": namespace}, **fields}


DATABASE = workload("StatefulSet", volumeMounts=[{"name": "data", "mountPath": "/data"}])
DATABASE["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}}]
PARALLEL = {"jobTemplate": {"spec": {"parallelism": 3, "completions": 2, "template": pod("1m")}}}
HIGH = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 9}
ONLY_HIGH = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}]}
# Case → the manifests, how many Pods of each workload fit and are desired, and the limit of the first one.
FITS = {
    "a single Pod": ([pod("1m")], [(1, 1)], ""),
    "volumeClaimTemplates": ([DATABASE], [(1, 1)], ""),
    "no replicas": ([workload("Deployment", 0, "1"), pod("1")], [(0, 0), (1, 1)], ""),
    "a parallel CronJob": ([core("CronJob", spec=PARALLEL)], [(2, 2)], ""),
    "a DaemonSet": ([pod("1500m"), workload("DaemonSet", cpu="1")], [(1, 1), (1, 2)], ""),
    "a new namespace": ([core("ConfigMap", "new"), pod("1m") | core("Pod", "new")], [(1, 1)], ""),
    "a Namespace in the file": ([core("Namespace", None), pod("1m") | core("Pod", "a")], [(1, 1)], ""),
    "a null namespace": ([pod("1m") | core("Pod", None)], [(1, 1)], ""),
    "a quota that is not the limit": (
        [core("ResourceQuota", spec={"hard": {"pods": "3"}}), workload("Deployment", 4, "1500m"), pod("1m")],
        [(2, 4), (1, 1)],
        "Insufficient cpu",
    ),
    "a quota for a priority": (
        [
            HIGH,
            core("ResourceQuota", spec={"hard": {"pods": "0"}, "scopeSelector": ONLY_HIGH}),
            pod("1m", priorityClassName="high"),
        ],
        [(0, 1)],
        "exceeded quota",
    ),
}


@pytest.mark.cluster(nodes=2)
@pytest.mark.parametrize("case", FITS)
async def test_fit_counts_the_pods_that_the_manifests_would_create(cluster: SimCluster, case: str) -> None:
    objects, counts, limit = FITS[case]
    found = await fit(cluster, objects, None, as_many=False)
    assert [(each.fitting, each.wanted, each.ok) for each in found] == [(*each, each[0] == each[1]) for each in counts]
    assert limit in found[0].limit


async def test_no_replica_set_adopts_the_instances(cluster: SimCluster) -> None:
    await node_of_started(cluster, workload("ReplicaSet"))
    (found,) = await fit(cluster, [workload("ReplicaSet", 4, "1500m")], None, as_many=False)
    assert (found.fitting, "Insufficient cpu" in found.limit) == (3, True)


def test_the_summary_does_not_say_that_a_deleted_pod_recovers() -> None:
    lost = Move("default/Pod/a", "default/a", state="gone")
    assert summary(Answer("drain a", (lost,))) == "drain a: 1 Pod deleted"
    assert "evicted" not in summary(Answer("scale a to 2", (), (Blocked("a", "quota", None),)))


async def test_fit_waits_until_a_new_pvc_is_bound(cluster: SimCluster) -> None:
    size = {"storage": "1Gi"}
    modes = {"accessModes": ["ReadWriteOnce"]}
    volume = core("PersistentVolume", None, spec={"capacity": size, "hostPath": {"path": "/a"}, **modes})
    claim = {"volumeClaimTemplate": {"spec": {"resources": {"requests": size}, **modes}}}
    (found,) = await fit(cluster, [volume, pod("1m", volumes=[{"name": "a", "ephemeral": claim}])], None, as_many=False)
    assert found.ok


async def test_a_pod_that_a_cron_job_starts_in_the_meantime_is_not_affected(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create cronjob tick --image=nginx --schedule='* * * * *'")
    assert (await crash(cluster, ("node-2",), 61)).moves == ()
    assert cluster.pods()


@pytest.mark.cluster(nodes=1)
async def test_a_pod_that_waits_for_an_earlier_one_of_its_stateful_set_does_not_recover(cluster: SimCluster) -> None:
    await cluster.apply(workload("StatefulSet", 2))
    await cluster.run_for(10)
    await cluster.kubectl.run("delete pod statefulset-0")
    await cluster.run_for(10)
    answer = await drain(cluster, ("node-1",), 10)
    assert summary(answer) == "drain node-1: 0 of 2 Pods recover"
    assert [move.pod for move in answer.moves if move.successor] == ["default/statefulset-0"]


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize(("question", "note"), [(drain, "did not finish"), (crash, "when most nodes fail")])
async def test_a_note_explains_why_pods_stay_on_their_node(cluster: SimCluster, question: Any, note: str) -> None:
    slow = workload("Deployment", lifecycle={"preStop": {"sleep": {"seconds": 20}}})
    answer = await question(cluster, await node_of_started(cluster, slow), 2)
    assert note in answer.notes[0]


def test_the_summary_does_not_say_that_an_added_pod_recovers() -> None:
    added = Move("default/ReplicaSet/a", successor="default/a-1", state="Ready")
    assert summary(Answer("scale a to 2", (added,))) == "scale a to 2: 1 of 1 Pod becomes Ready"
