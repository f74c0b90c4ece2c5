"""The state of a namespace as facts that do not depend on generated names, addresses or placement.

Every value of a fact can be written as a check, so the expectations of a case are about these facts.
"""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from typing import Any, NamedTuple

from kubesim.api.services import SERVICE_NAME
from kubesim.api.stored import Object, Stored
from kubesim.compare.random_scenarios.case import APP, VERSION
from kubesim.scenario.judging.check import MISSING, World, value_at

NAMESPACE = "default"


def _status(*names: str) -> tuple[str, ...]:
    return tuple(f"status.{name}" for name in names)


def _conditions(*types: str) -> tuple[str, ...]:
    return tuple(f"status.conditions[{type_}].reason" for type_ in types)  # The reason implies the status.


REPLICAS = ("spec.replicas", *_status("replicas", "readyReplicas", "availableReplicas"))
REVISION = "metadata.annotations[deployment.kubernetes.io/revision]"
FIELDS = {
    "Deployment": (
        *REPLICAS, *_status("updatedReplicas", "unavailableReplicas"), REVISION,
        *_conditions("Available", "Progressing", "ReplicaFailure"),
    ),
    "ReplicaSet": (*REPLICAS, REVISION, *_conditions("ReplicaFailure")),
    "StatefulSet": (*REPLICAS, *_status("currentReplicas", "updatedReplicas")),
    "DaemonSet": _status(
        "desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled", "numberMisscheduled",
        "numberReady", "numberAvailable", "numberUnavailable",
    ),
    "Job": (
        *_status("active", "ready", "succeeded", "failed"),
        *_conditions("Suspended", "FailureTarget", "Failed", "Complete"),
    ),
    "ResourceQuota": ("status.used[pods]",),
    "PodDisruptionBudget": (
        *_status("expectedPods", "desiredHealthy", "currentHealthy", "disruptionsAllowed"),
        *_conditions("DisruptionAllowed"),
    ),
    "Pod": (f"metadata.labels[{VERSION}]", "status.conditions[PodScheduled].reason"),
}  # fmt: skip
LENGTHS = {"Endpoints": ("subsets[0].addresses", "subsets[0].notReadyAddresses"), "EndpointSlice": ("endpoints",)}
KINDS = (*FIELDS, *LENGTHS, "ControllerRevision")
# Counted in addition to all objects of a group: those that have this value at this path.
FILTERS = {
    "ready": ("status.conditions[Ready].status", "True"),
    "running": ("status.phase", "Running"),
    "owned": ("metadata.ownerReferences[0].controller", True),
}
EVICTED = ("status.conditions[DisruptionTarget].reason", "DeletionByTaintManager")


class Measure(StrEnum):
    """What a fact says about its objects."""

    COUNT = "count"  # `detail` is empty or a key of FILTERS.
    FIELD = "field"  # `detail` is the path of a field of the only object.
    LENGTH = "length"  # `detail` is the path of a list of the only object.
    EVICTION = "eviction"  # Whether the taint eviction controller is deleting any of the Pods.


class Fact(NamedTuple):
    """One measurement of a group of objects, which `get` and `selector` select as in a scenario's check."""

    measure: Measure
    get: str
    selector: str = ""
    detail: str = ""

    @property
    def text(self) -> str:
        """`number of ready pods with app=web`."""
        group = f"{self.get} with {self.selector}" if self.selector else self.get
        if self.measure is Measure.COUNT:
            return " ".join(filter(None, ("number of", self.detail, group)))
        if self.measure is Measure.LENGTH:
            return f"length of {self.detail} of {group}"
        return f"{self.detail or self.measure} of {group}"


State = dict[Fact, Any]  # A fact is left out if its value is zero, empty or absent.


def state_of(world: World) -> State:
    """The facts about the objects of a case."""
    groups: dict[tuple[str, str, str], list[Object]] = {}
    for kind in KINDS:
        for stored in _objects_of(world, kind):
            for get, selector in _groups_of(kind, stored):
                groups.setdefault((kind, get, selector), []).append(stored.object)
    measured = (each for group, objects in sorted(groups.items()) for each in _measure(*group, objects))
    return {fact: value for fact, value in measured if value and value is not MISSING}


def _objects_of(world: World, kind: str) -> list[Stored]:
    known = world.get(kind, {}).values()
    return [stored for stored in known if stored.namespace == NAMESPACE and stored.name != "kubernetes"]


def _groups_of(kind: str, stored: Stored) -> Iterator[tuple[str, str]]:
    """Objects with generated names are grouped by their labels."""
    labels: Mapping[str, str] = stored.object["metadata"].get("labels") or {}
    plural = f"{kind.lower()}s"
    if kind == "EndpointSlice":
        yield plural, f"{SERVICE_NAME}={labels.get(SERVICE_NAME)}"
    elif kind in ("Pod", "ReplicaSet", "ControllerRevision") and VERSION in labels:
        yield plural, f"{APP}={labels[APP]},{VERSION}={labels[VERSION]}"
        if "statefulset.kubernetes.io/pod-name" in labels:
            yield f"pod/{stored.name}", ""
    else:
        yield f"{kind.lower()}/{stored.name}", ""


def _measure(kind: str, get: str, selector: str, objects: list[Object]) -> Iterator[tuple[Fact, Any]]:
    yield Fact(Measure.COUNT, get, selector), len(objects)
    if selector:
        for name, (path, value) in FILTERS.items():
            yield Fact(Measure.COUNT, get, selector, name), sum(value_at(obj, path) == value for obj in objects)
    if kind == "Pod" and selector:
        yield Fact(Measure.EVICTION, get, selector), any(value_at(obj, EVICTED[0]) == EVICTED[1] for obj in objects)
    elif len(objects) == 1:
        for path in FIELDS.get(kind, ()):
            yield Fact(Measure.FIELD, get, selector, path), value_at(objects[0], path)
        for path in LENGTHS.get(kind, ()):
            entries = value_at(objects[0], path)
            yield Fact(Measure.LENGTH, get, selector, path), len(entries) if isinstance(entries, list) else 0


def check_of(fact: Fact, value: Any) -> Object:
    """The check that passes if the fact has this value. None stands for a fact that is left out."""
    group = {"get": fact.get, **({"selector": fact.selector} if fact.selector else {})}

    def counted(count: int, where: Object) -> Object:
        return {**group, **({"where": where} if where else {}), "count": count}

    if fact.measure is Measure.COUNT:
        return counted(value or 0, dict([FILTERS[fact.detail]]) if fact.detail else {})
    if fact.measure is Measure.EVICTION:
        return {**group, "where": dict([EVICTED])} if value else counted(0, dict([EVICTED]))
    if fact.measure is Measure.LENGTH:
        if not value:
            return counted(0, {f"{fact.detail}[0]": {"exists": True}})
        return counted(
            1, {f"{fact.detail}[{value - 1}]": {"exists": True}, f"{fact.detail}[{value}]": {"exists": False}}
        )
    if value:
        return counted(1, {fact.detail: value})
    is_text = "[" in fact.detail  # A label, an annotation, a quantity or a part of a condition. The others are numbers.
    return counted(0, {fact.detail: {"exists": True} if is_text else {"above": 0}})
