"""Ingresses and IngressClasses.

Left out: the warning about an IPv6 address in the status that is not in canonical form.
Upstream: pkg/apis/networking/{v1/defaults.go,validation}, pkg/registry/networking, printIngress, printIngressClass.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.meta import field
from kubesim.api.services import INGRESS_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    IMMUTABLE,
    each,
    forbidden,
    invalid,
    not_supported,
    port_name,
    port_number,
    required,
    too_long,
)
from kubesim.api.validation.metadata import dns_label, dns_subdomain, path_segment, wildcard_subdomain
from kubesim.apiserver.defaulting import add_missing_fields, fill_unset, map_field
from kubesim.apiserver.kinds.columns import (
    AGE,
    MORE,
    NAME,
    NONE,
    SHOWN_MAX,
    Column,
    Moment,
    Printer,
    class_name,
    load_balancer_addresses,
    spec_of,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import parse_address, validate_ip
from kubesim.apiserver.validation.common import validate_domain_prefixed_path

IS_DEFAULT = ("ingressclass.kubernetes.io/is-default-class",)
PATH_TYPES = ("Exact", "ImplementationSpecific", "Prefix")
NOT_IN_PATHS = ("//", "/./", "/../", "%2f", "%2F")
NOT_AT_END = ("/..", "/.")
ABSOLUTE = "must be an absolute path"
NOT_DNS_NAME = "must be a DNS name, not an IP address"
SCOPES = ("Cluster", "Namespace")
CONTROLLER_LENGTH_MAX = 250


def default_ingress(obj: Object) -> Object:
    """Sets the defaults of an Ingress."""
    return add_missing_fields(obj, {"spec": {}, "status": {"loadBalancer": {}}})


def default_ingress_class(obj: Object) -> Object:
    """Sets the defaults of an IngressClass. Parameters are cluster-scoped by default."""
    parameters = {"scope": "Cluster"}
    return map_field(
        add_missing_fields(obj, {"spec": {}}),
        "spec",
        lambda spec: map_field(spec, "parameters", lambda part: fill_unset(part, parameters)),
    )


class IngressStrategy(Strategy):
    """The strategy for Ingresses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates rules, hosts and backends."""
        return validate_ingress(obj.get("spec") or {})

    def validate_create(self, obj: Object) -> list[FieldError]:
        """The annotation and the field for the class must agree."""
        annotation = (obj["metadata"].get("annotations") or {}).get(INGRESS_CLASS_ANNOTATION)
        return validate_ingress_class_annotation(annotation, (obj.get("spec") or {}).get("ingressClassName"))

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the IP addresses and hostnames of the load balancer."""
        stored = load_balancer_addresses(old)
        problems: list[FieldError] = []
        for index, entry in enumerate(field(obj, "status.loadBalancer.ingress") or ()):
            at = f"status.loadBalancer.ingress[{index}]"
            if entry.get("ip") and entry["ip"] not in stored:
                problems += validate_ip(entry["ip"], f"{at}.ip")
            if hostname := entry.get("hostname"):
                problems += each(f"{at}.hostname", hostname, dns_subdomain(hostname))
                if parse_address(hostname) is not None:
                    problems.append(invalid(f"{at}.hostname", hostname, NOT_DNS_NAME))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about the deprecated annotation for the class."""
        annotations = obj["metadata"].get("annotations") or {}
        if INGRESS_CLASS_ANNOTATION not in annotations or spec_of(obj).get("ingressClassName") is not None:
            return ()
        return (f"annotation \"{INGRESS_CLASS_ANNOTATION}\" is deprecated, please use 'spec.ingressClassName' instead",)


class IngressClassStrategy(Strategy):
    """The strategy for IngressClasses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the controller or the parameters."""
        return validate_ingress_class(obj.get("spec") or {})

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The controller cannot change."""
        controller, before = ((each.get("spec") or {}).get("controller") for each in (obj, old))
        problems = [invalid("spec.controller", controller or "", IMMUTABLE)] if controller != before else []
        return problems + self.validate(obj)


