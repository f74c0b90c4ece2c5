"""Measures remaining capacity like cluster-capacity: creates instances of a Pod until one is unschedulable.

The scheduler of the simulated copy decides, and quotas and limits apply. The new Pods never preempt others, whatever
their priority.

Upstream: sigs.k8s.io/cluster-capacity.
"""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import msgspec
from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.errors import ApiError
from kubesim.api.meta import with_fields
from kubesim.api.resources import DAEMON_SETS, NAMESPACES, NODES, PODS, PRIORITY_CLASSES, SERVICE_ACCOUNTS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options
from kubesim.cluster import SimCluster
from kubesim.controllers.daemon_set.nodes import (
    daemon_tolerations,
    node_should_run_daemon_pod,
    replace_node_name_affinity,
)
from kubesim.importing.cluster.objects import resource_of
from kubesim.kubectl.command import KubectlError
from kubesim.testing.applications.model.demands import MALFORMED, stated_pods
from kubesim.testing.what_if.answer import Capacity
from kubesim.testing.what_if.baseline import pods_not_running
from kubesim.testing.what_if.questions import WhatIfError, wait_until_settled

INSTANCES_MAX = 20_000
BATCH = 50
BATCH_SECONDS = 600.0
LABEL = "kubesim.dev/what-if"
USER_PRIORITY_MAX = 1_000_000_000  # Higher values are reserved for system PriorityClasses.
# With the default restartPolicy, no instance finishes and makes room for another one.
DECIDED_HERE = ("nodeName", "priority", "priorityClassName", "preemptionPolicy", "restartPolicy")


class Candidate(msgspec.Struct, frozen=True):
    """A Pod to schedule, taken from a Pod manifest or a workload's template."""

    what: str  # `Deployment/web`
    namespace: str
    template: dict[str, Any]
    replicas: int
    nodes: tuple[str, ...] | None = None  # For a DaemonSet, the node of each instance.


async def fit(cluster: SimCluster, objects: Sequence[Object], replicas: int | None, *, as_many: bool) -> list[Capacity]:
    """Counts how many of each Pod or workload in `objects` fit, in order. Other objects are created."""
    workloads = [(obj, each) for obj in objects if (each := candidate_of(obj)) is not None]
    if not workloads:
        raise WhatIfError("the file contains nothing to schedule: no Pod and no workload with a Pod template")
    not_running = pods_not_running(cluster)
    found = []
    try:
        for obj in objects:
            await ensure_namespace(cluster, obj["metadata"].get("namespace") or "default")
            if candidate_of(obj) is None:
                await cluster.apply(obj)
        for number, (obj, each) in enumerate(workloads, 1):
            await cluster.run_for(1)  # The status of each ResourceQuota has to be current.
            if obj["kind"] == "DaemonSet":
                nodes = await daemon_nodes(cluster, obj, each.namespace)
                found.append(await place(cluster, replace(each, nodes=nodes), number, len(nodes)))
            else:
                found.append(await place(cluster, each, number, None if as_many else replicas or each.replicas))
    except (ApiError, KubectlError) as error:
        raise WhatIfError(str(error)) from None
    return [replace(capacity, not_running=not_running) for capacity in found]


async def daemon_nodes(cluster: SimCluster, obj: Object, namespace: str) -> tuple[str, ...]:
    """The nodes on which a DaemonSet would run."""
    renamed = {**obj, "metadata": {"generateName": "what-if-"}}
    stored = await cluster.client.create(DAEMON_SETS, renamed, namespace, options=Options(dry_run=True))
    return tuple(node.name for node in cluster.all(NODES) if node_should_run_daemon_pod(stored, node).should_run)


async def create_non_preempting_class(cluster: SimCluster, wanted: Candidate, number: int) -> Stored:
    """A PriorityClass with the Pod's priority that never preempts. It replaces the Pod's, which a quota may name."""
    name = f"what-if-{number}"
    value = 0
    if own := wanted.template["spec"].get("priorityClassName"):
        stored = await cluster.client.get(PRIORITY_CLASSES, own)
        if stored.object.get("preemptionPolicy") == "Never":
            return stored
        value = stored.object["value"]
        if value <= USER_PRIORITY_MAX:
            await cluster.client.delete(PRIORITY_CLASSES, own)
            name = own
    priority_class = {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": name},
        "value": min(value, USER_PRIORITY_MAX),
        "preemptionPolicy": "Never",
    }
    return await cluster.client.create(PRIORITY_CLASSES, priority_class)


