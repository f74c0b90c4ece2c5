"""Measures remaining capacity like cluster-capacity: creates instances of a Pod until one is unschedulable.

The scheduler of the simulated copy decides, and quotas and limits apply. The new Pods never preempt others, whatever
their priority.

Upstream: sigs.k8s.io/cluster-capacity.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.errors import ApiError
from kubesim.api.resources import NAMESPACES, PODS, PRIORITY_CLASSES, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.interop.importing.objects import resource_of
from kubesim.kubectl.command import KubectlError
from kubesim.what_if.answer import Capacity
from kubesim.what_if.baseline import pods_not_running
from kubesim.what_if.questions import WhatIfError

INSTANCES_MAX = 20_000
BATCH = 50
BATCH_SECONDS = 600.0
LABEL = "kubesim.dev/what-if"
USER_PRIORITY_MAX = 1_000_000_000  # Higher values are reserved for system PriorityClasses.
DECIDED_HERE = ("nodeName", "priority", "priorityClassName", "preemptionPolicy")


class Candidate(msgspec.Struct, frozen=True):
    """A Pod to schedule, taken from a Pod manifest or a workload's template."""

    what: str  # `Deployment/web`
    namespace: str
    template: dict[str, Any]
    replicas: int


async def fit(cluster: SimCluster, objects: Sequence[Object], replicas: int | None, *, as_many: bool) -> list[Capacity]:
    """Counts how many of each Pod or workload in `objects` fit, in order. Other objects are created."""
    wanted = [each for each in map(candidate_of, objects) if each is not None]
    if not wanted:
        raise WhatIfError("the file contains nothing to schedule: no Pod and no workload with a Pod template")
    not_running = pods_not_running(cluster)
    try:
        for obj in objects:
            if candidate_of(obj) is None:
                await cluster.apply(obj)
        for number, each in enumerate(wanted, 1):
            await ensure_namespace(cluster, each.namespace)
            await cluster.client.create(PRIORITY_CLASSES, await non_preempting_class(cluster, each, number))
    except (ApiError, KubectlError) as error:
        raise WhatIfError(str(error)) from None
    found = [
        await place(cluster, each, number, None if as_many else replicas or each.replicas)
        for number, each in enumerate(wanted, 1)
    ]
    return [msgspec.structs.replace(capacity, not_running=not_running) for capacity in found]


async def non_preempting_class(cluster: SimCluster, wanted: Candidate, number: int) -> Object:
    """A PriorityClass with the Pod's priority that never preempts."""
    name = wanted.template["spec"].get("priorityClassName", "")
    own = 0
    if name:
        own = (await cluster.client.get(PRIORITY_CLASSES, name)).object["value"]
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": f"what-if-{number}"},
        "value": min(own, USER_PRIORITY_MAX),
        "preemptionPolicy": "Never",
    }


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
    replicas = spec.get("replicas", spec.get("parallelism", 1))
    what = f"{obj['kind']}/{metadata['name']}"
    namespace = metadata.get("namespace", "default")
    return Candidate(what, namespace, template, replicas if isinstance(replicas, int) else 1)


async def ensure_namespace(cluster: SimCluster, name: str) -> None:
    """Creates a namespace if it is missing, and waits for its default ServiceAccount."""
    if cluster.get(NAMESPACES, name) is None:
        await cluster.client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
    await cluster.run_until(
        lambda: cluster.get(SERVICE_ACCOUNTS, f"{name}/default") is not None, what="the default ServiceAccount"
    )


async def place(cluster: SimCluster, wanted: Candidate, number: int, replicas: int | None) -> Capacity:
    """Creates instances in batches until one does not fit, or there are enough."""
    most = replicas or INSTANCES_MAX
    made = 0
    limit = ""
    while made < most and not limit:
        batch = range(made, min(made + BATCH, most))
        made = batch.stop
        for instance in batch:
            try:
                await cluster.client.create(PODS, instance_of(wanted, number, instance), wanted.namespace)
            except ApiError as error:
                limit = error.message
                break
        await cluster.run_until(
            lambda: all(map(is_decided, instances(cluster, number))), timeout_seconds=BATCH_SECONDS,
            what="the scheduler to decide",
        )  # fmt: skip
        unplaced = [pod for pod in instances(cluster, number) if not (pod.get("spec") or {}).get("nodeName")]
        limit = limit or next((str(condition(pod, "PodScheduled").get("message", "")) for pod in unplaced), "")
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


def is_decided(pod: Object) -> bool:
    """Whether the scheduler has bound the Pod or marked it unschedulable."""
    return bool((pod.get("spec") or {}).get("nodeName")) or condition(pod, "PodScheduled").get("status") == "False"


def instance_of(wanted: Candidate, number: int, instance: int) -> Object:
    """A new instance of the Pod, with a marker that does not affect selectors."""
    metadata = wanted.template.get("metadata") or {}
    kept = {key: value for key, value in wanted.template["spec"].items() if key not in DECIDED_HERE}
    annotations = {**(metadata.get("annotations") or {}), LABEL: str(number)}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"what-if-{number}-{instance + 1}",
            "namespace": wanted.namespace,
            "labels": metadata.get("labels") or {},
            "annotations": annotations,
        },
        "spec": {**kept, "priorityClassName": f"what-if-{number}"},
    }
