"""The goal `permissions`: compares what RBAC grants to every subject with what it granted when the exercise began."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from msgspec.structs import replace

from kubesim.api.policy_rule import ALL, PolicyRule, breakdown_rule, uncovered_rules
from kubesim.api.resources import NAMESPACES, RESOURCES
from kubesim.apiserver.auth.rbac import Grant, RbacIndex, Subject, describe_subject, subjects_of
from kubesim.apiserver.auth.users import AUTHENTICATED, SERVICE_ACCOUNT_PREFIX, User, with_standard_groups
from kubesim.lessons.exercise.schema import Permissions

GrantsBySubject = Mapping[str, Sequence[Grant]]  # The keys come from `describe_subject`.


def current_grants(index: RbacIndex) -> dict[str, list[Grant]]:
    """Returns what is bound to each subject itself, without the grants of its groups."""
    return {describe_subject(subject): index.grants_of([subject]) for subject in index.subjects()}


def first_violation(goal: Permissions, index: RbacIndex, initial: GrantsBySubject, role: Sequence[PolicyRule]) -> str:
    """Describes a permission that a subject must not have gained, or that the goal's user lacks; "" if there is none.

    `role` has the initial rules of the goal's ClusterRole. A ServiceAccount that does not exist counts, too:
    a user who creates it later gets its permissions.
    """
    if goal.role and not role:
        return f'there was no ClusterRole "{goal.role}" with rules when the exercise began'
    user = with_standard_groups(User(goal.as_))
    for subject in index.subjects():
        kind, name = subject
        held = [grant for each in with_groups(subject) for grant in initial.get(describe_subject(each), ())]
        if kind != "Group" and subject in subjects_of(user):
            held.append(Grant(goal.namespace, tuple(role), ""))
        for grant in index.grants_of([subject]):
            gained = () if grant in held else uncovered_rules(rules_in(held, grant.namespace), effective(grant))
            if gained:
                shown = name.replace(":", "/") if kind == "ServiceAccount" else name
                return f'{kind} "{shown}" can {describe(gained[0], grant.namespace)}'
    if goal.exactly:
        wanted = effective(Grant(goal.namespace, tuple(role), ""))
        if missing := uncovered_rules(rules_in(index.grants(user), goal.namespace), wanted):
            return f"{goal.as_} cannot {describe(missing[0], goal.namespace)}"
    return ""


def with_groups(subject: Subject) -> list[Subject]:
    """The subject, and the groups that it always belongs to."""
    kind, name = subject
    if kind == "Group":
        return [subject] if name.endswith("unauthenticated") else [subject, (kind, AUTHENTICATED)]
    return subjects_of(with_standard_groups(User(name if kind == "User" else SERVICE_ACCOUNT_PREFIX + name)))


def rules_in(grants: Iterable[Grant], namespace: str) -> list[PolicyRule]:
    """The rules that apply in a namespace, or cluster-wide for ""."""
    return [rule for grant in grants if grant.namespace in ("", namespace) for rule in grant.rules]


def effective(grant: Grant) -> Iterator[PolicyRule]:
    """Yields the single permissions of a grant, without those that allow no request, such as `pods` in `apps`."""
    for atom in (atom for rule in grant.rules for atom in breakdown_rule(rule)):
        if atom.urls:
            yield from () if grant.namespace else (atom,)
            continue
        if atom.groups[0] == "extensions":  # Many Roles still list this group, which was removed in v1.22.
            continue
        known = [each for each in RESOURCES if each.plural == atom.resources[0].partition("/")[0]]
        if not known or atom.groups[0] not in (ALL, *(each.group for each in RESOURCES)):
            yield atom
        for resource in known:
            is_in_scope = resource.namespaced or resource == NAMESPACES or not grant.namespace
            if is_in_scope and atom.groups[0] in (ALL, resource.group):
                yield replace(atom, groups=(resource.group,))


def describe(atom: PolicyRule, namespace: str) -> str:
    """Describes a single permission, as in `list secrets in shop`."""
    verb = "use any verb on" if atom.verbs[0] == ALL else atom.verbs[0]
    what = (atom.urls or atom.resources)[0]
    target = "all resources" if what == ALL else what
    scope = f"in {namespace}" if namespace else "cluster-wide"
    return f"{verb} {target} {scope}"
