"""Validation of Services and their updates, and warnings.

The cluster IPs and IP families are validated earlier, in service_ip_families.py.
Upstream: ValidateService and ValidateServiceUpdate in pkg/apis/core/validation, pkg/api/service/warnings.go.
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
    not_supported,
    port_number,
    port_or_name,
    required,
)
from kubesim.api.validation.metadata import dns_label, dns_subdomain, qualified_name, validate_labels
from kubesim.apiserver.kinds.core.service_allocation import (
    CLUSTER_IP,
    EXTERNAL_NAME,
    HEADLESS,
    LOAD_BALANCER,
    NODE_PORT,
    TYPES,
    is_externally_accessible,
    needs_health_check_node_port,
)
from kubesim.apiserver.validation.addresses import (
    get_warnings_for_cidr,
    get_warnings_for_ip,
    parse_address,
    validate_cidr,
    validate_ip,
    validate_non_special_ip,
)
from kubesim.apiserver.validation.common import validate_enum, validate_optional_enum
from kubesim.apiserver.validation.containers import PROTOCOLS

AFFINITIES = ("ClientIP", "None")
TRAFFIC_POLICIES = ("Cluster", "Local")
DISTRIBUTIONS = ("PreferClose", "PreferSameZone", "PreferSameNode")
AFFINITY_SECONDS_MAX = 86400
ONLY_LOAD_BALANCER = f"may only be used when `type` is '{LOAD_BALANCER}'"
NOT_EXTERNAL_NAME = "may not be set for ExternalName services"
NOT_ONCE_SET = "may not change once set"
TOPOLOGY_HINTS = "service.kubernetes.io/topology-aware-hints"
TOPOLOGY_MODE = "service.kubernetes.io/topology-mode"
SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
HEALTH = f"may only be set when `type` is '{LOAD_BALANCER}' and `externalTrafficPolicy` is 'Local'"


def is_headless(spec: Object) -> bool:
    """Whether the Service is headless."""
    return cluster_ips(spec) == [HEADLESS]


def cluster_ips(spec: Object) -> list[str]:
    """Returns `clusterIPs`, or `clusterIP` as a list if that is not set yet."""
    return list(spec.get("clusterIPs") or ([spec["clusterIP"]] if spec.get("clusterIP") else []))


def validate_service(spec: Object) -> list[FieldError]:
    """Validates a Service."""
    kind = spec.get("type") or ""
    headless = is_headless(spec)
    ports = spec.get("ports") or []
    problems: list[FieldError] = []
    if not ports and not headless and kind != EXTERNAL_NAME:
        problems.append(required("spec.ports"))
    problems += _validate_type(spec, kind, headless=headless)
    names: set[str] = set()
    for index, entry in enumerate(ports):
        problems += _validate_port(entry, f"spec.ports[{index}]", names, needs_name=len(ports) > 1)
    problems += validate_labels(spec.get("selector") or {}, "spec.selector")
    problems += _validate_session_affinity(spec)
    for index, address in enumerate(spec.get("externalIPs") or ()):
        at = f"spec.externalIPs[{index}]"
        problems += validate_ip(address, at) or validate_non_special_ip(address, at)
    if kind not in TYPES:
        problems.append(not_supported("spec.type", kind, TYPES) if kind else required("spec.type"))
    problems += _validate_port_conflicts(ports, kind) + _validate_source_ranges(spec, kind)
    if spec.get("allocateLoadBalancerNodePorts") is not None and kind != LOAD_BALANCER:
        problems.append(forbidden("spec.allocateLoadBalancerNodePorts", ONLY_LOAD_BALANCER))
    if (balancer := spec.get("loadBalancerClass")) is not None:
        at = "spec.loadBalancerClass"
        if kind == LOAD_BALANCER:
            problems += each(at, balancer, qualified_name(balancer))
        else:
            problems.append(forbidden(at, ONLY_LOAD_BALANCER))
    return problems + _validate_traffic_policies(spec)


def validate_service_annotations(obj: Object) -> list[FieldError]:
    """Validates the annotations that Kubernetes interprets."""
    annotations = obj["metadata"].get("annotations")
    if not annotations:
        return []
    spec: Object = obj.get("spec") or {}
    problems = []
    mode = annotations.get(TOPOLOGY_MODE)
    if mode is not None and annotations.get(TOPOLOGY_HINTS, mode) != mode:
        message = f"must match annotations[{TOPOLOGY_HINTS}] when both are specified"
        problems.append(invalid(f"metadata.annotations[{TOPOLOGY_MODE}]", mode, message))
    if SOURCE_RANGES in annotations and not spec.get("loadBalancerSourceRanges"):
        at = f"metadata.annotations[{SOURCE_RANGES}]"
        ranges = annotations[SOURCE_RANGES].strip()
        if spec.get("type") != LOAD_BALANCER:
            problems.append(forbidden(at, ONLY_LOAD_BALANCER))
        for text in ranges.split(",") if ranges else ():
            problems += validate_cidr(text.strip(), at)
    return problems


def _validate_type(spec: Object, kind: str, *, headless: bool) -> list[FieldError]:
    if kind in (LOAD_BALANCER, NODE_PORT):
        message = f"may not be set to 'None' for {kind} services"
        return [invalid("spec.clusterIPs[0]", HEADLESS, message)] if headless else []
    if kind != EXTERNAL_NAME:
        return []
    problems = []
    for name, value in (
        ("clusterIPs", cluster_ips(spec)),
        ("ipFamilies", spec.get("ipFamilies")),
        ("ipFamilyPolicy", spec.get("ipFamilyPolicy")),
    ):
        if value not in (None, []):
            problems.append(forbidden(f"spec.{name}", NOT_EXTERNAL_NAME))
    domain = (spec.get("externalName") or "").removesuffix(".")
    at = "spec.externalName"
    return problems + (each(at, domain, dns_subdomain(domain)) if domain else [required(at)])


def _validate_port(entry: Object, at: str, names: set[str], *, needs_name: bool) -> list[FieldError]:
    problems: list[FieldError] = []
    name = entry.get("name") or ""
    number = entry.get("port") or 0
    protocol = entry.get("protocol") or ""
    if name:
        problems += each(f"{at}.name", name, dns_label(name))
        if name in names:
            problems.append(duplicate(f"{at}.name", name))
        names.add(name)
    elif needs_name:
        problems.append(required(f"{at}.name"))
    problems += each(f"{at}.port", number, port_number(number))
    if protocol not in PROTOCOLS:
        where = f"{at}.protocol"
        problems.append(not_supported(where, protocol, PROTOCOLS) if protocol else required(where))
    target = entry.get("targetPort") or number
    problems += each(f"{at}.targetPort", target, port_or_name(target))
    if (application := entry.get("appProtocol")) is not None:
        problems += each(f"{at}.appProtocol", application, qualified_name(application))
    return problems


def _validate_port_conflicts(ports: list[Object], kind: str) -> list[FieldError]:
    problems = []
    node_ports = [(index, entry) for index, entry in enumerate(ports) if entry.get("nodePort")]
    if kind == CLUSTER_IP:
        message = f"may not be used when `type` is '{CLUSTER_IP}'"
        problems += [forbidden(f"spec.ports[{index}].nodePort", message) for index, _ in node_ports]
    seen: set[tuple[Any, ...]] = set()
    for index, entry in node_ports:
        key: tuple[Any, ...] = (entry.get("protocol"), entry["nodePort"])
        if key in seen:
            problems.append(duplicate(f"spec.ports[{index}].nodePort", entry["nodePort"]))
        seen.add(key)
    seen = set()
    for index, entry in enumerate(ports):
        key = (entry.get("protocol", ""), entry.get("port", 0))
        if key in seen:
            printed = Struct(Name="", Protocol=key[0], AppProtocol=None, Port=key[1], TargetPort=0, NodePort=0)
            problems.append(duplicate(f"spec.ports[{index}]", printed))
        seen.add(key)
    return problems


def _validate_session_affinity(spec: Object) -> list[FieldError]:
    if spec.get("sessionAffinity") != "ClientIP":
        return validate_enum("spec.sessionAffinity", spec.get("sessionAffinity"), AFFINITIES)
    seconds = spec["sessionAffinityConfig"]["clientIP"]["timeoutSeconds"]  # It has a default.
    where = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
    if 0 < seconds <= AFFINITY_SECONDS_MAX:
        return []
    return [invalid(where, seconds, f"must be greater than 0 and less than {AFFINITY_SECONDS_MAX}")]


def _validate_source_ranges(spec: Object, kind: str) -> list[FieldError]:
    ranges = spec.get("loadBalancerSourceRanges") or ()
    at = "spec.LoadBalancerSourceRanges"
    problems = [forbidden(at, ONLY_LOAD_BALANCER)] if ranges and kind != LOAD_BALANCER else []
    for index, text in enumerate(ranges):
        problems += validate_cidr(text.strip(), f"{at}[{index}]")
    return problems


def _validate_traffic_policies(spec: Object) -> list[FieldError]:
    problems: list[FieldError] = []
    external = spec.get("externalTrafficPolicy") or ""
    at = "spec.externalTrafficPolicy"
    if not is_externally_accessible(spec):
        if external:
            problems.append(invalid(at, external, "may only be set for externally-accessible services"))
    elif external not in TRAFFIC_POLICIES:
        problems.append(not_supported(at, external, TRAFFIC_POLICIES) if external else required(at))
    if check := spec.get("healthCheckNodePort"):
        at = "spec.healthCheckNodePort"
        problems += (
            each(at, check, port_number(check)) if needs_health_check_node_port(spec) else [invalid(at, check, HEALTH)]
        )
    internal = spec.get("internalTrafficPolicy")
    at = "spec.internalTrafficPolicy"
    if internal not in (None, *TRAFFIC_POLICIES):
        problems.append(not_supported(at, internal, TRAFFIC_POLICIES))
    distribution = spec.get("trafficDistribution")
    if distribution not in (None, *DISTRIBUTIONS):
        problems.append(not_supported("spec.trafficDistribution", distribution, DISTRIBUTIONS))
    return problems


def validate_service_update(spec: Object, old: Object) -> list[FieldError]:
    """Validates an update from `old` to `spec`. The cluster IPs are immutable."""
    problems: list[FieldError] = []
    kinds = [each_.get("type") for each_ in (spec, old)]
    if EXTERNAL_NAME not in kinds and cluster_ips(spec)[:1] != cluster_ips(old)[:1]:
        problems.append(invalid("spec.clusterIPs[0]", cluster_ips(spec), NOT_ONCE_SET))
    if kinds == [LOAD_BALANCER, LOAD_BALANCER] and spec.get("loadBalancerClass") != old.get("loadBalancerClass"):
        problems.append(invalid("spec.loadBalancerClass", spec.get("loadBalancerClass"), NOT_ONCE_SET))
    ports = [each_.get("healthCheckNodePort") for each_ in (spec, old)]
    if needs_health_check_node_port(spec) and needs_health_check_node_port(old) and ports[0] != ports[1]:
        problems.append(forbidden("spec.healthCheckNodePort", "field is immutable"))
    return problems + validate_service(spec)


def validate_load_balancer_status(ingress: list[Object], spec: Object) -> list[FieldError]:
    """Validates the ingress addresses, which only Services of type LoadBalancer can have."""
    path = "status.loadBalancer.ingress"
    if ingress and spec.get("type") != LOAD_BALANCER:
        return [forbidden(path, f"may only be used when `spec.type` is '{LOAD_BALANCER}'")]
    problems: list[FieldError] = []
    for index, entry in enumerate(ingress):
        at = f"{path}[{index}]"
        if entry.get("ip"):
            problems += validate_ip(entry["ip"], f"{at}.ip")
            problems += validate_optional_enum(f"{at}.ipMode", entry.get("ipMode"), ("Proxy", "VIP"))
        elif entry.get("ipMode") is not None:
            problems.append(forbidden(f"{at}.ipMode", "may not be specified when `ip` is not set"))
        if host := entry.get("hostname"):
            problems += each(f"{at}.hostname", host, dns_subdomain(host))
            if parse_address(host) is not None:
                problems.append(invalid(f"{at}.hostname", host, "must be a DNS name, not an IP address"))
    return problems


def get_warnings_for_service(obj: Object) -> list[str]:
    """Returns the warnings about a valid Service."""
    spec: Object = obj.get("spec") or {}
    kind = spec.get("type")
    headless = is_headless(spec) and spec.get("type") == CLUSTER_IP
    external = spec.get("externalIPs") or ()
    found = []
    if TOPOLOGY_HINTS in (obj["metadata"].get("annotations") or {}):
        found.append(f"annotation {TOPOLOGY_HINTS} is deprecated, please use {TOPOLOGY_MODE} instead")
    if headless:
        if spec.get("loadBalancerIP"):
            found.append("spec.loadBalancerIP is ignored for headless services")
        if external:
            found.append("spec.externalIPs is ignored for headless services")
        if spec.get("sessionAffinity") != "None":
            found.append("spec.SessionAffinity is ignored for headless services")
    for index, address in enumerate(external):
        found += get_warnings_for_ip(address, f"spec.externalIPs[{index}]")
    if external and not headless and kind != EXTERNAL_NAME:
        found.append("spec.externalIPs is deprecated and may no longer be implemented in some clusters")
    if spec.get("loadBalancerIP"):
        found += get_warnings_for_ip(spec["loadBalancerIP"], "spec.loadBalancerIP")
    for index, text in enumerate(spec.get("loadBalancerSourceRanges") or ()):
        found += get_warnings_for_cidr(text, f"spec.loadBalancerSourceRanges[{index}]")
    if kind == EXTERNAL_NAME and external:
        found.append(f'spec.externalIPs is ignored when spec.type is "{EXTERNAL_NAME}"')
    if kind != EXTERNAL_NAME and spec.get("externalName"):
        found.append(f'spec.externalName is ignored when spec.type is not "{EXTERNAL_NAME}"')
    if spec.get("trafficDistribution") == DISTRIBUTIONS[0]:
        found.append(f'spec.trafficDistribution: "{DISTRIBUTIONS[0]}" is deprecated; use "{DISTRIBUTIONS[1]}"')
    return found
