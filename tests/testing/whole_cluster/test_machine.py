"""The simulation test finds bugs in components, and accepts what a subclass adds. The steps here are scripted."""

from contextlib import contextmanager
from typing import ClassVar

import pytest
from hypothesis import settings
from hypothesis.stateful import initialize

from kubesim.cluster import ADMIN
from kubesim.controllers.deployment.rollout import Rollout
from kubesim.controllers.node_lifecycle.writer import NodeWriter
from kubesim.controllers.replica_set import ReplicaSetController
from kubesim.controllers.taint_eviction import TaintEvictionController
from kubesim.kubectl import Kubectl
from kubesim.kubelet.eviction.eviction_manager import EvictionManager
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.plugins.taint_toleration import TaintToleration
from kubesim.testing import WholeClusterMachine
from kubesim.testing.checks.placement import REQUIRED
from kubesim.testing.whole_cluster import recovery
from kubesim.testing.whole_cluster.generators.commands import is_target, patch
from kubesim.testing.whole_cluster.generators.faults import Fault
from kubesim.testing.whole_cluster.generators.pods import GENERATED
from kubesim.testing.whole_cluster.generators.workloads import CLAIM, manifest

SERVER = {"name": "main", "image": "nginx"}


@pytest.fixture(autouse=True)
def short_recovery(monkeypatch):
    monkeypatch.setattr(recovery, "RECOVERY_SECONDS_MAX", 100)


@contextmanager
def started(**options):
    machine = WholeClusterMachine()
    try:
        machine.start(nodes=2, **options)
        yield machine
    finally:
        machine.teardown()


def workload(kind, name, pod=(), **spec):
    labels = {"app": name, GENERATED: "true"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [SERVER], **dict(pod)}}
    return manifest("apps/v1", kind, name, spec={"selector": {"matchLabels": labels}, "template": template, **spec})


def taint_and_roll_out():
    toleration = {"key": "brief", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 15}
    with started() as machine:
        assert machine.kubectl("taint node node-1 reserved:NoSchedule")
        assert machine.apply(workload("Deployment", "web", {"tolerations": [toleration]}, replicas=2))
        for command in ("taint node node-2 brief:NoExecute", "taint node node-2 brief-"):
            machine.wait(5)
            assert machine.kubectl(command)
        machine.wait(20)
        assert machine.kubectl(f"patch deployment web {patch(revisionHistoryLimit=0)}")
        assert machine.kubectl("rollout restart deployment/web")


async def do_nothing(*_):
    pass


def test_correct_components_break_no_property():
    taint_and_roll_out()


def test_a_node_that_fails_after_its_clock_was_set_back_breaks_no_property(monkeypatch):
    monkeypatch.setattr(recovery, "RECOVERY_SECONDS_MAX", 600)  # Longer than the eviction.
    with started() as machine:
        machine.wait(20)
        machine.fault("skew", "node-2", -90)
        machine.wait(20)
        machine._minority = [Fault("crash", ("node-2",))]


@pytest.mark.parametrize(
    ("component", "method", "bug", "broken"),
    [
        (TaintToleration, "filter", lambda *_: SUCCESS, "A binding satisfies"),
        (TaintEvictionController, "_cancel_eviction", lambda *_: None, "A Pod stays for as long as it tolerates"),
        (ReplicaSetController, "_desired_replicas", lambda *_: 3, "A ReplicaSet creates and deletes only"),
        (ReplicaSetController, "_manage_replicas", do_nothing, "A ReplicaSet has its replicas"),
        (Rollout, "cleanup_deployment", do_nothing, "A Deployment finishes its rollout"),
    ],
)
def test_a_bug_breaks_its_property(monkeypatch, component, method, bug, broken):
    monkeypatch.setattr(component, method, bug)
    with pytest.raises(AssertionError, match=broken):
        taint_and_roll_out()


