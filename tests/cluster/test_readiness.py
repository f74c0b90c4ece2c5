"""A workload is ready when its rollout has finished."""

import pytest

from kubesim.kubectl import KubectlError

pytestmark = pytest.mark.cluster(without=["leader-election"])


def workload(kind, **spec):
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "nginx:1.27"}]}}
    replicas = {} if kind == "DaemonSet" else {"replicas": 3}
    spec = {**replicas, "selector": {"matchLabels": labels}, "template": template, **spec}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec}


async def update(cluster, manifest, image="nginx:1.28"):
    await cluster.apply(manifest)
    await cluster.run_until(lambda: cluster.all_ready(manifest["kind"]))
    await cluster.kubectl(f"set image {manifest['kind']}/web main={image}")


def images(cluster):
    return [pod.object["spec"]["containers"][0]["image"] for pod in cluster.pods()]


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
async def test_a_workload_is_ready_when_rollout_status_succeeds(cluster, kind):
    await update(cluster, workload(kind))
    await cluster.run_until(lambda: cluster.all_ready(kind))
    assert images(cluster) == ["nginx:1.28"] * 3
    assert "waiting" not in (await cluster.kubectl(f"rollout status {kind}/web --watch=false")).lower()


async def test_a_deployment_with_a_stuck_rollout_is_available_but_not_ready(cluster):
    await update(cluster, workload("Deployment"), "nginx:no-such-tag")
    for seconds in (60, 600):  # Before and after the progress deadline.
        await cluster.run_for(seconds)
        assert cluster.count("deployments", availableReplicas=3) == 1
        assert not cluster.all_ready("deployments")
        assert (cluster.count("deployments", ready=True), cluster.count("deployments", ready=False)) == (0, 1)


async def test_a_paused_deployment_is_ready_until_its_template_changes(cluster):
    await cluster.apply(workload("Deployment"))
    await cluster.kubectl("rollout status deployment/web")
    await cluster.kubectl("rollout pause deployment/web")
    await cluster.run_for(1)
    assert cluster.all_ready("deployments")
    await cluster.kubectl("set image deployment/web main=nginx:1.28")
    with pytest.raises(KubectlError, match="timed out"):
        await cluster.kubectl("rollout status deployment/web --timeout=60s")
    assert not cluster.all_ready("deployments")


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
async def test_ready_pods_are_enough_with_on_delete(cluster, kind):
    await update(cluster, workload(kind, updateStrategy={"type": "OnDelete"}))
    await cluster.run_until(lambda: cluster.all_ready(kind), timeout_seconds=1)
    assert images(cluster) == ["nginx:1.27"] * 3


async def test_a_partition_limits_the_pods_that_must_be_updated(cluster):
    await update(cluster, workload("StatefulSet", updateStrategy={"rollingUpdate": {"partition": 2}}))
    await cluster.run_until(lambda: cluster.all_ready("statefulsets"))
    assert images(cluster) == ["nginx:1.27", "nginx:1.27", "nginx:1.28"]


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
async def test_a_workload_with_zero_replicas_is_ready_when_no_pod_is(cluster, kind):
    await update(cluster, workload(kind), "nginx:1.27")
    await cluster.kubectl(f"scale {kind}/web --replicas=0")
    assert not cluster.all_ready(kind)
    await cluster.run_until(lambda: cluster.all_ready(kind), timeout_seconds=60)
    assert cluster.count("pods", ready=True) == 0
