"""Questions about something that does not happen. Each test builds a situation and checks the rule or the fact."""

from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.api.wire import ClientCertificate
from kubesim.cluster import SimCluster
from tests.explained import ask, rules_of, said, stated
from tests.why.test_references import answer_after

NO_IMAGE = "example.com/shop:nosuch"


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
    ("manifest", "rule"),
    [
        (pod(container={"resources": {"requests": {"cpu": "100"}}}), "scheduler.exceeds-allocatable"),
        (pod(schedulerName="mine"), "scheduler.other-scheduler"),
        (pod(schedulingGates=[{"name": "example.com/wait"}]), "scheduler.gated"),
        (pod(volumes=[CLAIM]), "scheduler.pvc-missing"),
        (pod(container={"image": NO_IMAGE}), "kubelet.container.image-pull-back-off"),
        (pod(container=PROBED), "kubelet.container.not-ready"),
        (pod(container={"envFrom": [{"configMapRef": {"name": "colours"}}]}), "kubelet.container.missing-config"),
    ],
)
async def test_the_rule_that_blocks_a_pod_comes_first_in_the_answer(
    cluster: SimCluster, manifest: Object, rule: str
) -> None:
    cluster.registries.delete(NO_IMAGE)
    await cluster.apply(manifest)
    await cluster.run_for(40)
    answer = ask(cluster, "pod/web")
    assert answer["decisions"][0]["rule"] == rule
    place = 1 if "missing" in rule else 0  # What exists instead precedes the rule.
    place = 2 if rule.endswith("not-ready") else place  # So does the result of a probe.
    assert answer["decisions"][0]["text"] == answer["reasons"][place] == answer["said"][place]
    assert answer["remedies"]


async def test_a_pod_that_tolerates_the_taint_is_not_evicted(cluster: SimCluster) -> None:
    template = {"metadata": {"labels": {"app": "agent"}}, "spec": pod()["spec"]}
    spec = {"selector": {"matchLabels": {"app": "agent"}}, "template": template}
    await cluster.apply(obj("DaemonSet", "agent", "apps/v1", spec=spec))
    await cluster.run_for(20)
    await cluster.faults.stop("node-2")
    await cluster.run_for(500)
    (lost,) = [each.name for each in cluster.all(PODS) if each.object["spec"]["nodeName"] == "node-2"]
    assert rules_of(ask(cluster, f"pod/{lost}"))[0] == "taint-eviction.tolerates-node-failure"


async def test_no_pod_is_evicted_when_all_nodes_stop_sending_heartbeats(cluster: SimCluster) -> None:
    """If all nodes are unreachable, the node controller assumes a control plane problem."""
    await cluster.apply(pod())
    await cluster.run_for(20)
    for node in cluster.nodes:
        await cluster.faults.stop(node.name)
    await cluster.run_for(500)
    assert "node.no-execute.full-disruption" in rules_of(ask(cluster, "pod/web"))


async def test_a_pdb_rejects_an_eviction(cluster: SimCluster) -> None:
    await cluster.apply(pod())
    spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    await cluster.apply(obj("PodDisruptionBudget", "web", "policy/v1", spec=spec))
    await cluster.run_for(20)
    refused = "PodDisruptionBudget web allows no disruptions (healthy Pods: 1, required: 1)."
    stated(ask(cluster, "pod/web"), "eviction.check.blocked", budget="web", healthy=1, desired=1)
    node = cluster.all(PODS)[0].object["spec"]["nodeName"]
    await cluster.kubectl.run(f"cordon {node}")
    assert stated(ask(cluster, f"node/{node}"), "eviction.check.blocked")["object"] == "Pod default/web"
    assert refused in said(cluster, "pdb/web")
    assert ask(cluster, "pdb/web")["summary"]["headline"].count("allows no disruptions") == 1
    await cluster.apply(pod("pending", {"resources": {"requests": {"cpu": "100"}}}))
    await cluster.kubectl.run("label pod pending app=web --overwrite")
    await cluster.run_for(20)
    assert ask(cluster, "pdb/web")["summary"]["headline"].startswith(refused)


async def test_a_workload_is_not_scaled(cluster: SimCluster) -> None:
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
    assert {"workqueue.back-off", "hpa.no-metrics-api"} <= set(rules_of(ask(cluster, "deploy/web")))


