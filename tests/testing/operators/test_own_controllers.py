"""kubesim's own controllers and its scheduler, explored like any operator."""

from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.testing import simulate
from kubesim.testing.workloads import made, selected, template
from tests.seeding import SEED, scaled

pytestmark = pytest.mark.full("searches")

Life = Callable[[SimCluster], Awaitable[None]]


def brief(name: str) -> Object:
    """The template of a Pod that ends after five seconds."""
    pod = template(name)
    pod["metadata"]["annotations"] = {"kubesim.dev/behavior": '{"runSeconds": 5}'}
    pod["spec"]["restartPolicy"] = "Never"
    return pod


async def workloads(cluster: SimCluster) -> None:
    """One of each workload, a new image, and other sizes."""
    await cluster.apply(
        made("apps/v1", "Deployment", "web", selected("web", replicas=3)),
        made("v1", "Service", "web", {"selector": {"app": "web"}, "ports": [{"port": 80}]}),
        made("apps/v1", "StatefulSet", "db", selected("db", replicas=2, serviceName="db")),
        made("apps/v1", "DaemonSet", "agent", selected("agent")),
        made("batch/v1", "Job", "batch", {"completions": 3, "parallelism": 2, "template": brief("batch")}),
    )
    await cluster.run_for(60)
    await cluster.kubectl.run("set image deployment/web c=nginx:2")
    await cluster.kubectl.run("scale statefulset/db --replicas=3")
    await cluster.run_for(60)
    await cluster.kubectl.run("scale deployment/web --replicas=1")


def volume(name: str) -> Object:
    """A volume of one GiB."""
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": f"/{name}"}}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}


async def what_ends(cluster: SimCluster) -> None:
    """Claims of a StatefulSet that shrinks, Jobs that are cleaned up, and a namespace with a ReplicaSet."""
    resources = {"requests": {"storage": "1Gi"}}
    data = {"accessModes": ["ReadWriteOnce"], "storageClassName": "", "resources": resources}
    claims = {
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": data}],
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Delete"},
    }
    once = {"completions": 2, "completionMode": "Indexed", "ttlSecondsAfterFinished": 30, "template": brief("once")}
    tick = {"schedule": "* * * * *", "successfulJobsHistoryLimit": 1}
    bare = made("apps/v1", "ReplicaSet", "bare", selected("bare", replicas=2))
    await cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}})
    await cluster.apply(volume("one"), volume("two"), made("v1", "ResourceQuota", "few", {"hard": {"pods": "4"}}))
    await cluster.run_for(20)
    await cluster.apply(
        {**bare, "metadata": {"name": "bare", "namespace": "team"}},
        made("policy/v1", "PodDisruptionBudget", "db", {"minAvailable": 1, "selector": {"matchLabels": {"app": "db"}}}),
        made("apps/v1", "StatefulSet", "db", selected("db", replicas=2, serviceName="db", **claims)),
        made("batch/v1", "Job", "once", once),
        made("batch/v1", "CronJob", "tick", {**tick, "jobTemplate": {"spec": {"template": brief("tick")}}}),
    )
    await cluster.run_for(130)
    await cluster.kubectl.run("""patch cronjob tick -p '{"spec": {"suspend": true}}'""")
    await cluster.run_for(60)
    await cluster.kubectl.run("scale statefulset/db --replicas=1")
    await cluster.run_for(60)
    await cluster.kubectl.run("delete namespace team")
    await cluster.run_for(30)


@pytest.mark.property
@pytest.mark.timeout(600)
@pytest.mark.parametrize("life", [workloads, what_ends], ids=lambda life: life.__name__)
@pytest.mark.parametrize("operator", ["controller-manager", "scheduler"])
def test_built_in_controllers_reach_the_same_final_state_under_faults(
    operator: str, life: Life, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    simulate(operator=operator, explore="all", runs=scaled(20), seed=7 + SEED)(life)()
