"""The downward API: exposes Pod fields and container resources as environment variables and files.

Upstream: pkg/fieldpath and pkg/api/v1/resource/helpers.go.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping

from kubesim.api.quantity import milli
from kubesim.api.quantity import value as whole
from kubesim.api.stored import Object

FROM_NODE = ("cpu", "memory", "ephemeral-storage")  # A missing limit defaults to the node's allocatable amount.


def field_of(obj: Object, status: Object, path: str) -> str:
    """The value of a `fieldRef` path."""
    metadata = obj["metadata"]
    spec = obj["spec"]
    match = re.fullmatch(r"metadata\.(labels|annotations)\['(.+)'\]", path)
    if match:
        return str((metadata.get(match[1]) or {}).get(match[2], ""))
    if path in ("metadata.labels", "metadata.annotations"):
        pairs = metadata.get(path.partition(".")[2]) or {}
        return "\n".join(f"{name}={json.dumps(value, ensure_ascii=False)}" for name, value in sorted(pairs.items()))
    values = {
        "metadata.name": metadata["name"], "metadata.namespace": metadata["namespace"],
        "metadata.uid": metadata["uid"], "spec.nodeName": spec.get("nodeName", ""),
        "spec.serviceAccountName": spec.get("serviceAccountName", ""), "status.hostIP": status.get("hostIP", ""),
        "status.hostIPs": status.get("hostIP", ""), "status.podIP": status.get("podIP", ""),
        "status.podIPs": status.get("podIP", ""),
    }  # fmt: skip
    return str(values.get(path, ""))


def resource_of(obj: Object, container: str, reference: Object, allocatable: Mapping[str, str]) -> str:
    """The value of a `resourceFieldRef` such as `limits.cpu`, in units of its `divisor`, rounded up."""
    wanted = reference.get("containerName") or container
    spec = obj["spec"]
    containers = (*spec["containers"], *(spec.get("initContainers") or ()))
    resources: Object = next((each.get("resources") or {} for each in containers if each["name"] == wanted), {})
    kind, _, name = str(reference.get("resource", "")).partition(".")
    quantity = (resources.get(kind) or {}).get(name)
    if quantity is None and kind == "limits" and name in FROM_NODE:
        quantity = allocatable.get(name)
    if quantity is None:
        return "0"
    amount = milli if name == "cpu" else whole
    return str(-(-amount(quantity) // (amount(reference.get("divisor") or "1") or amount("1"))))
