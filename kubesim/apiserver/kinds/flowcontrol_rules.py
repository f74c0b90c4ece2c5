"""Validation of FlowSchemas and PriorityLevelConfigurations.

The specs of the mandatory objects `exempt` and `catch-all` are not compared with their fixed values.
Upstream: pkg/apis/flowcontrol/validation.
"""

import math

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import validate_enum, validate_required_fields, validate_required_name

PRECEDENCE_MAX = 10_000
QUEUES_MAX = 10_000_000
HASH_BITS_MAX = 60
DISTINGUISHERS = ("ByNamespace", "ByUser")
VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch")
SUBJECT_FIELDS = {"ServiceAccount": "serviceAccount", "User": "user", "Group": "group"}
NOT_NEGATIVE = "must be a non-negative integer"


def validate_flow_schema(name: str, spec: Object) -> list[FieldError]:
    """Validates the spec of a FlowSchema."""
    problems = []
    path = "spec.matchingPrecedence"
    precedence = spec.get("matchingPrecedence", 0)
    if precedence <= 0:
        problems.append(invalid(path, precedence, "must be a positive value"))
    elif precedence > PRECEDENCE_MAX:
        problems.append(invalid(path, precedence, f"must not be greater than {PRECEDENCE_MAX}"))
    elif precedence == 1 and name != "exempt":
        problems.append(invalid(path, precedence, "only the schema named 'exempt' may have matchingPrecedence 1"))
    method = spec.get("distinguisherMethod")
    if method is not None and method.get("type") not in DISTINGUISHERS:
        problems.append(
            not_supported("spec.distinguisherMethod.type", {"Type": method.get("type", "")}, DISTINGUISHERS)
        )
    level = (spec.get("priorityLevelConfiguration") or {}).get("name")
    path = "spec.priorityLevelConfiguration.name"
    problems += validate_required_name(path, level, dns_subdomain, "must reference a priority level")
    for index, rule in enumerate(spec.get("rules") or ()):
        problems += _validate_rule(rule, f"spec.rules[{index}]")
    return problems


def _validate_rule(rule: Object, path: str) -> list[FieldError]:
    problems = []
    if not rule.get("subjects"):
        problems.append(required(f"{path}.subjects", "subjects must contain at least one value"))
    for index, subject in enumerate(rule.get("subjects") or ()):
        problems += _validate_subject(subject, f"{path}.subjects[{index}]")
    if not rule.get("resourceRules") and not rule.get("nonResourceRules"):
        problems.append(required(path, "at least one of resourceRules and nonResourceRules has to be non-empty"))
    for index, part in enumerate(rule.get("resourceRules") or ()):
        problems += _validate_resource_rule(part, f"{path}.resourceRules[{index}]")
    for index, part in enumerate(rule.get("nonResourceRules") or ()):
        problems += _validate_non_resource_rule(part, f"{path}.nonResourceRules[{index}]")
    return problems


def _validate_subject(subject: Object, path: str) -> list[FieldError]:
    kind = subject.get("kind", "")
    if kind not in SUBJECT_FIELDS:
        return [not_supported(f"{path}.kind", kind, sorted(SUBJECT_FIELDS))]
    field = SUBJECT_FIELDS[kind]
    member = subject.get(field)
    member_path = f"{path}.{field}"
    if member is None:
        problems = [required(member_path, f"{field} is required when subject kind is '{kind}'")]
    elif kind == "ServiceAccount":
        name = member.get("name")
        problems = [] if name == "*" else validate_required_name(f"{member_path}.name", name, dns_subdomain)
        detail = "must specify namespace for service account"
        problems += validate_required_name(f"{member_path}.namespace", member.get("namespace"), dns_label, detail)
    else:
        problems = validate_required_fields(member, member_path, "name")
    return problems + [
        forbidden(f"{path}.{other}", f"{other} is forbidden when subject kind is not '{other_kind}'")
        for other_kind, other in SUBJECT_FIELDS.items()
        if other != field and other in subject
    ]


def _validate_list(rule: Object, path: str, field: str, plural: str, if_empty: str) -> list[FieldError]:
    """Validates a list that must not be empty, and in which "*" must stand alone."""
    values = rule.get(field)
    if not values:
        return [required(f"{path}.{field}", if_empty)]
    if "*" in values and len(values) > 1:
        return [invalid(f"{path}.{field}", values, f"if '*' is present, must not specify other {plural}")]
    return []


def _validate_verbs(rule: Object, path: str) -> list[FieldError]:
    verbs = rule.get("verbs") or []
    if "*" not in verbs and not set(verbs) <= set(VERBS):
        return [not_supported(f"{path}.verbs", verbs, VERBS)]
    return _validate_list(rule, path, "verbs", "verbs", "verbs must contain at least one value")