def candidate_of(obj: Object) -> Candidate | None:
    """The Pod to schedule for an object; None if it is not a Pod or a workload."""
    spec = obj.get("spec") or {}
    metadata = obj["metadata"]
    if not isinstance(spec, dict):
        raise WhatIfError(f"{obj['kind']}/{metadata['name']}: `spec` must be a map")
    template = {"metadata": metadata, "spec": spec} if obj["kind"] == "Pod" else spec.get("template")
    if obj["kind"] == "CronJob":
        template = ((spec.get("jobTemplate") or {}).get("spec") or {}).get("template")
    if not isinstance(template, dict) or not isinstance(template.get("spec"), dict) or resource_of(obj["kind"]) is None:
        return None
    with suppress(*MALFORMED):  # The API server then rejects the Pods.
        volumes = {each["name"]: each for each in template["spec"].get("volumes") or ()}
        claims = (each["metadata"]["name"] for each in spec.get("volumeClaimTemplates") or ())
        volumes |= {name: {"name": name, "emptyDir": {}} for name in claims}
        template = with_fields(template, {"volumes": list(volumes.values())}, "spec")
    what = f"{obj['kind']}/{metadata['name']}"
    return Candidate(what, metadata.get("namespace") or "default", template, stated_pods({**obj, "spec": spec}))


async def ensure_namespace(cluster: SimCluster, name: str) -> None:
    """Creates a namespace if it is missing, and waits for its default ServiceAccount."""
    await cluster.run_for(0.001)  # The observer has to see a Namespace from the same file first.
    if cluster.get(NAMESPACES, name) is None:
        await cluster.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
    await cluster.run_until(
        lambda: cluster.get(SERVICE_ACCOUNTS, f"{name}/default") is not None, what="the default ServiceAccount"
    )


async def place(cluster: SimCluster, wanted: Candidate, number: int, replicas: int | None) -> Capacity:
    """Creates instances in batches until one does not fit, or there are enough."""
    priority_class = await create_non_preempting_class(cluster, wanted, number)
    most = INSTANCES_MAX if replicas is None else replicas
    made = 0
    limit = ""
    while made < most and not limit:
        batch = range(made, min(made + BATCH, most))
        made = batch.stop
        for instance in batch:
            try:
                await cluster.client.create(
                    PODS, instance_of(wanted, number, instance, priority_class), wanted.namespace
                )
            except ApiError as error:
                limit = error.message
                break
        await cluster.run_for(0.001)  # The observer has to see the last instance first.
        await cluster.run_until(
            lambda: all(map(is_decided, instances(cluster, number))), timeout_seconds=BATCH_SECONDS,
            what="the scheduler to decide",
        )  # fmt: skip
        volumes = (each for pod in unplaced(cluster, number) for each in pod["spec"].get("volumes", ()))
        if any("persistentVolumeClaim" in each or "ephemeral" in each for each in volumes):
            await wait_until_settled(cluster, BATCH_SECONDS)  # The scheduler tries again when a new PVC is bound.
        for pod in reversed(unplaced(cluster, number)):
            limit = str(condition(pod, "PodScheduled").get("message", ""))
            await cluster.client.delete(PODS, pod["metadata"]["name"], wanted.namespace)  # It counts in quotas.
    placed = Counter(
        pod["spec"]["nodeName"] for pod in instances(cluster, number) if (pod.get("spec") or {}).get("nodeName")
    )
    return Capacity(wanted.what, replicas, placed.total(), dict(sorted(placed.items())), limit)


def instances(cluster: SimCluster, number: int) -> list[Object]:
    """The instances created so far."""
    cluster.observer.flush()
    return [
        pod.object
        for pod in cluster.all(PODS)
        if (pod.object["metadata"].get("annotations") or {}).get(LABEL) == str(number)
    ]


def unplaced(cluster: SimCluster, number: int) -> list[Object]:
    """The instances without a node."""
    return [pod for pod in instances(cluster, number) if not pod["spec"].get("nodeName")]


def is_decided(pod: Object) -> bool:
    """Whether the scheduler has bound the Pod or marked it unschedulable."""
    return bool((pod.get("spec") or {}).get("nodeName")) or condition(pod, "PodScheduled").get("status") == "False"


def instance_of(wanted: Candidate, number: int, instance: int, priority_class: Stored) -> Object:
    """A new instance of the Pod, with a marker that does not affect selectors."""
    metadata = wanted.template.get("metadata") or {}
    kept = {key: value for key, value in wanted.template["spec"].items() if key not in DECIDED_HERE}
    if wanted.nodes is not None:
        kept["tolerations"] = daemon_tolerations(kept)
        kept["affinity"] = replace_node_name_affinity(kept.get("affinity") or {}, wanted.nodes[instance])
    # With any controller, no ReplicaSet adopts the Pod and then deletes it as surplus.
    owner = {"apiVersion": PRIORITY_CLASSES.api_version, "kind": PRIORITY_CLASSES.kind, "name": priority_class.name}
    annotations = {**(metadata.get("annotations") or {}), LABEL: str(number)}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"what-if-{number}-{instance + 1}",
            "namespace": wanted.namespace,
            "labels": metadata.get("labels") or {},
            "annotations": annotations,
            "ownerReferences": [{**owner, "uid": priority_class.uid, "controller": True}],
        },
        "spec": {**kept, "priorityClassName": priority_class.name},
    }
