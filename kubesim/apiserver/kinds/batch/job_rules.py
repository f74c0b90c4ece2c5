"""Validation of the spec of a Job or of a CronJob's Job template, and of updates to a Job.

Upstream: pkg/apis/batch/validation, pkg/api/job/warnings.go.
"""

import re
from collections.abc import Sequence
from itertools import pairwise

from kubesim.api.equality import is_semantically_equal
from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    IMMUTABLE,
    Struct,
    each,
    invalid,
    not_negative,
    not_supported,
    required,
    show,
    too_long,
)
from kubesim.api.validation.metadata import dns_label, qualified_name
from kubesim.apiserver.kinds.apps.workload import MISMATCH, TEMPLATE
from kubesim.apiserver.validation.common import (
    invalid_without_value,
    validate_domain_prefixed_path,
    validate_immutable,
    validate_max_items,
    validate_optional_enum,
    validate_unique,
)
from kubesim.apiserver.validation.go_pod import internal_pod_spec, internal_pod_template, internal_value
from kubesim.apiserver.validation.pod import validate_pod_template_spec
from kubesim.apiserver.validation.pod_warnings import template_warnings
from kubesim.apiserver.validation.selectors import selector_as_go_struct, validate_label_selector

UID_LABEL = "batch.kubernetes.io/controller-uid"
NAME_LABEL = "batch.kubernetes.io/job-name"
RESTART_POLICIES = ("OnFailure", "Never")
COUNTS = (
    "parallelism", "completions", "activeDeadlineSeconds", "backoffLimit", "ttlSecondsAfterFinished",
    "backoffLimitPerIndex", "maxFailedIndexes",
)  # fmt: skip
MODES = ("NonIndexed", "Indexed")
REPLACEMENTS = ("Failed", "TerminatingOrFailed")
ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")
OPERATORS = ("In", "NotIn")
STATUSES = ("False", "True", "Unknown")
NEEDS_INDEXES = "requires indexed completion mode"
INDEXES_MAX = 100_000
INDEXES_MAX_WITH_MANY_COMPLETIONS = 10_000  # Applies above INDEXES_MAX completions, with a backoff limit per index.
RULES_MAX = 20
EXIT_CODES_MAX = 255
MANAGED_BY_LENGTH_MAX = 63
INDEXES_BYTES_MAX = 64 * 1024
TOO_MANY_INDEXES = (
    "In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes "
    "might not be able to track completedIndexes when a big number of indexes fail"
)
# Immutable fields, with the Go type that the error prints.
IMMUTABLE_FIELDS = {
    "completionMode": "*string", "podFailurePolicy": "*batch.v1.PodFailurePolicy", "backoffLimitPerIndex": "*int32",
    "managedBy": "*string", "successPolicy": "*batch.v1.SuccessPolicy",
}  # fmt: skip
# Scheduling fields that can change while a Job is suspended. Node affinity and resources can change too.
SCHEDULING = ("nodeSelector", "tolerations", "schedulingGates")

_index_match = re.compile(r"\+?[0-9]{1,18}").fullmatch


def generated_labels(job: Object) -> dict[str, str]:
    """The labels that identify the Pods of a Job."""
    uid = job["metadata"].get("uid", "")
    name = job["metadata"].get("name", "")
    return {UID_LABEL: uid, "controller-uid": uid, NAME_LABEL: name, "job-name": name}


def validate_job(job: Object) -> list[FieldError]:
    """Validates a Job, including its selector."""
    spec: Object = job.get("spec") or {}
    selector = spec.get("selector")
    labels = field(spec, "template.metadata.labels")
    problems = validate_job_spec(spec, "spec")
    selector_problems = validate_label_selector(selector, "spec.selector")
    problems += [required("spec.selector")] if selector is None else selector_problems
    if not selector_problems and not label_selector(selector).matches(labels):
        problems.append(invalid(f"{TEMPLATE}.metadata.labels", labels, MISMATCH))
    if spec.get("completionMode") == "Indexed" and (spec.get("completions") or 0) > 0:
        name = job["metadata"].get("name", "")
        hostname = f"{name}-{spec['completions'] - 1}"
        if dns_label(hostname):
            message = f"will not able to create pod with invalid DNS label: {hostname}"
            problems.append(invalid("metadata.name", name, message))
    return problems


