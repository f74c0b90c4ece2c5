"""Validation of a container's environment variables and downward API references.

Upstream: ValidateEnv, ValidateEnvFrom, validateObjectFieldSelector and validateContainerResourceFieldSelector in
pkg/apis/core/validation.
"""

import re
from collections.abc import Collection
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    Problems,
    config_key,
    each,
    invalid,
    missing,
    not_supported,
    required,
    variable_name,
)
from kubesim.api.validation.metadata import dns_label, dns_subdomain, name_prefix, qualified_name
from kubesim.apiserver.validation.common import validate_required_fields, validate_required_name, visit_containers
from kubesim.apiserver.validation.file_paths import validate_path_no_backsteps

ENVIRONMENT_FIELDS = (
    "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName", "spec.serviceAccountName", "status.hostIP",
    "status.hostIPs", "status.podIP", "status.podIPs",
)  # fmt: skip
# All fields that a `fieldRef` can name. Volumes and environment variables each support a subset.
CONVERTED_FIELDS = (*ENVIRONMENT_FIELDS, "metadata.annotations", "metadata.labels", "spec.restartPolicy",
                    "spec.schedulerName", "status.phase", "spec.host")  # fmt: skip
RESOURCE_FIELDS = (
    "limits.cpu", "limits.ephemeral-storage", "limits.memory", "requests.cpu", "requests.ephemeral-storage",
    "requests.memory",
)  # fmt: skip
HUGE_PAGES_FIELDS = ("requests.hugepages-", "limits.hugepages-")
BYTE_DIVISORS = ("1", "1k", "1M", "1G", "1T", "1P", "1E", "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei")
SOURCES = ("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef")
NO_SOURCE = "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`"
MANY_SOURCES = "may not have more than one field specified at a time"

_subscripted = re.compile(r"(.+?)\['(.*)'\]").fullmatch


def validate_env(variables: list[Object], path: str) -> list[FieldError]:
    """Validates environment variables and their `valueFrom` sources."""
    problems: list[FieldError] = []
    for index, variable in enumerate(variables):
        at = f"{path}[{index}]"
        name = variable.get("name") or ""
        problems += each(f"{at}.name", name, variable_name(name)) if name else [required(f"{at}.name")]
        source = variable.get("valueFrom")
        if source is not None:
            problems += _validate_env_var_value_from(source, variable.get("value") or "", f"{at}.valueFrom")
    return problems


def validate_env_from(sources: list[Object], path: str) -> list[FieldError]:
    """Validates `envFrom`, which imports whole ConfigMaps and Secrets."""
    problems: list[FieldError] = []
    for index, source in enumerate(sources):
        at = f"{path}[{index}]"
        prefix = source.get("prefix") or ""
        problems += each(f"{at}.prefix", prefix, variable_name(prefix))
        given = [kind for kind in ("configMapRef", "secretRef") if source.get(kind) is not None]
        for kind in given:
            problems += validate_required_name(f"{at}.{kind}.name", source[kind].get("name"), _name_prefix)
        if not given:
            problems.append(invalid(path, "", "must specify one of: `configMapRef` or `secretRef`"))
        elif len(given) > 1:
            problems.append(invalid(path, "", MANY_SOURCES))
    return problems


def _name_prefix(name: str) -> Problems:
    """Upstream validates these references like a `generateName`, so they may end in a dash."""
    return name_prefix(name, dns_subdomain)


