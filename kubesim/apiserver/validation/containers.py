"""Validation of a Pod's containers, including their ports, probes and lifecycle hooks.

Upstream: validateContainers, validateInitContainers, validateContainerCommon, validateProbe and validateLifecycle in
pkg/apis/core/validation.
"""

from collections.abc import Mapping

import msgspec

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    duplicate,
    each,
    forbidden,
    header_name,
    invalid,
    missing,
    not_negative,
    not_supported,
    port_name,
    port_number,
    port_or_name,
    required,
)
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.validation.common import validate_enum, validate_max_items, validate_optional_enum
from kubesim.apiserver.validation.container_resources import validate_resize_policy, validate_resource_requirements
from kubesim.apiserver.validation.environment import validate_env, validate_env_from
from kubesim.apiserver.validation.security_context import validate_security_context
from kubesim.apiserver.validation.volumes import validate_volume_mounts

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
RULES_MAX = 20
EXIT_CODES_MAX = 255
NOT_FOR_EPHEMERAL = "cannot be set for an Ephemeral Container"
# The fields that an ephemeral container may not set, in the order of the Go struct.
NOT_EPHEMERAL_FIELDS = (
    "ports", "resources", "resizePolicy", "restartPolicy", "restartPolicyRules", "livenessProbe", "readinessProbe",
    "startupProbe", "lifecycle",
)  # fmt: skip


class PodContext(msgspec.Struct, frozen=True):
    """The fields of a Pod on which the validation of its containers depends."""

    volumes: Mapping[str, Object]
    claim_names: frozenset[str] = frozenset()
    restart_policy: str | None = None
    grace_seconds: int | None = None
    host_users: bool = True


def validate_containers(containers: list[Object], path: str, pod: PodContext) -> list[FieldError]:
    """Validates the containers."""
    if not containers:
        return [required(path)]
    problems: list[FieldError] = []
    names: set[str] = set()
    for index, container in enumerate(containers):
        at = f"{path}[{index}]"
        name = container.get("name") or ""
        problems += validate_container_common(container, at, pod)
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        names.add(name)
        if container.get("lifecycle") is not None:
            problems += validate_lifecycle(container["lifecycle"], f"{at}.lifecycle", pod.grace_seconds)
        problems += validate_probes(container, at, pod.grace_seconds)
        if "restartPolicy" in container or "restartPolicyRules" in container:
            problems += _validate_restart_policy(container, at)
    return problems + _validate_host_ports(containers, path)


def validate_init_containers(
    containers: list[Object], path: str, pod: PodContext, regular: list[Object]
) -> list[FieldError]:
    """Validates init containers and sidecars."""
    problems: list[FieldError] = []
    names = {container.get("name") or "" for container in regular}
    for index, container in enumerate(containers):
        at = f"{path}[{index}]"
        name = container.get("name") or ""
        problems += validate_container_common(container, at, pod)
        if container.get("restartPolicy") is not None:
            problems += _validate_restart_policy(container, at)
        elif container.get("restartPolicyRules"):
            problems.append(required(f"{at}.restartPolicy", RULES_NEED_POLICY))
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        elif name:
            names.add(name)
        problems += _validate_host_ports([container], path)
        if container.get("restartPolicy") == "Always":
            if container.get("lifecycle") is not None:
                where = f"{at}.lifecycle"
                problems += validate_lifecycle(container["lifecycle"], where, pod.grace_seconds)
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


def validate_ephemeral_containers(spec: Object, path: str, pod: PodContext) -> list[FieldError]:
    """Validates the ephemeral containers of the Pod spec at `path`."""
    others = {other.get("name") or "" for field in ("containers", "initContainers") for other in spec.get(field) or ()}
    names = set(others)
    problems: list[FieldError] = []
    for index, container in enumerate(spec.get("ephemeralContainers") or ()):
        at = f"{path}.ephemeralContainers[{index}]"
        name = container.get("name") or ""
        problems += validate_container_common(container, at, pod)
        problems += [problem._replace(field=f"{at}.image") for problem in validate_image_whitespace([container], at)]
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        names.add(name)
        target = container.get("targetContainerName")
        if target and target not in others:
            problems.append(missing(f"{at}.targetContainerName", target))
        fields = [field for field in NOT_EPHEMERAL_FIELDS if container.get(field) is not None]
        if not container.get("resources") and "resources" in fields:  # Defaulting adds an empty one.
            fields.remove("resources")
        for number, mount in enumerate(container.get("volumeMounts") or ()):
            fields += [f"volumeMounts[{number}].{field}" for field in ("subPath", "subPathExpr") if mount.get(field)]
        problems += [forbidden(f"{at}.{field}", NOT_FOR_EPHEMERAL) for field in fields]
    return problems


