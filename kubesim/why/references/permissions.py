"""Explains a request that RBAC denied by the binding, subject or rule that comes closest to allowing it.

The explanation uses the roles and bindings as they are at the time of the question. Its advice grants only the denied
request, and only to the user who sent it.
"""

import shlex
from collections.abc import Iterator

from kubesim.api.policy_rule import ALL, PolicyRule, rules_of
from kubesim.api.stored import Stored
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.policy import bootstrap_objects
from kubesim.apiserver.auth.rbac import RBAC_KINDS, Grant, Grants, RbacIndex, Subject, bound_subjects, subjects_of
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX, User
from kubesim.sim import Record
from kubesim.why.past.history import History
from kubesim.why.references.names import missing_names
from kubesim.why.references.reference import title
from kubesim.why.references.search import similarity
from kubesim.why.statement import Statement

REFUSED = "request_refused"
NEAR_MAX = 3
MISSPELT = 0.8  # The smallest similarity of a misspelt subject or resource.
ACCOUNT = "ServiceAccount"


def request_of(record: Record) -> tuple[User, Attributes]:
    """The user and the attributes of a refused request."""
    fields = dict(record.fields)
    return User(fields.pop("user"), tuple(fields.pop("groups"))), Attributes(**fields)


class Denial:
    """One denied request, and the current roles and bindings."""

    def __init__(self, past: History, record: Record) -> None:
        self.user, self.request = request_of(record)
        self._past = past
        self._index = RbacIndex(bootstrap_objects())
        for resource in RBAC_KINDS:
            for stored in past.living(resource.kind):
                self._index.set(resource, stored.key, stored.object)
        self._grants = self._index.grants(self.user)
        self.decision = Grants(self._grants).decide(self.request)
        self._subject = _account_or_user(self.user.name)
        self._bindings = [*past.living("RoleBinding"), *past.living("ClusterRoleBinding")]

    def reasons(self) -> list[Statement]:
        """Returns the cause first, and then the rule that would allow the request."""
        if self.decision.allowed:
            return [Statement(f"The request is allowed now ({self.decision.reason}).")]
        references = [*self._missing_roles(), *self._near_subjects()]
        misses = [_near_miss(grant, rule, self.request) for grant in self._grants for rule in grant.rules]
        causes = [*references, *(text for _, text in sorted(filter(None, misses)))] or [self._no_rule()]
        texts = list(dict.fromkeys(causes))[:NEAR_MAX]
        if _is_default(self._subject) and not references:
            texts.append("A Pod that sets no spec.serviceAccountName uses the ServiceAccount default.")
        # Other Pods and users share the built-in identities, so a grant to them would reach further than the request.
        is_shared = _is_default(self._subject) or self._subject[1].startswith("system:")
        remedy = "" if references or is_shared else _grant_commands(self._subject, self.request)
        rule = f"This rule would allow it: {_format_rule(self.request)}."
        return [*map(Statement, texts), Statement(rule, remedy, concise="" if references else None)]

    def _missing_roles(self) -> Iterator[str]:
        for binding in self._bindings:
            is_own = set(subjects_of(self.user)).intersection(bound_subjects(binding.object))
            if is_own and binding.namespace in ("", self.request.namespace):
                yield from (
                    each.text for each in missing_names(self._past, binding) if not each.target.startswith(ACCOUNT)
                )

    def _near_subjects(self) -> Iterator[str]:
        """Yields the bindings that allow the request, but to a subject that can be mistaken for the user."""
        for binding in self._bindings:
            rules = self._index.role_rules(binding.object["roleRef"], binding.namespace) or ()
            if binding.namespace not in ("", self.request.namespace) or not _allow(rules, self.request):
                continue
            for place, subject in enumerate(bound_subjects(binding.object)):
                text = (
                    f"{title(binding)} grants this permission to {_describe(subject)} (subjects[{place}]), but the "
                    f"request came from {_describe(self._subject)}"
                )
                if self._is_mistaken(subject):
                    yield f"{text}."
                elif (
                    _is_default(self._subject)
                    and subject[0] == ACCOUNT
                    and _split(subject)[0] == _split(self._subject)[0]
                ):
                    yield f"{text}, which a Pod uses if it sets no spec.serviceAccountName."

    def _is_mistaken(self, subject: Subject) -> bool:
        """Whether a subject has the user's name with another kind or namespace, misspells it, or is `default`."""
        namespace, name = _split(subject)
        own_namespace, own = _split(self._subject)
        if _is_default(subject) and namespace == own_namespace:
            return True  # The binding was written before the Pod got a separate ServiceAccount.
        if name == own or subject[0] != ACCOUNT:
            return name.lower() == own.lower() or name.endswith(f":{own}")
        return similarity(name, own) >= MISSPELT and self._past.get(ACCOUNT, f"{namespace}/{name}") is None

    def _no_rule(self) -> str:
        request = self.request
        text = f"No role bound to {_describe(self._subject)} allows this request"
        built_in = {obj["metadata"]["name"] for _, obj in bootstrap_objects()}
        for role in (*self._past.living("Role"), *self._past.living("ClusterRole")):
            is_candidate = role.namespace in ("", request.namespace) and role.name not in built_in
            if is_candidate and _allow(rules_of(role.object), request) and not self._is_bound(role):
                return f"{text}; {title(role)} would, but no binding refers to it."
        return f"{text}."

    def _is_bound(self, role: Stored) -> bool:
        bindings = (each for each in self._bindings if role.namespace in ("", each.namespace))
        return any("{kind} {name}".format_map(each.object["roleRef"]) == title(role) for each in bindings)


