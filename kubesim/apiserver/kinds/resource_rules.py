"""Validation of the kinds of Dynamic Resource Allocation (resource.k8s.io).

Left out: the result type and the cost of a CEL selector, selectors that use `cel.bind`, the values in capacity
request policies, and the status of a ResourceClaim. A list beside the value of an attribute is kept; upstream drops it.
Upstream: pkg/apis/resource/validation.
"""

import re
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid, not_supported, required, too_long
from kubesim.api.validation.metadata import dns_label, dns_subdomain, label_value, qualified_name
from kubesim.apiserver import cel
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import (
    validate_enum,
    validate_max_items,
    validate_optional_enum,
    validate_optional_name,
    validate_required_name,
    validate_unique,
)
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.apiserver.validation.selectors import validate_node_selector
from kubesim.apiserver.validation.volumes import DRIVER_LENGTH_MAX, validate_csi_driver_name

ItemRule = Callable[[Any, str], list[FieldError]]

DEVICE_TYPE = cel.object_type(
    "kubernetes.DRADevice",
    {
        "driver": cel.STRING,
        "allowMultipleAllocations": cel.BOOL,
        "attributes": cel.map_of(cel.STRING, cel.map_of(cel.STRING, cel.DYN)),
        "capacity": cel.map_of(cel.STRING, cel.map_of(cel.STRING, cel.Type("kubernetes.Quantity"))),
    },
)
ITEMS_MAX = 32  # For requests, constraints, selectors, configurations, counters and attributes.
SUBREQUESTS_MAX = 8
DEVICES_MAX = 128
DEVICES_WITH_TAINTS_OR_COUNTERS_MAX = 64
COUNTER_SETS_MAX = 8
CONSUMPTIONS_MAX = 2
TAINTS_MAX = 16
BINDING_CONDITIONS_MAX = 4
EXPRESSION_BYTES_MAX = 10 * 1024
PARAMETERS_BYTES_MAX = 10 * 1024
POOL_NAME_LENGTH_MAX = 253
IDENTIFIER_LENGTH_MAX = 32
VALUE_BYTES_MAX = 64
EFFECTS = ("NoExecute", "NoSchedule", "None")
SCALAR_TYPES = ("int", "bool", "string", "version")
ATTRIBUTE_TYPES = (*SCALAR_TYPES, "ints", "bools", "strings", "versions")
ONE_FORM = "exactly one of `exactly` or `firstAvailable` is required"
UNKNOWN_REQUEST = (
    "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'"
)
NODE_FIELDS = ("nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection")
SLICE_NODES = "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required"
PER_DEVICE = "`perDeviceNodeSelection` is set to true in the ResourceSlice spec"
IDENTIFIER = "[A-Za-z_][A-Za-z0-9_]*"
IDENTIFIER_RULE = (
    "a valid C identifier must start with alphabetic character or '_', followed by a string of alphanumeric characters "
    f"or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for validation is '{IDENTIFIER}')"
)

_NUMBER = "(0|[1-9][0-9]*)"
_PRE_RELEASE = rf"({_NUMBER}|[0-9]*[a-zA-Z-][0-9a-zA-Z-]*)"
_VERSION_PATTERN = re.compile(
    rf"{_NUMBER}\.{_NUMBER}\.{_NUMBER}(-{_PRE_RELEASE}(\.{_PRE_RELEASE})*)?(\+[0-9a-zA-Z-]+(\.[0-9a-zA-Z-]+)*)?"
)
_IDENTIFIER_PATTERN = re.compile(IDENTIFIER)


def validate_device_class(spec: Object) -> list[FieldError]:
    """Validates the spec of a DeviceClass."""
    problems = _validate_list(spec, "selectors", "spec", ITEMS_MAX, _validate_selector)
    problems += _validate_list(spec, "config", "spec", ITEMS_MAX, _validate_configuration)
    name = spec.get("extendedResourceName")
    return problems + validate_optional_name("spec.extendedResourceName", name, declarative.extended_resource_name)


