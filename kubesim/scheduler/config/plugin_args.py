"""Validates the plugin arguments in `pluginConfig`, and converts them to keyword arguments of the plugin classes.

`bindTimeoutSeconds` becomes `bind_timeout_seconds`. A custom plugin accepts the arguments for which its constructor has
parameters.

Unlike upstream, arguments for a built-in plugin that takes none are an error, and those for a removed plugin such as
EBSLimits are ignored.

Upstream: pkg/scheduler/apis/config/types_pluginargs.go and validation/validation_pluginargs.go.
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.views.core_affinity import TopologySpreadConstraint
from kubesim.scheduler.config.checks import (
    Check,
    added_affinity,
    balanced_resources,
    duration,
    flag,
    integer,
    label_name,
    label_names,
    resource_groups,
    strategy,
    volume_shape,
)
from kubesim.scheduler.config.problems import Problems, join
from kubesim.signatures import signature_of

ARGS_VERSION = "kubescheduler.config.k8s.io/v1"
ACTIONS = ("DoNotSchedule", "ScheduleAnyway")
POLICIES = ("Honor", "Ignore")
CONSTRAINT_FIELDS = (
    "maxSkew", "topologyKey", "whenUnsatisfiable", "labelSelector", "minDomains", "nodeAffinityPolicy",
    "nodeTaintsPolicy", "matchLabelKeys",
)  # fmt: skip


def defaulting(problems: Problems, path: str, value: Any) -> str:
    """Reads `defaultingType`: "System" for the built-in default constraints, or "List" for the configured ones."""
    read = problems.text(path, value) or "System"
    if read not in ("System", "List"):
        problems.unsupported(path, read, ("System", "List"))
    return read


def constraints(problems: Problems, path: str, value: Any) -> tuple[TopologySpreadConstraint, ...]:
    """Reads `defaultConstraints`. They have no selector: it is derived from each Pod's Services and owner."""
    seen: set[tuple[str, str]] = set()
    found = []
    for number, each in enumerate(problems.items(path, value)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, CONSTRAINT_FIELDS)
        skew = problems.integer(join(here, "maxSkew"), item.get("maxSkew"), 0)
        if skew <= 0:
            problems.invalid(join(here, "maxSkew"), skew, "not in valid range (0, inf)")
        key = _topology_key(problems, join(here, "topologyKey"), item.get("topologyKey"))
        action = problems.text(join(here, "whenUnsatisfiable"), item.get("whenUnsatisfiable"))
        if not action:
            problems.required(join(here, "whenUnsatisfiable"), "can not be empty")
        elif action not in ACTIONS:
            problems.unsupported(join(here, "whenUnsatisfiable"), action, ACTIONS)
        if item.get("labelSelector") is not None:
            why = "constraint must not define a selector, as they deduced for each pod"
            problems.forbidden(join(here, "labelSelector"), why)
        if (key, action) in seen:
            problems.found.append(f'{here}: Duplicate value: "{{{key}, {action}}}"')
        seen.add((key, action))
        domains = problems.integer(join(here, "minDomains"), item.get("minDomains"), 1, least=1)
        affinity, taints = (_policy(problems, here, item, name) for name in ("nodeAffinityPolicy", "nodeTaintsPolicy"))
        found.append(
            TopologySpreadConstraint(
                max_skew=skew,
                topology_key=key,
                when_unsatisfiable=action,
                min_domains=domains,
                node_affinity_policy=affinity,
                node_taints_policy=taints,
            )
        )
    return tuple(found)


def _policy(problems: Problems, path: str, item: Mapping[str, Any], name: str) -> str:
    policy = problems.text(join(path, name), item.get(name))
    if policy and policy not in POLICIES:
        problems.unsupported(join(path, name), policy, POLICIES)
    return policy


def _topology_key(problems: Problems, path: str, value: Any) -> str:
    key = problems.text(path, value)
    if not key:
        problems.required(path, "can not be empty")
        return key
    label_name(problems, path, key)
    return key