def _account_or_user(name: str) -> Subject:
    is_account = name.startswith(SERVICE_ACCOUNT_PREFIX)
    return (ACCOUNT, name.removeprefix(SERVICE_ACCOUNT_PREFIX)) if is_account else ("User", name)


def _split(subject: Subject) -> tuple[str, str]:
    """The namespace and the name of a subject."""
    namespace, _, name = subject[1].partition(":")
    return (namespace, name) if subject[0] == ACCOUNT else ("", subject[1])


def _is_default(subject: Subject) -> bool:
    return subject[0] == ACCOUNT and _split(subject)[1] == "default"


def _describe(subject: Subject) -> str:
    namespace, name = _split(subject)
    return f"{subject[0]} {name}{f' in namespace {namespace}' if namespace else ''}"


def _allow(rules: tuple[PolicyRule, ...], request: Attributes) -> bool:
    verb, _, group, _, subresource, name, path = request
    return any(
        rule.allows_path(verb, path) if path else rule.allows(verb, group, request.what, subresource, name)
        for rule in rules
    )


def _near_miss(grant: Grant, rule: PolicyRule, request: Attributes) -> tuple[int, str] | None:
    """Describes one of the user's rules that differs from the request in only one respect, with a rank."""
    verb, namespace, group, resource, subresource, _, _ = request
    what = request.what
    if _allow((rule,), request):
        if namespace:
            return 0, f"{grant.source} allows it only in the namespace {grant.namespace}, not in {namespace}."
        return 0, f"{grant.source} has a matching rule, but a request at the cluster scope needs a ClusterRoleBinding."
    if grant.namespace not in ("", namespace) or request.path:
        return None
    has_verb = verb in rule.verbs or ALL in rule.verbs
    has_group = group in rule.groups or ALL in rule.groups
    if rule.allows_resource(verb, group, what, subresource):
        return 1, f"{grant.source} allows it only for {', '.join(rule.names)}."
    if what in rule.resources or ALL in rule.resources:
        if has_verb and what in rule.resources:
            return 2, f'{grant.source} lists {what} in the API group "{rule.groups[0]}", but they are in "{group}".'
        return (4, f"{grant.source} allows {', '.join(rule.verbs)}, not {verb}.") if has_group else None
    if has_group and subresource and resource in rule.resources:
        return 5, f"{grant.source} lists {resource}, but the subresource {what} needs a separate entry."
    misspelt = [each for each in rule.resources if what in (each.lower(), f"{each.lower()}s", f"{each.lower()}es")]
    return (3, f"{grant.source} lists {misspelt[0]}, but the resource is named {what}.") if misspelt else None


def _format_rule(request: Attributes) -> str:
    if request.path:
        return f"nonResourceURLs: [{request.path}], verbs: [{request.verb}]"
    names = f", resourceNames: [{request.name}] (or none, for all)" if _has_name(request) else ""
    return f'apiGroups: ["{request.group}"], resources: [{request.what}], verbs: [{request.verb}]{names}'


def _has_name(request: Attributes) -> bool:
    """RBAC cannot restrict the creation of an object by its name."""
    return bool(request.name) and (request.verb != "create" or bool(request.subresource))


def _grant_commands(subject: Subject, request: Attributes) -> str:
    """The commands that grant exactly this request."""
    if request.path:
        return ""
    kind = "role" if request.namespace else "clusterrole"
    scope = f" -n {request.namespace}" if request.namespace else ""
    words = (_split(subject)[1], request.verb, request.what, request.name if _has_name(request) else "")
    name = shlex.quote("-".join(filter(None, words)).replace("/", "-"))
    grantee = f"--{subject[0].lower()}={shlex.quote(subject[1])}"
    resource = request.what.replace(request.resource, f"{request.resource}.{request.group}".rstrip("."), 1)
    only = f" --resource-name={shlex.quote(request.name)}" if _has_name(request) else ""
    return (
        f"To allow only this request, run `kubectl create {kind} {name} --verb={request.verb} --resource={resource}"
        f"{only}{scope}` and `kubectl create {kind}binding {name} --{kind}={name} {grantee}{scope}`."
    )