def _validate_env_var_value_from(source: Object, value: str, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    given = [kind for kind in SOURCES if source.get(kind) is not None]
    for kind in given:
        part = source[kind]
        at = f"{path}.{kind}"
        if kind == "fieldRef":
            problems += validate_object_field_selector(part, at, ENVIRONMENT_FIELDS)
        elif kind == "resourceFieldRef":
            problems += validate_container_resource_field_selector(part, at, in_volume=False)
        elif kind == "fileKeyRef":
            problems += _validate_file_key(part, at)
        else:
            problems += _validate_key_selector(part, at)
    if not given:
        problems.append(invalid(path, "", NO_SOURCE))
    elif value:
        problems.append(invalid(path, "", "may not be specified when `value` is not empty"))
    elif len(given) > 1:
        problems.append(invalid(path, "", MANY_SOURCES))
    return problems


def _validate_key_selector(part: Object, path: str) -> list[FieldError]:
    name = part.get("name") or ""
    key = part.get("key") or ""
    problems = each(f"{path}.name", name, dns_subdomain(name))
    return problems + (each(f"{path}.key", key, config_key(key)) if key else [required(f"{path}.key")])


def _validate_file_key(part: Object, path: str) -> list[FieldError]:
    problems = validate_required_name(f"{path}.key", part.get("key"), variable_name)
    problems += validate_required_name(f"{path}.volumeName", part.get("volumeName"), dns_label)
    problems += validate_required_fields(part, path, "path")
    return problems + validate_path_no_backsteps(part.get("path") or "", f"{path}.path")


def validate_file_key_volumes(spec: Object, path: str) -> list[FieldError]:
    """Validates that each `fileKeyRef` names an emptyDir volume of the Pod."""
    problems = []
    volumes = {volume.get("name") or "": volume for volume in spec.get("volumes") or ()}
    for container, at in visit_containers(spec, path):
        for index, variable in enumerate(container.get("env") or ()):
            reference = (variable.get("valueFrom") or {}).get("fileKeyRef")
            if reference is None:
                continue
            name = reference.get("volumeName") or ""
            where = f"{at}.env[{index}].valueFrom.fileKeyRef.volumeName"
            if name not in volumes:
                problems.append(missing(where, name))
            elif volumes[name].get("emptyDir") is None:
                problems.append(invalid(where, name, "referenced volume must be of type emptyDir"))
    return problems


def validate_object_field_selector(part: Object, path: str, allowed: Collection[str]) -> list[FieldError]:
    """Validates a reference to a field of the Pod."""
    version = part.get("apiVersion") or ""
    field = part.get("fieldPath") or ""
    if not version or not field:
        return [required(f"{path}.fieldPath" if version else f"{path}.apiVersion")]
    if version != "v1":
        return [invalid(f"{path}.fieldPath", field, f"error converting fieldPath: unsupported pod version: {version}")]
    match = _subscripted(field)
    if match is not None:
        name, key = match.groups()
        if name == "metadata.annotations":
            return each(path, key.lower(), qualified_name(key.lower()))
        if name == "metadata.labels":
            return each(path, key, qualified_name(key))
        message = f"error converting fieldPath: field label does not support subscript: {field}"
        return [invalid(f"{path}.fieldPath", field, message)]
    if field not in CONVERTED_FIELDS:
        message = f"error converting fieldPath: field label not supported: {field}"
        return [invalid(f"{path}.fieldPath", field, message)]
    field = "spec.nodeName" if field == "spec.host" else field
    return [] if field in allowed else [not_supported(f"{path}.fieldPath", field, sorted(allowed))]


def validate_container_resource_field_selector(part: Object, path: str, *, in_volume: bool) -> list[FieldError]:
    """Validates a reference to a container's request or limit."""
    problems: list[FieldError] = []
    name = part.get("resource") or ""
    if in_volume and not part.get("containerName"):
        problems.append(required(f"{path}.containerName"))
    elif not name:
        problems.append(required(f"{path}.resource"))
    elif name not in RESOURCE_FIELDS and not name.startswith(HUGE_PAGES_FIELDS):
        problems.append(not_supported(f"{path}.resource", name, RESOURCE_FIELDS))
    return problems + _validate_divisor(name, part.get("divisor", "0"), f"{path}.divisor")


def _validate_divisor(name: str, divisor: Any, path: str) -> list[FieldError]:
    section, _, kind = name.partition(".")
    if section not in ("limits", "requests") or not parse(divisor).nano:
        return []
    if kind == "cpu":
        allowed: tuple[str, ...] = ("1m", "1")
        message = "only divisor's values 1m and 1 are supported with the cpu resource"
    else:
        kinds = {"memory": "memory", "ephemeral-storage": "local ephemeral storage"}
        named = "hugepages" if kind.startswith("hugepages-") else kinds.get(kind)
        if named is None:
            return []
        allowed = BYTE_DIVISORS
        message = f"only divisor's values {', '.join(BYTE_DIVISORS)} are supported with the {named} resource"
    return [] if canonical(divisor) in allowed else [invalid(path, name, message)]
