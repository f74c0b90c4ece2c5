"""Decodes and validates the manifest of a static Pod, which does not pass the API server.

Upstream: `tryDecodeSinglePod` in pkg/kubelet/config/common.go. It applies all validation rules of a Pod. kubesim checks
only the fields that its kubelet relies on; the API server reports other errors when it rejects the mirror Pod.
"""

from collections.abc import Iterator
from typing import Any

import yaml

from kubesim.api import go_yaml
from kubesim.api.errors import ApiError
from kubesim.api.resources import PODS
from kubesim.api.schema import Schema
from kubesim.api.stored import Object

MANIFEST_ERRORS = (yaml.YAMLError, ValueError, TypeError, ApiError)
# The required fields of an object, by the name of the field or list that contains it.
REQUIRED = {
    "containers": ("name", "image"), "initContainers": ("name", "image"), "env": ("name",), "fieldRef": ("fieldPath",),
    "ports": ("containerPort",), "httpGet": ("port",), "tcpSocket": ("port",), "volumeMounts": ("name", "mountPath"),
    "volumes": ("name",), "hostPath": ("path",), "nfs": ("server", "path"), "image": ("reference",), "items": ("path",),
    "hostAliases": ("ip",), "sysctls": ("name", "value"), "readinessGates": ("conditionType",),
    "restartPolicyRules": ("action", "exitCodes"), "exitCodes": ("operator",), "ownerReferences": ("kind", "name"),
}  # fmt: skip


def parse_manifest(content: bytes) -> Object:
    """The Pod in a file. Only its first document is read. Raises one of MANIFEST_ERRORS."""
    return decode_pod(next(go_yaml.load_all(content), None))


def decode_pod(manifest: object) -> Object:
    """The Pod without unknown fields. As in Go, a null item of a list becomes an empty value."""
    if not isinstance(manifest, dict) or (manifest.get("apiVersion"), manifest.get("kind")) != ("v1", "Pod"):
        raise ValueError("couldn't parse as pod, please check config file")
    schema = Schema.load()
    schema.check(PODS, manifest, "Ignore")
    pod = schema.prune(PODS, manifest)
    if not (pod.get("metadata") or {}).get("name"):
        raise ValueError("invalid pod: name is needed for the pod")
    spec = pod.get("spec") or {}
    missing = [*_missing_fields(pod["metadata"], "metadata", ()), *_missing_fields(spec, "spec", ("containers",))]
    if errors := missing or list(_container_errors(spec)):
        raise ValueError(f"invalid pod: [{' '.join(errors)}]")
    return pod


def _missing_fields(value: Any, path: str, required: tuple[str, ...]) -> Iterator[str]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _missing_fields(item, f"{path}[{index}]", required)
    elif isinstance(value, dict):
        yield from (f"{path}.{name}: Required value" for name in required if not value.get(name))
        for name, part in value.items():
            yield from _missing_fields(part, f"{path}.{name}", REQUIRED.get(name, ()))


def _container_errors(spec: Object) -> Iterator[str]:
    """The errors for containers with the same name, `envFrom` without a source, and mounts of undefined volumes."""
    volumes = {each["name"] for each in spec.get("volumes") or ()}
    seen: set[str] = set()
    for kind in ("containers", "initContainers"):
        for index, container in enumerate(spec.get(kind) or ()):
            path = f"spec.{kind}[{index}]"
            if container["name"] in seen:
                yield f'{path}.name: Duplicate value: "{container["name"]}"'
            seen.add(container["name"])
            if not all(each.get("configMapRef") or each.get("secretRef") for each in container.get("envFrom") or ()):
                yield f'{path}.envFrom: Invalid value: "": must specify one of: `configMapRef` or `secretRef`'
            for number, mount in enumerate(container.get("volumeMounts") or ()):
                if mount["name"] not in volumes:
                    yield f'{path}.volumeMounts[{number}].name: Not found: "{mount["name"]}"'
