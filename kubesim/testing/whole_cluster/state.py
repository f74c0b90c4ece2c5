"""The objects in etcd at one revision, in a form that makes properties short."""

from collections.abc import Mapping
from typing import Any

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Object
from kubesim.testing.checks.placement import placement_problems, selects

BUILT_IN_VERSIONS = frozenset(resource.api_version for resource in RESOURCES)


class ApiObject:
    """One revision of an object of any kind. The `spec` and `status` of a custom object are left empty."""

    def __init__(self, obj: Object) -> None:
        self.raw = obj
        self.kind: str = obj["kind"]
        self.metadata: Object = obj["metadata"]
        self._typed: Object = obj if obj["apiVersion"] in BUILT_IN_VERSIONS else {}
        self.spec: Object = self._typed.get("spec") or {}
        self.status: Object = self._typed.get("status") or {}
        self.name: str = self.metadata["name"]
        self.namespace: str = self.metadata.get("namespace", "")
        self.scoped_kind = self.kind if self.namespace in ("", "default") else f"{self.namespace}/{self.kind}"
        self.uid: str = self.metadata["uid"]
        self.labels: Mapping[str, str] = self.metadata.get("labels") or {}
        self.annotations: Mapping[str, str] = self.metadata.get("annotations") or {}
        self.controller: Object = controller_of(obj) or {}
        self.node: str = self.spec.get("nodeName", "")
        self.is_terminating = "deletionTimestamp" in self.metadata
        self.is_finished = self.status.get("phase") in ("Succeeded", "Failed")
        self.is_active = not self.is_terminating and not self.is_finished
        self.is_ready = self.is_active and self.has("Ready")

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"

    def get(self, path: str, default: Any = None) -> Any:
        """The value at a dotted path."""
        value = field(self.raw, path)
        return default if value is None else value

    def condition(self, type_: str) -> Object:
        """The condition of that type, or an empty one."""
        return condition(self._typed, type_)

    def has(self, type_: str) -> bool:
        """Whether a condition is True."""
        return self.condition(type_).get("status") == "True"

    def containers(self) -> list[Object]:
        """The statuses of all containers of a Pod."""
        names = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
        return [status for name in names for status in self.status.get(name, ())]

    def claims(self) -> list[str]:
        """The names of a Pod's PersistentVolumeClaims."""
        volumes = self.spec.get("volumes", ())
        named = [each["persistentVolumeClaim"]["claimName"] for each in volumes if "persistentVolumeClaim" in each]
        return named + [f"{self.name}-{each['name']}" for each in volumes if "ephemeral" in each]


class State:
    """An immutable snapshot of all objects. Outside the namespace default, their kind is written `NAMESPACE/KIND`."""

    def __init__(self, objects: Mapping[str, Mapping[str, ApiObject]], seconds: float) -> None:
        self._objects = objects  # By kind and name.
        self.seconds = seconds

    def changed(self, kind: str, name: str, obj: ApiObject | None, seconds: float) -> State:
        """The state after a write. `obj` is None for a deletion."""
        objects = dict(self._objects.get(kind, {}))
        if obj is None:
            objects.pop(name, None)
        else:
            objects[name] = obj
        return State({**self._objects, kind: objects}, seconds)

    def all(self, *kinds: str) -> list[ApiObject]:
        """The objects of these kinds."""
        return [obj for kind in kinds for obj in self._objects.get(kind, {}).values()]

    def get(self, kind: str, name: str) -> ApiObject | None:
        """The object with this name."""
        return self._objects.get(kind, {}).get(name)

    def resolve(self, reference: Object) -> ApiObject | None:
        """The object that a reference with `kind`, `name` and `uid` points to."""
        found = self.get(reference.get("kind", ""), reference.get("name", ""))
        return found if found and found.uid == reference["uid"] else None

    def version_of(self, obj: ApiObject) -> ApiObject | None:
        """This state's revision of an object."""
        found = self.get(obj.scoped_kind, obj.name)
        return found if found and found.uid == obj.uid else None

    def owned(self, owner: ApiObject, kind: str = "Pod") -> list[ApiObject]:
        """The objects of a kind that `owner` controls."""
        return [obj for obj in self.all(kind) if obj.controller.get("uid") == owner.uid]

    def selected(self, selector: Object | None) -> list[ApiObject]:
        """The Pods that a label selector matches."""
        return [pod for pod in self.all("Pod") if selects(selector, pod.labels)]

    def all_pods(self) -> list[ApiObject]:
        """The Pods of all namespaces."""
        return self.all(*(kind for kind in self._objects if kind.rpartition("/")[2] == "Pod"))

    def in_namespace(self, namespace: str) -> list[ApiObject]:
        """The objects of all kinds in a namespace other than default."""
        return self.all(*(kind for kind in self._objects if kind.rpartition("/")[0] == namespace))

    def placement_problems(self, pod: ApiObject, node_name: str, others: list[ApiObject]) -> list[str]:
        """The constraints that a Pod would violate on a node, if `others` were the Pods of the cluster."""
        nodes = {node.name: node.raw for node in self.all("Node")}
        if node_name not in nodes:
            return ["the node does not exist"]
        bound = (each for each in others if each.node in nodes and each.uid != pod.uid and not each.is_finished)
        placed = [(each.raw, nodes[each.node]) for each in bound]
        namespaces = {each.name: each.labels for each in self.all("Namespace")}
        return placement_problems(pod.raw, nodes[node_name], placed, list(nodes.values()), namespaces)
