"""The namespace `tenant`, and the manifests and commands that its features have in common."""

from typing import Any

from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.generators.clusters import choice
from kubesim.testing.whole_cluster.generators.pods import SIDECAR
from kubesim.testing.whole_cluster.generators.workloads import manifest
from kubesim.testing.whole_cluster.state import ApiObject, State

TENANT = "tenant"
BEHAVIOR = "kubesim.dev/behavior"
LABELS = {TENANT: "true"}  # Of the tenant's objects that are not in a namespace.

Action = Object | str | float  # A manifest to apply, a kubectl command, or the seconds to wait.
Actions = st.SearchStrategy[Action]


def some[Value](values: st.SearchStrategy[Value], *counts: int) -> st.SearchStrategy[list[Value]]:
    """A list with one of these lengths. It is empty if there are no values."""
    if values.is_empty:
        return st.builds(list)
    return choice(*counts).flatmap(lambda count: st.lists(values, min_size=count, max_size=count))


def namespaced(api_version: str, kind: str, name: str, **fields: Any) -> Object:
    """An object in the tenant's namespace."""
    return manifest(api_version, kind, name, metadata={"name": name, "namespace": TENANT}, **fields)


def cluster_scoped(api_version: str, kind: str, name: str, **fields: Any) -> Object:
    """An object of the tenant that is not in a namespace."""
    return manifest(api_version, kind, name, metadata={"name": name, "labels": LABELS}, **fields)


def tenant_pod(name: str, main: Object | None = None, behavior: Object | None = None, /, **spec: Any) -> Object:
    """A Pod that does nothing, with more fields for its container. The name gets a number when the Pod is created."""
    container = {"name": "main", "image": SIDECAR["image"], **(main or {})}
    pod = namespaced("v1", "Pod", name, spec={"containers": [container], **spec})
    if behavior:
        pod["metadata"]["annotations"] = {BEHAVIOR: json_codec.dumps(behavior).decode()}
    return pod


def tenant_objects(state: State, kind: str) -> list[ApiObject]:
    """The objects of a kind in the tenant's namespace."""
    return state.all(f"{TENANT}/{kind}")


def tenant_object(state: State, kind: str, name: str) -> ApiObject | None:
    """The object with this name in the tenant's namespace."""
    return state.get(f"{TENANT}/{kind}", name)


def deletions_of(state: State, *kinds: str) -> Actions:
    """Deletes one of the tenant's objects."""
    labeled = [each for each in state.all(*kinds) if TENANT in each.labels]
    commands = [f"delete {each.kind.lower()} {each.name} --wait=false" for each in labeled]
    for kind in kinds:
        names = (each.name for each in tenant_objects(state, kind))
        commands += [f"delete {kind.lower()} {name} --wait=false -n {TENANT}" for name in names]
    return choice(*commands) if commands else st.nothing()


def node_names(state: State) -> st.SearchStrategy[str]:
    """One of the first two nodes, so that Pods often meet."""
    return st.sampled_from([node.name for node in state.all("Node")][:2] or ["node-1"])