def validate_generated_selector(job: Object) -> list[FieldError]:
    """Without `manualSelector`, the selector must select this Job's Pods and no others."""
    selector = field(job, "spec.selector")
    if selector is None or field(job, "spec.manualSelector"):
        return []
    labels = field(job, f"{TEMPLATE}.metadata.labels") or {}
    expected = generated_labels(job)
    problems = []
    for key in sorted(expected, key=lambda key: "/" in key):  # Upstream reports the legacy labels first.
        value = expected[key]
        at = f"{TEMPLATE}.metadata.labels[{key}]"
        if key not in labels:
            problems.append(required(at, f"must be '{value}'"))
        elif labels[key] != value:
            problems.append(invalid(at, labels, f"must be '{value}'"))
    if not validate_label_selector(selector, "") and not label_selector(selector).matches(expected):
        problems.append(invalid("spec.selector", selector_as_go_struct(selector), "`selector` not auto-generated"))
    return problems


def validate_job_spec(spec: Object, path: str) -> list[FieldError]:
    """Validates the spec of a Job or a Job template, except for the selector."""
    problems: list[FieldError] = []
    for name in COUNTS:
        problems += not_negative(f"{path}.{name}", spec.get(name))
    if spec.get("maxFailedIndexes") is not None and spec.get("backoffLimitPerIndex") is None:
        problems.append(required(f"{path}.backoffLimitPerIndex", "when maxFailedIndexes is specified"))
    if spec.get("managedBy") is not None:
        problems += validate_domain_prefixed_path(f"{path}.managedBy", spec["managedBy"])
        if len(spec["managedBy"]) > MANAGED_BY_LENGTH_MAX:
            problems.append(too_long(f"{path}.managedBy", MANAGED_BY_LENGTH_MAX))
    problems += _validate_completion_mode(spec, path)
    replacements: Sequence[str] = REPLACEMENTS
    if spec.get("podFailurePolicy") is not None:
        problems += _validate_pod_failure_policy(spec, f"{path}.podFailurePolicy.rules")
        replacements = REPLACEMENTS[:1]
    if spec.get("successPolicy") is not None:
        problems += _validate_success_policy(spec, f"{path}.successPolicy")
    problems += validate_optional_enum(f"{path}.podReplacementPolicy", spec.get("podReplacementPolicy"), replacements)
    return problems + _validate_template(spec, path)


def _validate_completion_mode(spec: Object, path: str) -> list[FieldError]:
    mode = spec.get("completionMode")
    if mode == "Indexed":
        return _validate_index_limits(spec, path)
    if mode not in (None, *MODES):
        return [not_supported(f"{path}.completionMode", mode, MODES)]
    names = ("backoffLimitPerIndex", "maxFailedIndexes")
    return [invalid(f"{path}.{name}", spec[name], NEEDS_INDEXES) for name in names if spec.get(name) is not None]


def _validate_index_limits(spec: Object, path: str) -> list[FieldError]:
    """These limits keep the lists of indexes in the status small enough for etcd."""
    completions = spec.get("completions")
    problems = []
    limits = [
        ("parallelism", INDEXES_MAX, f"{INDEXES_MAX} when completion mode is Indexed"),
        ("maxFailedIndexes", completions, "completions"),
        ("maxFailedIndexes", INDEXES_MAX, str(INDEXES_MAX)),
    ]
    if completions is None:
        problems.append(required(f"{path}.completions", "when completion mode is Indexed"))
    elif completions > INDEXES_MAX and spec.get("backoffLimitPerIndex") is not None:
        if spec.get("maxFailedIndexes") is None:
            message = f"must be specified when completions is above {INDEXES_MAX}"
            problems.append(required(f"{path}.maxFailedIndexes", message))
        lower = INDEXES_MAX_WITH_MANY_COMPLETIONS
        described = f"{lower} when completions are above {INDEXES_MAX} and used with backoff limit per index"
        limits += [(name, lower, described) for name in ("parallelism", "maxFailedIndexes")]
    return problems + [
        invalid(f"{path}.{name}", spec[name], f"must be less than or equal to {described}")
        for name, limit, described in limits
        if limit is not None and spec.get(name) is not None and spec[name] > limit
    ]


