"""Validation of Pods and Pod templates.

Upstream: ValidatePodSpec, ValidatePodTemplateSpec and ValidatePodUpdate in pkg/apis/core/validation.
"""

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    Struct,
    duplicate,
    each,
    forbidden,
    invalid,
    required,
    too_long,
)
from kubesim.api.validation.metadata import (
    dns_label,
    dns_subdomain,
    dns_subdomain_with_underscore,
    qualified_name,
    validate_annotations,
    validate_labels,
)
from kubesim.apiserver.validation.addresses import validate_ip
from kubesim.apiserver.validation.common import CONTAINER_LISTS, validate_enum
from kubesim.apiserver.validation.container_resources import validate_pod_resources, validate_resource_requirements
from kubesim.apiserver.validation.containers import (
    PodContext,
    validate_containers,
    validate_ephemeral_containers,
    validate_image_whitespace,
    validate_init_containers,
)
from kubesim.apiserver.validation.environment import validate_file_key_volumes
from kubesim.apiserver.validation.pod_annotations import validate_annotations_match_fields, validate_pod_annotations
from kubesim.apiserver.validation.pod_os import validate_host_process, validate_os
from kubesim.apiserver.validation.scheduling import (
    validate_affinity,
    validate_tolerations,
    validate_topology_spread_constraints,
)
from kubesim.apiserver.validation.security_context import validate_host_users, validate_pod_spec_security_context
from kubesim.apiserver.validation.volumes import validate_volumes

RESTART_POLICIES = ("Always", "OnFailure", "Never")
DNS_POLICIES = ("ClusterFirstWithHostNet", "ClusterFirst", "Default", "None")
PREEMPTION_POLICIES = ("PreemptLowerPriority", "Never")
NAMESERVERS_MAX = 3
SEARCHES_MAX = 32
SEARCH_CHARACTERS_MAX = 2048
DEADLINE_MAX = 2**31 - 1
HOSTNAME_MAX = 64
DEADLINE_RULE = f"must be between 1 and {DEADLINE_MAX}, inclusive"
ACCOUNT_UNSET = "must not be specified when serviceAccountName is not set"
SHARED_AND_HOST_PID = "ShareProcessNamespace and HostPID cannot both be enabled"
SAME_PORT = "must match `containerPort` when `hostNetwork` is true"


def validate_pod_template_spec(template: Object, path: str) -> list[FieldError]:
    """Validates a Pod template."""
    metadata = template.get("metadata") or {}
    spec = template.get("spec") or {}
    problems = validate_labels(metadata.get("labels") or {}, f"{path}.labels")
    annotations = metadata.get("annotations")
    if annotations:
        problems += validate_annotations(annotations, f"{path}.annotations")
        problems += validate_pod_annotations(annotations, spec, f"{path}.annotations")
    problems += validate_pod_spec(spec, f"{path}.spec")
    if annotations:
        problems += validate_annotations_match_fields(annotations, spec, f"{path}.spec")
    if spec.get("ephemeralContainers"):
        message = "ephemeral containers not allowed in pod template"
        problems.append(forbidden(f"{path}.spec.ephemeralContainers", message))
    return problems


def validate_pod_only_fields(spec: Object) -> list[FieldError]:
    """Validates the rules that apply to Pods but not to templates."""
    problems: list[FieldError] = []
    if not spec.get("serviceAccountName"):
        for index, volume in enumerate(spec.get("volumes") or ()):
            for number, source in enumerate((volume.get("projected") or {}).get("sources") or ()):
                if source.get("serviceAccountToken") is not None:
                    at = f"spec.volumes[{index}].projected.sources[{number}].serviceAccountToken"
                    problems.append(forbidden(at, ACCOUNT_UNSET))
    problems += validate_image_whitespace(spec.get("containers") or [], "spec.containers")
    return problems + validate_image_whitespace(spec.get("initContainers") or [], "spec.initContainers")


def pod_context(spec: Object, volumes: dict[str, Object]) -> PodContext:
    """The fields of a Pod on which the validation of its containers depends."""
    claims = frozenset(claim["name"] for claim in spec.get("resourceClaims") or () if claim.get("name"))
    return PodContext(
        volumes,
        claims,
        spec.get("restartPolicy"),
        spec.get("terminationGracePeriodSeconds"),
        host_users=spec.get("hostUsers") is not False,
    )