async def test_a_rollout_is_stuck(cluster: SimCluster) -> None:
    cluster.registries.delete(NO_IMAGE)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(20)
    await cluster.kubectl.run(f"set image deployment/web nginx={NO_IMAGE}")
    await cluster.run_for(700)
    told = said(cluster, "deploy/web")
    assert "Deployment web has 3 of 3 Pods ready; 1 of 3 is up to date (plus 1 ImagePullBackOff)." in told
    assert rules_of(ask(cluster, "deploy/web"))[:3] == [
        "deployment.rolling-update-waits",
        "kubelet.container.image-pull-back-off",
        "deployment.progress.deadline-exceeded",
    ]
    await cluster.kubectl.run("rollout pause deployment/web")
    await cluster.run_for(1)
    assert rules_of(ask(cluster, "deploy/web"))[0] == "deployment.paused"


async def test_a_service_has_no_endpoints(cluster: SimCluster) -> None:
    for name, app in (("typo", "wbe"), ("unready", "web")):
        await cluster.apply(obj("Service", name, spec={"selector": {"app": app}, "ports": [{"port": 80}]}))
    await cluster.apply(pod(container=PROBED))
    await cluster.run_for(30)
    assert rules_of(ask(cluster, "svc/typo")) == ["endpoints.similar-labels"]
    assert rules_of(ask(cluster, "svc/unready")) == ["endpoints.none-ready", "kubelet.container.not-ready"]


async def test_a_node_gets_no_pods(cluster: SimCluster) -> None:
    await cluster.kubectl.run("cordon node-1")
    await cluster.kubectl.run("taint nodes node-2 gpu=yes:NoSchedule")
    await cluster.apply(pod(container={"resources": {"requests": {"cpu": "1900m"}}}))
    await cluster.run_for(20)
    assert rules_of(ask(cluster, "node/node-1"))[0] == "node.no-schedule.cordoned"
    assert "Node node-2 only accepts Pods that tolerate gpu=yes:NoSchedule." in said(cluster, "node/node-2")
    assert "The Pods on node-3 request 1900m of 2 allocatable cpu." in said(cluster, "node/node-3")


@pytest.mark.parametrize(
    ("manifest", "rule"),
    [
        (job("sleep", "100000"), "job.running"),
        (job("false"), "job.back-off"),
        (job("false", backoffLimit=0), "job.outcome.backoff-limit"),
        (job("true", suspend=True), "job.suspended"),
    ],
)
async def test_a_job_does_not_complete(cluster: SimCluster, manifest: Object, rule: str) -> None:
    await cluster.apply(manifest)
    await cluster.run_for(60)
    assert rules_of(ask(cluster, "job/sums"))[0] == rule


async def test_a_request_is_forbidden_by_rbac(cluster: SimCluster) -> None:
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
        "resourceNames: [web] (or none, for all)."
    )
    await cluster.apply(binding | {"metadata": {"name": "ada-edit"}, "roleRef": role | {"name": "edit"}})
    assert "The request is allowed now (RBAC: allowed by RoleBinding" in said(cluster, "refusal/ada")


async def test_a_new_scheduler_waits_for_the_lease_of_the_old_one(cluster: SimCluster) -> None:
    cluster.faults.crash("scheduler")
    await cluster.apply(pod())
    await cluster.run_for(2)
    assert "Pod web is not being scheduled. The scheduler crashed 2 s ago." in said(cluster, "pod/web")
    cluster.faults.restart("scheduler")
    await cluster.run_for(3)
    until = "waits up to 15 s for the previous leader's Lease to expire"
    assert f"The scheduler was started 3 s ago and {until}." in said(cluster, "pod/web")
    await cluster.run_for(30)
    assert "Lease" not in said(cluster, "pod/web")


async def test_a_stopped_controller_manager_explains_an_unreconciled_deployment(cluster: SimCluster) -> None:
    await cluster.faults.stop("controller-manager")
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(1)
    answer = ask(cluster, "deploy/web")
    assert answer["reasons"][0].startswith("The controller-manager was stopped 1 s ago.")
    assert answer["reasons"][0].endswith("so the status can be out of date.")
    assert "kubesim component start controller-manager" in answer["remedies"][0]


async def test_a_node_whose_kubelet_was_stopped_still_shows_as_ready(cluster: SimCluster) -> None:
    await cluster.faults.stop("kubelet/node-2")
    await cluster.run_for(1)
    assert said(cluster, "node/node-2").startswith(
        "Node node-2 still shows as Ready, with 0 Pods.\nThe kubelet of node-2 was stopped 1 s ago."
    )