def validate_ingress(spec: Object) -> list[FieldError]:
    """Validates the spec of an Ingress."""
    rules = spec.get("rules") or []
    backend = spec.get("defaultBackend")
    problems: list[FieldError] = []
    if not rules and backend is None:
        problems.append(invalid("spec", spec.get("rules"), "either `defaultBackend` or `rules` must be specified"))
    if backend is not None:
        problems += _validate_backend(backend, "spec.defaultBackend")
    for index, rule in enumerate(rules):
        problems += _validate_rule(rule, f"spec.rules[{index}]")
    for index, tls in enumerate(spec.get("tls") or ()):
        at = f"spec.tls[{index}]"
        for number, host in enumerate(tls.get("hosts") or ()):
            problems += _validate_host(host, f"{at}.hosts[{number}]")
        if secret := tls.get("secretName"):
            problems += each(f"{at}.secretName", secret, dns_subdomain(secret))
    if (name := spec.get("ingressClassName")) is not None:
        problems += each("spec.ingressClassName", name, dns_subdomain(name))
    return problems


def _validate_host(host: str, path: str) -> list[FieldError]:
    return each(path, host, wildcard_subdomain(host) if "*" in host else dns_subdomain(host))


def _validate_rule(rule: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    if host := rule.get("host"):
        if parse_address(host) is not None:
            problems.append(invalid(f"{path}.host", host, NOT_DNS_NAME))
        problems += _validate_host(host, f"{path}.host")
    http = rule.get("http")
    if http is None:
        return problems
    if not http.get("paths"):
        problems.append(required(f"{path}.http.paths"))
    for index, entry in enumerate(http.get("paths") or ()):
        problems += _validate_path(entry, f"{path}.http.paths[{index}]")
    return problems


def _validate_path(entry: Object, at: str) -> list[FieldError]:
    kind = entry.get("pathType")
    text = entry.get("path") or ""
    where = f"{at}.path"
    if kind is None:
        return [required(f"{at}.pathType", "pathType must be specified")]
    problems: list[FieldError] = []
    if kind in ("Exact", "Prefix"):
        if not text.startswith("/"):
            problems.append(invalid(where, text, ABSOLUTE))
        problems += [invalid(where, text, f"must not contain '{part}'") for part in NOT_IN_PATHS if part in text]
        problems += [invalid(where, text, f"cannot end with '{end}'") for end in NOT_AT_END if text.endswith(end)]
    elif kind == "ImplementationSpecific":
        problems += [invalid(where, text, ABSOLUTE)] if text and not text.startswith("/") else []
    else:
        problems.append(not_supported(f"{at}.pathType", kind, PATH_TYPES))
    return problems + _validate_backend(entry.get("backend") or {}, f"{at}.backend")


def _validate_backend(backend: Object, path: str) -> list[FieldError]:
    service = backend.get("service")
    resource = backend.get("resource")
    if resource is not None:
        if service is not None:
            return [invalid(path, "", "cannot set both resource and service backends")]
        return _validate_reference(resource, f"{path}.resource")
    if service is None:
        return [invalid(path, "", "resource or service backend is required")]
    at = f"{path}.service"
    name = service.get("name") or ""
    problems = each(f"{at}.name", name, dns_label(name)) if name else [required(f"{at}.name")]
    port: Object = service.get("port") or {}
    if port.get("name") and port.get("number"):
        return [*problems, invalid(path, "", "cannot set both port name & port number")]
    if port.get("name"):
        return problems + each(f"{at}.port.name", port["name"], port_name(port["name"]))
    if port.get("number"):
        return problems + each(f"{at}.port.number", port["number"], port_number(port["number"]))
    return [*problems, required(path, "port name or number is required")]


def _validate_reference(reference: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    if reference.get("apiGroup") is not None:
        problems += each(f"{path}.apiGroup", reference["apiGroup"], dns_subdomain(reference["apiGroup"]))
    for name in ("kind", "name"):
        at = f"{path}.{name}"
        value = reference.get(name) or ""
        problems += each(at, value, path_segment(value)) if value else [required(at)]
    return problems


def validate_ingress_class_annotation(annotation: str | None, name: str | None) -> list[FieldError]:
    """Validates that the class annotation matches `ingressClassName`."""
    if annotation is None or name is None or annotation == name:
        return []
    message = "must match `ingressClassName` when both are specified"
    return [invalid("annotations.kubernetes.io/ingress.class", annotation, message)]


def validate_ingress_class(spec: Object) -> list[FieldError]:
    """Validates the spec of an IngressClass."""
    at = "spec.controller"
    controller = spec.get("controller") or ""
    problems = [too_long(at, CONTROLLER_LENGTH_MAX)] if len(controller) > CONTROLLER_LENGTH_MAX else []
    problems += validate_domain_prefixed_path(at, controller)
    parameters = spec.get("parameters")
    return problems + (_validate_parameters(parameters, "spec.parameters") if parameters is not None else [])


def _validate_parameters(parameters: Object, path: str) -> list[FieldError]:
    problems = _validate_reference(parameters, path)
    scope = parameters.get("scope")
    namespace = parameters.get("namespace")
    if scope not in SCOPES:
        at = f"{path}.scope"
        return [*problems, not_supported(at, scope, SCOPES) if scope is not None else required(at)]
    at = f"{path}.namespace"
    if scope == "Namespace":
        if namespace is None:
            return [*problems, required(at, "`parameters.scope` is set to 'Namespace'")]
        return problems + each(at, namespace, dns_label(namespace))
    if namespace is not None:
        problems.append(forbidden(at, "`parameters.scope` is set to 'Cluster'"))
    return problems


def _ingress_cells(ingress: Object, _now: Moment) -> list[Any]:
    spec = spec_of(ingress)
    return [
        spec.get("ingressClassName") or NONE,
        _format_hosts(spec.get("rules") or ()),
        ",".join(load_balancer_addresses(ingress)),
        "80, 443" if spec.get("tls") else "80",
    ]


def _format_hosts(rules: Sequence[Object]) -> str:
    """Formats the first few hosts. The number of remaining ones includes the rules without a host."""
    hosts: list[str] = []
    for rule in rules:
        if len(hosts) == SHOWN_MAX:
            return ",".join(hosts) + MORE.format(len(rules) - SHOWN_MAX)
        if rule.get("host"):
            hosts.append(rule["host"])
    return ",".join(hosts) or "*"


def _ingress_class_cells(ingress_class: Object, _now: Moment) -> list[Any]:
    spec = spec_of(ingress_class)
    parameters = spec.get("parameters")
    text = NONE
    if parameters:
        group = parameters.get("apiGroup")
        text = f"{parameters.get('kind', '')}.{group}" if group else parameters.get("kind", "")
        text += f"/{parameters.get('name', '')}"
    return [spec.get("controller", ""), text]


INGRESS = Kind(
    default_ingress,
    IngressStrategy,
    Printer(
        (
            NAME,
            Column(
                "Class",
                description="The name of the IngressClass resource that should be used for additional configuration",
            ),
            Column("Hosts", description="Hosts that incoming requests are matched against before the ingress rule"),
            Column("Address", description="Address is a list containing ingress points for the load-balancer"),
            Column("Ports", description="Ports of TLS configurations that open"),
            AGE,
        ),
        _ingress_cells,
    ),
)
INGRESS_CLASS = Kind(
    default_ingress_class,
    IngressClassStrategy,
    Printer(
        (
            class_name(*IS_DEFAULT),
            Column("Controller", description="Controller that is responsible for handling this class"),
            Column("Parameters", description="A reference to a resource with additional parameters"),
            AGE,
        ),
        _ingress_class_cells,
    ),
)
