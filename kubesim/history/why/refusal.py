"""Explains why RBAC denied a request, and which rule would have allowed it.

The API server records every request that the authorizer denies. The explanation uses the roles and bindings as they are
at the time of the question.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.api.resources import CLUSTER_ROLES
from kubesim.apiserver.auth.attributes import Attributes, forbidden_message
from kubesim.apiserver.auth.policy import bootstrap_objects
from kubesim.apiserver.auth.policy_rule import ALL, PolicyRule, rules_of
from kubesim.apiserver.auth.rbac import RBAC_KINDS, Grant, Grants, RbacIndex
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX, User
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.words import (
    format_line,
)
from kubesim.history.why.answer import Answer
from kubesim.history.why.past import History
from kubesim.history.why.statement import Statement
from kubesim.sim import Record

REFUSED = "request_refused"
NEAR_MAX = 3
USUAL_ROLES = ("view", "edit", "admin")  # The smallest first.


def why_refused(past: History, name: str = "") -> Answer | None:
    """Explains the last denied request, optionally that of one user; None if there is none."""
    refused = (each for each in reversed(past.records) if each.event == REFUSED and name in ("", each.fields["user"]))
    record = next(refused, None)
    if record is None:
        return None
    user, attributes = request_of(record)
    index = RbacIndex(bootstrap_objects())
    for resource in RBAC_KINDS:
        for stored in past.living(resource.kind):
            index.set(resource, stored.key, stored.object)
    text = f"{forbidden_message(user, attributes)}."
    told = format_line(What.REQUEST_REFUSED, verb=attributes.verb, resource=attributes.what)
    line = Line(record.time_ns / 1e9, user.name, told, style="warning", type=What.REQUEST_REFUSED)
    return Answer(
        object=f"User {user.name}",
        now=text,
        reasons=list(map(Statement, dict.fromkeys(reasons(past, index, user, attributes)))),
        lines=[line],
        seconds=past.now_ns / 1e9,
        begins=past.begins_ns / 1e9,
    )


def request_of(record: Record) -> tuple[User, Attributes]:
    """The user and the attributes of a refused request."""
    fields = dict(record.fields)
    return User(fields.pop("user"), tuple(fields.pop("groups"))), Attributes(**fields)


def reasons(past: History, index: RbacIndex, user: User, attributes: Attributes) -> Iterator[str]:
    """Explains what the user's roles lack, and how to grant the permission."""
    grants = index.grants(user)
    decision = Grants(grants).decide(attributes)
    if decision.allowed:
        yield f"The request is allowed now ({decision.reason})."
        return
    near = [told for grant in grants for rule in grant.rules if (told := describe_near_miss(grant, rule, attributes))]
    yield from near[:NEAR_MAX]
    if not near:
        yield f"No role bound to {user.name} has a rule for {attributes.what}."
    names = f", resourceNames: [{attributes.name}] (or none, for all)" if attributes.name else ""
    yield (
        f'This rule would allow it: apiGroups: ["{attributes.group}"], resources: [{attributes.what}], '
        f"verbs: [{attributes.verb}]{names}."
    )
    if found := role_with(past, attributes):
        command = binding_command(user, *found, attributes.namespace)
        yield f"{found[0]} {found[1]} includes this permission: `{command}`."
    else:
        name = f"{attributes.verb}-{attributes.resource}"
        make = f"kubectl create clusterrole {name} --verb={attributes.verb} --resource={format_resource(attributes)}"
        yield (
            f"No narrow role includes this permission. `{make}` creates one, and "
            f"`{binding_command(user, 'ClusterRole', name, '')}` binds it."
        )


def describe_near_miss(grant: Grant, rule: PolicyRule, wanted: Attributes) -> str:
    """Describes how one of the user's rules differs from the required rule, if it differs in only one respect."""
    verb = wanted.verb
    namespace = wanted.namespace
    group = wanted.group
    name = wanted.name
    what = wanted.what
    is_here = grant.namespace in ("", namespace)
    if rule.allows(verb, group, what, wanted.subresource, name):
        return f"{grant.source} allows it only in the namespace {grant.namespace}."
    if not is_here or what not in rule.resources:
        return ""
    if rule.allows_resource(verb, group, what, wanted.subresource):
        return f"{grant.source} allows it only for {', '.join(rule.names)}."
    if verb in rule.verbs or ALL in rule.verbs:
        return f'{grant.source} lists {what} in the API group "{rule.groups[0]}", but they are in "{group}".'
    return f"{grant.source} allows {', '.join(rule.verbs)}, not {verb}." if group in rule.groups else ""


def role_with(past: History, wanted: Attributes) -> tuple[str, str] | None:
    """Finds a role with the permission: a custom role, or else the smallest of view, edit and admin."""
    usual = {obj["metadata"]["name"]: obj for row, obj in bootstrap_objects() if row is CLUSTER_ROLES}
    own = [
        each.object
        for kind in ("Role", "ClusterRole")
        for each in past.living(kind)
        if each.namespace in ("", wanted.namespace) and each.name not in usual
    ]
    for obj in [*own, *(usual[name] for name in USUAL_ROLES)]:
        for rule in rules_of(obj):
            if rule.allows(wanted.verb, wanted.group, wanted.what, wanted.subresource, wanted.name):
                return obj["kind"], obj["metadata"]["name"]
    return None


def format_resource(wanted: Attributes) -> str:
    """`deployments.apps`, `pods/log`: as kubectl names a resource."""
    group = f".{wanted.group}" if wanted.group else ""
    return f"{wanted.resource}{group}{f'/{wanted.subresource}' if wanted.subresource else ''}"


def binding_command(user: User, kind: str, role: str, namespace: str) -> str:
    """The command that binds a role to a user."""
    is_account = user.name.startswith(SERVICE_ACCOUNT_PREFIX)
    account = user.name.removeprefix(SERVICE_ACCOUNT_PREFIX)
    whom = f"--serviceaccount={account}" if is_account else f"--user={user.name}"
    name = f"{account.rpartition(':')[2]}-{role}"
    if not namespace:
        return f"kubectl create clusterrolebinding {name} --clusterrole={role} {whom}"
    return f"kubectl create rolebinding {name} --{kind.lower()}={role} {whom} -n {namespace}"
