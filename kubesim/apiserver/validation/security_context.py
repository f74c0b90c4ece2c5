"""Validation of the security contexts of a Pod and its containers.

Left out: upstream allows `allowPrivilegeEscalation: false` in an update of a template that already adds CAP_SYS_ADMIN.
Upstream: ValidateSecurityContext and validatePodSpecSecurityContext in pkg/apis/core/validation.
"""

import re
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    Struct,
    duplicate,
    forbidden,
    invalid,
    not_supported,
    required,
    too_long,
)
from kubesim.apiserver.validation.common import validate_optional_enum, visit_containers
from kubesim.apiserver.validation.file_paths import validate_local_descending_path
from kubesim.apiserver.validation.go_pod import internal_struct
from kubesim.apiserver.validation.pod_os import validate_windows_options

ID_MAX = 2**31 - 1
ID_RULE = f"must be between 0 and {ID_MAX}, inclusive"
PROFILE_TYPES = ("Localhost", "RuntimeDefault", "Unconfined")
PROC_MOUNTS = ("Default", "Unmasked")
CHANGE_POLICIES = ("Always", "OnRootMismatch")
GROUPS_POLICIES = ("Merge", "Strict")
SELINUX_POLICIES = ("MountOption", "Recursive")
PROFILE_LENGTH_MAX = 4095
SYSCTL = "([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
SYSCTL_LENGTH_MAX = 253
SYSCTL_RULE = f"must have at most {SYSCTL_LENGTH_MAX} characters and match regex ^{SYSCTL}$"
WITHOUT_HOST_USERS = "when `hostUsers` is false"
IPC_SYSCTLS = (
    "kernel.sem", "kernel.shm", "kernel.shmall", "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced",
    "kernel.msg", "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni",
)  # fmt: skip

_sysctl_match = re.compile(SYSCTL).fullmatch


def validate_pod_spec_security_context(spec: Object, path: str) -> list[FieldError]:
    """Validates the Pod's security context. `path` is that of the spec."""
    context: Object = spec.get("securityContext") or {}
    at = f"{path}.securityContext"
    problems = _validate_ids(context, at, ("fsGroup", "runAsUser", "runAsGroup"))
    for index, group in enumerate(context.get("supplementalGroups") or ()):
        problems += [] if 0 <= group <= ID_MAX else [invalid(f"{at}.supplementalGroups[{index}]", group, ID_RULE)]
    problems += _validate_sysctls(context.get("sysctls") or (), spec, f"{at}.sysctls")
    problems += validate_optional_enum(f"{at}.fsGroupChangePolicy", context.get("fsGroupChangePolicy"), CHANGE_POLICIES)
    problems += _validate_seccomp(context, at)
    if context.get("windowsOptions"):
        problems += validate_windows_options(context["windowsOptions"], f"{at}.windowsOptions")
    problems += validate_app_armor(context, at)
    problems += validate_optional_enum(
        f"{at}.supplementalGroupsPolicy", context.get("supplementalGroupsPolicy"), GROUPS_POLICIES
    )
    return problems + validate_optional_enum(
        f"{at}.seLinuxChangePolicy", context.get("seLinuxChangePolicy"), SELINUX_POLICIES
    )


def validate_host_users(spec: Object, path: str) -> list[FieldError]:
    """Validates a Pod with `hostUsers: false`, which cannot use the host's namespaces or block devices."""
    fields = (("hostNetwork", "hostNetwork"), ("hostPID", "HostPID"), ("hostIPC", "HostIPC"))
    paths = [f"{path}.{shown_as}" for name, shown_as in fields if spec.get(name)]
    paths += [f"{at}.volumeDevices" for container, at in visit_containers(spec, path) if container.get("volumeDevices")]
    return [forbidden(at, WITHOUT_HOST_USERS) for at in paths]


