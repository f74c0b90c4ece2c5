"""Validation of the Pod annotations that Kubernetes interprets, and warnings about deprecated ones.

Seccomp and AppArmor profiles were annotations before they became fields. If a Pod has both, they must agree.

Left out: the content of the tolerations annotation of v1.5.
Unlike upstream, a Pod gets the AppArmor deprecation warning even if its container also sets `appArmorProfile`.
Upstream: ValidatePodSpecificAnnotations and ValidatePodSpecificAnnotationUpdates in pkg/apis/core/validation,
applyAppArmorVersionSkew in pkg/registry/core/pod, pkg/api/pod/warnings.go.
"""

import re
from collections.abc import Mapping

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, show
from kubesim.apiserver.defaulting import map_field_items
from kubesim.apiserver.validation.common import CONTAINER_LISTS, visit_containers
from kubesim.apiserver.validation.file_paths import validate_local_descending_path
from kubesim.apiserver.validation.security_context import validate_app_armor

MIRROR_POD = "kubernetes.io/config.mirror"
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
POD_SECCOMP = "seccomp.security.alpha.kubernetes.io/pod"
CONTAINER_SECCOMP = "container.seccomp.security.alpha.kubernetes.io/"
APP_ARMOR = "container.apparmor.security.beta.kubernetes.io/"
POD_ANNOTATIONS = "metadata.annotations"  # The path in a Pod, as opposed to a template.
LOCALHOST = "localhost/"
APP_ARMOR_TYPES = {"runtime/default": "RuntimeDefault", "unconfined": "Unconfined"}
SECCOMP_TYPES = {**APP_ARMOR_TYPES, "docker/default": "RuntimeDefault"}
REMOVED = {
    "scheduler.alpha.kubernetes.io/critical-pod": 'non-functional in v1.16+; use the "priorityClassName" field instead',
    "security.alpha.kubernetes.io/sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
    "security.alpha.kubernetes.io/unsafe-sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
}
SECCOMP_REMOVED = 'non-functional in v1.27+; use the "seccompProfile" field instead'
APP_ARMOR_DEPRECATED = 'deprecated since v1.30; use the "appArmorProfile" field instead'

Annotations = Mapping[str, str]

_cost_match = re.compile("0|-[0-9]{1,100}|[1-9][0-9]{0,9}").fullmatch


def validate_pod_annotations(annotations: Annotations, spec: Object, path: str) -> list[FieldError]:
    """Validates the annotations of a Pod or a template."""
    problems = []
    for key, value in annotations.items():
        if key == MIRROR_POD and not spec.get("nodeName"):
            problems.append(invalid(f"{path}[{key}]", value, "must set spec.nodeName if mirror pod annotation is set"))
        elif key == MIRROR_POD and path == POD_ANNOTATIONS and spec.get("resourceClaims"):
            problems.append(forbidden("[]", "static pods do not support resource claims"))
        elif key == DELETION_COST and not (_cost_match(value) and -(2**31) <= int(value) < 2**31):
            problems.append(invalid(f"{path}[{key}]", value, "must be a 32bit integer"))
        elif key == POD_SECCOMP or key.startswith(CONTAINER_SECCOMP):
            problems += _validate_seccomp_annotation(value, f"{path}.{key}")
        elif key.startswith(APP_ARMOR):
            problems += _validate_app_armor_annotation(key.removeprefix(APP_ARMOR), value, spec, f"{path}[{key}]")
    return problems


def _validate_seccomp_annotation(value: str, path: str) -> list[FieldError]:
    if value.startswith(LOCALHOST):
        return validate_local_descending_path(value.removeprefix(LOCALHOST), path)
    return [] if value in SECCOMP_TYPES else [invalid(path, value, "must be a valid seccomp profile")]


def _validate_app_armor_annotation(name: str, value: str, spec: Object, path: str) -> list[FieldError]:
    problems = []
    if all(container.get("name") != name for container, _ in visit_containers(spec, "")):
        problems.append(invalid(path, name, "container not found"))
    if value and _profile_of(value, APP_ARMOR_TYPES) is None:
        problems.append(invalid(path, value, f"invalid AppArmor profile name: {show(value)}"))
    return problems


def validate_pod_annotations_update(annotations: Annotations, old: Annotations, spec: Object) -> list[FieldError]:
    """Validates the changed annotations of a Pod. Those for AppArmor and for mirror Pods are immutable."""
    problems = []
    changed = [key for key in {**old, **annotations} if annotations.get(key) != old.get(key)]
    for key in changed:
        if key == MIRROR_POD or key.startswith(APP_ARMOR):
            verb = "remove or update" if key in old else "add"
            noun = "mirror pod annotation" if key == MIRROR_POD else "AppArmor annotations"
            problems.append(forbidden(f"metadata.annotations[{key}]", f"may not {verb} {noun}"))
    present = {key: annotations[key] for key in changed if key in annotations}
    return problems + validate_pod_annotations(present, spec, POD_ANNOTATIONS)


