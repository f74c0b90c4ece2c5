"""Describes the objects that a user created, without generated names, for comparisons and counterexamples."""

import re
from collections import Counter
from collections.abc import Iterator

from kubesim.api.meta import controller_of, field
from kubesim.api.services import SERVICE_NAME, is_endpoint_ready
from kubesim.api.stored import Object, Stored
from kubesim.history.where import World

Fact = tuple[str, str, object]

SCHEDULED_MINUTE = re.compile(r"(?!20)\d{8}")  # A number that starts with 20 is a date, such as 20260131.


def objects_of(world: World, kind: str) -> list[Stored]:
    """The objects of a kind that a scenario can have created."""
    return [stored for stored in world.get(kind, {}).values() if not stored.namespace.startswith("kube-")]


def label(kind: str, namespace: str, name: str) -> str:
    """`Deployment/web`, or `Deployment/team/web` outside the default namespace."""
    return f"{kind}/{name}" if namespace == "default" else f"{kind}/{namespace}/{name}"


def stable_name_of(pod: Stored) -> str:
    """Names the object that a user created to get this Pod, without the parts that differ between runs.

    It reads only the Pod, so that the name stays the same after an owner has been deleted.
    """
    owner = controller_of(pod.object)
    if owner is None:
        return label("Pod", pod.namespace, pod.object["metadata"].get("generateName") or pod.name)
    template = (pod.object["metadata"].get("labels") or {}).get("pod-template-hash")
    if owner["kind"] == "ReplicaSet" and template:
        return label("Deployment", pod.namespace, owner["name"].removesuffix(f"-{template}"))
    if owner["kind"] == "Job" and (cron_job := cron_job_of(owner["name"])):
        return label("CronJob", pod.namespace, cron_job)
    return label(owner["kind"], pod.namespace, owner["name"])


def cron_job_of(job: str) -> str:
    """A CronJob appends the minutes since 1970 to its name. Returns "" for any other Job."""
    name, _, minutes = job.rpartition("-")
    return name if SCHEDULED_MINUTE.fullmatch(minutes) else ""


def has_restarted(pod: Object) -> bool:
    """Whether a container of the Pod has been restarted."""
    statuses = (*(field(pod, "status.initContainerStatuses") or ()), *(field(pod, "status.containerStatuses") or ()))
    return any(status.get("restartCount") for status in statuses)


def service_facts(world: World, restarting: dict[str, str]) -> Iterator[Fact]:
    """Counts the ready endpoints of each Service."""
    counts: Counter[str] = Counter()
    for stored in objects_of(world, "EndpointSlice"):
        service = (stored.object["metadata"].get("labels") or {}).get(SERVICE_NAME, "")
        for endpoint in stored.object.get("endpoints") or ():
            pod = field(endpoint, "targetRef.name")
            if pod and is_endpoint_ready(endpoint) and f"{stored.namespace}/{pod}" not in restarting:
                counts[label("Service", stored.namespace, service)] += 1
    return ((name, "ready endpoints", count) for name, count in counts.items())