def validate_security_context(context: Object, path: str, *, host_users: bool) -> list[FieldError]:
    """Validates a container's security context."""
    problems = _validate_ids(context, path, ("runAsUser", "runAsGroup"))
    mount = context.get("procMount")
    problems += validate_optional_enum(f"{path}.procMount", mount, PROC_MOUNTS)
    if host_users and mount == "Unmasked":
        problems.append(invalid(f"{path}.procMount", mount, "`hostUsers` must be false to use `Unmasked`"))
    problems += _validate_seccomp(context, path)
    if context.get("allowPrivilegeEscalation") is False:
        message = "cannot set `allowPrivilegeEscalation` to false and "
        if context.get("privileged"):
            problems.append(
                invalid(path, internal_struct(context, "SecurityContext"), message + "`privileged` to true")
            )
        if "CAP_SYS_ADMIN" in ((context.get("capabilities") or {}).get("add") or ()):
            problems.append(
                invalid(path, internal_struct(context, "SecurityContext"), message + "`capabilities.Add` CAP_SYS_ADMIN")
            )
    if context.get("windowsOptions"):
        problems += validate_windows_options(context["windowsOptions"], f"{path}.windowsOptions")
    return problems + validate_app_armor(context, path)


def _validate_ids(context: Object, path: str, names: tuple[str, ...]) -> list[FieldError]:
    return [
        invalid(f"{path}.{name}", context[name], ID_RULE)
        for name in names
        if context.get(name) is not None and not 0 <= context[name] <= ID_MAX
    ]


def _validate_seccomp(context: Object, path: str) -> list[FieldError]:
    profile = context.get("seccompProfile")
    if profile is None:
        return []
    at = f"{path}.seccompProfile"
    kind = profile.get("type") or ""
    local = profile.get("localhostProfile")
    problems: list[FieldError] = []
    if not kind:
        problems.append(required(f"{at}.type", "type is required when seccompProfile is set"))
    elif kind not in PROFILE_TYPES:
        problems.append(not_supported(f"{at}.type", kind, PROFILE_TYPES))
    if kind == "Localhost":
        if local is None:
            message = "must be set when seccomp type is Localhost"
            return [*problems, required(f"{at}.localhostProfile", message)]
        return problems + validate_local_descending_path(local, f"{at}.localhostProfile")
    if local is not None:
        whole = Struct({"Type": kind, "LocalhostProfile": local})
        message = "can only be set when seccomp type is Localhost"
        problems.append(invalid(f"{at}.localhostProfile", whole, message))
    return problems


def validate_app_armor(context: Object, path: str) -> list[FieldError]:
    """Validates the AppArmor profile of a security context."""
    profile = context.get("appArmorProfile")
    if profile is None:
        return []
    at = f"{path}.appArmorProfile"
    kind = profile.get("type") or ""
    local = profile.get("localhostProfile")
    if kind == "Localhost":
        if local is not None and local != local.strip():
            return [invalid(f"{at}.localhostProfile", local, "must not be padded with whitespace")]
        if len(local or "") > PROFILE_LENGTH_MAX:
            return [too_long(f"{at}.localhostProfile", PROFILE_LENGTH_MAX)]
        return [] if local else [required(f"{at}.localhostProfile", "must be set when AppArmor type is Localhost")]
    if kind in PROFILE_TYPES:
        message = "can only be set when AppArmor type is Localhost"
        return [] if local is None else [invalid(f"{at}.localhostProfile", local, message)]
    if not kind:
        return [required(f"{at}.type", "type is required when appArmorProfile is set")]
    return [not_supported(f"{at}.type", kind, PROFILE_TYPES)]


def _validate_sysctls(sysctls: Any, spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, sysctl in enumerate(sysctls):
        at = f"{path}[{index}].name"
        name = sysctl.get("name") or ""
        if not name:
            problems.append(required(at))
        elif len(name) > SYSCTL_LENGTH_MAX or not _sysctl_match(name):
            problems.append(invalid(at, name, SYSCTL_RULE))
        elif name in seen:
            problems.append(duplicate(at, name))
        dotted = name.replace("/", ".") if "/" in name.partition(".")[0] else name
        if spec.get("hostNetwork") and dotted.startswith("net."):
            problems.append(invalid(at, name, "may not be specified when 'hostNetwork' is true"))
        if spec.get("hostIPC") and (dotted in IPC_SYSCTLS or dotted.startswith("fs.mqueue.")):
            problems.append(invalid(at, name, "may not be specified when 'hostIPC' is true"))
        seen.add(name)
    return problems
