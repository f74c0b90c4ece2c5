"""Finds the workloads and Services whose protection against the loss of a node is the same in two releases.

The scheduler breaks ties at random, so any change can put the replicas of an unrelated workload on one node. The outage
that follows was just as possible before, and is not the fault of the change.
"""

from collections.abc import Mapping

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.services import selects
from kubesim.api.stored import Object
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.kubelet.admission import host_ports
from kubesim.testing.applications.model.demands import demands_of
from kubesim.testing.applications.model.workloads import RESOURCES, containers_of, labels_of, pod_template

POD_FIELDS = ("affinity", "topologySpreadConstraints", "nodeSelector", "nodeName", "tolerations")
CONTAINER_FIELDS = ("readinessProbe", "startupProbe")


def equally_protected(old: Mapping[str, Object], new: Mapping[str, Object]) -> frozenset[str]:
    """The subjects for which nothing changed that spreads their Pods or delays their eviction."""
    common = (name for name, obj in new.items() if name in old and obj["kind"] in (*RESOURCES, "Service"))
    return frozenset(name for name in common if _protection(old[name], old) == _protection(new[name], new))


def _protection(obj: Object, release: Mapping[str, Object]) -> object:
    if obj["kind"] == "Service":
        return field(obj, "spec.selector"), {name for name, each in release.items() if _selects(obj, each)}
    template = pod_template(obj)
    spec = template["spec"]
    placement = [spec.get(name) or None for name in POD_FIELDS]
    mentioned = json_codec.dumps(placement).decode()
    return (
        placement,
        {key: value for key, value in labels_of(template).items() if f'"{key}"' in mentioned},
        [[container.get(name) for name in CONTAINER_FIELDS] for container in containers_of(template)],
        [port for demand in demands_of([obj]) for port in host_ports(demand.spec)],
        [volume["persistentVolumeClaim"] for volume in spec.get("volumes") or () if "persistentVolumeClaim" in volume],
        (field(template, "metadata.annotations") or {}).get(BEHAVIOUR_ANNOTATION),
        obj["spec"].get("replicas"),
        [each["spec"] for each in release.values() if _governs(each, obj)],
    )


def _selects(service: Object, obj: Object) -> bool:
    return obj["kind"] in RESOURCES and selects(service, obj["metadata"]["namespace"], labels_of(pod_template(obj)))


def _governs(other: Object, workload: Object) -> bool:
    """Whether an object is a PodDisruptionBudget or an autoscaler of the workload."""
    if other["metadata"].get("namespace") != workload["metadata"]["namespace"]:
        return False
    if other["kind"] == "PodDisruptionBudget":
        return label_selector(field(other, "spec.selector")).matches(labels_of(pod_template(workload)))
    return bool(field(other, "spec.scaleTargetRef.name") == workload["metadata"]["name"])