# Plugin name → argument name → validator.
ARGUMENTS: dict[str, dict[str, Check]] = {
    "DefaultPreemption": {
        "minCandidateNodesPercentage": integer(0, 100, "not in valid range [0, 100]"),
        "minCandidateNodesAbsolute": integer(0, None, "not in valid range [0, inf)"),
    },
    "InterPodAffinity": {
        "hardPodAffinityWeight": integer(0, 100, "not in valid range [0, 100]"),
        "ignorePreferredTermsOfExistingPods": flag,
    },
    "NodeAffinity": {"addedAffinity": added_affinity},
    "NodeResourcesFit": {
        "ignoredResources": label_names,
        "ignoredResourceGroups": resource_groups,
        "scoringStrategy": strategy,
    },
    "NodeResourcesBalancedAllocation": {"resources": balanced_resources},
    "PodTopologySpread": {"defaultConstraints": constraints, "defaultingType": defaulting},
    "VolumeBinding": {
        "bindTimeoutSeconds": integer(0, None, "invalid BindTimeoutSeconds, should not be a negative value"),
        "shape": volume_shape,
    },
    "DynamicResources": {"filterTimeout": duration, "bindingTimeout": duration},
}
# The timeouts apply to ResourceClaims, which are not simulated.
WITHOUT_EFFECT = ("filterTimeout", "bindingTimeout")


def read_arguments(problems: Problems, path: str, plugin: str, given: Any, make: Any) -> dict[str, Any]:
    """Returns the keyword arguments for `make`, the plugin's class. Values for custom plugins are not validated."""
    known = ARGUMENTS.get(plugin)
    if known is None:
        read = problems.mapping(path, given)
        return _custom_plugin_arguments(
            problems, path, plugin, {k: v for k, v in read.items() if k not in ("apiVersion", "kind")}, make
        )
    read = problems.mapping(path, given, ("apiVersion", "kind", *known))
    for field, expected in (("apiVersion", ARGS_VERSION), ("kind", f"{plugin}Args")):
        if read.get(field) not in (None, "", expected):
            problems.invalid(join(path, field), read[field], f'must be "{expected}"')
    values = {
        name: check(problems, join(path, name), read[name])
        for name, check in known.items()
        if read.get(name) is not None
    }
    _check_together(problems, path, read, values)
    return {snake_case(name): value for name, value in values.items() if name not in WITHOUT_EFFECT}


def _check_together(problems: Problems, path: str, given: Mapping[str, Any], values: Mapping[str, Any]) -> None:
    """Checks arguments that depend on each other."""
    if given.get("minCandidateNodesPercentage") == 0 and given.get("minCandidateNodesAbsolute") == 0:
        for name, other in (("Percentage", "Absolute"), ("Absolute", "Percentage")):
            why = f"cannot be zero at the same time as minCandidateNodes{other}"
            problems.invalid(join(path, f"minCandidateNodes{name}"), 0, why)
    if values.get("defaultConstraints") and values.get("defaultingType", "System") == "System":
        problems.invalid(join(path, "defaultingType"), "System", "when .defaultConstraints are not empty")
    if values.get("filterTimeout", 0) < 0:
        problems.invalid(join(path, "filterTimeout"), given["filterTimeout"], "must be zero or positive")
    if values.get("bindingTimeout", 1) < 1:
        problems.invalid(join(path, "bindingTimeout"), given["bindingTimeout"], "must be at least 1 second")


def _custom_plugin_arguments(
    problems: Problems, path: str, plugin: str, values: Mapping[str, Any], make: Any
) -> dict[str, Any]:
    parameters = signature_of(make).parameters
    takes_any = any(each.kind is each.VAR_KEYWORD for each in parameters.values())
    by_letters = {name.replace("_", "").lower(): name for name in parameters}  # So that `maxCPU` finds `max_cpu`.
    keywords = {}
    for name, value in values.items():
        keyword = by_letters.get(name.lower(), snake_case(name))
        if takes_any or keyword in parameters:
            keywords[keyword] = value
        else:
            problems.invalid(join(path, name), value, f"the plugin {plugin} does not take this argument")
    return keywords


def snake_case(name: str) -> str:
    """`bindTimeoutSeconds` → `bind_timeout_seconds`."""
    return "".join(f"_{letter.lower()}" if letter.isupper() else letter for letter in name)