def _validate_pod_failure_policy(spec: Object, path: str) -> list[FieldError]:
    rules = spec["podFailurePolicy"].get("rules") or ()
    pod: Object = field(spec, "template.spec") or {}
    names = {
        container.get("name") or "" for name in ("containers", "initContainers") for container in pod.get(name) or ()
    }
    problems = validate_max_items(path, rules, RULES_MAX)
    for index, rule in enumerate(rules):
        at = f"{path}[{index}]"
        problems += _validate_choice(f"{at}.action", rule.get("action"), ACTIONS)
        if rule.get("action") == "FailIndex" and spec.get("backoffLimitPerIndex") is None:
            problems.append(invalid(f"{at}.action", "FailIndex", "requires the backoffLimitPerIndex to be set"))
        codes = rule.get("onExitCodes")
        patterns = rule.get("onPodConditions") or ()
        if codes is not None:
            problems += _validate_exit_codes(codes, f"{at}.onExitCodes", names)
        problems += validate_max_items(f"{at}.onPodConditions", patterns, RULES_MAX)
        for number, pattern in enumerate(patterns):
            where = f"{at}.onPodConditions[{number}]"
            condition = pattern.get("type") or ""
            problems += each(f"{where}.type", condition, qualified_name(condition))
            problems += _validate_choice(f"{where}.status", pattern.get("status"), STATUSES)
        if codes is not None and patterns:
            problems.append(
                invalid_without_value(at, "specifying both OnExitCodes and OnPodConditions is not supported")
            )
        if codes is None and not patterns:
            problems.append(invalid_without_value(at, "specifying one of OnExitCodes and OnPodConditions is required"))
    return problems


def _validate_choice(path: str, value: str | None, allowed: Sequence[str]) -> list[FieldError]:
    if not value:
        return [required(path, f"valid values: [{' '.join(map(show, allowed))}]")]
    return validate_optional_enum(path, value, allowed)


def _validate_exit_codes(codes: Object, path: str, names: set[str]) -> list[FieldError]:
    values = codes.get("values") or []
    at = f"{path}.values"
    problems = _validate_choice(f"{path}.operator", codes.get("operator"), OPERATORS)
    if codes.get("containerName") not in (None, *names):
        message = "must be one of the container or initContainer names in the pod template"
        problems.append(invalid(f"{path}.containerName", codes["containerName"], message))
    if not values:
        problems.append(invalid(at, codes.get("values"), "at least one value is required"))
    problems += validate_max_items(at, values, EXIT_CODES_MAX)
    if codes.get("operator") == "In":
        zeros = [index for index, value in enumerate(values) if value == 0]
        problems += [invalid(f"{at}[{index}]", 0, "must not be 0 for the In operator") for index in zeros]
    problems += validate_unique(at, values)
    if values != sorted(values):
        problems.append(invalid(at, values, "must be ordered"))
    return problems


def _validate_success_policy(spec: Object, path: str) -> list[FieldError]:
    policy = spec["successPolicy"]
    if spec.get("completionMode") != "Indexed":
        return [invalid(path, internal_value(policy, "batch.v1.SuccessPolicy"), NEEDS_INDEXES)]
    rules = policy.get("rules")
    if not rules:
        return [required(f"{path}.rules", "at least one rules must be specified when the successPolicy is specified")]
    problems = validate_max_items(f"{path}.rules", rules, RULES_MAX)
    for index, rule in enumerate(rules):
        problems += _validate_success_rule(rule, f"{path}.rules[{index}]", spec.get("completions") or 0)
    return problems


def _validate_success_rule(rule: Object, path: str, completions: int) -> list[FieldError]:
    indexes = rule.get("succeededIndexes")
    count = rule.get("succeededCount")
    if indexes is None and count is None:
        return [required(path, "at least one of succeededCount or succeededIndexes must be specified")]
    problems = []
    limits = {"specified completions": completions}
    if indexes is not None:
        at = f"{path}.succeededIndexes"
        total = 0
        if len(indexes) > INDEXES_BYTES_MAX:
            problems.append(too_long(at, INDEXES_BYTES_MAX))
        try:
            total = sum(last - first + 1 for first, last in parse_indexes(indexes, completions))
        except ValueError as error:
            problems.append(invalid(at, indexes, f"error parsing succeededIndexes: {error}"))
        limits["indexes in the specified succeededIndexes field"] = total
    at = f"{path}.succeededCount"
    problems += not_negative(at, count)
    return problems + [
        invalid(at, count, f"must be less than or equal to {limit} (the number of {counted})")
        for counted, limit in limits.items()
        if count is not None and count > limit
    ]