def validate_resource_claim_spec(spec: Object, path: str) -> list[FieldError]:
    """Validates the spec of a ResourceClaim."""
    devices: Object = spec.get("devices") or {}
    names = set()
    for request in devices.get("requests") or ():
        names.add(request.get("name"))
        names.update(f"{request.get('name')}/{option.get('name')}" for option in request.get("firstAvailable") or ())

    def reference(name: str, at: str) -> list[FieldError]:
        parts = name.split("/")
        problems = [problem for part in parts if len(parts) <= 2 for problem in each(at, part, dns_label(part))]
        return problems if name in names else [*problems, invalid(at, name, UNKNOWN_REQUEST)]

    def with_references(rule: ItemRule) -> ItemRule:
        return lambda item, at: _validate_list(item, "requests", at, ITEMS_MAX, reference, key="") + rule(item, at)

    path = f"{path}.devices"
    problems = _validate_list(devices, "requests", path, ITEMS_MAX, _validate_request, key="name")
    problems += _validate_list(devices, "constraints", path, ITEMS_MAX, with_references(_validate_constraint))
    return problems + _validate_list(devices, "config", path, ITEMS_MAX, with_references(_validate_configuration))


def _validate_list(
    holder: Object, name: str, parent: str, maximum: int, rule: ItemRule, key: str | None = None
) -> list[FieldError]:
    """Validates each item of a list. The items must differ in the field `key`, or in their value if that is ""."""
    items: Sequence[Any] = holder.get(name) or ()
    path = f"{parent}.{name}"
    if too_many := validate_max_items(path, items, maximum):
        return too_many
    problems = [problem for index, item in enumerate(items) for problem in rule(item, f"{path}[{index}]")]
    if key is not None:
        problems += declarative.unique(path, items, key) if key else validate_unique(path, items)
    return problems


def _validate_label(name: str | None, path: str) -> list[FieldError]:
    return validate_optional_name(path, name or "", dns_label)


def _validate_key(name: str | None, path: str) -> list[FieldError]:
    return validate_optional_name(path, name or "", qualified_name)


def _validate_request(request: Object, path: str) -> list[FieldError]:
    problems = _validate_label(request.get("name"), f"{path}.name")
    exact = request.get("exactly")
    if not request.get("firstAvailable"):
        return problems + ([required(path, ONE_FORM)] if exact is None else _validate_demand(exact, f"{path}.exactly"))
    if exact is not None:
        return [*problems, invalid(path, None, f"{ONE_FORM}, but multiple fields are set")]
    return problems + _validate_list(request, "firstAvailable", path, SUBREQUESTS_MAX, _validate_subrequest, key="name")


def _validate_subrequest(request: Object, path: str) -> list[FieldError]:
    return _validate_label(request.get("name"), f"{path}.name") + _validate_demand(request, path)


def _validate_demand(request: Object, path: str) -> list[FieldError]:
    """Validates the fields that an exact request and a subrequest share."""
    problems = validate_required_name(f"{path}.deviceClassName", request.get("deviceClassName"), dns_subdomain)
    problems += _validate_list(request, "selectors", path, ITEMS_MAX, _validate_selector)
    mode = request.get("allocationMode") or ""
    count = request.get("count") or 0
    if mode not in ("All", "ExactCount"):
        problems.append(not_supported(f"{path}.allocationMode", mode, ("All", "ExactCount")))
    elif mode == "All" and count:
        problems.append(invalid(f"{path}.count", count, "must not be specified when allocationMode is 'All'"))
    elif mode == "ExactCount" and count <= 0:
        problems.append(invalid(f"{path}.count", count, "must be greater than zero"))
    for index, toleration in enumerate(request.get("tolerations") or ()):
        problems += _validate_toleration(toleration, f"{path}.tolerations[{index}]")
    return problems


