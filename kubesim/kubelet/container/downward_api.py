"""The downward API: exposes Pod fields and container resources as environment variables and files.

Upstream: pkg/fieldpath and pkg/api/v1/resource/helpers.go.
"""

import re
from collections.abc import Mapping

from kubesim.api.go_text import go_quote
from kubesim.api.quantity import milli
from kubesim.api.quantity import value as whole
from kubesim.api.stored import Object

FROM_NODE = ("cpu", "memory", "ephemeral-storage")  # A missing limit defaults to the node's allocatable amount.


class UnknownContainerError(Exception):
    """A `resourceFieldRef` names a container that the Pod does not have."""


def field_of(obj: Object, status: Object, path: str) -> str:
    """The value of a `fieldRef` path."""
    metadata = obj["metadata"]
    spec = obj["spec"]
    match = re.fullmatch(r"metadata\.(labels|annotations)\['(.+)'\]", path)
    if match:
        return str((metadata.get(match[1]) or {}).get(match[2], ""))
    if path in ("metadata.labels", "metadata.annotations"):
        pairs = metadata.get(path.partition(".")[2]) or {}
        return "\n".join(f"{name}={go_quote(value)}" for name, value in sorted(pairs.items()))
    values = {
        "metadata.name": metadata["name"], "metadata.namespace": metadata["namespace"],
        "metadata.uid": metadata["uid"], "spec.nodeName": spec.get("nodeName", ""),
        "spec.serviceAccountName": spec.get("serviceAccountName", ""), "status.hostIP": status.get("hostIP", ""),
        "status.hostIPs": status.get("hostIP", ""), "status.podIP": status.get("podIP", ""),
        "status.podIPs": status.get("podIP", ""), "spec.host": spec.get("nodeName", ""),
    }  # fmt: skip
    return str(values.get(path, ""))


def default_limits(obj: Object, allocatable: Mapping[str, str]) -> dict[str, str]:
    """What a variable shows for a container without a limit: the Pod-level limit, or the node's allocatable amount."""
    limits = (obj["spec"].get("resources") or {}).get("limits") or {}
    return {**allocatable, **{name: limit for name, limit in limits.items() if milli(limit)}}


def resource_of(obj: Object, container: str, reference: Object, defaults: Mapping[str, str]) -> str:
    """The value of a `resourceFieldRef` such as `limits.cpu`, in units of its `divisor`, rounded up."""
    wanted = reference.get("containerName") or container
    spec = obj["spec"]
    containers = (*spec["containers"], *(spec.get("initContainers") or ()))
    if wanted != container and not any(each["name"] == wanted for each in containers):
        raise UnknownContainerError(f"container {wanted} not found")
    resources: Object = next((each.get("resources") or {} for each in containers if each["name"] == wanted), {})
    kind, _, name = str(reference.get("resource", "")).partition(".")
    quantity = (resources.get(kind) or {}).get(name)
    if kind == "limits" and name in FROM_NODE and not milli(quantity or "0"):
        quantity = defaults.get(name)
    if quantity is None:
        return "0"
    amount = milli if name == "cpu" else whole
    return str(-(-amount(quantity) // (amount(reference.get("divisor") or "1") or amount("1"))))
