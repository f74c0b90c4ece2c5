"""Describes, in a few sentences, the part of a cluster's state that a test read."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kubesim.api.masking import masked_object
from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Object, Stored
from kubesim.controllers.deployment.revision import equal_ignore_hash
from kubesim.history.narration.words import plural_of
from kubesim.history.user_objects import label, objects_of, stable_name_of
from kubesim.history.where import World
from kubesim.phrases import join_names, pluralize
from kubesim.presentation.stops.counterexample.reads import Reads, format_value
from kubesim.scenario.judging.state_facts import BUILT_IN, WORKLOAD_FIELDS, ZONE, Facts, facts_of

DESCRIBED_MAX = 2  # Workloads, kinds, objects of a kind, or fields of an object.
API_SERVER = "default/kubernetes"  # Its Service and endpoints.
# The kind that stores a workload's templates, their path in it, and the label with which a Pod names its revision.
REVISIONS = {
    "Deployment": ("ReplicaSet", "spec.template", "pod-template-hash"),
    "StatefulSet": ("ControllerRevision", "data.spec.template", "controller-revision-hash"),
    "DaemonSet": ("ControllerRevision", "data.spec.template", "controller-revision-hash"),
}


def describe_state(world: World, reads: Reads) -> str:
    """Describes the objects that the test read, or else the workloads."""
    kinds = [kind for kind in reads.kinds if kind != "Node" and kind in world][:DESCRIBED_MAX]
    sentences = list(filter(None, (_describe_kind(world, kind, reads) for kind in kinds)))
    if "Pod" in reads.objects or not sentences:
        facts = facts_of(world)
        names = ranked_workloads(facts, reads.claim)[:DESCRIBED_MAX]
        if names:  # The workloads say that they have no Pods.
            sentences = [each for each in sentences if not each.startswith("No Pod exists")]
        for name in names:
            placement = _placement(world, name, facts, reads)
            counted = facts[name] | _count_updated(world, name)
            sentences.append(describe_workload(name, counted, placement, shares_name=_shares_name(world, name)))
    return " ".join(sentences)


def _describe_kind(world: World, kind: str, reads: Reads) -> str:
    """Returns "" if the counts of a workload's Pods say more."""
    named = [key.partition(" ")[2] for key in reads.objects if key.startswith(f"{kind} ")]
    found = [each for key, each in world[kind].items() if key in named or (reads.has(kind) and not _is_built_in(each))]
    if not found:
        return _describe_absence(world, kind, named)
    if kind == "Pod" and kind in reads.objects:
        return ""
    if values := [text for each in found[:DESCRIBED_MAX] for text in _describe_fields(each, reads)]:
        return " ".join(values)
    if kind in WORKLOAD_FIELDS and len(found) == 1 and not controller_of(found[0].object):
        return ""
    names = join_names([each.name for each in found])
    return f"{kind} {names} exists." if len(found) == 1 else f"{len(found)} {plural_of(kind)} exist: {names}."


def _is_built_in(stored: Stored) -> bool:
    is_listed = (stored.object["kind"], stored.name) in BUILT_IN or stored.key == API_SERVER
    return is_listed or stored.namespace.startswith("kube-")


def _describe_absence(world: World, kind: str, keys: Sequence[str]) -> str:
    if not keys:
        return f"No {kind} exists, apart from those of the system." if world[kind] else f"No {kind} exists."
    return namespace_hint(world, kind, keys[0]) or f"{kind} {keys[0].removeprefix('default/')} does not exist."


def namespace_hint(world: World, kind: str, key: str) -> str:
    """Explains a key that is only the name of a namespaced object; "" for any other key."""
    if any(each.name == key != each.key for each in world.get(kind, {}).values()):
        return f'No {kind} has the key "{key}", because a key starts with the namespace.'
    return ""


def _describe_fields(stored: Stored, reads: Reads) -> Iterator[str]:
    values: dict[str, list[str]] = {}
    for path, value in _read_values(masked_object(stored.object), reads):
        values.setdefault(".".join(path), []).append(format_value(value))
    if values:
        told = [f"{path}: {join_names(values[path])}" for path in list(values)[:DESCRIBED_MAX]]
        yield f"{stored.object['kind']} {stored.name} has {'; '.join(told)}."


