"""Classifies requests for API Priority and Fairness, and divides the server's concurrency among priority levels. Pure.

A request belongs to the matching FlowSchema with the lowest `matchingPrecedence`, which names its priority level.

Left out: queuing and rejecting requests, borrowing between levels, and /debug/api_priority_and_fairness.
Upstream: k8s.io/apiserver/pkg/util/flowcontrol/{rule,apf_controller}.go.
"""

from collections.abc import Iterable, Sequence
from math import ceil
from typing import NamedTuple

from kubesim.api.stored import Object, Stored
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX, User

ANY = "*"
SERVER_SEATS = 600  # The sum of the defaults of --max-requests-inflight and --max-mutating-requests-inflight.


class Classification(NamedTuple):
    """The FlowSchema of a request, and its PriorityLevelConfiguration."""

    flow_schema: Stored
    priority_level: Stored


def classify(
    user: User, request: Attributes, flow_schemas: Iterable[Stored], priority_levels: Iterable[Stored]
) -> Classification | None:
    """Returns the first FlowSchema that matches and whose priority level exists."""
    levels = {level.name: level for level in priority_levels}
    for schema in sorted(flow_schemas, key=matching_order):
        level = levels.get(priority_level_name(schema))
        if level is not None and any(_matches_rule(rule, user, request) for rule in _spec(schema).get("rules") or ()):
            return Classification(schema, level)
    return None


def matching_order(flow_schema: Stored) -> tuple[int, str]:
    """The sort key of FlowSchemas, for matching and in tables. Names break ties."""
    return _spec(flow_schema).get("matchingPrecedence", 0), flow_schema.name


def priority_level_name(flow_schema: Stored) -> str:
    """The name of the PriorityLevelConfiguration that a FlowSchema refers to."""
    return str((_spec(flow_schema).get("priorityLevelConfiguration") or {}).get("name", ""))


def nominal_seats(priority_levels: Iterable[Stored]) -> dict[str, int]:
    """How many requests each priority level may execute concurrently, in proportion to its shares."""
    shares = {
        level.name: (_spec(level).get("limited") or _spec(level).get("exempt") or {}).get("nominalConcurrencyShares", 0)
        for level in priority_levels
    }
    total = max(sum(shares.values()), 1)
    return {name: ceil(SERVER_SEATS * share / total) for name, share in shares.items()}


def _spec(stored: Stored) -> Object:
    return stored.object.get("spec") or {}


def _matches_rule(rule: Object, user: User, request: Attributes) -> bool:
    if not any(_matches_subject(subject, user) for subject in rule.get("subjects") or ()):
        return False
    if request.path:
        return any(_matches_non_resource(each, request) for each in rule.get("nonResourceRules") or ())
    return any(_matches_resource(each, request) for each in rule.get("resourceRules") or ())


def _matches_subject(subject: Object, user: User) -> bool:
    if subject.get("kind") == "User":
        return (subject.get("user") or {}).get("name") in (ANY, user.name)
    if subject.get("kind") == "Group":
        return (subject.get("group") or {}).get("name") in (ANY, *user.groups)
    account = subject.get("serviceAccount") or {}
    prefix = f"{SERVICE_ACCOUNT_PREFIX}{account.get('namespace')}:"
    return user.name.startswith(prefix) and account.get("name") in (ANY, user.name.removeprefix(prefix))


def _matches_resource(rule: Object, request: Attributes) -> bool:
    if request.namespace:
        is_in_scope = _contains(rule.get("namespaces"), request.namespace)
    else:
        is_in_scope = bool(rule.get("clusterScope"))
    return (
        is_in_scope
        and _contains(rule.get("verbs"), request.verb)
        and _contains(rule.get("apiGroups"), request.group)
        and _contains(rule.get("resources"), request.what)
    )


def _matches_non_resource(rule: Object, request: Attributes) -> bool:
    """A URL also matches the paths below it, with or without a trailing `/*`."""
    return _contains(rule.get("verbs"), request.verb) and any(
        url in (ANY, request.path) or request.path.startswith(url.removesuffix(ANY).removesuffix("/") + "/")
        for url in rule.get("nonResourceURLs") or ()
    )


def _contains(values: Sequence[str] | None, value: str) -> bool:
    return values is not None and (ANY in values or value in values)