def validate_container_common(container: Object, path: str, pod: PodContext) -> list[FieldError]:
    """Validates the fields that all types of container share."""
    name = container.get("name") or ""
    image = container.get("image") or ""
    problems = each(f"{path}.name", name, dns_label(name)) if name else [required(f"{path}.name")]
    if not image:
        problems.append(required(f"{path}.image"))
    problems += validate_enum(
        f"{path}.terminationMessagePolicy", container.get("terminationMessagePolicy"), MESSAGE_POLICIES
    )
    if container.get("ports"):
        problems += _validate_ports(container["ports"], f"{path}.ports")
    if container.get("env"):
        problems += validate_env(container["env"], f"{path}.env")
    if container.get("envFrom"):
        problems += validate_env_from(container["envFrom"], f"{path}.envFrom")
    problems += validate_volume_mounts(container, path, pod.volumes)
    problems += validate_enum(f"{path}.imagePullPolicy", container.get("imagePullPolicy"), PULL_POLICIES)
    if container.get("resources"):
        problems += validate_resource_requirements(container["resources"], f"{path}.resources", pod.claim_names)
    if container.get("resizePolicy"):
        problems += validate_resize_policy(container["resizePolicy"], f"{path}.resizePolicy", pod.restart_policy)
    context = container.get("securityContext")
    if context:
        at = f"{path}.securityContext"
        problems += validate_security_context(context, at, host_users=pod.host_users)
    return problems


def validate_image_whitespace(containers: list[Object], path: str) -> list[FieldError]:
    """Rejects images with leading or trailing whitespace, which only templates can have."""
    return [
        invalid(f"{path}[{index}].image", container["image"], PADDED)
        for index, container in enumerate(containers)
        if (container.get("image") or "") != (container.get("image") or "").strip()
    ]


RUNS_ONCE = "must not be set to 'RestartContainer' for non-sidecar initContainers"
RULES_NEED_POLICY = "must specify restartPolicy when restart rules are used"
RULE_ACTIONS = ("Restart", "RestartAllContainers")
RULE_OPERATORS = ("In", "NotIn")


def _validate_restart_policy(container: Object, path: str) -> list[FieldError]:
    policy = container.get("restartPolicy")
    rules = container.get("restartPolicyRules") or []
    problems = validate_optional_enum(f"{path}.restartPolicy", policy, RESTART_POLICIES)
    if rules and policy is None:
        problems.append(required(f"{path}.restartPolicy", RULES_NEED_POLICY))
    problems += validate_max_items(f"{path}.restartPolicyRules", rules, RULES_MAX)
    for index, rule in enumerate(rules):
        at = f"{path}.restartPolicyRules[{index}]"
        codes = rule.get("exitCodes")
        problems += validate_optional_enum(f"{at}.action", rule.get("action") or "", RULE_ACTIONS)
        if codes is None:
            problems.append(required(f"{at}.exitCodes", "must be specified"))
        else:
            problems += validate_optional_enum(f"{at}.exitCodes.operator", codes.get("operator") or "", RULE_OPERATORS)
            problems += validate_max_items(f"{at}.exitCodes.values", codes.get("values") or (), EXIT_CODES_MAX)
    return problems