def _read_values(value: Any, reads: Reads, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yields the scalars whose whole path consists of fields that the test read, those of the status first."""
    if isinstance(value, dict):
        for key in dict.fromkeys([*(() if path else ("status", "spec")), *reads.fields]):
            yield from _read_values(value[key], reads, (*path, key)) if key in value else ()
    elif isinstance(value, list):
        for each in value:
            yield from _read_values(each, reads, path)
    else:
        yield path, value


def ranked_workloads(facts: Facts, claim: str) -> list[str]:
    """First the workloads that the claim names, then those with Pods that are not ready."""

    def rank(name: str) -> tuple[bool, bool]:
        return name.rpartition("/")[2] not in claim, facts[name]["ready"] == _pod_count(facts[name])

    return sorted((name for name in facts if "pods" in facts[name]), key=rank)


def _pod_count(facts: Mapping[str, Any]) -> int:
    """The active Pods of a workload, and those that are missing."""
    return int(max(facts["pods"], facts.get("desired", 0)))


def _active_pods(world: World, name: str) -> list[Object]:
    pods = (pod.object for pod in objects_of(world, "Pod") if stable_name_of(pod) == name)
    return [pod for pod in pods if "deletionTimestamp" not in pod["metadata"]]


def _count_updated(world: World, name: str) -> dict[str, int]:
    """Counts the active Pods of a workload's current template, because its status can be stale."""
    kind = name.partition("/")[0]
    owners = (each for each in objects_of(world, kind) if label(kind, each.namespace, each.name) == name)
    if kind not in REVISIONS or (owner := next(owners, None)) is None:
        return {}
    source, path, hash_label = REVISIONS[kind]
    revisions = (each for each in objects_of(world, source) if each.namespace == owner.namespace)
    template = owner.object["spec"]["template"]
    current = [each.name for each in revisions if equal_ignore_hash(field(each.object, path) or {}, template)]
    hashes = ((field(pod, "metadata.labels") or {}).get(hash_label) for pod in _active_pods(world, name))
    # The label of a StatefulSet's Pod is the whole name of the revision.
    return {"updated": sum(each in current or f"{owner.name}-{each}" in current for each in hashes)}


def _placement(world: World, name: str, facts: Facts, reads: Reads) -> str:
    """Where a workload's Pods are, unless it is known that the test did not read that."""
    if reads.objects and not reads.is_about_placement:
        return ""
    zones = {node.name: (field(node.object, "metadata.labels") or {}).get(ZONE) for node in objects_of(world, "Node")}
    in_zone = Counter(zones.get(field(pod, "spec.nodeName")) for pod in _active_pods(world, name))
    if (names := sorted(set(filter(None, zones.values())))) and "zone" in reads.claim.lower():
        return join_names([f"zone {zone} has {in_zone[zone]}" for zone in names])
    counts = facts[name]["podsPerNode"] or ()
    return f"the nodes have {join_names(counts, limit=None)}" if len(counts) > 1 else ""


def _shares_name(world: World, name: str) -> bool:
    """Whether the Pods of a controller have names like those of a group of Pods that have none."""
    owned = (pod for pod in objects_of(world, "Pod") if controller_of(pod.object))
    return any(label("Pod", pod.namespace, pod.name).startswith(name) for pod in owned)


def describe_workload(name: str, facts: Mapping[str, Any], placement: str = "", *, shares_name: bool = False) -> str:
    """Counts a workload's Pods."""
    subject = name.replace("/", " ", 1)
    if name.startswith("Pod/") and (name.endswith("-") or facts["pods"] > 1):  # Grouped by their generateName.
        which = " that have no controller" if shares_name else ""
        return f"Pods named {name.removeprefix('Pod/')}*{which}: {facts['ready']} of {facts['pods']} ready."
    if facts.get("succeeded") or facts.get("failed"):
        pods = pluralize(facts["pods"] + facts["terminating"], "Pod")
        return f"{subject} has {pods}, and counts {facts['succeeded']} as succeeded and {facts['failed']} as failed."
    if not facts["pods"]:
        return f"{subject} is terminating." if name.startswith("Pod/") else f"{subject} has no active Pods."
    if name.startswith("Pod/"):
        return f"{subject} is {'ready' if facts['ready'] else 'not ready'}."
    text = f"{subject} has {_describe_counts(facts)}"
    return f"{text}, and {placement} of its Pods." if placement else f"{text}."


def _describe_counts(facts: Mapping[str, Any]) -> str:
    """`1 of 2 Pods ready` reads as 2 replicas, so a workload with more Pods than that gets both numbers."""
    others = []
    if facts.get("updated", facts["pods"]) < facts["pods"]:
        others.append(f"{facts['updated']} up to date")
    if facts["terminating"]:
        others.append(f"{facts['terminating']} terminating")
    if facts["pods"] <= facts.get("desired", facts["pods"]):
        return join_names([f"{facts['ready']} of {pluralize(_pod_count(facts), 'Pod')} ready", *others])
    pods = pluralize(facts["pods"] + facts["terminating"], "Pod")
    counts = join_names([f"{facts['ready']} ready", *others])
    return f"{pods} for {pluralize(facts['desired'], 'replica')} ({counts})"
