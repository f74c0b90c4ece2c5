"""What is wrong with the containers of a Pod, their probes, hooks and security contexts.

Upstream: validateContainers, validateInitContainers, validateContainerCommon, validateProbe and validateLifecycle in
pkg/apis/core/validation.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import msgspec

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    Struct,
    duplicate,
    each,
    forbidden,
    header_name,
    invalid,
    not_negative,
    not_supported,
    port_name,
    port_number,
    port_or_name,
    required,
)
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.validation.container_resources import validate_resize_policy, validate_resources
from kubesim.apiserver.validation.environment import validate_environment, validate_environment_sources
from kubesim.apiserver.validation.file_paths import descending
from kubesim.apiserver.validation.go_pod import shown
from kubesim.apiserver.validation.volumes import validate_mounts

PULL_POLICIES = ("Always", "IfNotPresent", "Never")
PROTOCOLS = ("SCTP", "TCP", "UDP")
MESSAGE_POLICIES = ("File", "FallbackToLogsOnError")
RESTART_POLICIES = ("Always", "Never", "OnFailure")
ONLY_SIDECARS = "may not be set for init containers without restartPolicy=Always"
PADDED = "must not have leading or trailing whitespace"

SCHEMES = ("HTTP", "HTTPS")
PROBE_HANDLERS = ("exec", "httpGet", "tcpSocket", "grpc")
HOOK_HANDLERS = ("exec", "httpGet", "tcpSocket", "sleep")
COUNTS = ("initialDelaySeconds", "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold")
PROBES = ("livenessProbe", "readinessProbe", "startupProbe")
STOP_SIGNAL_NEEDS_OS = "may not be set for containers with empty `spec.os.name`"


class Surroundings(msgspec.Struct, frozen=True):
    """The fields of a Pod on which the validation of its containers depends."""

    volumes: Mapping[str, Object]
    claim_names: frozenset[str] = frozenset()
    restart_policy: str | None = None
    grace_seconds: int | None = None
    host_users: bool = True
    os_name: str = ""


def validate_containers(containers: list[Object], path: str, pod: Surroundings) -> list[FieldError]:
    """What is wrong with the containers."""
    if not containers:
        return [required(path)]
    problems: list[FieldError] = []
    names: set[str] = set()
    for index, container in enumerate(containers):
        at = f"{path}[{index}]"
        name = container.get("name") or ""
        problems += validate_container(container, at, pod)
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        names.add(name)
        if container.get("lifecycle") is not None:
            problems += validate_lifecycle(container["lifecycle"], f"{at}.lifecycle", pod.grace_seconds, pod.os_name)
        problems += validate_probes(container, at, pod.grace_seconds)
        problems += _restart_policy(container, at)
    return problems + _host_ports(containers, path)


def validate_init_containers(
    containers: list[Object], path: str, pod: Surroundings, regular: list[Object]
) -> list[FieldError]:
    """What is wrong with init containers and sidecars."""
    problems: list[FieldError] = []
    names = {container.get("name") or "" for container in regular}
    for index, container in enumerate(containers):
        at = f"{path}[{index}]"
        name = container.get("name") or ""
        problems += validate_container(container, at, pod) + _restart_policy(container, at)
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        elif name:
            names.add(name)
        problems += _host_ports([container], path)
        if container.get("restartPolicy") == "Always":
            if container.get("lifecycle") is not None:
                where = f"{at}.lifecycle"
                problems += validate_lifecycle(container["lifecycle"], where, pod.grace_seconds, pod.os_name)
            problems += validate_probes(container, at, pod.grace_seconds)
        else:
            fields = ("lifecycle", *PROBES)
            problems += [
                forbidden(f"{at}.{each_}", ONLY_SIDECARS) for each_ in fields if container.get(each_) is not None
            ]
            problems += [
                invalid(f"{at}.resizePolicy[{number}].restartPolicy", "RestartContainer", RUNS_ONCE)
                for number, policy in enumerate(container.get("resizePolicy") or ())
                if policy.get("restartPolicy") == "RestartContainer"
            ]
    return problems


def validate_container(container: Object, path: str, pod: Surroundings) -> list[FieldError]:
    """What is wrong with a container of any kind."""
    name = container.get("name") or ""
    image = container.get("image") or ""
    problems = each(f"{path}.name", name, dns_label(name)) if name else [required(f"{path}.name")]
    if not image:
        problems.append(required(f"{path}.image"))
    problems += _one_of(container, "terminationMessagePolicy", path, MESSAGE_POLICIES)
    if container.get("ports"):
        problems += _ports(container["ports"], f"{path}.ports")
    if container.get("env"):
        problems += validate_environment(container["env"], f"{path}.env")
    if container.get("envFrom"):
        problems += validate_environment_sources(container["envFrom"], f"{path}.envFrom")
    problems += validate_mounts(container, path, pod.volumes)
    problems += _one_of(container, "imagePullPolicy", path, PULL_POLICIES)
    if container.get("resources"):
        problems += validate_resources(container["resources"], f"{path}.resources", pod.claim_names)
    if container.get("resizePolicy"):
        problems += validate_resize_policy(container["resizePolicy"], f"{path}.resizePolicy", pod.restart_policy)
    context = container.get("securityContext")
    if context:
        at = f"{path}.securityContext"
        problems += validate_container_security(context, at, host_users=pod.host_users)
    return problems


def image_padding(containers: list[Object], path: str) -> list[FieldError]:
    """Images with spaces around them, which only templates can have."""
    return [
        invalid(f"{path}[{index}].image", container["image"], PADDED)
        for index, container in enumerate(containers)
        if (container.get("image") or "") != (container.get("image") or "").strip()
    ]


RUNS_ONCE = "must not be set to 'RestartContainer' for non-sidecar initContainers"
RULE_ACTIONS = ("Restart", "RestartAllContainers")
RULE_OPERATORS = ("In", "NotIn")


def _one_of(container: Object, name: str, path: str, allowed: tuple[str, ...]) -> list[FieldError]:
    value = container.get(name) or ""
    if value in allowed:
        return []
    return [not_supported(f"{path}.{name}", value, allowed) if value else required(f"{path}.{name}")]


def _restart_policy(container: Object, path: str) -> list[FieldError]:
    policy = container.get("restartPolicy")
    rules = container.get("restartPolicyRules") or []
    problems: list[FieldError] = []
    if policy not in (None, *RESTART_POLICIES):
        problems.append(not_supported(f"{path}.restartPolicy", policy, RESTART_POLICIES))
    if rules and policy is None:
        words = "must specify restartPolicy when restart rules are used"
        problems.append(required(f"{path}.restartPolicy", words))
    for index, rule in enumerate(rules):
        at = f"{path}.restartPolicyRules[{index}]"
        exit_codes = rule.get("exitCodes")
        problems += _one_of(rule, "action", at, RULE_ACTIONS)
        if exit_codes is None:
            problems.append(required(f"{at}.exitCodes", "must be specified"))
        else:
            problems += _one_of(exit_codes, "operator", f"{at}.exitCodes", RULE_OPERATORS)
    return problems


def _ports(ports: list[Object], path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    names: set[str] = set()
    for index, port in enumerate(ports):
        at = f"{path}[{index}]"
        name = port.get("name") or ""
        number = port.get("containerPort") or 0
        if name:
            wrong = each(f"{at}.name", name, port_name(name))
            problems += wrong or ([duplicate(f"{at}.name", name)] if name in names else [])
            names.add(name)
        if not number:
            problems.append(required(f"{at}.containerPort"))
        else:
            problems += each(f"{at}.containerPort", number, port_number(number))
        if host_port := port.get("hostPort"):
            problems += each(f"{at}.hostPort", host_port, port_number(host_port))
        problems += _one_of(port, "protocol", at, PROTOCOLS)
    return problems


def _host_ports(containers: list[Object], path: str) -> list[FieldError]:
    """Host ports that are used twice."""
    problems: list[FieldError] = []
    taken: set[str] = set()
    for index, container in enumerate(containers):
        for number, port in enumerate(container.get("ports") or ()):
            if not port.get("hostPort"):
                continue
            key = f"{port.get('protocol', 'TCP')}/{port.get('hostIP') or ''}/{port['hostPort']}"
            if key in taken:
                problems.append(duplicate(f"{path}[{index}].ports[{number}].hostPort", key))
            taken.add(key)
    return problems


def validate_lifecycle(lifecycle: Object, path: str, grace_seconds: int | None, os_name: str = "") -> list[FieldError]:
    """What is wrong with the hooks."""
    problems: list[FieldError] = []
    for name in ("postStart", "preStop"):
        if lifecycle.get(name) is not None:
            problems += _handler(lifecycle[name], f"{path}.{name}", HOOK_HANDLERS, grace_seconds)
    if lifecycle.get("stopSignal") and not os_name:
        problems.append(forbidden(f"{path}.stopSignal", STOP_SIGNAL_NEEDS_OS))
    return problems


def validate_probes(container: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    """What is wrong with a container's probes."""
    problems: list[FieldError] = []
    for name in PROBES:
        probe = container.get(name)
        if probe is None:
            continue
        at = f"{path}.{name}"
        problems += _probe(probe, at, grace_seconds)
        if name == "readinessProbe":
            if probe.get("terminationGracePeriodSeconds") is not None:
                seconds = probe["terminationGracePeriodSeconds"]
                words = "must not be set for readinessProbes"
                problems.append(invalid(f"{at}.terminationGracePeriodSeconds", seconds, words))
        elif probe.get("successThreshold", 0) != 1:
            problems.append(invalid(f"{at}.successThreshold", probe.get("successThreshold", 0), "must be 1"))
    return problems


