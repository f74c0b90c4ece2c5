"""What does not happen has a reason, too: each test builds a situation and reads the sentence."""

from __future__ import annotations

from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate
from kubesim.cluster import SimCluster
from kubesim.history.why import ClusterHistory
from kubesim.serve.service.control.why import answer_as_data

NO_IMAGE = "example.com/shop:nosuch"


def said(cluster: SimCluster, wanted: str) -> str:
    """What it is now, and every sentence about it."""
    answer = answer_as_data(ClusterHistory(cluster), wanted, "default")
    return "\n".join([answer["now"], *answer["said"]])


def obj(kind: str, name: str, version: str = "v1", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": {"app": name}}, **fields}


def pod(name: str = "web", container: Object | None = None, **spec: Any) -> Object:
    return obj("Pod", name, spec={"containers": [{"name": "main", "image": "nginx", **(container or {})}], **spec})


def job(*command: str, **spec: Any) -> Object:
    template = {
        "restartPolicy": "Never",
        "containers": [{"name": "main", "image": "busybox", "command": list(command)}],
    }
    return obj("Job", "sums", "batch/v1", spec={"template": {"spec": template}, **spec})


CLAIM = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
PROBED = {
    "ports": [{"containerPort": 80}],
    "readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 5},
}


@pytest.mark.parametrize(
    ("manifest", "sentence"),
    [
        (
            pod(container={"resources": {"requests": {"cpu": "100"}}}),
            "It is not scheduled because none of 3 nodes fits: 3 Insufficient cpu (1 attempt).",
        ),
        (pod(schedulerName="mine"), "It is not scheduled because its scheduler, mine, has not processed it."),
        (
            pod(schedulingGates=[{"name": "example.com/wait"}]),
            "It is not scheduled because it has scheduling gates: example.com/wait.",
        ),
        (pod(volumes=[CLAIM]), "It is not scheduled because PersistentVolumeClaim data does not exist."),
        (
            pod(container={"image": NO_IMAGE}),
            f"Its image {NO_IMAGE} cannot be pulled: {NO_IMAGE}: not found.",
        ),
        (
            pod(container=PROBED),
            "Its container main is not ready: Unhealthy: Readiness probe failed: Get",
        ),
        (
            pod(container={"envFrom": [{"configMapRef": {"name": "colours"}}]}),
            'Its container main is not running: CreateContainerConfigError: configmap "colours" not found.',
        ),
    ],
)
async def test_a_pod_says_what_it_lacks(cluster: SimCluster, manifest: Object, sentence: str) -> None:
    """Teaches: Pending, and Running but not ready, have a dozen reasons; the Pod's own state names the one."""
    cluster.registries.delete(NO_IMAGE)
    await cluster.apply(manifest)
    await cluster.run_for(40)
    assert sentence in said(cluster, "pod/web")


async def test_a_pod_that_tolerates_the_taint_is_not_evicted(cluster: SimCluster) -> None:
    """Teaches: the 300 s are a toleration of the Pod's, and a DaemonSet's Pods have one without an end."""
    template = {"metadata": {"labels": {"app": "agent"}}, "spec": pod()["spec"]}
    spec = {"selector": {"matchLabels": {"app": "agent"}}, "template": template}
    await cluster.apply(obj("DaemonSet", "agent", "apps/v1", spec=spec))
    await cluster.run_for(20)
    await cluster.faults.stop("node-2")
    await cluster.run_for(500)
    (lost,) = [each.name for each in cluster.all(PODS) if each.object["spec"]["nodeName"] == "node-2"]
    assert "It is not evicted because it tolerates the taint node.kubernetes.io/unreachable indefinitely." in said(
        cluster, f"pod/{lost}"
    )


async def test_no_pod_is_evicted_when_all_nodes_are_silent(cluster: SimCluster) -> None:
    """Teaches: if everybody is silent, the fault is more likely where one listens."""
    await cluster.apply(pod())
    await cluster.run_for(20)
    for node in cluster.nodes:
        await cluster.faults.stop(node.name)
    await cluster.run_for(500)
    assert "It is not evicted because no node is Ready" in said(cluster, "pod/web")


async def test_a_budget_refuses_an_eviction(cluster: SimCluster) -> None:
    """Teaches: `kubectl drain` asks, and a disruption budget may say no."""
    await cluster.apply(pod())
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    await cluster.apply(obj("PodDisruptionBudget", "web", "policy/v1", spec=spec))
    await cluster.run_for(20)
    refused = "PodDisruptionBudget web allows no disruptions (healthy Pods: 1, required: 1)."
    assert f"`kubectl drain` cannot evict it: {refused}" in said(cluster, "pod/web")
    assert refused in said(cluster, "pdb/web")


async def test_a_workload_is_not_scaled(cluster: SimCluster) -> None:
    """Teaches: an autoscaler needs metrics, and a quota stops those who make Pods."""
    await cluster.apply(obj("ResourceQuota", "small", spec={"hard": {"pods": "2"}}))
    await cluster.run_for(5)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=5")
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    await cluster.apply(
        obj("HorizontalPodAutoscaler", "web", "autoscaling/v2", spec={"scaleTargetRef": target, "maxReplicas": 9})
    )
    await cluster.run_for(60)
    told = said(cluster, "deploy/web")
    assert "Deployment web has 2 of 5 Pods ready." in told
    assert "exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2." in told
    assert "HorizontalPodAutoscaler web: it does not scale: the HPA was unable to compute the replica count" in told


async def test_a_rollout_is_stuck(cluster: SimCluster) -> None:
    """Teaches: the old Pods serve on while the new ones cannot start."""
    cluster.registries.delete(NO_IMAGE)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    await cluster.kubectl.run(f"set image deployment/web nginx={NO_IMAGE}")
    await cluster.run_for(700)
    told = said(cluster, "deploy/web")
    assert "Deployment web has 3 of 3 Pods ready; 1 of 3 is up to date." in told
    assert "Its rollout is stuck (ProgressDeadlineExceeded)" in told
    assert f"its image {NO_IMAGE} cannot be pulled" in told
    await cluster.kubectl.run("rollout pause deployment/web")
    assert "is true; run `kubectl rollout resume`." in said(cluster, "deploy/web")


async def test_a_service_has_no_endpoints(cluster: SimCluster) -> None:
    """Teaches: a Service finds Pods by labels, and sends requests to those that are ready."""
    for name, app in (("typo", "wbe"), ("unready", "web")):
        await cluster.apply(obj("Service", name, spec={"selector": {"app": app}, "ports": [{"port": 80}]}))
    await cluster.apply(pod(container=PROBED))
    await cluster.run_for(30)
    assert (
        "Service typo has 0 ready endpoints.\n"
        "No Pod in default matches its selector: app=wbe. There are Pods with app=web."
    ) in said(cluster, "svc/typo")
    assert "It selects 1 Pod, and none of them is ready.\nPod web: its container main" in said(cluster, "svc/unready")


async def test_a_node_gets_no_pods(cluster: SimCluster) -> None:
    """Teaches: cordoned, tainted, full, or just never the best."""
    await cluster.kubectl.run("cordon node-1")
    await cluster.kubectl.run("taint nodes node-2 gpu=yes:NoSchedule")
    await cluster.apply(pod(container={"resources": {"requests": {"cpu": "1900m"}}}))
    await cluster.run_for(20)
    assert "It gets no new Pods because it is cordoned; `kubectl uncordon node-1` makes it schedulable." in said(
        cluster, "node/node-1"
    )
    assert "It only accepts Pods that tolerate gpu=yes:NoSchedule." in said(cluster, "node/node-2")
    assert "Its Pods request 1900m of 2 allocatable cpu, so little is left for another Pod." in said(
        cluster, "node/node-3"
    )
    await cluster.kubectl.run("uncordon node-1")
    assert "`kubesim explain-schedule web -n default` shows its latest decision." in said(cluster, "node/node-1")


@pytest.mark.parametrize(
    ("manifest", "sentence"),
    [
        (job("sleep", "100000"), "It finishes when its Pods have terminated, and sums-"),
        (job("false"), "failed: its container main exited with code 1."),
        (job("false", backoffLimit=0), "It has failed (BackoffLimitExceeded)"),
        (job("true", suspend=True), "It creates no Pods while spec.suspend is true."),
    ],
)
async def test_a_job_does_not_end(cluster: SimCluster, manifest: Object, sentence: str) -> None:
    """Teaches: a Job waits for the exit codes of its Pods."""
    await cluster.apply(manifest)
    await cluster.run_for(60)
    assert sentence in said(cluster, "job/sums")


async def test_a_request_is_refused(cluster: SimCluster) -> None:
    """Teaches: RBAC only allows; what no rule gives is forbidden."""
    subject = {"kind": "User", "name": "ada", "apiGroup": "rbac.authorization.k8s.io"}
    role = {"kind": "ClusterRole", "name": "view", "apiGroup": "rbac.authorization.k8s.io"}
    binding = obj("RoleBinding", "ada", "rbac.authorization.k8s.io/v1", subjects=[subject], roleRef=role)
    await cluster.apply(binding)
    with pytest.raises(ForbiddenError):
        await cluster.client_for("kubectl", ClientCertificate("ada")).delete(PODS, "web", "default")
    assert said(cluster, "refusal") == (
        'User "ada" cannot delete resource "pods" in API group "" in the namespace "default".\n'
        'RoleBinding "ada/default" of ClusterRole "view" to User "ada" allows get, list, watch, not delete.\n'
        'This rule would allow it: apiGroups: [""], resources: [pods], verbs: [delete], '
        "resourceNames: [web] (or none, for all).\n"
        "ClusterRole edit includes this permission: `kubectl create rolebinding ada-edit --clusterrole=edit "
        "--user=ada -n default`."
    )
    await cluster.apply(binding | {"metadata": {"name": "ada-edit"}, "roleRef": role | {"name": "edit"}})
    assert "The request is allowed now (RBAC: allowed by RoleBinding" in said(cluster, "refusal/ada")


async def test_a_new_scheduler_waits_for_the_lease_of_the_old_one(cluster: SimCluster) -> None:
    """Teaches: only the holder of the Lease works, and a crashed one gives it back to nobody."""
    cluster.faults.crash("scheduler")
    await cluster.apply(pod())
    await cluster.run_for(2)
    assert "It is not scheduled because the scheduler crashed 2.0 s ago." in said(cluster, "pod/web")
    cluster.faults.restart("scheduler")
    await cluster.run_for(3)
    until = "waits up to 15 s for the previous leader's Lease to expire"
    assert f"It is not scheduled because the scheduler was started 3.0 s ago and {until}." in said(cluster, "pod/web")
    await cluster.run_for(30)
    assert "Lease" not in said(cluster, "pod/web")


async def test_what_a_stopped_controller_manager_leaves_undone(cluster: SimCluster) -> None:
    """Teaches: a Deployment is only a wish."""
    await cluster.faults.stop("controller-manager")
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(1)
    assert "It is not being reconciled because the controller-manager was stopped 1.0 s ago." in said(
        cluster, "deploy/web"
    )


async def test_a_node_whose_kubelet_was_stopped_still_looks_well(cluster: SimCluster) -> None:
    """Teaches: Ready is what was heard last."""
    await cluster.faults.stop("kubelet/node-2")
    await cluster.run_for(1)
    assert said(cluster, "node/node-2").startswith(
        "Node node-2 is Ready, with 0 Pods.\nThe kubelet of node-2 was stopped 1.0 s ago."
    )


async def test_a_container_that_a_probe_has_ended_did_not_exit_by_itself(cluster: SimCluster) -> None:
    """Teaches: exit code 137 is the consequence of the kill, and no sign of too little memory."""
    probe = {"exec": {"command": ["false"]}, "periodSeconds": 1, "failureThreshold": 1}
    await cluster.apply(pod(container={"livenessProbe": probe}, terminationGracePeriodSeconds=1))
    await cluster.run_for(60)
    ended = "its liveness probe failed, so the kubelet killed container main"
    assert ended in said(cluster, "pod/web")
    assert "137" not in said(cluster, "pod/web")
