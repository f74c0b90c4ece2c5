"""Validation of volumes whose files come from API objects: Secret, ConfigMap, downward API and projected volumes.

Upstream: validateProjectionSources and related functions in pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, required
from kubesim.apiserver.validation.certificate_projections import (
    CREDENTIAL_PATHS,
    validate_cluster_trust_bundle_projection,
    validate_pod_certificate_projection,
)
from kubesim.apiserver.validation.environment import (
    validate_container_resource_field_selector,
    validate_object_field_selector,
)
from kubesim.apiserver.validation.file_paths import (
    validate_local_non_reserved_path,
)

MODE_MAX = 0o777
MODE_RULE = "must be a number between 0 and 0777 (octal), both inclusive"
VOLUME_FIELDS = ("metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace", "metadata.uid")
TOKEN_SECONDS_MIN = 600
TOKEN_SECONDS_MAX = 1 << 32
PROJECTIONS = ("secret", "configMap", "downwardAPI", "serviceAccountToken", "clusterTrustBundle", "podCertificate")
CONFLICT = "conflicting duplicate paths"


# The default of one hour and seven seconds signals that the user did not choose an expiration.
MOUNTED_TOKEN_SECONDS = 3607
# The ServiceAccount token volume that admission adds. All Pods share this object, which is known to be valid.
_NAMESPACE = {"path": "namespace", "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}}
TOKEN_PROJECTION: Object = {
    "sources": [
        {"serviceAccountToken": {"expirationSeconds": MOUNTED_TOKEN_SECONDS, "path": "token"}},
        {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [_NAMESPACE]}},
    ],
    "defaultMode": 420,
}


def validate_secret_volume_source(source: Object, path: str) -> list[FieldError]:
    """Validates a Secret volume."""
    problems = [] if source.get("secretName") else [required(f"{path}.secretName")]
    return problems + _validate_mode(source, "defaultMode", path) + _validate_items(source, path)


def validate_config_map_volume_source(source: Object, path: str) -> list[FieldError]:
    """Validates a ConfigMap volume."""
    problems = [] if source.get("name") else [required(f"{path}.name")]
    return problems + _validate_mode(source, "defaultMode", path) + _validate_items(source, path)


def validate_downward_api_volume_source(source: Object, path: str) -> list[FieldError]:
    """Validates a downward API volume."""
    problems = _validate_mode(source, "defaultMode", path)
    for item in source.get("items") or ():
        problems += _validate_downward_file(item, path)
    return problems


def validate_projected_volume_source(source: Object, path: str) -> list[FieldError]:
    """Validates a projected volume."""
    if source is TOKEN_PROJECTION:  # Fast path: nearly every Pod has this volume.
        return []
    problems = _validate_mode(source, "defaultMode", path)
    taken: set[str] = set()
    for index, part in enumerate(source.get("sources") or ()):
        at = f"{path}.sources[{index}]"
        given = [kind for kind in PROJECTIONS if part.get(kind) is not None]
        for kind in given:
            problems += _validate_projection(kind, part[kind], path, f"{at}.{kind}", taken)
        if len(given) > 1:
            problems.append(forbidden(at, "may not specify more than 1 volume type per source"))
    return problems


def _validate_projection(kind: str, part: Object, path: str, at: str, taken: set[str]) -> list[FieldError]:
    problems: list[FieldError] = []
    if kind in ("secret", "configMap"):
        problems += [] if part.get("name") else [required(f"{at}.name")]
        for index, item in enumerate(part.get("items") or ()):
            problems += _validate_key_to_path(item, f"{at}.items[{index}]")
            problems += _validate_unique_path(item.get("path"), taken, path, part.get("name") or "")
    elif kind == "downwardAPI":
        for item in part.get("items") or ():
            problems += _validate_downward_file(item, at)
            problems += _validate_unique_path(item.get("path"), taken, path, item.get("path") or "")
    elif kind == "serviceAccountToken":
        problems += _validate_token(part, path, at)
    elif kind == "clusterTrustBundle":
        problems += validate_cluster_trust_bundle_projection(part, at)
        problems += [] if part.get("path") else [required(f"{at}.path")]
        problems += _validate_file(part.get("path") or "", f"{at}.path", taken, path)
    else:
        problems += validate_pod_certificate_projection(part, at)
        for name in filter(part.get, CREDENTIAL_PATHS):
            problems += _validate_file(part[name], f"{at}.{name}", taken, path)
    return problems


def _validate_file(file_path: str, at: str, taken: set[str], path: str) -> list[FieldError]:
    problems = validate_local_non_reserved_path(file_path, at)
    if file_path in taken:
        problems.append(invalid(path, file_path, CONFLICT))
    taken.add(file_path)
    return problems


def _validate_token(part: Object, path: str, at: str) -> list[FieldError]:
    problems = validate_token_expiration(part.get("expirationSeconds", 0), f"{at}.expirationSeconds")
    if not part.get("path"):
        return [*problems, required(f"{path}.path")]
    return problems + validate_local_non_reserved_path(part["path"], f"{path}.path")


def validate_token_expiration(seconds: int, path: str) -> list[FieldError]:
    """Validates the lifetime of a ServiceAccount token."""
    if seconds < TOKEN_SECONDS_MIN:
        return [invalid(path, seconds, "may not specify a duration less than 10 minutes")]
    if seconds > TOKEN_SECONDS_MAX:
        return [invalid(path, seconds, "may not specify a duration larger than 2^32 seconds")]
    return []


def _validate_unique_path(file_path: str | None, taken: set[str], path: str, printed: str) -> list[FieldError]:
    if not file_path:
        return []
    if file_path in taken:
        return [invalid(path, printed, CONFLICT)]
    taken.add(file_path)
    return []


def _validate_items(source: Object, path: str) -> list[FieldError]:
    return [
        problem
        for index, item in enumerate(source.get("items") or ())
        for problem in _validate_key_to_path(item, f"{path}.items[{index}]")
    ]


def _validate_key_to_path(item: Object, path: str) -> list[FieldError]:
    problems = [required(f"{path}.{name}") for name in ("key", "path") if not item.get(name)]
    return (
        problems
        + validate_local_non_reserved_path(item.get("path") or "", f"{path}.path")
        + _validate_mode(item, "mode", path)
    )


def _validate_downward_file(item: Object, path: str) -> list[FieldError]:
    problems = [] if item.get("path") else [required(f"{path}.path")]
    problems += validate_local_non_reserved_path(item.get("path") or "", f"{path}.path")
    field = item.get("fieldRef")
    resource = item.get("resourceFieldRef")
    if field is not None:
        problems += validate_object_field_selector(field, f"{path}.fieldRef", VOLUME_FIELDS)
        if resource is not None:
            message = "fieldRef and resourceFieldRef can not be specified simultaneously"
            problems.append(invalid(path, "resource", message))
    elif resource is not None:
        problems += validate_container_resource_field_selector(resource, f"{path}.resourceFieldRef", in_volume=True)
    else:
        problems.append(required(path, "one of fieldRef and resourceFieldRef is required"))
    return problems + _validate_mode(item, "mode", path)


def _validate_mode(source: Object, name: str, path: str) -> list[FieldError]:
    mode = source.get(name)
    return [invalid(f"{path}.{name}", mode, MODE_RULE)] if mode is not None and not 0 <= mode <= MODE_MAX else []
