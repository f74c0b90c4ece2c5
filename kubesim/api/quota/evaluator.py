"""A quota evaluator computes, for one kind, which resources an object uses, how much, and which scopes match.

Scopes (`spec.scopes`, `spec.scopeSelector`) restrict a quota to some objects. A kind without a specific evaluator is
only counted, as `count/PLURAL.GROUP` (a few older kinds also under their plural).

Upstream: pkg/quota/v1/evaluator/core/registry.go, k8s.io/apiserver/pkg/quota/v1/generic.
"""

# ruff: noqa: ARG002 (a kind that is only counted does not look at its objects)
from collections.abc import Collection, Iterable
from typing import NamedTuple

from kubesim.api.quota.amounts import ONE, Amounts
from kubesim.api.resources import Resource
from kubesim.api.stored import Object

# These are not counted.
IGNORED = (("", "events"), ("events.k8s.io", "events"))
# Resources whose object count quota predates the generic `count/` syntax.
BARE_NAMES = ("configmaps", "resourcequotas", "replicationcontrollers", "secrets")
TERMINATING = "Terminating"
NOT_TERMINATING = "NotTerminating"
BEST_EFFORT = "BestEffort"
NOT_BEST_EFFORT = "NotBestEffort"
PRIORITY_CLASS = "PriorityClass"
CROSS_NAMESPACE_POD_AFFINITY = "CrossNamespacePodAffinity"
VOLUME_ATTRIBUTES_CLASS = "VolumeAttributesClass"
SCOPES = (
    BEST_EFFORT, CROSS_NAMESPACE_POD_AFFINITY, NOT_BEST_EFFORT, NOT_TERMINATING, PRIORITY_CLASS, TERMINATING,
    VOLUME_ATTRIBUTES_CLASS,
)  # fmt: skip
IN = "In"
NOT_IN = "NotIn"
EXISTS = "Exists"
DOES_NOT_EXIST = "DoesNotExist"


class Evaluator:
    """The quota evaluator of one kind. This base class only counts objects."""

    charges_updates = False  # Whether an update can increase the usage.

    def __init__(self, resource: Resource) -> None:
        self.resource = resource
        self.count_name = f"count/{resource.qualified}"
        bare = not resource.group and resource.plural in BARE_NAMES
        self.names: tuple[str, ...] = (self.count_name, resource.plural) if bare else (self.count_name,)

    def matching(self, names: Iterable[str]) -> list[str]:
        """The resource names that apply to objects of this kind."""
        return [name for name in names if name in self.names]

    def usage(self, obj: Object, now: float) -> Amounts:
        """The quota usage of an object; `now` is a Unix time in seconds."""
        return dict.fromkeys(self.names, ONE)

    def in_scope(self, scope: Scope, obj: Object) -> bool:
        """Whether the object is in a quota scope. Only Pods and PersistentVolumeClaims have scopes."""
        return False

    def missing(self, required: Iterable[str], obj: Object) -> str:
        """The error for required fields that are missing; "" if there are none."""
        return ""


class Scope(NamedTuple):
    """One scope requirement: a name, an operator (In, NotIn, Exists or DoesNotExist) and values."""

    name: str
    operator: str = EXISTS
    values: tuple[str, ...] = ()

    def admits(self, names: Collection[str]) -> bool:
        """Whether an object with these class names meets the requirement."""
        if self.operator == EXISTS:
            return bool(names)
        if self.operator == DOES_NOT_EXIST:
            return not names
        if self.operator == IN:
            return any(name in self.values for name in names)
        return not names or any(name not in self.values for name in names)


def selectors_of(spec: Object) -> list[Scope]:
    """All scope requirements of a quota's spec; an object must meet all of them."""
    found = [Scope(name) for name in spec.get("scopes") or ()]
    for expression in (spec.get("scopeSelector") or {}).get("matchExpressions") or ():
        values = tuple(expression.get("values") or ())
        found.append(Scope(expression.get("scopeName", ""), expression.get("operator", EXISTS), values))
    return found