def _validate_ports(ports: list[Object], path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    names: set[str] = set()
    for index, port in enumerate(ports):
        at = f"{path}[{index}]"
        name = port.get("name") or ""
        number = port.get("containerPort") or 0
        if name:
            errors = each(f"{at}.name", name, port_name(name))
            problems += errors or ([duplicate(f"{at}.name", name)] if name in names else [])
            names.add(name)
        if not number:
            problems.append(required(f"{at}.containerPort"))
        else:
            problems += each(f"{at}.containerPort", number, port_number(number))
        if host_port := port.get("hostPort"):
            problems += each(f"{at}.hostPort", host_port, port_number(host_port))
        problems += validate_enum(f"{at}.protocol", port.get("protocol"), PROTOCOLS)
    return problems


def _validate_host_ports(containers: list[Object], path: str) -> list[FieldError]:
    """Rejects host ports that are used twice."""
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


def validate_lifecycle(lifecycle: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    """Validates the lifecycle hooks."""
    problems: list[FieldError] = []
    for name in ("postStart", "preStop"):
        if lifecycle.get(name) is not None:
            problems += _validate_handler(lifecycle[name], f"{path}.{name}", HOOK_HANDLERS, grace_seconds)
    return problems


def validate_probes(container: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    """Validates a container's probes."""
    problems: list[FieldError] = []
    for name in PROBES:
        probe = container.get(name)
        if probe is None:
            continue
        at = f"{path}.{name}"
        problems += _validate_probe(probe, at, grace_seconds)
        if name == "readinessProbe":
            if probe.get("terminationGracePeriodSeconds") is not None:
                seconds = probe["terminationGracePeriodSeconds"]
                message = "must not be set for readinessProbes"
                problems.append(invalid(f"{at}.terminationGracePeriodSeconds", seconds, message))
        elif probe.get("successThreshold", 0) != 1:
            problems.append(invalid(f"{at}.successThreshold", probe.get("successThreshold", 0), "must be 1"))
    return problems


def _validate_probe(probe: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    problems = _validate_handler(probe, path, PROBE_HANDLERS, grace_seconds)
    for name in COUNTS:
        problems += not_negative(f"{path}.{name}", probe.get(name))
    seconds = probe.get("terminationGracePeriodSeconds")
    if seconds is not None and seconds <= 0:
        problems.append(invalid(f"{path}.terminationGracePeriodSeconds", seconds, "must be greater than 0"))
    return problems


def _validate_handler(holder: Object, path: str, kinds: tuple[str, ...], grace_seconds: int | None) -> list[FieldError]:
    problems: list[FieldError] = []
    given = [kind for kind in kinds if holder.get(kind) is not None]
    for index, kind in enumerate(given):
        at = f"{path}.{kind}"
        if index:
            problems.append(forbidden(at, "may not specify more than 1 handler type"))
        else:
            problems += _validate_action(kind, holder[kind], at, grace_seconds)
    return problems if given else [required(path, "must specify a handler type")]


def _validate_action(kind: str, action: Object, path: str, grace_seconds: int | None) -> list[FieldError]:
    if kind == "exec":
        return [] if action.get("command") else [required(f"{path}.command")]
    if kind == "httpGet":
        return _validate_http_get_action(action, path)
    if kind == "grpc":
        return each(f"{path}.port", action.get("port", 0), port_number(action.get("port", 0)))
    if kind == "tcpSocket":
        return each(f"{path}.port", action.get("port", 0), port_or_name(action.get("port", 0)))
    seconds = action.get("seconds", 0)
    if grace_seconds is None or 0 <= seconds <= grace_seconds:
        return []
    message = f"must be non-negative and less than terminationGracePeriodSeconds ({grace_seconds})"
    return [invalid(path, seconds, message)]


def _validate_http_get_action(action: Object, path: str) -> list[FieldError]:
    problems = [] if action.get("path") else [required(f"{path}.path")]
    problems += each(f"{path}.port", action.get("port", 0), port_or_name(action.get("port", 0)))
    if action.get("scheme") not in SCHEMES:
        problems.append(not_supported(f"{path}.scheme", action.get("scheme", ""), SCHEMES))
    for header in action.get("httpHeaders") or ():
        name = header.get("name", "")
        problems += each(f"{path}.httpHeaders", name, header_name(name))
    return problems