def validate_pod_spec(spec: Object, path: str, pod_name: str = "") -> list[FieldError]:
    """Validates the Pod spec at `path`. `pod_name` is empty for a template."""
    volumes, problems = validate_volumes(spec.get("volumes") or [], f"{path}.volumes", pod_name)
    pod = pod_context(spec, volumes)
    if spec.get("resourceClaims"):
        problems += _validate_resource_claims(spec["resourceClaims"], f"{path}.resourceClaims")
    containers = spec.get("containers") or []
    first = spec.get("initContainers") or []
    problems += validate_containers(containers, f"{path}.containers", pod)
    if first:
        problems += validate_init_containers(first, f"{path}.initContainers", pod, containers)
    if spec.get("ephemeralContainers"):
        problems += validate_ephemeral_containers(spec, path, pod)
    if spec.get("resources") is not None:
        problems += validate_pod_resources(spec, f"{path}.resources", pod.claim_names)
    if spec.get("hostNetwork"):
        problems += _validate_host_network_ports(containers, f"{path}.containers", is_pod=bool(pod_name))
    problems += _validate_policies(spec, path)
    if spec.get("nodeSelector"):
        problems += validate_labels(spec["nodeSelector"], f"{path}.nodeSelector")
    if spec.get("securityContext"):
        problems += validate_pod_spec_security_context(spec, path)
    if spec.get("shareProcessNamespace") and spec.get("hostPID"):
        problems.append(invalid(f"{path}.shareProcessNamespace", True, SHARED_AND_HOST_PID))
    if spec.get("affinity"):
        problems += validate_affinity(spec["affinity"], f"{path}.affinity")
    problems += _validate_pod_dns_config(spec, f"{path}.dnsConfig")
    problems += _validate_gates(spec, path)
    if spec.get("topologySpreadConstraints"):
        problems += validate_topology_spread_constraints(
            spec["topologySpreadConstraints"], f"{path}.topologySpreadConstraints"
        )
    if spec.get("hostUsers") is False:
        problems += validate_host_users(spec, path)
    problems += _validate_names(spec, path) + _validate_remaining_fields(spec, path)
    if _has_rare_container_fields(spec):
        problems += validate_host_process(spec, path) + validate_file_key_volumes(spec, path)
    return problems


def _has_rare_container_fields(spec: Object) -> bool:
    """Whether the Pod has Windows options or a `fileKeyRef`. This is a fast pre-check, since few Pods do."""
    if "windowsOptions" in (spec.get("securityContext") or ()):
        return True
    for name in CONTAINER_LISTS:
        for container in spec.get(name) or ():
            if "windowsOptions" in (container.get("securityContext") or ()):
                return True
            for variable in container.get("env") or ():
                if "fileKeyRef" in (variable.get("valueFrom") or ()):
                    return True
    return False


def _validate_policies(spec: Object, path: str) -> list[FieldError]:
    problems = validate_enum(f"{path}.restartPolicy", spec.get("restartPolicy"), RESTART_POLICIES)
    return problems + validate_enum(f"{path}.dnsPolicy", spec.get("dnsPolicy"), DNS_POLICIES)


def _validate_names(spec: Object, path: str) -> list[FieldError]:
    problems = _validate_hostname_override(spec, path)
    for name in ("serviceAccountName", "nodeName"):
        if value := spec.get(name):
            problems += each(f"{path}.{name}", value, dns_subdomain(value))
    deadline = spec.get("activeDeadlineSeconds")
    if deadline is not None and not 0 < deadline <= DEADLINE_MAX:
        problems.append(invalid(f"{path}.activeDeadlineSeconds", deadline, DEADLINE_RULE))
    for name in ("hostname", "subdomain"):
        if value := spec.get(name):
            problems += each(f"{path}.{name}", value, dns_label(value))
    return problems


def _validate_hostname_override(spec: Object, path: str) -> list[FieldError]:
    """Validates hostnameOverride."""
    name = spec.get("hostnameOverride")
    path = f"{path}.hostnameOverride"
    if name is None:
        return []
    problems = [
        forbidden(path, f"may not be specified when {other} is true")
        for other in ("setHostnameAsFQDN", "hostNetwork")
        if spec.get(other)
    ]
    if len(name) > HOSTNAME_MAX:
        problems.append(too_long(path, HOSTNAME_MAX))
    return problems + each(path, name, dns_subdomain(name))