def _validate_toleration(toleration: Object, path: str) -> list[FieldError]:
    operator = toleration.get("operator")
    value = toleration.get("value") or ""
    problems = validate_optional_name(f"{path}.key", toleration.get("key") or None, qualified_name)
    problems += validate_enum(f"{path}.operator", operator, ("Equal", "Exists"))
    if operator == "Exists" and value:
        problems.append(invalid(f"{path}.value", value, "must be empty for operator `Exists`"))
    if operator == "Equal":
        problems += each(f"{path}.value", value, label_value(value))
    return problems + validate_optional_enum(f"{path}.effect", toleration.get("effect") or None, EFFECTS)


def _validate_selector(selector: Object, path: str) -> list[FieldError]:
    if selector.get("cel") is None:
        return [required(f"{path}.cel")]
    expression, path = selector["cel"].get("expression") or "", f"{path}.cel.expression"
    if _size_bytes(expression) > EXPRESSION_BYTES_MAX:
        return [too_long(path, EXPRESSION_BYTES_MAX)]
    if "cel.bind" in expression:  # kubesim's CEL does not have this macro.
        return []
    try:
        cel.compile(expression, {"device": DEVICE_TYPE})
    except cel.CompileError as error:
        return [invalid(path, expression, f"compilation failed: {error.text}")]
    return []


def _validate_constraint(constraint: Object, path: str) -> list[FieldError]:
    given = [kind for kind in ("matchAttribute", "distinctAttribute") if constraint.get(kind) is not None]
    if not given:
        message = 'exactly one of "matchAttribute" or "distinctAttribute" is required, but multiple fields are set'
        return [required(path, message)]
    return [problem for kind in given for problem in _validate_fully_qualified_name(constraint[kind], f"{path}.{kind}")]


def _validate_fully_qualified_name(name: str, path: str) -> list[FieldError]:
    """Validates the attribute of a constraint. Unlike in a ResourceSlice, its domain is required and lowercase."""
    if name.count("/") > 1:
        return []  # Upstream does not check these.
    domain, slash, identifier = name.partition("/")
    if not slash:
        message = "a fully qualified name must be a domain and a name separated by a slash"
        return [*_validate_identifier(name, path), invalid(path, name, message)]
    problems = [too_long(path, DRIVER_LENGTH_MAX)] if len(domain) > DRIVER_LENGTH_MAX else []
    details = [f"prefix: {text}" for text in declarative.long_name(domain)] if domain else ["prefix must not be empty"]
    problems += each(path, domain, details)
    if not identifier:
        return [*problems, invalid(path, "", "name must not be empty")]
    return problems + _validate_identifier(identifier, path)


def _validate_attribute_name(name: str, path: str) -> list[FieldError]:
    if name.count("/") > 1:
        return []  # Upstream does not check these.
    domain, slash, identifier = name.rpartition("/")
    problems: list[FieldError] = []
    if slash:
        problems += (
            validate_csi_driver_name(domain, path) if domain else [invalid(path, "", "the domain must not be empty")]
        )
    if slash and not identifier:
        return [*problems, invalid(path, "", "the name must not be empty")]
    return problems + _validate_identifier(identifier, path)


def _validate_identifier(name: str, path: str) -> list[FieldError]:
    problems = [too_long(path, IDENTIFIER_LENGTH_MAX)] if len(name) > IDENTIFIER_LENGTH_MAX else []
    return problems if _IDENTIFIER_PATTERN.fullmatch(name) else [*problems, invalid(path, name, IDENTIFIER_RULE)]


def _size_bytes(text: str) -> int:
    return len(text.encode(errors="replace"))


def _validate_configuration(configuration: Object, path: str) -> list[FieldError]:
    opaque = configuration.get("opaque")
    if opaque is None:
        return [required(f"{path}.opaque")]
    problems = declarative.driver_name(f"{path}.opaque.driver", opaque.get("driver"))
    at = f"{path}.opaque.parameters"
    if opaque.get("parameters") is None:
        problems.append(required(at))
    elif len(json_codec.dumps(opaque["parameters"])) > PARAMETERS_BYTES_MAX:
        problems.append(too_long(at, PARAMETERS_BYTES_MAX))
    elif not isinstance(opaque["parameters"], dict):
        problems.append(invalid(at, "<value omitted>", "must be a valid JSON object"))
    return problems