def test_objects_that_no_generator_draws_break_no_property():
    task = {"restartPolicy": "Never", "containers": [{**SERVER, "command": ["true"]}]}
    job = {"completions": 3, "completionMode": "Indexed", "successPolicy": {"rules": [{"succeededCount": 1}]}}
    slow = {**SERVER, "readinessProbe": {"httpGet": {"port": 80}, "initialDelaySeconds": 5}}
    headless = {"selector": {"app": "db"}, "clusterIP": "None", "publishNotReadyAddresses": True}
    with started() as machine:
        assert machine.apply(
            manifest("batch/v1", "Job", "early", spec={**job, "template": {"spec": task}}),
            manifest("v1", "Service", "db", spec=headless),
            workload("StatefulSet", "db", {"containers": [slow]}),
            workload("DaemonSet", "agent", {"hostNetwork": True}, updateStrategy={"type": "OnDelete"}),
        )
        assert machine.kubectl("create job endless --image=nginx")
        assert machine.kubectl("create service externalname cache --external-name=cache.example")
        assert machine.kubectl("set env daemonset/agent VERSION=2")


def pod(name, **spec):
    return manifest("v1", "Pod", name, spec={"containers": [SERVER], **spec})


def add_unusual_pods(machine):
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {}}
    near = {**term, "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}}
    spread = {**term, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    disk = {
        "containers": [{**SERVER, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}],
        "volumes": [{"name": "data", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM["spec"]}}}],
    }
    job = {"managedBy": "example.com/queue", "template": {"spec": {"restartPolicy": "Never", "containers": [SERVER]}}}
    assert machine.apply(
        pod("near", affinity={"podAffinity": {REQUIRED: [near]}}, topologySpreadConstraints=[spread]),
        pod("rejected", os={"name": "windows"}),
        pod("disk", **disk),
        pod("disk", **disk) | {"metadata": {"name": "disk", "namespace": "kube-public"}},
        workload("DaemonSet", "pinned", {"nodeName": "node-1"}),
        manifest("batch/v1", "Job", "queued", spec=job),
    )


def add_unusual_services(machine):
    spec = {"selector": {"app": "db"}, "ports": [{"port": 80}]}
    custom = manifest("discovery.k8s.io/v1", "EndpointSlice", "custom", addressType="IPv4")
    custom["metadata"]["labels"] = {"kubernetes.io/service-name": "mixed"}
    assert machine.apply(
        manifest("v1", "Service", "alias", spec={**spec, "type": "ExternalName", "externalName": "db.example"}),
        manifest("v1", "Service", "mixed", spec=spec),
        custom | {"endpoints": [{"addresses": ["192.0.2.1"]}]},
    )


def add_custom_owner(machine):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Store", "plural": "stores"}}
    spec["versions"] = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    assert machine.apply(
        manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", "stores.example.com", spec=spec)
    )
    machine.wait(6)
    for status in ("new", {"size": 1}):
        assert machine.apply(manifest("example.com/v1", "Store", "a", spec={"replicas": 6}, status=status))
    uid = machine.cluster.observer.latest["Store"]["default/a"].uid
    return {"apiVersion": "example.com/v1", "kind": "Store", "name": "a", "uid": uid, "controller": True}


def test_the_objects_and_commands_of_a_subclass_break_no_property(monkeypatch):
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda self: recovery.Recovery(self, self._history).converge())
    with started(addons=["network-disk"]) as machine:
        cluster = machine.cluster
        database = workload("StatefulSet", "db", {"nodeName": "node-1"}, replicas=2)
        database["metadata"]["ownerReferences"] = [add_custom_owner(machine)]
        assert machine.apply(database)
        assert machine.kubectl("create pdb db --selector=app=db --max-unavailable=1")
        assert machine.kubectl("create quota scoped --hard=pods=1 --scopes=Terminating")
        assert machine.kubectl("create quota large --hard=pods=1000")
        machine.wait(10)
        add_unusual_pods(machine)
        add_unusual_services(machine)
        assert machine.kubectl("debug db-0 --image=nginx -- sleep infinity")
        assert machine.kubectl("drain node-1 --pod-selector=apps.kubernetes.io/pod-index=1")
        machine.wait(10)
        cluster.run(Kubectl(cluster.client_for("operator", ADMIN)).run("delete pod near --grace-period=1"))


