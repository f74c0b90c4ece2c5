"""Controllers with stale caches reach the same final state as they do without the delay.

A cache may not yet show what its controller has just written. A controller that ignores this creates an extra Pod,
releases a volume that is in use, or counts too few objects, and only on a busy machine.
"""

import asyncio
import json
import re
from collections import Counter
from functools import cache
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kubesim.api.resources import (
    CRON_JOBS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    RESOURCE_QUOTAS,
    Resource,
)
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.sim import run
from kubesim.testing.clusters import checked_cluster
from kubesim.testing.workloads import made, selected, template

MANAGER = "controller-manager"
COUNTED = ("Pod", "ReplicaSet", "Job", "PersistentVolumeClaim", "EndpointSlice", "ControllerRevision")
PASSING = ("Event", "Lease", "Node")
SUFFIX = re.compile("-[bcdfghjklmnpqrstvwxz2456789]{5}$")
# What another run has otherwise: identities, addresses, places and times.
OTHERWISE = re.compile(
    "uid|.*-uid|resourceVersion|managedFields|(observedG|g)eneration|.*IPs?|ip|addresses|nodeName|zone|containerID"
    "|started?At|finishedAt|.*[tT]ime(stamp)?|.*-time"
)


def everything() -> list[Object]:
    """Something for most controllers to do."""
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": ""}
    claims = [{"metadata": {"name": "data"}, "spec": storage}]
    volume = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/tmp/data"}}
    pod = template("job")
    pod["metadata"]["annotations"] = {"kubesim.dev/behavior": '{"runSeconds": 5}'}
    pod["spec"]["restartPolicy"] = "Never"
    budget = {"selector": {"matchLabels": {"app": "web"}}, "maxUnavailable": 1}
    return [
        made("v1", "ResourceQuota", "quota", {"hard": {"pods": "40", "services": "2"}}),
        *(
            {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": volume}
            for name in ("volume-0", "volume-1")
        ),
        made("apps/v1", "Deployment", "web", selected("web", replicas=4)),
        made("v1", "Service", "web", {"selector": {"app": "web"}, "ports": [{"port": 80}]}),
        made("policy/v1", "PodDisruptionBudget", "web", budget),
        made("apps/v1", "StatefulSet", "db", selected("db", replicas=2, serviceName="db", volumeClaimTemplates=claims)),
        made("apps/v1", "DaemonSet", "agent", selected("agent")),
        made("batch/v1", "Job", "batch", {"completions": 4, "parallelism": 2, "template": pod}),
        made("batch/v1", "CronJob", "cron", {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": pod}}}),
    ]


async def change_everything(cluster: SimCluster) -> None:
    """Updates, other sizes, deletions."""
    for target in ("deployment/web", "statefulset/db", "daemonset/agent"):
        await cluster.kubectl.run(f"set image {target} c=nginx:2")
    await cluster.run_for(60)
    await cluster.kubectl.run("scale deployment/web --replicas=1")
    await cluster.kubectl.run("scale statefulset/db --replicas=1")
    await cluster.kubectl.run("delete job batch")
    await cluster.run_for(30)
    await cluster.kubectl.run("scale deployment/web --replicas=3")
    await cluster.kubectl.run("delete statefulset db")
    await cluster.client.merge_patch(CRON_JOBS, "cron", {"spec": {"suspend": True}}, "default")


def plain(value: Any) -> Any:
    """An object without what another run has otherwise."""
    if isinstance(value, dict):
        return {name: plain(each) for name, each in value.items() if each and not OTHERWISE.fullmatch(name)}
    if isinstance(value, list):
        return sorted(map(plain, value), key=str)
    return SUFFIX.sub("", value) if isinstance(value, str) else value


@cache
def played(lag: float, seed: int, *, crashes: bool) -> tuple[Counter[str], Counter[str]]:
    """What there is at the end, and how many objects were made of what, with caches up to `lag` seconds behind."""
    made_of: Counter[str] = Counter()

    def note(change: Change) -> None:
        if change.old is None and change.verb != "DELETED" and change.kind in COUNTED:
            made_of[f"{change.kind} {SUFFIX.sub('', change.new.name)}"] += 1

    async def main() -> Counter[str]:
        async with checked_cluster(nodes=2, seed=seed, behavior="hollow") as cluster:
            cluster.observer.listen(note)
            cluster.faults.late_events(MANAGER, lag)
            for manifest in everything():
                await cluster.apply(manifest)
            await cluster.run_for(2 if crashes else 30)
            if crashes:
                cluster.faults.crash(MANAGER)
                await cluster.run_for(28)
                cluster.faults.restart(MANAGER)
            await cluster.run_for(75)
            await change_everything(cluster)
            await cluster.run_for(60)
            cluster.faults.late_events(MANAGER, 0)
            await cluster.settle()
            latest = {kind: known for kind, known in cluster.observer.latest.items() if kind not in PASSING}
            found = [plain(stored.object) for known in latest.values() for stored in known.values()]
            return Counter(json.dumps(each, sort_keys=True) for each in found)

    return run(main), made_of


@pytest.mark.slow
@settings(max_examples=6, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.sampled_from([0.01, 0.5, 2.0]), st.integers(1, 50), st.booleans())
def test_late_events_change_neither_the_final_state_nor_the_number_of_creations(
    lag: float, seed: int, crashes: bool
) -> None:
    """A controller waits until its cache shows its own writes, or reads from the API server."""
    end, made_of = played(lag, seed, crashes=crashes)
    wanted_end, wanted_made_of = played(0.0, 0, crashes=crashes)
    assert made_of == wanted_made_of
    assert end == wanted_end


@pytest.mark.cluster(nodes=1, behavior="hollow")
async def test_a_quota_counts_pods_that_are_created_at_the_same_time(cluster: SimCluster) -> None:
    """Admission does not see the quota yet, so the controller has to count these Pods."""
    cluster.faults.late_events(MANAGER, 2)
    quota = made("v1", "ResourceQuota", "quota", {"hard": {"pods": "50"}})
    pods = [made("v1", "Pod", f"pod-{number}", template("app")["spec"]) for number in range(4)]

    async def create(resource: Resource, objects: list[Object]) -> None:
        for each in objects:
            await cluster.client.create(resource, each)

    await asyncio.gather(create(PODS, pods), create(RESOURCE_QUOTAS, [quota]))
    await cluster.run_for(5)
    stored = cluster.get(RESOURCE_QUOTAS, "default/quota")
    assert stored is not None
    assert stored.object["status"]["used"] == {"pods": "4"}
    cluster.faults.late_events(MANAGER, 0)


@pytest.mark.cluster(nodes=1, behavior="hollow")
async def test_a_pv_is_not_released_while_its_pvc_is_missing_from_the_cache(cluster: SimCluster) -> None:
    """The PV can reach the controller's cache before its PVC, so the controller has to ask the API server."""
    cluster.faults.late_events(MANAGER, 2)
    names = [f"data-{number}" for number in range(4)]
    for name in names:
        wanted = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "volumeName": name}
        claim = await cluster.client.create(PERSISTENT_VOLUME_CLAIMS, made("v1", "PersistentVolumeClaim", name, wanted))
        spec = {
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/tmp/data"},
            "persistentVolumeReclaimPolicy": "Delete",
            "claimRef": {"kind": "PersistentVolumeClaim", "namespace": "default", "name": name, "uid": claim.uid},
        }  # fmt: skip
        volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}
        await cluster.client.create(PERSISTENT_VOLUMES, volume)
        await cluster.run_for(5)  # Each pair arrives in an order of its own.
    volumes = (await cluster.client.list(PERSISTENT_VOLUMES)).items
    assert not any("deletionTimestamp" in volume.object["metadata"] for volume in volumes)
    assert {volume.name: volume.object["status"]["phase"] for volume in volumes} == dict.fromkeys(names, "Bound")
    cluster.faults.late_events(MANAGER, 0)
