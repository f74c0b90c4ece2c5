"""StatefulSets: Pods with stable ordinals, each with separate PersistentVolumeClaims.

Upstream: pkg/apis/apps/{v1/defaults.go,validation}, pkg/registry/apps/statefulset, printStatefulSet.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import NOT_NEGATIVE, Problems, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    EMPTY,
    ON_DELETE,
    ROLLING,
    ROLLING_BY_DEFAULT,
    WorkloadStrategy,
    is_not_more_than_100_percent,
    validate_nonnegative_field,
    validate_positive_int_or_percent,
    validate_selector_and_template,
    with_struct_value,
)
from kubesim.apiserver.kinds.columns import AGE, CONTAINERS, IMAGES, NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.core.persistent_volume_claim import default_claim
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.validation.pod_warnings import storage_warnings

_DEFAULTS = {"replicas": 1, "revisionHistoryLimit": 10, "podManagementPolicy": "OrderedReady"}
_RETAIN = {"whenDeleted": "Retain", "whenScaled": "Retain"}
POLICIES = ("Retain", "Delete")
ALL_REVISIONS = "a negative value retains all historical revisions; a value >= 0 is recommended"
MUTABLE_FIELDS = ("replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
              "persistentVolumeClaimRetentionPolicy", "minReadySeconds")  # fmt: skip
IMMUTABLE_SPEC = (
    "updates to statefulset spec for fields other than "
    + ", ".join(f"'{name}'" for name in MUTABLE_FIELDS[:-1])
    + f" and '{MUTABLE_FIELDS[-1]}' are forbidden"
)


def default_stateful_set(obj: Object) -> Object:
    """Sets the defaults of a StatefulSet."""
    return map_field_or_empty(
        add_missing_fields(obj, {"status": {"replicas": 0, "availableReplicas": 0}}), "spec", _default_spec
    )


def _default_spec(spec: Object) -> Object:
    spec = map_field_or_empty(fill_defaults(spec, _DEFAULTS), "template", default_template)
    spec = map_field_or_empty(spec, "updateStrategy", _default_strategy)
    spec = map_field_or_empty(
        spec, "persistentVolumeClaimRetentionPolicy", lambda policy: fill_defaults(policy, _RETAIN)
    )
    return map_field_items(spec, "volumeClaimTemplates", _default_claim_template)


def _default_strategy(strategy: Object) -> Object:
    strategy = fill_defaults(strategy, ROLLING_BY_DEFAULT)
    if strategy["type"] != "RollingUpdate":
        return strategy
    return map_field_or_empty(strategy, "rollingUpdate", lambda part: fill_defaults(part, {"partition": 0}))


def _default_claim_template(claim: Object) -> Object:
    return default_claim(add_missing_fields(claim, {"kind": "PersistentVolumeClaim", "apiVersion": "v1"}))


class StatefulSetStrategy(WorkloadStrategy):
    """The strategy for StatefulSets."""

    disabled_fields: ClassVar[tuple[str, ...]] = ("spec.updateStrategy.rollingUpdate.maxUnavailable",)
    has_fixed_selector: ClassVar[bool] = False
    warns_of_name: ClassVar[bool] = False

    def validate_name(self, name: str) -> Problems:
        """The name must be a DNS label, because it becomes part of the Pods' hostnames."""
        return dns_label(name)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the policies, ordinals, selector and template."""
        spec: Object = obj.get("spec") or {}
        problems = _validate_pod_management(spec) + _validate_update_strategy(spec.get("updateStrategy") or {})
        problems += _validate_retention(spec.get("persistentVolumeClaimRetentionPolicy") or {})
        for name in ("replicas", "minReadySeconds"):
            problems += validate_nonnegative_field(spec, name)
        start = (spec.get("ordinals") or {}).get("start", 0)
        if start < 0:
            problems.append(invalid("spec.ordinals.start", start, NOT_NEGATIVE))
        if spec.get("serviceName"):
            problems += [
                invalid("spec.serviceName", spec["serviceName"], message) for message in dns_label(spec["serviceName"])
            ]
        return problems + validate_selector_and_template(
            _with_claim_volumes(spec), "StatefulSet", EMPTY.format("statefulset")
        )

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the template, the PVC templates and the revision history limit."""
        spec: Object = obj.get("spec") or {}
        return [*super().warnings_on_create(obj), *_warnings(spec)]

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create, if the spec changed."""
        if obj["metadata"].get("generation") == old["metadata"].get("generation"):
            return ()
        return self.warnings_on_create(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Only the fields in `MUTABLE_FIELDS` can change."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        if spec is before:
            return []
        problems = self.validate(obj)
        fixed = [
            name for name in {**before, **spec} if name not in MUTABLE_FIELDS and spec.get(name) != before.get(name)
        ]
        return [*problems, forbidden("spec", IMMUTABLE_SPEC)] if fixed else problems


def _with_claim_volumes(spec: Object) -> Object:
    """Returns the spec with a volume for each PVC template, as in the Pods that the controller creates."""
    claims = [(claim.get("metadata") or {}).get("name") for claim in spec.get("volumeClaimTemplates") or ()]
    if not claims:
        return spec
    template: Object = spec.get("template") or {}
    pod: Object = template.get("spec") or {}
    volumes = [volume for volume in pod.get("volumes") or () if volume.get("name") not in claims]
    volumes += [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
    return {**spec, "template": {**template, "spec": {**pod, "volumes": volumes}}}


def _warnings(spec: Object) -> list[str]:
    found = []
    for index, claim in enumerate(spec.get("volumeClaimTemplates") or ()):
        resources = (claim.get("spec") or {}).get("resources") or {}
        found += storage_warnings(resources, f"spec.volumeClaimTemplates[{index}]")
    if (spec.get("revisionHistoryLimit") or 0) < 0:
        found.append(f"spec.revisionHistoryLimit: {ALL_REVISIONS}")
    return found


def _validate_pod_management(spec: Object) -> list[FieldError]:
    policy = spec.get("podManagementPolicy", "")
    if policy in ("OrderedReady", "Parallel"):
        return []
    if not policy:
        return [required("spec.podManagementPolicy")]
    return [invalid("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'")]


def _validate_update_strategy(strategy: Object) -> list[FieldError]:
    path = "spec.updateStrategy"
    kind = strategy.get("type", "")
    rolling = strategy.get("rollingUpdate")
    if kind == ON_DELETE:
        message = f"only allowed for updateStrategy '{ROLLING}'"
        printed = {
            "Partition": (rolling or {}).get("partition", 0),
            "MaxUnavailable": (rolling or {}).get("maxUnavailable"),
        }
        return (
            [with_struct_value(invalid(f"{path}.rollingUpdate", "", message), printed)] if rolling is not None else []
        )
    if kind != ROLLING:
        problem = invalid(path, "", f"must be '{ROLLING}' or '{ON_DELETE}'")
        return [with_struct_value(problem, {"Type": kind, "RollingUpdate": None})] if kind else [required(path)]
    if rolling is None:
        return []
    partition = rolling.get("partition", 0)
    unavailable = rolling.get("maxUnavailable")
    problems = [invalid(f"{path}.rollingUpdate.partition", partition, NOT_NEGATIVE)] if partition < 0 else []
    if unavailable is not None:
        problems += validate_positive_int_or_percent(unavailable, f"{path}.rollingUpdate.maxUnavailable")
        if unavailable in (0, "0%"):
            problems.append(invalid(f"{path}.rollingUpdate.maxUnavailable", unavailable, "cannot be 0"))
        problems += is_not_more_than_100_percent(unavailable, f"{path}.rollingUpdate.maxUnavailable")
    return problems


def _validate_retention(policy: Object) -> list[FieldError]:
    path = "spec.persistentVolumeClaimRetentionPolicy"
    return [
        not_supported(f"{path}.{name}", policy[name], sorted(POLICIES))
        for name in ("whenDeleted", "whenScaled")
        if name in policy and policy[name] not in POLICIES
    ]


def _cells(stateful_set: Object, _now: Moment) -> list[Any]:
    ready = f"{status_of(stateful_set).get('readyReplicas', 0)}/{spec_of(stateful_set).get('replicas', 0)}"
    return [ready]


STATEFUL_SET = Kind(
    default_stateful_set,
    StatefulSetStrategy,
    Printer((NAME, Column("Ready", description="Number of the pod with ready state"), AGE, CONTAINERS, IMAGES), _cells),
)