def _validate_remaining_fields(spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    if spec.get("tolerations"):
        problems += validate_tolerations(spec["tolerations"], f"{path}.tolerations")
    for index, alias in enumerate(spec.get("hostAliases") or ()):
        at = f"{path}.hostAliases[{index}]"
        problems += validate_ip(alias.get("ip") or "", f"{at}.ip")
        for number, host in enumerate(alias.get("hostnames") or ()):
            problems += each(f"{at}.hostnames[{number}]", host, dns_subdomain(host))
    for name in ("priorityClassName", "runtimeClassName"):
        value = spec.get(name)
        if value or (value == "" and name == "runtimeClassName"):
            problems += each(f"{path}.{name}", value, dns_subdomain(value))
    if spec.get("preemptionPolicy") is not None:
        problems += validate_enum(f"{path}.preemptionPolicy", spec["preemptionPolicy"], PREEMPTION_POLICIES)
    if spec.get("overhead"):
        problems += validate_resource_requirements({"limits": spec["overhead"]}, f"{path}.overhead")
    return problems if spec.get("os") is None else problems + validate_os(spec, path)


def _validate_pod_dns_config(spec: Object, path: str) -> list[FieldError]:
    config: Object | None = spec.get("dnsConfig")
    if spec.get("dnsPolicy") == "None":
        if config is None:
            return [required(path, "must provide `dnsConfig` when `dnsPolicy` is None")]
        if not config.get("nameservers"):
            message = "must provide at least one DNS nameserver when `dnsPolicy` is None"
            return [required(f"{path}.nameservers", message)]
    if config is None:
        return []
    problems: list[FieldError] = []
    servers = config.get("nameservers") or []
    searches = config.get("searches") or []
    if len(servers) > NAMESERVERS_MAX:
        message = f"must not have more than {NAMESERVERS_MAX} nameservers"
        problems.append(invalid(f"{path}.nameservers", servers, message))
    for index, server in enumerate(servers):
        problems += validate_ip(server, f"{path}.nameservers[{index}]")
    if len(searches) > SEARCHES_MAX:
        message = f"must not have more than {SEARCHES_MAX} search paths"
        problems.append(invalid(f"{path}.searches", searches, message))
    if len(" ".join(searches)) > SEARCH_CHARACTERS_MAX:
        message = f"must not have more than {SEARCH_CHARACTERS_MAX} characters (including spaces) in the search list"
        problems.append(invalid(f"{path}.searches", searches, message))
    for index, search in enumerate(searches):
        if search != ".":
            domain = search.removesuffix(".")
            problems += each(f"{path}.searches[{index}]", domain, dns_subdomain_with_underscore(domain))
    for index, option in enumerate(config.get("options") or ()):
        if not option.get("name"):
            problems.append(required(f"{path}.options[{index}]", "must not be empty"))
    return problems


def _validate_gates(spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    for index, gate in enumerate(spec.get("readinessGates") or ()):
        kind = gate.get("conditionType") or ""
        problems += each(f"{path}.readinessGates[{index}].conditionType", kind, qualified_name(kind))
    seen: set[str] = set()
    for index, gate in enumerate(spec.get("schedulingGates") or ()):
        at = f"{path}.schedulingGates[{index}]"
        name = gate.get("name") or ""
        problems += each(at, name, qualified_name(name))
        if name in seen:
            problems.append(duplicate(at, name))
        seen.add(name)
    return problems


def _validate_host_network_ports(containers: list[Object], path: str, *, is_pod: bool) -> list[FieldError]:
    return [
        invalid(f"{path}[{index}].ports[{number}].hostPort", port.get("hostPort", 0), SAME_PORT)
        for index, container in enumerate(containers)
        for number, port in enumerate(container.get("ports") or ())
        if (is_pod or port.get("hostPort")) and port.get("hostPort", 0) != port.get("containerPort", 0)
    ]


def _validate_resource_claims(claims: Any, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    names: set[str] = set()
    for index, claim in enumerate(claims):
        at = f"{path}[{index}]"
        name = claim.get("name") or ""
        if not name:
            problems.append(required(f"{at}.name"))
        elif name in names:
            problems.append(duplicate(f"{at}.name", name))
        else:
            problems += each(f"{at}.name", name, dns_label(name))
        names.add(name)
        sources = [
            field for field in ("resourceClaimName", "resourceClaimTemplateName") if claim.get(field) is not None
        ]
        whole = Struct(
            Name=name,
            ResourceClaimName=claim.get("resourceClaimName"),
            ResourceClaimTemplateName=claim.get("resourceClaimTemplateName"),
        )
        if len(sources) == 2:
            message = "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified"
            problems.append(invalid(at, whole, message))
        if not sources:
            message = "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`"
            problems.append(invalid(at, whole, message))
        for field in sources:
            problems += each(f"{at}.{field}", claim[field], dns_subdomain(claim[field]))
    return problems