def validate_resource_slice(spec: Object) -> list[FieldError]:
    """Validates the spec of a ResourceSlice."""
    problems = validate_csi_driver_name(spec.get("driver") or "", "spec.driver") + _validate_pool(
        spec.get("pool") or {}
    )
    problems += _validate_nodes(spec, "spec", SLICE_NODES, f"{SLICE_NODES}, but multiple fields are set")
    terms = (spec.get("nodeSelector") or {}).get("nodeSelectorTerms")
    if spec.get("nodeSelector") is not None and len(terms or ()) != 1:
        printed = internal_value(terms, "[]core.v1.NodeSelectorTerm")
        problems.append(
            invalid("spec.nodeSelector.nodeSelectorTerms", printed, "must have exactly one node selector term")
        )
    if spec.get("sharedCounters") and spec.get("devices"):
        problems.append(invalid("spec", "", "only one of `sharedCounters` or `devices` is allowed"))
    devices = spec.get("devices") or ()
    is_advanced = any(device.get("taints") or device.get("consumesCounters") for device in devices)
    maximum = DEVICES_WITH_TAINTS_OR_COUNTERS_MAX if is_advanced else DEVICES_MAX
    device_rule = partial(_validate_device, has_own_nodes=bool(spec.get("perDeviceNodeSelection")))
    problems += _validate_list(spec, "devices", "spec", maximum, device_rule)
    if len(devices) <= maximum:
        problems += validate_unique("spec.devices", (device.get("name", "") for device in devices))
    counter_rule = partial(_validate_counters, name_field="name")
    return problems + _validate_list(spec, "sharedCounters", "spec", COUNTER_SETS_MAX, counter_rule, key="name")


def validate_device_taint_rule(spec: Object) -> list[FieldError]:
    """Validates the spec of a DeviceTaintRule."""
    selector = spec.get("deviceSelector") or {}
    rules: dict[str, ItemRule] = {
        "driver": validate_csi_driver_name,
        "pool": _validate_pool_name,
        "device": _validate_label,
    }
    problems: list[FieldError] = []
    for name, rule in rules.items():
        if selector.get(name) is not None:
            problems += rule(selector[name], f"spec.deviceSelector.{name}")
    return problems + _validate_taint(spec.get("taint") or {}, "spec.taint")


def _validate_pool_name(name: str, path: str) -> list[FieldError]:
    if not name:
        return [required(path)]
    problems = [too_long(path, POOL_NAME_LENGTH_MAX)] if len(name) > POOL_NAME_LENGTH_MAX else []
    for part in name.split("/"):
        problems += each(path, part, dns_subdomain(part))
    return problems


def _validate_pool(pool: Object) -> list[FieldError]:
    problems = _validate_pool_name(pool.get("name") or "", "spec.pool.name")
    count = pool.get("resourceSliceCount") or 0
    if count <= 0:
        problems.append(invalid("spec.pool.resourceSliceCount", count, "must be greater than zero"))
    if (pool.get("generation") or 0) < 0:
        problems.append(invalid("spec.pool.generation", pool["generation"], "must be greater than or equal to zero"))
    return problems


def _validate_nodes(holder: Object, path: str, if_none: str, if_several: str) -> list[FieldError]:
    """Validates that a slice or a device selects its nodes in exactly one way."""
    problems = validate_optional_name(f"{path}.nodeName", holder.get("nodeName") or None, dns_subdomain)
    if holder.get("nodeName") == "":
        message = "must be either unset or set to a non-empty string" if path == "spec" else "must not be empty"
        problems.append(invalid(f"{path}.nodeName", "", message))
    if holder.get("nodeSelector") is not None:
        problems += validate_node_selector(holder["nodeSelector"], f"{path}.nodeSelector")
    switched_off = [name for name in NODE_FIELDS if holder.get(name) is False]
    problems += [invalid(f"{path}.{name}", False, "must be either unset or set to true") for name in switched_off]
    given = [f"`{name}`" for name in NODE_FIELDS if holder.get(name) not in (None, "", False)]
    if not given:
        problems.append(required(path, if_none))
    elif len(given) > 1:
        problems.append(invalid(path, f"{{{', '.join(given)}}}", if_several))
    return problems