def _probe(probe: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    problems = _handler(probe, path, PROBE_HANDLERS, grace_seconds)
    for name in COUNTS:
        problems += not_negative(f"{path}.{name}", probe.get(name))
    seconds = probe.get("terminationGracePeriodSeconds")
    if seconds is not None and seconds <= 0:
        problems.append(invalid(f"{path}.terminationGracePeriodSeconds", seconds, "must be greater than 0"))
    return problems


def _handler(holder: Object, path: str, kinds: tuple[str, ...], grace_seconds: int | None) -> list[FieldError]:
    problems: list[FieldError] = []
    given = [kind for kind in kinds if holder.get(kind) is not None]
    for index, kind in enumerate(given):
        at = f"{path}.{kind}"
        if index:
            problems.append(forbidden(at, "may not specify more than 1 handler type"))
        else:
            problems += _action(kind, holder[kind], at, grace_seconds)
    return problems if given else [required(path, "must specify a handler type")]


def _action(kind: str, action: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    if kind == "exec":
        return [] if action.get("command") else [required(f"{path}.command")]
    if kind == "httpGet":
        return _http(action, path)
    if kind == "grpc":
        return each(f"{path}.port", action.get("port", 0), port_number(action.get("port", 0)))
    if kind == "tcpSocket":
        return each(f"{path}.port", action.get("port", 0), port_or_name(action.get("port", 0)))
    seconds = action.get("seconds", 0)
    if grace_seconds is None or 0 <= seconds <= grace_seconds:
        return []
    words = f"must be non-negative and less than terminationGracePeriodSeconds ({grace_seconds})"
    return [invalid(path, seconds, words)]


def _http(action: Object, path: str) -> list[FieldError]:
    problems = [] if action.get("path") else [required(f"{path}.path")]
    problems += each(f"{path}.port", action.get("port", 0), port_or_name(action.get("port", 0)))
    if action.get("scheme") not in SCHEMES:
        problems.append(not_supported(f"{path}.scheme", action.get("scheme", ""), SCHEMES))
    for header in action.get("httpHeaders") or ():
        name = header.get("name", "")
        problems += each(f"{path}.httpHeaders", name, header_name(name))
    return problems


# -- security context ----------------------------------------------------------------------------------
# What is wrong with the security contexts of a Pod and its containers.
#
# Left out: names of Windows users, sysctls of the host's namespaces, annotations of old releases.
# Upstream: ValidateSecurityContext and validatePodSpecSecurityContext in pkg/apis/core/validation.

ID_MAX = 0xFFFFFFFF
ID_RULE = f"must be between 0 and {ID_MAX}, inclusive"
PROFILE_TYPES = ("Localhost", "RuntimeDefault", "Unconfined")
PROC_MOUNTS = ("Default", "Unmasked")
CHANGE_POLICIES = ("Always", "OnRootMismatch")
GROUPS_POLICIES = ("Merge", "Strict")
SELINUX_POLICIES = ("MountOption", "Recursive")
SYSCTL = "([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
SYSCTL_LENGTH_MAX = 253
SYSCTL_RULE = f"must have at most {SYSCTL_LENGTH_MAX} characters and match regex ^{SYSCTL}$"
WITHOUT_HOST_USERS = "when `pod.Spec.HostUsers` is false"

_sysctl_match = re.compile(SYSCTL).fullmatch


def validate_pod_security(spec: Object, path: str) -> list[FieldError]:
    """What holds for the whole Pod; `path` is that of the spec."""
    context: Object = spec.get("securityContext") or {}
    at = f"{path}.securityContext"
    problems = _ids(context, at, ("fsGroup", "runAsUser", "runAsGroup"))
    for index, group in enumerate(context.get("supplementalGroups") or ()):
        problems += [] if 0 <= group <= ID_MAX else [invalid(f"{at}.supplementalGroups[{index}]", group, ID_RULE)]
    if spec.get("shareProcessNamespace") and spec.get("hostPID"):
        words = "ShareProcessNamespace and HostPID cannot both be enabled"
        problems.append(invalid(f"{at}.shareProcessNamespace", True, words))
    problems += _sysctls(context.get("sysctls") or (), f"{at}.sysctls")
    problems += _choice(context, "fsGroupChangePolicy", at, CHANGE_POLICIES)
    problems += _seccomp(context, at) + _app_armor(context, at)
    problems += _choice(context, "supplementalGroupsPolicy", at, GROUPS_POLICIES)
    return problems + _choice(context, "seLinuxChangePolicy", at, SELINUX_POLICIES)


def validate_host_users(spec: Object, path: str) -> list[FieldError]:
    """What is wrong with a Pod that has user ids of its own: it cannot be in namespaces of its node."""
    fields = (("hostNetwork", "hostNetwork"), ("hostPID", "HostPID"), ("hostIPC", "HostIPC"))
    return [forbidden(f"{path}.{shown_as}", WITHOUT_HOST_USERS) for name, shown_as in fields if spec.get(name)]


def validate_container_security(context: Object, path: str, *, host_users: bool) -> list[FieldError]:
    """What holds for one container."""
    problems = _ids(context, path, ("runAsUser", "runAsGroup"))
    mount = context.get("procMount")
    problems += [] if mount in (None, *PROC_MOUNTS) else [not_supported(f"{path}.procMount", mount, PROC_MOUNTS)]
    if host_users and mount == "Unmasked":
        problems.append(invalid(f"{path}.procMount", mount, "`hostUsers` must be false to use `Unmasked`"))
    problems += _seccomp(context, path)
    if context.get("allowPrivilegeEscalation") is False:
        whole = Struct(shown(context, "SecurityContext"))
        words = "cannot set `allowPrivilegeEscalation` to false and "
        if context.get("privileged"):
            problems.append(invalid(path, whole, words + "`privileged` to true"))
        if "CAP_SYS_ADMIN" in ((context.get("capabilities") or {}).get("add") or ()):
            problems.append(invalid(path, whole, words + "`capabilities.Add` CAP_SYS_ADMIN"))
    return problems + _app_armor(context, path)


def _ids(context: Object, path: str, names: tuple[str, ...]) -> list[FieldError]:
    return [
        invalid(f"{path}.{name}", context[name], ID_RULE)
        for name in names
        if context.get(name) is not None and not 0 <= context[name] <= ID_MAX
    ]


def _choice(context: Object, name: str, path: str, allowed: tuple[str, ...]) -> list[FieldError]:
    value = context.get(name)
    return [] if value in (None, *allowed) else [not_supported(f"{path}.{name}", value, allowed)]


def _seccomp(context: Object, path: str) -> list[FieldError]:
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
            words = "must be set when seccomp type is Localhost"
            return [*problems, required(f"{at}.localhostProfile", words)]
        return problems + descending(local, f"{at}.localhostProfile")
    if local is not None:
        whole = Struct({"Type": kind, "LocalhostProfile": local})
        words = "can only be set when seccomp type is Localhost"
        problems.append(invalid(f"{at}.localhostProfile", whole, words))
    return problems


def _app_armor(context: Object, path: str) -> list[FieldError]:
    profile = context.get("appArmorProfile")
    if profile is None:
        return []
    at = f"{path}.appArmorProfile"
    kind = profile.get("type") or ""
    local = profile.get("localhostProfile")
    if kind == "Localhost":
        if local is not None and local != local.strip():
            return [invalid(f"{at}.localhostProfile", local, "must not be padded with whitespace")]
        return [] if local else [required(f"{at}.localhostProfile", "must be set when AppArmor type is Localhost")]
    if kind in PROFILE_TYPES:
        words = "can only be set when AppArmor type is Localhost"
        return [] if local is None else [invalid(f"{at}.localhostProfile", local, words)]
    if not kind:
        return [required(f"{at}.type", "type is required when appArmorProfile is set")]
    return [not_supported(f"{at}.type", kind, PROFILE_TYPES)]


def _sysctls(sysctls: Any, path: str) -> list[FieldError]:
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
        seen.add(name)
    return problems
