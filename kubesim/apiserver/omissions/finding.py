"""Finds the omissions of `table.py` in an object, and words the warnings of a write.

Upstream has no counterpart; the warnings reach the client like those of `WarningsOnCreate`.
"""

from collections.abc import Iterator
from functools import cache
from typing import Any, NamedTuple

from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Object
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.omissions.table import CLAIM, OMISSIONS, POD, Omission

WARNING_PREFIX = "kubesim: "
BUILT_IN = frozenset((resource.api_version, resource.kind) for resource in RESOURCES)
WORKLOADS = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")
# The kinds that are or contain a Pod, each with the path to it.
POD_PATHS = {POD: "", **dict.fromkeys(WORKLOADS, "spec.template."), "CronJob": "spec.jobTemplate.spec.template."}
# The users of Kubernetes' own components, if real ones are attached. They only copy what a user was warned about.
COMPONENTS = ("system:apiserver", "system:kube-", "system:node:", "system:serviceaccount:kube-system:")


class Finding(NamedTuple):
    """An omission in one object. `path` is empty if it concerns the whole object."""

    path: str
    omission: Omission


class _Node:
    """The rows of one kind as a tree of field names, so that an object is searched once for all of them."""

    def __init__(self) -> None:
        self.rows: list[Omission] = []
        self.children: dict[str, _Node] = {}

    def add(self, steps: list[str], row: Omission) -> None:
        if not steps:
            self.rows.append(row)
            return
        for name in steps[0].split("|"):
            self.children.setdefault(name, _Node()).add(steps[1:], row)

    def search(self, value: Any, path: tuple[str, ...], obj: Object, found: list[Finding]) -> None:
        if self.rows:
            found += [Finding("".join(path).removeprefix("."), row) for row in self.rows if row.applies(value, obj)]
        if (each := self.children.get("[]")) is not None:
            for index, item in enumerate(value):
                each.search(item, (*path, f"[{index}]"), obj, found)
        elif (each := self.children.get("*")) is not None:
            for key in value:
                each.search(key, (*path, f"[{key}]"), obj, found)
        elif self.children:
            for name in value:
                if name in self.children and value[name]:
                    self.children[name].search(value[name], (*path, ".", name), obj, found)


@cache
def _tree_of(kind: str) -> _Node:
    root = _Node()
    for row in OMISSIONS:
        for prefix in _paths_to(row.kind, kind):
            path = (prefix + row.path).replace("containers[]", "containers|initContainers[]").replace("[]", ".[]")
            root.add(path.split(".") if path else [], row)
    return root


def _paths_to(part: str, kind: str) -> Iterator[str]:
    """Yields the paths at which an object of `kind` has an object or a template of the kind `part`."""
    if part == kind:
        yield ""
    elif part == POD and kind in POD_PATHS:
        yield POD_PATHS[kind]
    elif part == CLAIM and kind in POD_PATHS:
        yield f"{POD_PATHS[kind]}spec.volumes[].ephemeral.volumeClaimTemplate."
        if kind == "StatefulSet":
            yield "spec.volumeClaimTemplates[]."


def find_omissions(obj: Object) -> list[Finding]:
    """Returns the omissions in a valid object. A custom resource has none, even if it has a built-in kind's name."""
    found: list[Finding] = []
    if (obj.get("apiVersion"), obj.get("kind")) in BUILT_IN:
        _tree_of(obj["kind"]).search(obj, (), obj, found)
    return found


def is_from_component(context: RequestContext) -> bool:
    """Whether a built-in or a real component of Kubernetes has sent the request."""
    return context.request.is_from_built_in or context.user.name.startswith(COMPONENTS)


def omission_warnings(context: RequestContext, obj: Object, old: Object | None) -> list[str]:
    """Returns the warnings of a create or an update. An update that keeps the spec does not repeat earlier ones."""
    if context.request.subresource or is_from_component(context):
        return []
    found = find_omissions(obj)
    if found and old is not None and all(old.get(name) == obj.get(name) for name in ("spec", "data")):
        known = find_omissions(old)
        found = [each for each in found if each not in known]
    return [f"{WARNING_PREFIX}{path or obj['kind']} is {row.negation} simulated: {row.effect}" for path, row in found]