async def test_a_pod_on_a_node_that_was_just_powered_off_only_shows_as_running(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(10)
    node = ask(cluster, "pod/web")["now"].removeprefix("Pod web is Running and ready on ").removesuffix(".")
    await cluster.faults.stop(node)
    await cluster.run_for(1)
    assert ask(cluster, "pod/web")["now"] == f"Pod web still shows as Running and ready on {node}."


async def test_a_container_killed_by_a_probe_did_not_exit_by_itself(cluster: SimCluster) -> None:
    """Exit code 137 comes from the kill here, and does not mean that memory ran out."""
    probe = {"exec": {"command": ["false"]}, "periodSeconds": 1, "failureThreshold": 1}
    await cluster.apply(pod(container={"livenessProbe": probe}, terminationGracePeriodSeconds=1))
    await cluster.run_for(60)
    assert rules_of(ask(cluster, "pod/web"))[0] == "kubelet.container.crash-loop-killed"
    assert "137" not in said(cluster, "pod/web")


SIDECAR = {"name": "side", "image": "redis", "restartPolicy": "Always"}


@pytest.mark.cluster(nodes=1)
async def test_a_sidecar_and_a_projected_volume_do_not_restart_for_a_config_map(cluster: SimCluster) -> None:
    source = {"name": "late", "optional": True}
    sidecar = SIDECAR | {"envFrom": [{"configMapRef": source}]}
    volume = {"name": "all", "projected": {"sources": [{"configMap": source}]}}
    mounts = {"volumeMounts": [{"name": "all", "mountPath": "/all"}]}
    await cluster.apply(pod("web", mounts, initContainers=[sidecar], volumes=[volume]))
    answer = str(await answer_after(cluster, [20, "create configmap late --from-literal=a=1"], "pod/web"))
    assert "has changed since container side" in answer
    assert "mounts at /all, has changed" in answer


@pytest.mark.cluster(nodes=2)
async def test_pinned_replicas_get_no_advice_to_rebalance(cluster: SimCluster) -> None:
    pins = {"nodeName": "node-1", "nodeSelector": {"kubernetes.io/hostname": "node-1"}}
    for key, value in pins.items():
        name = f"Deployment/{key.lower()}"
        answer = await answer_after(cluster, [{name: {"replicas": 2, "pod": {key: value}}}], name)
        assert key in answer["reasons"][0]
        assert answer["remedies"] == []


@pytest.mark.cluster(nodes=1)
async def test_a_daemon_set_fills_a_node_with_its_sidecar_but_does_not_block_a_drain(cluster: SimCluster) -> None:
    agent = {"DaemonSet/agent": {"pod": {"initContainers": [SIDECAR | {"resources": {"requests": {"cpu": "2"}}}]}}}
    steps = [agent, "create pdb agent --selector=app=agent --min-available=1", "cordon node-1"]
    answer = str(await answer_after(cluster, steps, "node/node-1"))
    assert "request 2 of 2 allocatable cpu" in answer
    assert "cannot be evicted" not in answer
    await cluster.apply(obj("Node", "large", status={"allocatable": {"pods": "1k"}}))
    assert "limit" not in said(cluster, "node/large")


@pytest.mark.cluster(nodes=1)
async def test_an_hpa_explains_a_target_whose_kind_it_has_in_lower_case(cluster: SimCluster) -> None:
    target = {"apiVersion": "apps/v1", "kind": "deployment", "name": "web"}
    steps = [{"Deployment/web": {}}, {"HorizontalPodAutoscaler/web": {"maxReplicas": 2, "scaleTargetRef": target}}]
    assert any(each.startswith("hpa.") for each in rules_of(await answer_after(cluster, steps, "deploy/web")))


@pytest.mark.cluster(nodes=1)
async def test_apply_keeps_a_changed_default_but_not_an_item_of_a_list_that_it_replaces(cluster: SimCluster) -> None:
    await cluster.apply(obj("Service", "web", spec={"ports": [{"port": 80}]}))
    await cluster.kubectl("""patch service web -p '{"spec": {"type": "NodePort"}}'""")
    assert "`spec.type`" in said(cluster, "service/web")
    await cluster.apply(obj("Node", "extra", spec={"taints": [{"key": "gpu", "effect": "NoSchedule"}]}))
    await cluster.kubectl("taint node extra disk:NoSchedule")
    assert "last-applied-configuration" not in said(cluster, "node/extra")


@pytest.mark.cluster(nodes=1)
async def test_only_a_pod_that_was_created_after_a_cordon_has_bypassed_it(cluster: SimCluster) -> None:
    await cluster.apply(pod("early", nodeName="node-1"))
    await cluster.kubectl("cordon node-1")
    await cluster.apply(pod("late", nodeName="node-1"))
    await cluster.run_for(5)
    assert [name for name in ("early", "late") if "node is cordoned" in said(cluster, f"pod/{name}")] == ["late"]
