"""The strategy and validation that workloads share.

Deployments, ReplicaSets, StatefulSets, DaemonSets and ReplicationControllers all have a selector and a Pod template
that must match it.
Upstream: pkg/apis/apps/validation.
"""

import re
from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, NOT_NEGATIVE, forbidden, invalid, not_supported, required
from kubesim.apiserver.kinds.columns import spec_of, status_of
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.pod import validate_pod_template_spec
from kubesim.apiserver.validation.pod_warnings import name_warnings, template_warnings
from kubesim.apiserver.validation.selectors import is_empty, selector_as_go_struct, validate_label_selector

ROLLING_BY_DEFAULT = {"type": "RollingUpdate"}
TEMPLATE = "spec.template"
POD_NAMES = "Pod names and hostnames"
PERCENT = re.compile("[0-9]+%")
NOT_PERCENT = (
    "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for "
    "validation is '[0-9]+%')"
)
MISMATCH = "`selector` does not match template `labels`"
ROLLING = "RollingUpdate"
ON_DELETE = "OnDelete"
EMPTY = "empty selector is invalid for {}"

_nonzero_match = re.compile("0*[1-9][0-9]*%|[-+]?0*[1-9][0-9]*").fullmatch


class WorkloadStrategy(Strategy):
    """The base strategy for workloads."""

    pod_spec: ClassVar[str] = "spec.template.spec"
    has_fixed_selector: ClassVar[bool] = True
    # Whether to warn about a name that is not a DNS label, because it becomes part of hostnames.
    warns_of_name: ClassVar[bool] = True
    # The numbers in the status that are at most `status.replicas`.
    replica_subsets: ClassVar[tuple[str, ...]] = ("fullyLabeledReplicas", "readyReplicas", "availableReplicas")
    more_available_than_ready: ClassVar[str] = "cannot be greater than readyReplicas"

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The selector cannot change."""
        problems = super().validate_update(obj, old)
        selector, before = ((each.get("spec") or {}).get("selector") for each in (obj, old))
        if self.has_fixed_selector and selector != before:
            problems.append(invalid("spec.selector", selector_as_go_struct(selector), IMMUTABLE))
        return problems

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The numbers of Pods must be consistent, and the collision count cannot decrease."""
        status = status_of(obj)
        problems = validate_status_counters(status)
        for name in self.replica_subsets:
            count = status.get(name, 0)
            if count > status.get("replicas", 0):
                problems.append(invalid(f"status.{name}", count, "cannot be greater than status.replicas"))
        available = status.get("availableReplicas", 0)
        if available > status.get("readyReplicas", 0):
            problems.append(invalid("status.availableReplicas", available, self.more_available_than_ready))
        collisions = status.get("collisionCount")
        before = status_of(old).get("collisionCount")
        if before is not None and (collisions is None or collisions < before):
            problems.append(invalid("status.collisionCount", collisions or 0, "cannot be decremented"))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the name and the template."""
        found = name_warnings(obj["metadata"]["name"], POD_NAMES) if self.warns_of_name else []
        return found + template_warnings((obj.get("spec") or {}).get("template") or {}, TEMPLATE)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the template, if the spec changed."""
        if obj["metadata"].get("generation") == old["metadata"].get("generation"):
            return ()
        return template_warnings((obj.get("spec") or {}).get("template") or {}, TEMPLATE)


def validate_selector_and_template(spec: Object) -> list[FieldError]:
    """Validates the selector of a Deployment or ReplicaSet and, if that is well-formed, the template."""
    problems, is_well_formed = validate_selector(spec, "deployment", "invalid label selector")
    if is_well_formed:
        problems += validate_pod_template_spec_for_workload(spec.get("template") or {}, "ReplicaSet")
    return problems


def validate_selector(spec: Object, kind: str, malformed: str) -> tuple[list[FieldError], bool]:
    """Validates a required selector, and that it matches the template. Also returns whether it is well-formed."""
    selector: Object | None = spec.get("selector")
    labels = ((spec.get("template") or {}).get("metadata") or {}).get("labels")
    if problems := validate_label_selector(selector, "spec.selector"):
        return [*problems, invalid("spec.selector", selector_as_go_struct(selector), malformed)], False
    if selector is None:
        problems.append(required("spec.selector"))
    elif is_empty(selector):
        problems.append(invalid("spec.selector", selector_as_go_struct(selector), EMPTY.format(kind)))
    if not label_selector(selector).matches(labels):
        problems.append(invalid(f"{TEMPLATE}.metadata.labels", labels, MISMATCH))
    return problems, True


def validate_pod_template_spec_for_workload(template: Object, kind: str) -> list[FieldError]:
    """Validates the template of long-running Pods."""
    return validate_pod_template_spec(template, TEMPLATE) + validate_long_running(template, kind)


def validate_long_running(template: Object, kind: str) -> list[FieldError]:
    """The `restartPolicy` of a template must be Always, and it must have no deadline."""
    problems = []
    spec: Object = template.get("spec") or {}
    policy = spec.get("restartPolicy", "")
    if policy != "Always":
        problems.append(not_supported(f"{TEMPLATE}.spec.restartPolicy", policy, ("Always",)))
    if spec.get("activeDeadlineSeconds") is not None:
        message = f"activeDeadlineSeconds in {kind} is not Supported"
        problems.append(forbidden(f"{TEMPLATE}.spec.activeDeadlineSeconds", message))
    return problems


def validate_nonnegative_field(spec: Object, name: str) -> list[FieldError]:
    """Validates an optional field of the spec that must not be negative."""
    value = spec.get(name)
    return [invalid(f"spec.{name}", value, NOT_NEGATIVE)] if value is not None and value < 0 else []


def validate_status_counters(status: Object) -> list[FieldError]:
    """Returns an error for each negative number in a status."""
    return [
        invalid(f"status.{name}", value, NOT_NEGATIVE)
        for name, value in status.items()
        if isinstance(value, int) and value < 0
    ]


def validate_positive_int_or_percent(value: Any, path: str) -> list[FieldError]:
    """Validates a number or percentage."""
    if isinstance(value, str):
        return [] if PERCENT.fullmatch(value) else [invalid(path, value, NOT_PERCENT)]
    return [invalid(path, value, NOT_NEGATIVE)] if value < 0 else []


def is_not_more_than_100_percent(value: Any, path: str) -> list[FieldError]:
    """Returns an error for a percentage above 100."""
    if isinstance(value, str) and PERCENT.fullmatch(value) and int(value[:-1]) > 100:
        return [invalid(path, value, "must not be greater than 100%")]
    return []


def is_zero_or_invalid(value: Any) -> bool:
    """Whether a number or percentage is zero or cannot be parsed. Upstream also parses a number in a string."""
    return not value or (isinstance(value, str) and not _nonzero_match(value))


def replicas_cells(obj: Object) -> list[Any]:
    """Returns the Desired, Current and Ready cells of a ReplicaSet or ReplicationController."""
    spec = spec_of(obj)
    status = status_of(obj)
    return [spec.get("replicas", 0), status.get("replicas", 0), status.get("readyReplicas", 0)]
