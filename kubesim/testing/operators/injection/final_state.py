"""Captures and compares the final states of runs, ignoring generated names, times, placement and UIDs.

A level-triggered controller reaches the same final state regardless of the faults along the way.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any

import msgspec

from kubesim.api.differences import Pair, find_differences, format_path
from kubesim.api.resources import PODS, RESOURCES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.testing.operators.injection.varying_values import FinalState, VaryingValues, may_be_random, sort_key

# Fields that legitimately differ between runs: UIDs, addresses (but not GZIP or SKIP), placement and times.
VOLATILE_FIELDS = re.compile(
    "uid|.*-uid|resourceVersion|managedFields|(observedG|g)eneration|.*(?<!Z)(?<!SK)IPs?|ip|addresses|nodeName|zone"
    "|containerID|started?At|finishedAt|.*[tT]ime(stamp)?(?<![rR]untime)|last[A-Z].*|nodePort|healthCheckNodePort"
    "|finalizers|deployment.kubernetes.io/revision|kubectl.kubernetes.io/last-applied-configuration"
)
DRAWN_SUFFIX = re.compile("-[bcdfghjklmnpqrstvwxz2456789]{5}$")
DATE = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d.*")
UID = re.compile("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}")
# Annotations that are not the operator's work: kopf's progress, and the marks of injected faults.
BOOKKEEPING = re.compile(r"kubesim\.dev/.*|.*kopf.*|.*/(last-handled-configuration|touch-dummy)")
SHOWN_MAX = 3


def final_state_of(
    cluster: SimCluster, made: Collection[tuple[Resource, str]], roots: Iterable[Resource]
) -> FinalState:
    """The final state: the objects that the test created, and the remaining objects that the operator created."""
    kept = dict.fromkeys(roots)
    found = [(resource, stored) for resource in kept for stored in cluster.all(resource)]
    for resource, key in made:
        stored = cluster.get(resource, key) if resource not in kept else None
        if stored is not None:
            found.append((resource, stored))
    ending: dict[str, list[Any]] = {}
    for resource, stored in found:
        contents = described(resource, stored)
        metadata = stored.object["metadata"]
        # The labels of created and owned objects may have revisions, which depend on the history.
        has_own_labels = (resource, stored.key) not in made and not metadata.get("ownerReferences")
        labels = {key: value or '""' for key, value in (metadata.get("labels") or {}).items()}  # `plain` drops "".
        contents["metadata"] = {"labels": plain(labels) if has_own_labels else {}}
        ending.setdefault(head_of(stored), []).append(contents)
    return {head: sorted(values, key=sort_key) for head, values in ending.items()}


def existing_state_of(cluster: SimCluster, resources: Collection[str], before: str) -> FinalState:
    """The objects of these resources that were created before a timestamp, with their labels and annotations."""
    state = {}
    for resource in (each for each in RESOURCES if each.qualified in resources):
        for stored in cluster.all(resource):
            metadata = stored.object["metadata"]
            if metadata["creationTimestamp"] < before:
                annotations = metadata.get("annotations") or {}
                kept = {name: value for name, value in annotations.items() if not BOOKKEEPING.fullmatch(name)}
                marks = {"labels": metadata.get("labels") or {}, "annotations": plain(kept)}
                state[head_of(stored)] = [{**described(resource, stored), "metadata": marks}]
    return state


def head_of(stored: Stored) -> str:
    """Kind, namespace and name, without random suffixes: `Pod default/web-…`."""
    prefix = stored.object["metadata"].get("generateName")
    name = f"{prefix}…" if prefix else plain(stored.name, "-…")
    namespace = f"{plain(stored.namespace, '-…')}/" if stored.namespace else ""
    return f"{stored.object['kind']} {namespace}{name}"


def described(resource: Resource, stored: Stored) -> Any:
    """The comparable contents of an object. The status is included only for custom resources."""
    whole = plain(stored.object)
    return {
        key: value
        for key, value in whole.items()
        if key not in ("apiVersion", "kind", "metadata") and (key != "status" or resource.custom)
    }


def plain(value: Any, drawn: str = "") -> Any:
    """Removes the fields that differ between runs. `drawn` replaces a random suffix."""
    if isinstance(value, dict):
        kept = {name: each for name, each in value.items() if not (is_empty(each) or VOLATILE_FIELDS.fullmatch(name))}
        return with_plain_keys({name: plain(each) for name, each in kept.items()})
    if isinstance(value, list):
        return sorted(map(plain, value), key=sort_key)
    if isinstance(value, str):
        return "a date" if DATE.fullmatch(value) else UID.sub("…", DRAWN_SUFFIX.sub(drawn, value))
    return value


def is_empty(value: Any) -> bool:
    """Whether a value says nothing, as `{"progress": {}}` does after kopf has retried a handler."""
    return all(map(is_empty, value.values())) if isinstance(value, dict) else not value


def with_plain_keys(values: Mapping[str, Any]) -> dict[str, Any]:
    """Removes UIDs and random suffixes from the keys of a map. Keys that become equal are numbered by their values."""
    groups: dict[str, list[Any]] = {}
    for key, value in values.items():
        groups.setdefault(plain(key, "-…"), []).append(value)
    return {
        key if number == 1 else f"{key} ({number})": value
        for key, group in groups.items()
        for number, value in enumerate(sorted(group, key=sort_key) if len(group) > 1 else group, 1)
    }


def compare(undisturbed: FinalState, disturbed: FinalState, drawn: VaryingValues) -> str:
    """Describes how the final state with faults differs from the one without; "" if they match."""
    before = drawn.mask(undisturbed)
    after = drawn.mask(disturbed)
    lines: dict[str, str] = {}
    found: list[tuple[str, Pair]] = []
    for head in sorted({*before, *after}):
        old = before.get(head, ())
        new = after.get(head, ())
        if len(old) != len(new):
            lines[head] = f"there {'is' if len(new) == 1 else 'are'} {len(new)} instead of {len(old)}"
        else:
            found += [(head, each) for pair in zip(old, new, strict=True) for each in sorted_differences(*pair)]
    for head, each in found:
        if not is_permutation(head, each, found):
            lines.setdefault(head, describe_difference(with_zero_value(each)))
    return "\n".join(f"  {head}: {lines[head]}" for head in sorted(lines)[:SHOWN_MAX])


def is_permutation(head: str, difference: Pair, found: Sequence[tuple[str, Pair]]) -> bool:
    """Whether objects of one kind have the same values in this field, only assigned in a different order."""
    kind = head.partition(" ")[0]
    alike = [each for name, each in found if name.partition(" ")[0] == kind and each.path == difference.path]
    olds = [each.old for each in alike]
    news = [each.new for each in alike]
    return all(map(may_be_random, (*olds, *news))) and sorted(map(str, olds)) == sorted(map(str, news))


def with_zero_value(pair: Pair) -> Pair:
    """A final state has no 0 and no False, so a field that it lacks may have had that value."""
    if pair.new is None and isinstance(pair.old, int):
        return pair._replace(new=f"{type(pair.old)()} or missing")
    if pair.old is None and isinstance(pair.new, int):
        return pair._replace(old=f"{type(pair.new)()} or missing")
    return pair


def sorted_differences(old: Any, new: Any) -> list[Pair]:
    """Every field in which they differ, in alphabetical order."""
    return sorted(find_differences(old, new), key=attrgetter("path"))


def describe_difference(pair: Pair) -> str:
    """`spec.replicas is 2 instead of 3`."""
    return f"{format_path(pair.path)} is {shown(pair.new)} instead of {shown(pair.old)}"


def difference(old: Object, new: Object) -> str:
    """The first field in which two revisions of an object differ, and how."""
    before, after = ({key: value for key, value in obj.items() if key != "metadata"} for obj in (old, new))
    found = sorted_differences(before, after)
    return describe_difference(found[0]) if found else "only its metadata differs"


def shown(value: Any) -> str:
    """A value in a message."""
    return "missing" if value is None else str(value)


class LeftoverObject(msgspec.Struct, frozen=True):
    """An object that has outlived the object for which it was created."""

    resource: Resource
    text: str
    is_stuck: bool  # It was deleted, but a finalizer blocks its removal.


def left_behind(
    cluster: SimCluster,
    made: Mapping[tuple[Resource, str], Stored],
    roots: Iterable[Stored],
    cleaned_up: Collection[str] = (),
) -> list[LeftoverObject]:
    """The objects that the operator created for a deleted object and that still exist.

    `cleaned_up` has the `head_of` each object that is deleted without faults. Those need no known owner.
    """
    gone = sorted(roots, key=lambda root: -len(root.name))  # blog-2-dns belongs to blog-2, not to blog.
    found = []
    for (resource, key), first in made.items():
        stored = cluster.get(resource, key)
        if stored is None or stored.uid != first.uid or is_terminating_on_stopped_node(cluster, resource, stored):
            continue
        owner = next((root for root in gone if is_made_for(stored.object, root)), None)
        if owner is not None:
            text = f"{resource.kind} {key}, created for {owner.object['kind']} {owner.name}"
        elif head_of(stored) in cleaned_up:
            text = f"{resource.kind} {key}, which is deleted in the run without faults"
        else:
            continue
        found.append(LeftoverObject(resource, text, "deletionTimestamp" in stored.object["metadata"]))
    return found


def is_terminating_on_stopped_node(cluster: SimCluster, resource: Resource, stored: Stored) -> bool:
    """Whether a deleted Pod remains only because its node is powered off."""
    metadata = stored.object["metadata"]
    if resource != PODS or "deletionTimestamp" not in metadata or metadata.get("finalizers"):
        return False
    return cluster.sim.network.is_down(stored.object["spec"].get("nodeName", ""))


def is_made_for(obj: Object, root: Stored) -> bool:
    """Whether an object belongs to another, by its owners, its name or its labels."""
    metadata = obj["metadata"]
    if any(reference["uid"] == root.uid for reference in metadata.get("ownerReferences") or ()):
        return True
    words = re.compile(rf"(^|[-.])({re.escape(root.name)}|{root.uid})($|[-.])")
    return any(words.search(text) for text in (metadata["name"], *(metadata.get("labels") or {}).values()))