def _validate_resource_rule(rule: Object, path: str) -> list[FieldError]:
    problems = _validate_verbs(rule, path)
    problems += _validate_list(
        rule, path, "apiGroups", "api groups", "resource rules must supply at least one api group"
    )
    problems += _validate_list(rule, path, "resources", "resources", "resource rules must supply at least one resource")
    namespaces = rule.get("namespaces") or ()
    if namespaces or not rule.get("clusterScope"):
        if_empty = "resource rules that are not cluster scoped must supply at least one namespace"
        problems += _validate_list(rule, path, "namespaces", "namespaces", if_empty)
    if "*" not in namespaces:
        for index, name in enumerate(namespaces):
            details = (f"each member of this list must be '*' or a DNS-1123 label; {text}" for text in dns_label(name))
            problems += each(f"{path}.namespaces[{index}]", name, details)
    return problems


def _validate_non_resource_rule(rule: Object, path: str) -> list[FieldError]:
    if_empty = "nonResourceURLs must contain at least one value"
    problems = _validate_verbs(rule, path) + _validate_list(
        rule, path, "nonResourceURLs", "non-resource URLs", if_empty
    )
    urls = rule.get("nonResourceURLs") or ()
    if "*" not in urls:
        for index, url in enumerate(urls):
            if detail := _url_problem(url):
                problems.append(invalid(f"{path}.nonResourceURLs[{index}]", url, detail))
    return problems


def _url_problem(url: str) -> str:
    checks = (
        (not url, "must not be empty"),
        (not url.startswith("/"), "must start with slash"),
        (" " in url, "must not contain white-space"),
        ("//" in url, "must not contain double slash"),
        ("*" in url.removesuffix("/*"), "wildcard can only do suffix matching"),
    )
    return next((detail for failed, detail in checks if failed), "")


def validate_priority_level(name: str, spec: Object) -> list[FieldError]:
    """Validates the spec of a PriorityLevelConfiguration."""
    problems = []
    level_type, limited, exempt = spec.get("type", ""), spec.get("limited"), spec.get("exempt")
    if (name == "exempt") != (level_type == "Exempt"):
        problems.append(invalid("spec.type", level_type, "must be 'Exempt' if and only if `name` is 'exempt'"))
    problems += validate_enum("spec.type", level_type, ("Exempt", "Limited"))
    if level_type == "Exempt":
        problems += _validate_shares(exempt or {}, "spec.exempt", [])
    elif level_type == "Limited" and limited is not None:
        response = _validate_limit_response(limited.get("limitResponse") or {}, "spec.limited.limitResponse")
        problems += _validate_shares(limited, "spec.limited", response)
    problems += declarative.discriminated(spec, "spec", "exempt", "Exempt", is_required=False)
    return problems + declarative.discriminated(spec, "spec", "limited", "Limited", is_required=True)


def _validate_shares(part: Object, path: str, response_problems: list[FieldError]) -> list[FieldError]:
    """Validates the numbers of a level. Upstream reports the problems of `limitResponse` between them."""
    problems = []
    if (shares := part.get("nominalConcurrencyShares", 0)) < 0:
        problems.append(invalid(f"{path}.nominalConcurrencyShares", shares, NOT_NEGATIVE))
    problems += response_problems
    if (lendable := part.get("lendablePercent", 0)) not in range(101):
        problems.append(invalid(f"{path}.lendablePercent", lendable, "must be between 0 and 100, inclusive"))
    if (borrowing := part.get("borrowingLimitPercent", 0)) < 0:
        problems.append(invalid(f"{path}.borrowingLimitPercent", borrowing, f"if specified, {NOT_NEGATIVE}"))
    return problems


def _validate_limit_response(response: Object, path: str) -> list[FieldError]:
    problems = validate_enum(f"{path}.type", response.get("type"), ("Queue", "Reject"))
    if response.get("type") == "Queue" and response.get("queuing") is not None:
        problems += _validate_queuing(response["queuing"], f"{path}.queuing")
    return problems + declarative.discriminated(response, path, "queuing", "Queue", is_required=True)


def _validate_queuing(queuing: Object, path: str) -> list[FieldError]:
    problems = [
        invalid(f"{path}.{name}", queuing[name], "must be positive")
        for name in ("queueLengthLimit", "queues")
        if queuing[name] <= 0
    ]
    queues = queuing["queues"]
    hand = queuing["handSize"]
    if queues > QUEUES_MAX:
        problems.append(invalid(f"{path}.queues", queues, f"must not be greater than {QUEUES_MAX}"))
    if hand <= 0:
        problems.append(invalid(f"{path}.handSize", hand, "must be positive"))
    elif hand > queues:
        problems.append(invalid(f"{path}.handSize", hand, f"should not be greater than queues ({queues})"))
    elif math.log2(queues) * hand > HASH_BITS_MAX:
        detail = f"required entropy bits of deckSize {queues} and handSize {hand} should not be greater than"
        problems.append(invalid(f"{path}.handSize", hand, f"{detail} {HASH_BITS_MAX}"))
    return problems
