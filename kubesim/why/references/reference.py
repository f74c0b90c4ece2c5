"""A reference that finds nothing, and how to read references from an object."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kubesim.api.stored import Stored
from kubesim.why.root_cause import RootCause

ALWAYS = ("",)  # As `explains`: the object cannot do its job, even if no component reports that.
REFERS = "has the unresolved reference"
POD_SPECS = {"Pod": "spec", "CronJob": "spec.jobTemplate.spec.template.spec"} | dict.fromkeys(
    ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job"), "spec.template.spec"
)


class Unresolved(NamedTuple):
    """A reference that finds nothing."""

    text: str
    explains: tuple[str, ...] = ()  # The prefixes of the rules that it causes. Without any, it blocks nothing.
    target: str = ""  # The object that it names, as in `Decision.waits_for`.
    is_notable: bool = False  # Whether it disables a feature of a workload that otherwise looks healthy.
    root: RootCause | None = None  # By default, the spec of the workload or object that has the reference.


class Field(NamedTuple):
    """A field that is set."""

    path: str  # `spec.containers[0].envFrom[1].secretRef.name`
    value: Any
    parent: Any


def fields_at(value: Any, pattern: str, path: str = "") -> Iterator[Field]:
    """Yields the fields that match a pattern such as `spec.containers|initContainers[].env[].name`."""
    step, _, rest = pattern.partition(".")
    for name in step.removesuffix("[]").split("|"):
        found = value.get(name) if isinstance(value, dict) else None
        children = [(f"{path}{name}", found)]
        if step.endswith("[]"):
            children = [(f"{path}{name}[{index}]", each) for index, each in enumerate(found or ())]
        for child_path, child in children:
            if rest:
                yield from fields_at(child, rest, f"{child_path}.")
            elif child not in (None, ""):
                yield Field(child_path, child, value)


def pod_fields(stored: Stored, pattern: str) -> Iterator[Field]:
    """Yields the matching fields of a Pod's spec, or of a workload's Pod template."""
    if spec := POD_SPECS.get(stored.object["kind"]):
        yield from fields_at(stored.object, f"{spec}.{pattern}")


def title(stored: Stored) -> str:
    """`Pod web-1`."""
    return f"{stored.object['kind']} {stored.name}"


def cite(finding: str, stored: Stored, path: str, verb: str = REFERS) -> str:
    """Adds to a finding the field that contains the reference."""
    return f"{finding} {title(stored)} {verb} in {path}."