def _validate_device(device: Object, path: str, *, has_own_nodes: bool) -> list[FieldError]:
    attributes = device.get("attributes") or {}
    capacities = device.get("capacity") or {}
    problems = _validate_label(device.get("name"), f"{path}.name")
    if len(attributes) + len(capacities) > ITEMS_MAX:
        message = f"the total number of attributes and capacities must not exceed {ITEMS_MAX}"
        problems.append(invalid(path, len(attributes) + len(capacities), message))
    for name, attribute in attributes.items():
        problems += _validate_attribute_name(name, f"{path}.attributes")
        problems += _validate_attribute(attribute, f"{path}.attributes[{name}]")
    for name, capacity in capacities.items():
        problems += _validate_attribute_name(name, f"{path}.capacity")
        if capacity.get("requestPolicy") is not None and not device.get("allowMultipleAllocations"):
            problems.append(
                forbidden(f"{path}.capacity[{name}].requestPolicy", "allowMultipleAllocations must be true")
            )
    problems += _validate_list(device, "taints", path, TAINTS_MAX, _validate_taint)
    counter_rule = partial(_validate_counters, name_field="counterSet")
    problems += _validate_list(device, "consumesCounters", path, CONSUMPTIONS_MAX, counter_rule, key="counterSet")
    if has_own_nodes:
        message = f"exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when {PER_DEVICE}"
        problems += _validate_nodes(device, path, message, message)
    elif any(device.get(name) is not None for name in NODE_FIELDS):
        problems.append(
            invalid(path, None, f"`nodeName`, `nodeSelector` and `allNodes` can only be set if {PER_DEVICE}")
        )
    return problems + _validate_binding_conditions(device, path)


def _validate_attribute(attribute: Object, path: str) -> list[FieldError]:
    problems = []
    version = attribute.get("version")
    if version is not None and not _VERSION_PATTERN.fullmatch(version):
        problems.append(invalid(f"{path}.version", version, "must be a string compatible with semver.org spec 2.0.0"))
    texts = [name for name in ("string", "version") if _size_bytes(attribute.get(name) or "") > VALUE_BYTES_MAX]
    problems += [too_long(f"{path}.{name}", VALUE_BYTES_MAX) for name in texts]
    given = [name for name in SCALAR_TYPES if attribute.get(name) is not None]
    if len(given) != 1:
        problems.append(declarative.union_error(path, given, ATTRIBUTE_TYPES, "exactly one" if given else "one"))
    return problems


def _validate_taint(taint: Object, path: str) -> list[FieldError]:
    problems = _validate_key(taint.get("key"), f"{path}.key")
    problems += validate_optional_name(f"{path}.value", taint.get("value"), label_value)
    return problems + validate_enum(f"{path}.effect", taint.get("effect"), EFFECTS)


def _validate_counters(holder: Object, path: str, *, name_field: str) -> list[FieldError]:
    counters = holder.get("counters") or {}
    at = f"{path}.counters"
    problems = validate_required_name(f"{path}.{name_field}", holder.get(name_field), declarative.short_name)
    problems += validate_max_items(at, counters, ITEMS_MAX) if counters else [required(at)]
    return problems + [problem for name in counters for problem in _validate_label(name, at)]


def _validate_binding_conditions(device: Object, path: str) -> list[FieldError]:
    names = ("bindingConditions", "bindingFailureConditions")
    problems: list[FieldError] = []
    for name, other in (names, names[::-1]):
        problems += _validate_list(device, name, path, BINDING_CONDITIONS_MAX, _validate_key, key="")
        if device.get(other) and not device.get(name):
            problems.append(invalid(f"{path}.{name}", None, f"{name} are required to use {other}"))
    return problems + [
        invalid(f"{path}.{names[1]}[{index}]", condition, f"{names[1]} must not overlap with {names[0]}")
        for index, condition in enumerate(device.get(names[1]) or ())
        if condition in (device.get(names[0]) or ())
    ]
