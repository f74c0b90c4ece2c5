"""Which requests a policy or webhook matches: by rules on groups, versions, resources and operations, and by selectors.

With matchPolicy Equivalent, a rule also matches the other versions in which the same objects are served. Unlike
upstream, the object is converted to the rule's version only if it is a custom resource.

Upstream: k8s.io/apiserver/pkg/admission/plugin/webhook/predicates, plugin/policy/matching.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import not_found
from kubesim.api.resources import NAMESPACES, SERVED, Resource
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, UNSTORED_KINDS, Attributes, Lookup
from kubesim.apiserver.admission.review import request_view
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Decision

ANY = "*"
EQUIVALENT = "Equivalent"
# The built-in resources that are also served in a version other than the one in which admission sees them.
_OTHER_VERSIONS = {(each.stored_as, each.plural): each for each in SERVED if each.stored_as}
Rule = dict[str, Any]


def match_rules(attributes: Attributes, rules: Sequence[Rule], match_policy: str) -> Resource | None:
    """Returns the resource in the version that a policy or webhook receives; None if no rule matches the request."""
    resource = attributes.context.request.resource
    versions = attributes.context.versions
    requested = resource if versions is None else versions.requested
    addressed = attributes.context.request.requested_resource if versions is None else None
    if any(_matches(attributes, rule, addressed or requested) for rule in rules):
        return requested
    if match_policy != EQUIVALENT:
        return None
    if versions is not None:
        return next((each for rule in rules for each in versions.served if _matches(attributes, rule, each)), None)
    other = _OTHER_VERSIONS.get((resource.api_version, resource.plural))
    equivalents = () if other is None else (resource, other)
    return resource if any(_matches(attributes, rule, each) for each in equivalents for rule in rules) else None


def _matches(attributes: Attributes, rule: Rule, resource: Resource) -> bool:
    request = attributes.context.request
    if request.subresource in UNSTORED_KINDS and attributes.operation != CREATE:
        return False  # The resulting update or deletion of the Pod is not a separate request.
    scope = rule.get("scope") or ANY
    if scope != ANY and (scope == "Namespaced") != request.resource.namespaced:
        return False
    if not (_one_of(attributes.operation, rule.get("operations")) and _one_of(resource.group, rule.get("apiGroups"))):
        return False
    if not _one_of(resource.version, rule.get("apiVersions")):
        return False
    names = rule.get("resourceNames")
    if names and (request.verb == "deletecollection" or attributes.name not in names):  # A collection has no name.
        return False
    return any(is_resource(request.resource.plural, request.subresource, one) for one in rule.get("resources") or ())


def _one_of(value: str, wanted: Sequence[str] | None) -> bool:
    return wanted is not None and (ANY in wanted or value in wanted)


def is_resource(plural: str, subresource: str, wanted: str) -> bool:
    """Whether an entry of a rule, such as `pods/*`, names a resource and subresource."""
    resource, slash, wanted_subresource = wanted.partition("/")
    if resource not in (ANY, plural):
        return False
    return wanted_subresource in (ANY, subresource) if slash else not subresource


def match_resources(attributes: Attributes, match: Object, lookup: Lookup) -> Resource | None:
    """Like `match_rules`, for a policy's matchConstraints or a binding's matchResources."""
    policy = match.get("matchPolicy") or EQUIVALENT
    if match_rules(attributes, match.get("excludeResourceRules") or (), policy) is not None:
        return None
    rules = match.get("resourceRules")
    resource = match_rules(attributes, rules, policy) if rules else attributes.context.request.resource
    return resource if resource is not None and matches_selectors(attributes, match, lookup) else None


def matches_selectors(attributes: Attributes, match: Object, lookup: Lookup) -> bool:
    """Whether namespaceSelector and objectSelector match. Either the new or the old object may match."""
    selector = label_selector(match.get("objectSelector") or {})
    if not selector.empty and not any(selector.matches(labels) for labels in _labels(attributes)):
        return False
    selector = label_selector(match.get("namespaceSelector") or {})
    return selector.empty or _namespace_matches(attributes, selector.matches, lookup)


def explain_while_selected(
    attributes: Attributes, decision: Decision, depends_on: Sequence[str], *matches: Object
) -> Explanation:
    """Explains a rejection that is also outdated once a namespaceSelector in `matches` excludes the namespace."""
    request = attributes.context.request
    selectors = [label_selector(match["namespaceSelector"]) for match in matches if match.get("namespaceSelector")]
    if not selectors or not request.resource.namespaced:
        return Explanation(decision, tuple(depends_on))

    def is_selected_namespace(changed: Object) -> bool:
        labels = changed["metadata"].get("labels")
        return changed.get("kind") == NAMESPACES.kind and all(selector.matches(labels) for selector in selectors)

    return Explanation(decision, (*depends_on, f"Namespace {request.namespace}"), is_selected_namespace)


def _labels(attributes: Attributes) -> list[dict[str, str]]:
    if attributes.is_connection:  # The options cannot have labels, so not even a negative selector matches them.
        return []
    objects = [request_view(attributes, obj) for obj in (attributes.new, attributes.old) if obj]
    return [(obj.get("metadata") or {}).get("labels") or {} for obj in objects]


def _namespace_matches(attributes: Attributes, matches: Any, lookup: Lookup) -> bool:
    """A Namespace is matched by its own labels. Any other cluster-scoped object always matches."""
    request = attributes.context.request
    if request.resource == NAMESPACES and not request.subresource:
        new = attributes.new or attributes.old or {}
        return bool(matches((new.get("metadata") or {}).get("labels")))
    if not attributes.namespace:
        return True
    namespace = lookup(NAMESPACES, attributes.namespace, "")
    if namespace is None:
        raise not_found(NAMESPACES, attributes.namespace)
    return bool(matches(namespace.object["metadata"].get("labels")))