def test_the_application_of_a_subclass_recovers_from_the_generated_commands(monkeypatch):
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda self: recovery.Recovery(self, self._history).converge())
    disk = {
        "containers": [{**SERVER, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
    }
    task = {"restartPolicy": "Never", "containers": [{**SERVER, "command": ["true"]}]}
    with started(addons=["network-disk"]) as machine:
        assert machine.apply(
            manifest("v1", "ServiceAccount", "queue"),
            workload("StatefulSet", "queue"),
            *(manifest("v1", "PersistentVolumeClaim", name, spec=CLAIM["spec"]) for name in ("data", "backup")),
            *(pod(node, nodeName=node, **disk) for node in ("node-1", "node-2")),
            manifest("batch/v1", "Job", "paused", spec={"parallelism": 0, "template": {"spec": task}}),
            manifest("batch/v1", "Job", "kept", spec={"ttlSecondsAfterFinished": 3600, "template": {"spec": task}}),
        )
        assert machine.kubectl("run single --image=nginx --labels=app=single")
        assert machine.kubectl("create pdb single-pdb --selector=app=single --min-available=1")
        assert machine.kubectl("run other --image=nginx --labels=app=other")
        assert machine.kubectl("create pdb other --selector='app in (other)' --min-available=1")
        machine.wait(10)
        assert machine.kubectl("label pod queue-0 single other app-")
        volume = machine._history.state.get("PersistentVolumeClaim", "backup").spec["volumeName"]
        assert machine.kubectl(f"patch pv {volume} {patch(persistentVolumeReclaimPolicy='Retain')}")
        assert machine.kubectl("delete pvc backup")
        assert [each.name for each in machine._history.state.all("ServiceAccount") if is_target(each)] == ["default"]


def test_the_pods_of_a_node_that_is_out_of_service_are_garbage():
    with started() as machine:
        assert machine.apply(workload("Deployment", "web", replicas=2))
        machine.fault("crash", "node-1")
        assert machine.kubectl("taint node node-1 node.kubernetes.io/out-of-service:NoExecute")
        machine.wait(90)


def test_a_subclass_initializes_a_started_cluster_with_its_options():
    addons = []

    @settings(stateful_step_count=2)
    class Custom(WholeClusterMachine):
        options: ClassVar = {"nodes": 1, "etcd_members": 1, "apiservers": 1, "addons": []}

        @initialize()
        def inspect(self):
            addons.append(self.cluster.addons)
            assert "volumes" not in self._features

        def finish(self):
            pass

    Custom.run_seeds(range(6), shrink=False)
    assert addons == [[]] * 6


def test_a_stateful_set_that_waited_for_a_stale_pvc_converges_after_the_remedy():
    spec = {"volumeClaimTemplates": [CLAIM], "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}
    container = {**SERVER, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    with started(addons=["network-disk"]) as machine:
        assert machine.apply(workload("StatefulSet", "queue", {"containers": [container]}, **spec))
        machine.wait(4)
        assert machine.kubectl("scale statefulset queue --replicas=0")
        assert machine.kubectl("scale statefulset queue --replicas=1")
        machine.wait(60)
        assert not machine.kubectl("get pod queue-0")


def test_a_deployment_that_switches_to_recreate_while_it_is_scaled_converges_after_the_remedy():
    with started() as machine:
        assert machine.apply(workload("Deployment", "shop", replicas=4, minReadySeconds=10))
        machine.wait(20)
        assert machine.kubectl("rollout restart deployment/shop")
        machine.wait(1)
        strategy = {"type": "Recreate", "rollingUpdate": None}
        assert machine.kubectl(f"patch deployment shop {patch(replicas=1, strategy=strategy)}")
        machine.wait(60)
        assert len(machine.cluster.pods()) == 5


def test_pods_converge_after_the_remedies_if_their_nodes_register_again_with_other_pod_cidrs():
    service = manifest("v1", "Service", "agent", spec={"selector": {"app": "agent"}, "ports": [{"port": 80}]})
    service["metadata"]["labels"] = {GENERATED: "true"}
    with started() as machine:
        assert machine.apply(workload("DaemonSet", "agent"), service)
        machine.wait(10)
        assert machine.kubectl("delete node node-1 node-2")
        machine.fault("crash", "controller-manager")
        recovery.restart(machine, "kubelet/node-2")
        machine.fault("restart", "controller-manager")
        machine.wait(20)
        assert machine._history.state.get("Node", "node-2").spec["podCIDR"] != "10.244.2.0/24"


def test_a_daemon_set_counts_a_node_that_has_registered_again_after_the_remedy(monkeypatch):
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda self: recovery.Recovery(self, self._history).converge())
    with started() as machine:
        assert machine.apply(workload("DaemonSet", "agent", {"hostNetwork": True}))
        machine.wait(10)
        assert machine.kubectl("delete node node-2")
        assert machine.kubectl("annotate daemonset agent sync=first")
        recovery.restart(machine, "kubelet/node-2")
        machine.wait(20)
        assert machine._history.state.get("DaemonSet", "agent").status["desiredNumberScheduled"] == 1


def run_daemon_set():
    with started() as machine:
        assert machine.apply(workload("DaemonSet", "agent"))
        machine.wait(10)


def test_a_pod_may_stay_ready_on_a_lost_node_that_had_reported_not_ready(monkeypatch):
    def finish(self):
        self.fault("partition", "node-2", "apiserver")
        recovery.Recovery(self, self._history).converge()
        assert all(each.is_ready for each in self._history.state.all("Pod"))

    monkeypatch.setattr(WholeClusterMachine, "finish", finish)
    with started() as machine:
        assert machine.apply(workload("DaemonSet", "agent"))
        machine.wait(10)
        machine.fault("crash", "runtime/node-2")
        machine.wait(60)


def test_a_pod_may_not_stay_ready_on_a_node_that_was_lost_while_it_was_ready(monkeypatch):
    async def skip(*_):
        return True

    def finish(self):
        self.fault("partition", "node-2", "apiserver")
        recovery.Recovery(self, self._history).converge()

    monkeypatch.setattr(NodeWriter, "mark_pods_not_ready", skip)
    monkeypatch.setattr(WholeClusterMachine, "finish", finish)
    with pytest.raises(AssertionError, match="is Ready on the lost node"):
        run_daemon_set()


def test_a_rejection_for_pressure_breaks_a_property_in_a_run_without_a_tenant(monkeypatch):
    monkeypatch.setattr(EvictionManager, "conditions", ("DiskPressure",))
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda _: None)
    with pytest.raises(AssertionError, match="The node had condition"):
        run_daemon_set()


def test_a_daemon_set_that_misses_the_availability_of_a_surge_pod_converges_after_the_remedy():
    strategy = {"rollingUpdate": {"maxSurge": 2, "maxUnavailable": 0}}
    with started() as machine:
        assert machine.apply(workload("DaemonSet", "agent", minReadySeconds=10, updateStrategy=strategy))
        machine.wait(30)
        machine.fault("crash", "kubelet/node-2")
        assert machine.kubectl("rollout restart daemonset/agent")
        machine.wait(6)
        machine.fault("restart", "kubelet/node-2")
        machine.wait(60)
        assert len(machine.cluster.pods()) == 3


def test_a_job_whose_pod_loses_its_sandbox_before_it_has_started_completes_after_the_remedy():
    setup = {"name": "setup", "image": "busybox:1.36", "command": ["true"]}
    main = {"name": "main", "image": "alpine:3.20", "command": ["true"]}
    spec = {"initContainers": [setup], "containers": [main], "restartPolicy": "Never", "nodeName": "node-2"}
    template = {"metadata": {"labels": {GENERATED: "true"}}, "spec": spec}
    with started() as machine:
        assert machine.apply(manifest("batch/v1", "Job", "work", spec={"template": template}))
        while not machine._history.state.all("Pod") or not machine._history.state.all("Pod")[0].has("Initialized"):
            machine.wait(0.1)
        recovery.restart(machine, "node-2")
        machine.wait(600)
        assert machine.cluster.count("pods", phase="Pending") == 1


def test_a_retried_status_may_reach_a_replica_set_that_has_replaced_another(monkeypatch):
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda _: None)
    with started() as machine:
        assert machine.apply(workload("ReplicaSet", "web", minReadySeconds=10))
        machine.wait(10)
        machine.fault("hold", "controller-manager", "apiserver", one_way=True)
        machine.wait(7)
        assert machine.kubectl("delete replicaset web")
        assert machine.apply(workload("ReplicaSet", "web", minReadySeconds=10))
        machine.fault("repair", "controller-manager", "apiserver")
        machine.wait(1)
        successor = machine._history.state.get("ReplicaSet", "web")
        versions = filter(None, (each.version_of(successor) for each in machine._history.since(0)))
        assert any(each.get("status.availableReplicas") for each in versions)
