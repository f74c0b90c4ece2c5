"""Validation of affinity, taints, tolerations and topology spread constraints.

Unlike upstream, the error about a key that is repeated in `matchLabelKeys` has its first index.
Upstream: validateAffinity, ValidateTolerations and validateTopologySpreadConstraints in pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, duplicate, each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label, label_value, qualified_name
from kubesim.apiserver.validation.selectors import (
    validate_label_selector,
    validate_node_selector,
    validate_node_selector_term,
)

REQUIRED, PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
WEIGHT_RULE = "must be in the range 1-100"
EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")
TOLERATION_OPERATORS = ("Equal", "Exists")
COMPARISONS = ("Lt", "Gt")  # Their feature gate is off in v1.36, but the error message lists them.
ACTIONS = ("DoNotSchedule", "ScheduleAnyway")
INCLUSIONS = ("Honor", "Ignore")
NO_SELECTOR = "must not be specified when labelSelector is not set"
IN_BOTH = "exists in both matchLabelKeys and labelSelector"
MATCHES_ALL = 'operator must be Exists when `key` is empty, which means "match all values and all keys"'


def validate_affinity(affinity: Object, path: str) -> list[FieldError]:
    """Validates an affinity."""
    problems: list[FieldError] = []
    nodes: Object = affinity.get("nodeAffinity") or {}
    at = f"{path}.nodeAffinity"
    if nodes.get(REQUIRED) is not None:
        problems += validate_node_selector(nodes[REQUIRED], f"{at}.{REQUIRED}")
    for index, term in enumerate(nodes.get(PREFERRED) or ()):
        where = f"{at}.{PREFERRED}[{index}]"
        problems += _validate_weight(term, where)
        preference = term.get("preference") or {}
        problems += validate_node_selector_term(preference, f"{where}.preference", check_values=False)
    for name in ("podAffinity", "podAntiAffinity"):
        pods: Object = affinity.get(name) or {}
        for index, term in enumerate(pods.get(REQUIRED) or ()):
            problems += _validate_pod_affinity_term(term, f"{path}.{name}.{REQUIRED}[{index}]")
        for index, term in enumerate(pods.get(PREFERRED) or ()):
            where = f"{path}.{name}.{PREFERRED}[{index}]"
            problems += _validate_weight(term, where) + _validate_pod_affinity_term(
                term.get("podAffinityTerm") or {}, f"{where}.podAffinityTerm"
            )
    return problems


def _validate_weight(term: Object, path: str) -> list[FieldError]:
    weight = term.get("weight", 0)
    return [] if 0 < weight <= 100 else [invalid(f"{path}.weight", weight, WEIGHT_RULE)]


def _validate_pod_affinity_term(term: Object, path: str) -> list[FieldError]:
    problems = validate_label_selector(term.get("labelSelector"), f"{path}.labelSelector")
    problems += validate_label_selector(term.get("namespaceSelector"), f"{path}.namespaceSelector")
    for namespace in term.get("namespaces") or ():
        problems += each(f"{path}.namespace", namespace, dns_label(namespace))
    problems += _validate_label_keys(term, path)
    topology = term.get("topologyKey") or ""
    if not topology:
        problems.append(required(f"{path}.topologyKey", "can not be empty"))
    return problems + each(f"{path}.topologyKey", topology, qualified_name(topology))


def validate_tolerations(tolerations: list[Object], path: str) -> list[FieldError]:
    """Validates tolerations."""
    problems: list[FieldError] = []
    for index, toleration in enumerate(tolerations):
        at = f"{path}[{index}]"
        key = toleration.get("key") or ""
        operator = toleration.get("operator") or ""
        value = toleration.get("value") or ""
        effect = toleration.get("effect") or ""
        if key:
            problems += each(f"{at}.key", key, qualified_name(key))
        elif operator != "Exists":
            problems.append(invalid(f"{at}.operator", operator, MATCHES_ALL))
        if toleration.get("tolerationSeconds") is not None and effect != "NoExecute":
            message = "effect must be 'NoExecute' when `tolerationSeconds` is set"
            problems.append(invalid(f"{at}.effect", effect, message))
        if operator in ("", "Equal"):
            if errors := label_value(value):
                problems.append(invalid(f"{at}.operator", value, ";".join(errors)))
        elif operator == "Exists":
            if value:
                message = "value must be empty when `operator` is 'Exists'"
                problems.append(invalid(f"{at}.operator", value, message))
        else:
            known = TOLERATION_OPERATORS + (COMPARISONS if operator in COMPARISONS else ())
            problems.append(not_supported(f"{at}.operator", operator, known))
        if effect and effect not in EFFECTS:
            problems.append(not_supported(f"{at}.effect", effect, EFFECTS))
    return problems


def validate_taints(taints: list[Object], path: str) -> list[FieldError]:
    """Validates taints."""
    problems: list[FieldError] = []
    seen: set[tuple[str, str]] = set()
    for index, taint in enumerate(taints):
        at = f"{path}[{index}]"
        key, value, effect = (taint.get(name) or "" for name in ("key", "value", "effect"))
        problems += each(f"{at}.key", key, qualified_name(key))
        if errors := label_value(value):
            problems.append(invalid(f"{at}.value", value, ";".join(errors)))
        if effect not in EFFECTS:
            where = f"{at}.effect"
            problems.append(not_supported(where, effect, EFFECTS) if effect else required(where))
        if (key, effect) in seen:
            printed = Struct(Key=key, Value=value, Effect=effect, TimeAdded=taint.get("timeAdded"))
            problem = duplicate(at, printed)
            message = f"{problem.message}: taints must be unique by key and effect pair"
            problems.append(problem._replace(message=message))
        seen.add((key, effect))
    return problems


def validate_topology_spread_constraints(constraints: list[Object], path: str) -> list[FieldError]:
    """Validates topology spread constraints."""
    problems: list[FieldError] = []
    for index, constraint in enumerate(constraints):
        problems += _validate_constraint(constraint, constraints[index + 1 :], f"{path}[{index}]")
    return problems


def _validate_constraint(constraint: Object, others: list[Object], path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    skew, topology, action = (constraint.get(name) for name in ("maxSkew", "topologyKey", "whenUnsatisfiable"))
    if (skew or 0) <= 0:
        problems.append(invalid(f"{path}.maxSkew", skew or 0, "must be greater than zero"))
    if not topology:
        problems.append(required(f"{path}.topologyKey", "can not be empty"))
    if action not in ACTIONS:
        problems.append(not_supported(f"{path}.whenUnsatisfiable", action or "", ACTIONS))
    if any((other.get("topologyKey"), other.get("whenUnsatisfiable")) == (topology, action) for other in others):
        problems.append(
            duplicate(f"{path}.{{topologyKey, whenUnsatisfiable}}", f"{{{topology or ''}, {action or ''}}}")
        )
    domains = constraint.get("minDomains")
    if domains is not None:
        if domains <= 0:
            problems.append(invalid(f"{path}.minDomains", domains, "must be greater than zero"))
        if action != ACTIONS[0]:
            message = f"can only use minDomains if whenUnsatisfiable={ACTIONS[0]}, not {action or ''}"
            problems.append(invalid(f"{path}.minDomains", domains, message))
    problems += [
        not_supported(f"{path}.{name}", constraint[name], INCLUSIONS)
        for name in ("nodeAffinityPolicy", "nodeTaintsPolicy")
        if constraint.get(name) not in (None, *INCLUSIONS)
    ]
    problems += _validate_label_keys(constraint, path)
    return problems + validate_label_selector(constraint.get("labelSelector"), f"{path}.labelSelector")


def _validate_label_keys(term: Object, path: str) -> list[FieldError]:
    """Validates `matchLabelKeys` and `mismatchLabelKeys`.

    For a new Pod, `merge_label_keys` has already appended these keys to the selector as expressions. A key is therefore
    a duplicate only if it also occurs earlier in the selector.
    """
    problems: list[FieldError] = []
    selector = term.get("labelSelector")
    matched, mismatched = (term.get(name) or () for name in ("matchLabelKeys", "mismatchLabelKeys"))
    for name, keys in (("matchLabelKeys", matched), ("mismatchLabelKeys", mismatched)):
        if keys and selector is None:
            problems.append(forbidden(f"{path}.{name}", NO_SELECTOR))
        else:
            for index, key in enumerate(keys):
                problems += each(f"{path}.{name}[{index}]", key, qualified_name(key))
    named = {*((selector or {}).get("matchLabels") or ())}
    for expression in (selector or {}).get("matchExpressions") or ():
        key = expression.get("key")
        if key in matched and key in named:
            problems.append(invalid(f"{path}[{matched.index(key)}]", key, IN_BOTH))
        named.add(key)
    return problems + [
        invalid(f"{path}.matchLabelKeys[{index}]", key, "exists in both matchLabelKeys and mismatchLabelKeys")
        for index, key in enumerate(matched)
        if key in mismatched
    ]
