"""The simulation test accepts what Kubernetes does to workloads on a node under pressure. The steps are scripted."""

import pytest

from kubesim.testing import WholeClusterMachine
from kubesim.testing.whole_cluster.generators.pods import GENERATED
from kubesim.testing.whole_cluster.generators.workloads import manifest
from kubesim.testing.whole_cluster.machine import with_nodes
from kubesim.testing.whole_cluster.recovery import Recovery
from kubesim.testing.whole_cluster.tenant import pressure
from kubesim.testing.whole_cluster.tenant.objects import tenant_pod

CONSUMER = tenant_pod(
    "consumer", {}, {"memory": "3300Mi"}, nodeName="node-1", restartPolicy="Never", priorityClassName="batch"
)
LABELS = {"app": "agent", GENERATED: "true"}
IGNORES_SIGTERM = {"name": "main", "image": "busybox:1.36", "command": ["sleep", "3600"]}


@pytest.fixture
def machine(monkeypatch):
    monkeypatch.setattr(WholeClusterMachine, "finish", lambda _: None)
    machine = WholeClusterMachine()
    try:
        machine.start(**with_nodes({"nodes": 1}, pressure.HARD))
        yield machine
    finally:
        machine.teardown()


def running_namespaces(machine):
    return [pod.namespace for pod in machine.cluster.pods() if pod.object["status"]["phase"] == "Running"]


def test_an_eviction_may_shorten_the_grace_period_of_a_terminating_pod(machine):
    pod = manifest("v1", "Pod", "agent", spec={"containers": [IGNORES_SIGTERM], "terminationGracePeriodSeconds": 60})
    pod["metadata"]["labels"] = LABELS
    assert machine.apply(pod)
    machine.wait(10)
    assert machine.kubectl("delete pod agent")
    machine._start_tenant_activity(["pressure"]).run([CONSUMER, 30.0])
    assert not machine._history.state.get("Pod", "agent")


def test_a_daemon_set_with_max_surge_prolongs_the_pressure_until_the_remedy(machine):
    pod = {"containers": [{"name": "main", "image": "nginx:1.27"}]}
    spec = {
        "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS}, "spec": pod},
        "updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}},
    }
    assert machine.apply(manifest("apps/v1", "DaemonSet", "agent", spec=spec))
    machine._start_tenant_activity(["pressure"]).run([10.0, CONSUMER, 60.0])
    assert "tenant" in running_namespaces(machine)
    Recovery(machine, machine._history, has_tenant=True).converge()
    assert running_namespaces(machine) == ["default"]