def validate_annotations_match_fields(annotations: Annotations, spec: Object, path: str) -> list[FieldError]:
    """Validates that seccomp and AppArmor annotations agree with the fields of the spec at `path`."""
    problems = _validate_match("seccomp", annotations.get(POD_SECCOMP), _field(spec, "seccompProfile"), path)
    for container, at in visit_containers(spec, path):
        name = container.get("name") or ""
        seccomp = _field(container, "seccompProfile")
        problems += _validate_match("seccomp", annotations.get(CONTAINER_SECCOMP + name), seccomp, at)
        if not _is_windows(spec):
            app_armor = _field(container, "appArmorProfile") or _field(spec, "appArmorProfile")
            problems += _validate_match("appArmor", annotations.get(APP_ARMOR + name), app_armor, at)
    return problems


def _validate_match(module: str, annotation: str | None, profile: Object | None, path: str) -> list[FieldError]:
    if annotation is None or not profile or profile.get("type") not in ("Localhost", *SECCOMP_TYPES.values()):
        return []
    annotated = _profile_of(annotation, SECCOMP_TYPES if module == "seccomp" else APP_ARMOR_TYPES) or {}
    at = f"{path}.securityContext.{module}Profile"
    if annotated.get("type") != profile["type"]:
        return [forbidden(f"{at}.type", f"{module.lower()} type in annotation and field must match")]
    if profile["type"] == "Localhost" and annotated["localhostProfile"] != profile.get("localhostProfile"):
        return [forbidden(f"{at}.localhostProfile", f"{module.lower()} profile in annotation and field must match")]
    return []


def with_app_armor_fields(spec: Object, annotations: Annotations) -> Object:
    """Returns the spec of a new Pod with its AppArmor annotations copied to the containers' fields."""

    def convert(container: Object) -> Object:
        profile = _profile_of(annotations.get(APP_ARMOR + (container.get("name") or ""), ""), APP_ARMOR_TYPES)
        if profile is None or _field(container, "appArmorProfile") is not None:
            return container
        if validate_app_armor({"appArmorProfile": profile}, "") or profile == _field(spec, "appArmorProfile"):
            return container
        return with_fields(container, {"appArmorProfile": profile}, "securityContext")

    converted = spec
    for name in () if _is_windows(spec) else CONTAINER_LISTS:
        converted = map_field_items(converted, name, convert)
    return converted


def annotation_warnings(annotations: Annotations, spec: Object, path: str) -> list[str]:
    """Returns warnings about deprecated annotations."""
    messages = dict(REMOVED)
    if _field(spec, "seccompProfile") is None:
        messages[POD_SECCOMP] = SECCOMP_REMOVED
    for container, _ in visit_containers(spec, ""):
        name = container.get("name") or ""
        if _field(container, "seccompProfile") is None:
            messages[CONTAINER_SECCOMP + name] = SECCOMP_REMOVED
        if path == POD_ANNOTATIONS and _is_windows(spec):
            continue
        profile = _field(container, "appArmorProfile") or _field(spec, "appArmorProfile")
        annotated = _profile_of(annotations.get(APP_ARMOR + name, ""), APP_ARMOR_TYPES)
        # In a Pod, a container's field may be the copy that `with_app_armor_fields` made.
        is_copy = path == POD_ANNOTATIONS and _field(container, "appArmorProfile") == annotated
        if profile is None or is_copy or (profile != annotated and _field(container, "appArmorProfile") is None):
            messages[APP_ARMOR + name] = APP_ARMOR_DEPRECATED
    return [f"{path}[{key}]: {message}" for key, message in messages.items() if key in annotations]


def _profile_of(annotation: str, types: Mapping[str, str]) -> Object | None:
    """Converts an annotation to the corresponding field; None if it is invalid."""
    if annotation.startswith(LOCALHOST):
        return {"type": "Localhost", "localhostProfile": annotation.removeprefix(LOCALHOST)}
    return {"type": types[annotation]} if annotation in types else None


def _field(holder: Object, name: str) -> Object | None:
    context: Object = holder.get("securityContext") or {}
    return context.get(name)


def _is_windows(spec: Object) -> bool:
    return (spec.get("os") or {}).get("name") == "windows"