def parse_indexes(text: str, completions: int) -> list[tuple[int, int]]:
    """The first and the last index of each interval in a list such as `1,3-5`. Raises ValueError if it is invalid."""
    intervals = []
    previous = -1
    for interval in text.split(",") if text else ():
        if interval.count("-") > 1:
            rule = "an index interval can have at most two parts separated by '-'"
            raise ValueError(f"the fragment {show(interval)} violates the requirement that {rule}")
        bounds = [_parse_index(part, completions) for part in interval.split("-")]
        for before, after in (*pairwise(bounds), (previous, bounds[0])):
            if before >= after:
                raise ValueError(f"non-increasing order, previous: {before}, current: {after}")
        intervals.append((bounds[0], bounds[-1]))
        previous = bounds[-1]
    return intervals


def _parse_index(text: str, completions: int) -> int:
    if not _index_match(text):
        raise ValueError(f"cannot convert string to integer for index: {show(text)}")
    if int(text) >= completions:
        raise ValueError(f"too large index: {show(text)}")
    return int(text)


def _validate_template(spec: Object, path: str) -> list[FieldError]:
    template: Object = spec.get("template") or {}
    policy = field(template, "spec.restartPolicy")
    at = f"{path}.template.spec.restartPolicy"
    problems = validate_pod_template_spec(template, f"{path}.template")
    if policy in (None, "", "Always"):
        problems.append(required(at, 'valid values: "OnFailure", "Never"'))
    elif policy not in RESTART_POLICIES:
        problems.append(not_supported(at, policy, RESTART_POLICIES))
    elif policy != "Never" and spec.get("podFailurePolicy") is not None:
        problems.append(invalid(at, policy, 'only "Never" is supported when podFailurePolicy is specified'))
    return problems


def validate_job_spec_update(spec: Object, old: Object, *, suspended: bool = False) -> list[FieldError]:
    """Returns an error for each change to an immutable field. `suspended` implies that no Pod is active."""
    problems = []
    completions = spec.get("completions")
    if spec.get("completionMode") != "Indexed":
        problems += validate_immutable("spec.completions", completions, old.get("completions"))
    elif completions not in (None, old.get("completions"), spec.get("parallelism")):
        problems.append(
            invalid("spec.completions", completions, "can only be modified in tandem with spec.parallelism")
        )
    if spec.get("selector") != old.get("selector"):
        problems.append(invalid("spec.selector", selector_as_go_struct(spec.get("selector")), IMMUTABLE))
    template = spec.get("template") or {}
    before = old.get("template") or {}
    if suspended:
        pod = template.get("spec") or {}
        if not is_semantically_equal(_without_mutable_fields(pod), _without_mutable_fields(before.get("spec") or {})):
            problems.append(invalid(f"{TEMPLATE}.spec", Struct(internal_pod_spec(pod)), IMMUTABLE))
    elif not is_semantically_equal(template, before):
        problems.append(invalid(TEMPLATE, internal_pod_template(template), IMMUTABLE))
    return problems + [
        invalid(f"spec.{name}", internal_value(spec.get(name), type_), IMMUTABLE)
        for name, type_ in IMMUTABLE_FIELDS.items()
        if spec.get(name) != old.get(name)
    ]


def _without_mutable_fields(pod: Object) -> Object:
    """Returns a Pod spec without the fields that are mutable while the Job is suspended."""
    spec = {name: value for name, value in pod.items() if name not in SCHEDULING}
    spec["affinity"] = with_fields(pod.get("affinity") or {}, {"nodeAffinity": None})
    for name in ("containers", "initContainers"):
        spec[name] = [with_fields(container, {"resources": None}) for container in pod.get(name) or ()]
    return spec


def job_spec_warnings(spec: Object, path: str) -> list[str]:
    """Returns warnings about the spec of a Job or a Job template."""
    found = template_warnings(spec.get("template") or {}, f"{path}.template")
    is_large = (spec.get("completions") or 0) > INDEXES_MAX
    is_wide = (spec.get("parallelism") or 0) > INDEXES_MAX_WITH_MANY_COMPLETIONS
    if spec.get("completionMode") == "Indexed" and is_large and is_wide:
        found.insert(0, f"{path}: {TOO_MANY_INDEXES}")
    return found
