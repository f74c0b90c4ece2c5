"""The goal `unchanged`: compares the fields that a user can set with their values when the exercise began. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import zip_longest
from typing import Any, NamedTuple

from kubesim.api.stored import Object
from kubesim.history.where import MISSING, STEP, is_same, value_at
from kubesim.lessons.exercise.schema import Unchanged
from kubesim.scenario.judging.check import World, parse_check

POD_SPEC = ("volumes[kube-api-access-*]", "*ontainers[*].volumeMounts[kube-api-access-*]", "ephemeralContainers")
# What controllers, admission plugins and kubectl write, by kind.
GENERATED = {
    "*": (
        "status",
        "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]",
        "metadata.annotations[kubernetes.io/change-cause]",
        "metadata.annotations[deployment.kubernetes.io/*]",
        "metadata.annotations[deprecated.daemonset.template.generation]",
        "metadata.annotations[pv.kubernetes.io/*]",
        "metadata.annotations[volume*.kubernetes.io/*]",
        "metadata.annotations[node.alpha.kubernetes.io/ttl]",
        "spec.template.metadata.annotations[kubectl.kubernetes.io/restartedAt]",
    ),
    "Job": ("spec.selector", "metadata.labels[*controller-uid]", "spec.template.metadata.labels[*controller-uid]"),
    "Node": ("spec.podCIDR*", "spec.taints[node.kubernetes.io/*]"),
    "PersistentVolume": ("spec.claimRef",),
    "PersistentVolumeClaim": ("spec.volumeName",),
    "Pod": tuple(f"spec.{path}" for path in POD_SPEC),
    "Service": ("spec.clusterIPs",),
}
# What the cluster chooses unless the user has set it.
ALLOCATED = {
    "Pod": ("spec.nodeName",),
    "Service": ("spec.clusterIP", "spec.ports[*].nodePort", "spec.healthCheckNodePort"),
}
VALUE_LENGTH_MAX = 60

Pattern = tuple[str, ...]  # The steps of a path, which may contain `*`.


class Difference(NamedTuple):
    """A field that differs, and its initial value."""

    path: str
    before: Any


class ProtectedObjects:
    """The objects that one entry of an `unchanged` goal selects."""

    def __init__(self, entry: Unchanged) -> None:
        self.entry = entry
        self.check = parse_check(entry.check)
        self.key = f"{self.check.resource.plural}/{self.check.name} {entry.namespace} {entry.selector}"
        self._verdicts: dict[str, tuple[int, str]] = {}  # By key: the revision that was compared, and the result.

    @property
    def _selection(self) -> str:
        labels = f" labeled {self.entry.selector}" if self.entry.selector else ""
        is_limited = self.check.resource.namespaced and self.entry.namespace != "*"
        return self.check.resource.plural + labels + (f" in the namespace {self.entry.namespace}" if is_limited else "")

    def select(self, world: World) -> dict[str, Object]:
        """Returns the matching objects by key."""
        return {stored.key: stored.object for stored in self.check.matching(world)}

    def first_change(self, initial: Mapping[str, Object], world: World) -> str:
        """Describes the first object that differs from its initial state; "" if none does."""
        resource = self.check.resource
        if not initial and self.check.name:
            return f"{resource.singular}/{self.check.name} did not exist when the exercise began"
        if not initial:
            return f"there were no {self._selection} when the exercise began"
        is_deleted, differs = ("was deleted", "differed") if self.entry.throughout else ("is deleted", "differs")
        for key, before in initial.items():
            name = f"{resource.singular}/{before['metadata']['name']}"
            stored = world.get(resource.kind, {}).get(key)
            if stored is None or "deletionTimestamp" in stored.object["metadata"]:
                return f"{name} {is_deleted}"
            if key not in self._verdicts or self._verdicts[key][0] != stored.revision:
                self._verdicts[key] = (stored.revision, self._describe(before, stored.object))
            if change := self._verdicts[key][1]:
                return f"{name} {differs} in {change}"
        return ""

    def _describe(self, before: Object, after: Object) -> str:
        kind = self.check.resource.kind
        found = first_difference(kind, before, after, self.entry.only, self.entry.except_)
        if found is None:
            return ""
        if found.before is MISSING:
            return f"{found.path}, which was not set"
        is_short = not isinstance(found.before, dict | list) and len(str(found.before)) <= VALUE_LENGTH_MAX
        return f"{found.path}, which was {found.before}" if is_short and kind != "Secret" else found.path


def first_difference(
    kind: str, before: Object, after: Object, only: Sequence[str] = (), excepted: Sequence[str] = ()
) -> Difference | None:
    """Compares the fields at the paths `only`, or all, without the excepted and the generated ones."""
    managed = str(before["metadata"].get("managedFields"))
    allocated = [path for path in ALLOCATED.get(kind, ()) if f"f:{steps_of(path)[-1]}'" not in managed]
    if value_at(after, "spec.clusterIP") == "None":  # Only a user makes a Service headless.
        allocated = []
    skipped = [steps_of(path) for path in (*excepted, *GENERATED["*"], *GENERATED.get(kind, ()), *allocated)]
    if not only:
        return next(differences("", settable(before), settable(after), skipped), None)
    for path in only:
        inside = skipped
        for step in steps_of(path):
            inside = below(inside, step)
        for found in differences(path, value_at(before, path), value_at(after, path), list(filter(None, inside))):
            return found
    return None


def settable(obj: Object) -> Object:
    """Returns the object with only the labels and annotations of its metadata."""
    return {**obj, "metadata": {name: obj["metadata"].get(name) or {} for name in ("labels", "annotations")}}


def differences(path: str, before: Any, after: Any, skipped: Sequence[Pattern]) -> Iterator[Difference]:
    """Yields the fields at or below a path that differ. `skipped` is relative to that path."""
    if () in skipped or before == after:
        return
    present = [value for value in (before, after) if value is not MISSING]
    # An empty map can have a meaning, as in `emptyDir: {}`.
    if all(isinstance(value, dict) for value in present) and any(present):
        old = {} if before is MISSING else before
        new = {} if after is MISSING else after
        for key in {**old, **new}:
            inner = f"{path}[{key}]" if "." in key else f"{path}.{key}".lstrip(".")
            yield from differences(inner, old.get(key, MISSING), new.get(key, MISSING), below(skipped, key))
    elif all(isinstance(value, list) and all(isinstance(each, dict) for each in value) for value in present):
        yield from element_differences(path, before, after, skipped)
    elif not is_same(after, before):
        yield Difference(path, before)


def element_differences(path: str, before: Any, after: Any, skipped: Sequence[Pattern]) -> Iterator[Difference]:
    """Compares two lists of objects: by name if every element has a different one, and otherwise by position."""
    old, new = (
        [each for each in value if () not in below(skipped, name_of(each))] if value is not MISSING else []
        for value in (before, after)
    )
    is_ordered = path.endswith("initContainers") and set(map(name_of, old)) == set(map(name_of, new))
    if not is_ordered and all(len({name_of(each) for each in side} - {""}) == len(side) for side in (old, new)):
        old_by_name, new_by_name = ({name_of(each): each for each in side} for side in (old, new))
        pairs = [(old_by_name.get(name), new_by_name.get(name)) for name in {**old_by_name, **new_by_name}]
    else:
        pairs = list(zip_longest(old, new))
    for index, (first, second) in enumerate(pairs):
        name = name_of(first or second or {}) or str(index)
        inside = below(skipped, name, str(index))
        if first is not None and second is not None:
            yield from differences(f"{path}[{name}]", first, second, inside)
        elif () not in inside:
            yield Difference(f"{path}[{name}]", MISSING if first is None else first)


def name_of(element: Object) -> str:
    """The name of a list's element, the key of a taint or a toleration, or ""."""
    return str(element.get("name") or element.get("key") or "")


def steps_of(path: str) -> Pattern:
    """Splits a path such as `spec.containers[web].image`."""
    return tuple(plain or bracket for plain, bracket in STEP.findall(path))


def below(patterns: Sequence[Pattern], *names: str) -> list[Pattern]:
    """Returns the rest of each pattern whose first step matches one of the names."""
    return [each[1:] for each in patterns if each and any(fnmatchcase(name, each[0]) for name in names)]
