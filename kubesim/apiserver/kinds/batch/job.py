"""Jobs: Pods that run to completion.

A Job selects its Pods by its UID: the API server generates the labels and the selector on create. The template is
immutable, except for the scheduling fields of a suspended Job.
Upstream: pkg/apis/batch/{v1/defaults.go,validation}, pkg/registry/batch/job, printJob.
Left out: limits on the number and length of indexes in success policies.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.durations import duration
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, duplicate, invalid, not_supported, required
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    fill_defaults,
    map_field,
    map_field_items,
    map_field_or_empty,
)
from kubesim.apiserver.kinds.apps.workload import POD_NAMES, TEMPLATE
from kubesim.apiserver.kinds.columns import (
    AGE,
    CONTAINERS,
    IMAGES,
    NAME,
    Column,
    Moment,
    Printer,
    selector_text,
    spec_of,
    status_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.pod import NOT_NEGATIVE, validate_pod_template_spec
from kubesim.apiserver.validation.pod_warnings import name_warnings, template_warnings
from kubesim.apiserver.validation.selectors import validate_label_selector
from kubesim.sim.clock import parse_timestamp_ns

INT32_MAX = 2**31 - 1
UID_LABELS = ("batch.kubernetes.io/controller-uid", "controller-uid")
NAME_LABELS = ("batch.kubernetes.io/job-name", "job-name")
RESTART_POLICIES = ("OnFailure", "Never")
VALID_POLICIES = 'valid values: "OnFailure", "Never"'
COUNTS = (
    "parallelism", "completions", "activeDeadlineSeconds", "backoffLimit", "ttlSecondsAfterFinished",
    "backoffLimitPerIndex", "maxFailedIndexes",
)  # fmt: skip
MODES = ("Indexed", "NonIndexed")
REPLACEMENTS = ("Failed", "TerminatingOrFailed")
ACTIONS = ("Count", "FailIndex", "FailJob", "Ignore")
OPERATORS = ("In", "NotIn")
NEEDS_INDEXES = "requires indexed completion mode"
INDEXED_PARALLELISM_MAX = 100_000
IMMUTABLE_FIELDS = (
    "selector", "completionMode", "podFailurePolicy", "backoffLimitPerIndex", "managedBy", "successPolicy",
)  # fmt: skip
# Scheduling fields that can change while a Job is suspended. Node affinity and resources can change too.
SCHEDULING = ("nodeSelector", "tolerations", "schedulingGates")
# STATUS shows the first condition that is True. For a deleted Job, Terminating ranks between these two groups.
FINISHED = ("Complete", "Failed")
UNFINISHED = ("Suspended", "FailureTarget", "SuccessCriteriaMet")


def default_job(obj: Object) -> Object:
    """Sets the defaults of a Job. A Job without labels gets those of its template."""
    obj = map_field_or_empty(add_missing_fields(obj, {"status": {}}), "spec", _default_spec)
    labels = obj["spec"]["template"]["metadata"].get("labels")
    metadata = obj.get("metadata") or {}
    return obj if metadata.get("labels") or not labels else {**obj, "metadata": {**metadata, "labels": labels}}


def _default_spec(spec: Object) -> Object:
    """Sets the defaults of a Job's spec. Without completions and parallelism, it runs one Pod once."""
    defaults: dict[str, Any] = {"parallelism": 1, "completionMode": "NonIndexed", "suspend": False}
    if spec.get("completions") is None and spec.get("parallelism") is None:
        defaults["completions"] = 1
    defaults["backoffLimit"] = 6 if spec.get("backoffLimitPerIndex") is None else INT32_MAX
    defaults["podReplacementPolicy"] = "Failed" if spec.get("podFailurePolicy") else "TerminatingOrFailed"
    spec = map_field_or_empty(fill_defaults(spec, defaults), "template", default_template)
    return map_field(spec, "podFailurePolicy", lambda policy: map_field_items(policy, "rules", _default_failure_rule))


def _default_failure_rule(rule: Object) -> Object:
    return map_field_items(rule, "onPodConditions", lambda pattern: fill_defaults(pattern, {"status": "True"}))


class JobStrategy(Strategy):
    """The strategy for Jobs."""

    pod_spec: ClassVar[str] = "spec.template.spec"
    field_label_error: ClassVar[str] = 'field label "{}" not supported for Job'

    def prepare_for_create(self, obj: Object) -> None:
        """Sets labels and selector, unless `manualSelector` is true."""
        super().prepare_for_create(obj)
        spec: Object = obj.get("spec") or {}
        if spec.get("manualSelector"):
            return
        metadata = obj["metadata"]
        uid = metadata["uid"]
        name = metadata.get("name", "")
        labels = {**dict.fromkeys(UID_LABELS, uid), **dict.fromkeys(NAME_LABELS, name)}
        template: Object = spec.get("template") or {}
        given = (template.get("metadata") or {}).get("labels") or {}
        result = {**template, "metadata": {**(template.get("metadata") or {}), "labels": {**given, **labels}}}
        own = ((spec.get("selector") or {}).get("matchLabels")) or {}
        selector = {**(spec.get("selector") or {}), "matchLabels": {**own, UID_LABELS[0]: uid}}
        obj["spec"] = {**spec, "manualSelector": False, "template": result, "selector": selector}

    def canonicalize(self, obj: Object) -> None:
        """Copies the template's labels to a Job that has none."""
        labels = obj["spec"]["template"]["metadata"].get("labels")
        if labels and not obj["metadata"].get("labels"):
            obj["metadata"]["labels"] = labels

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the name and the template."""
        found = name_warnings(obj["metadata"]["name"], POD_NAMES)
        return found + template_warnings(obj["spec"]["template"], TEMPLATE)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the template, if the spec has changed."""
        if obj["metadata"].get("generation") == old["metadata"].get("generation"):
            return ()
        return template_warnings(obj["spec"]["template"], TEMPLATE)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec."""
        return validate_job_spec(obj.get("spec") or {}, "spec")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The template cannot change, except for scheduling fields of a suspended Job."""
        problems = super().validate_update(obj, old)
        return problems + validate_job_spec_update(
            obj.get("spec") or {}, old.get("spec") or {}, suspended=is_suspended_and_inactive(old)
        )


def validate_job_spec(spec: Object, path: str) -> list[FieldError]:
    """Validates the spec of a Job."""
    problems = [
        invalid(f"{path}.{name}", spec[name], NOT_NEGATIVE)
        for name in COUNTS
        if spec.get(name) is not None and spec[name] < 0
    ]
    problems += validate_label_selector(spec.get("selector"), f"{path}.selector") + _validate_completion_mode(
        spec, path
    )
    if spec.get("podFailurePolicy"):
        problems += _validate_pod_failure_policy(spec, f"{path}.podFailurePolicy")
    problems += _validate_pod_replacement_policy(spec, path)
    return problems + _validate_template(spec, path)


def is_suspended_and_inactive(job: Object) -> bool:
    """Whether a Job is suspended and has no active Pods. Parts of its template are then mutable."""
    spec = job.get("spec") or {}
    status = job.get("status") or {}
    conditions = {each.get("type"): each.get("status") for each in status.get("conditions") or ()}
    never_ran = not status.get("startTime") or conditions.get("Suspended") == "True"
    return bool(spec.get("suspend")) and never_ran and not status.get("active")


def validate_job_spec_update(
    spec: Object, old: Object, *, suspended: bool = False, path: str = "spec"
) -> list[FieldError]:
    """Returns an error for each change to an immutable field. `suspended` implies that no Pod is active."""
    problems = [
        invalid(f"{path}.{name}", spec.get(name), IMMUTABLE)
        for name in IMMUTABLE_FIELDS
        if spec.get(name) != old.get(name)
    ]
    template = spec.get("template") or {}
    before = old.get("template") or {}
    if suspended:
        template = without_scheduling_fields(template)
        before = without_scheduling_fields(before)
    if template != before:
        problems.append(invalid(f"{path}.template", spec.get("template"), IMMUTABLE))
    completions = spec.get("completions")
    if completions != old.get("completions"):
        if spec.get("completionMode") != "Indexed" or None in (completions, old.get("completions")):
            problems.append(invalid(f"{path}.completions", completions, IMMUTABLE))
        elif completions != spec.get("parallelism"):
            message = f"can only be modified in tandem with {path}.parallelism"
            problems.append(invalid(f"{path}.completions", completions, message))
    return problems


def without_scheduling_fields(template: Object) -> Object:
    """Returns the template without the fields that are mutable while the Job is suspended."""
    metadata = {
        name: value for name, value in (template.get("metadata") or {}).items() if name not in ("labels", "annotations")
    }
    spec = {name: value for name, value in (template.get("spec") or {}).items() if name not in SCHEDULING}
    affinity = {name: value for name, value in (spec.pop("affinity", None) or {}).items() if name != "nodeAffinity"}
    if affinity:
        spec["affinity"] = affinity
    for name in ("containers", "initContainers"):
        if spec.get(name):
            spec[name] = [
                {field: value for field, value in each.items() if field != "resources"} for each in spec[name]
            ]
    return {"metadata": metadata, "spec": spec}


def _validate_completion_mode(spec: Object, path: str) -> list[FieldError]:
    mode = spec.get("completionMode")
    problems: list[FieldError] = []
    if mode is not None and mode not in MODES:
        problems.append(not_supported(f"{path}.completionMode", mode, MODES))
    if mode == "Indexed":
        if spec.get("completions") is None:
            problems.append(required(f"{path}.completions", "when completion mode is Indexed"))
        parallelism = spec.get("parallelism") or 0
        if parallelism > INDEXED_PARALLELISM_MAX:
            message = f"must be less than or equal to {INDEXED_PARALLELISM_MAX} when completion mode is Indexed"
            problems.append(invalid(f"{path}.parallelism", parallelism, message))
    else:
        if spec.get("backoffLimitPerIndex") is not None:
            problems.append(invalid(f"{path}.backoffLimitPerIndex", spec["backoffLimitPerIndex"], NEEDS_INDEXES))
        if spec.get("successPolicy"):
            problems.append(invalid(f"{path}.successPolicy", spec["successPolicy"], NEEDS_INDEXES))
    if spec.get("maxFailedIndexes") is not None and spec.get("backoffLimitPerIndex") is None:
        problems.append(required(f"{path}.backoffLimitPerIndex", "when maxFailedIndexes is specified"))
    return problems


def _validate_pod_failure_policy(spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    pod: Object = (spec.get("template") or {}).get("spec") or {}
    names = {each.get("name") for field in ("containers", "initContainers") for each in pod.get(field) or ()}
    for number, rule in enumerate(spec["podFailurePolicy"].get("rules") or ()):
        where = f"{path}.rules[{number}]"
        action = rule.get("action")
        if not action:
            printed = ", ".join(f'"{each}"' for each in ACTIONS)
            problems.append(required(f"{where}.action", f"valid values: [{printed}]"))
        elif action not in ACTIONS:
            problems.append(not_supported(f"{where}.action", action, ACTIONS))
        elif action == "FailIndex" and spec.get("backoffLimitPerIndex") is None:
            problems.append(invalid(f"{where}.action", action, "requires the backoffLimitPerIndex to be set"))
        codes = rule.get("onExitCodes")
        conditions = rule.get("onPodConditions")
        if codes and conditions:
            message = "specifying both OnExitCodes and OnPodConditions is not supported"
            problems.append(invalid(where, rule, message))
        elif not codes and not conditions:
            problems.append(invalid(where, rule, "specifying one of OnExitCodes and OnPodConditions is required"))
        if codes:
            problems += _validate_exit_codes(codes, f"{where}.onExitCodes", names)
    return problems


def _validate_exit_codes(codes: Object, path: str, names: set[str | None]) -> list[FieldError]:
    problems: list[FieldError] = []
    operator = codes.get("operator")
    values = codes.get("values") or []
    if operator not in OPERATORS:
        problems.append(not_supported(f"{path}.operator", operator or "", OPERATORS))
    if codes.get("containerName") is not None and codes["containerName"] not in names:
        message = "must be one of the container or initContainer names in the pod template"
        problems.append(invalid(f"{path}.containerName", codes["containerName"], message))
    if not values:
        problems.append(invalid(f"{path}.values", values, "at least one value is required"))
    seen: set[int] = set()
    for number, value in enumerate(values):
        if operator == "In" and value == 0:
            problems.append(invalid(f"{path}.values[{number}]", value, "must not be 0 for the In operator"))
        if value in seen:
            problems.append(duplicate(f"{path}.values[{number}]", value))
        seen.add(value)
    if values != sorted(values):
        problems.append(invalid(f"{path}.values", values, "must be ordered"))
    return problems


def _validate_pod_replacement_policy(spec: Object, path: str) -> list[FieldError]:
    policy = spec.get("podReplacementPolicy")
    allowed = REPLACEMENTS[:1] if spec.get("podFailurePolicy") else REPLACEMENTS
    if policy is None or policy in allowed:
        return []
    return [not_supported(f"{path}.podReplacementPolicy", policy, allowed)]


def _validate_template(spec: Object, path: str) -> list[FieldError]:
    template: Object = spec.get("template") or {}
    pod_spec: Object = template.get("spec") or {}
    policy = pod_spec.get("restartPolicy")
    where = f"{path}.template.spec.restartPolicy"
    problems = validate_pod_template_spec(template, f"{path}.template")
    if policy in (None, "", "Always"):
        problems.append(required(where, VALID_POLICIES))
    elif policy not in RESTART_POLICIES:
        problems.append(not_supported(where, policy, RESTART_POLICIES))
    elif policy != "Never" and spec.get("podFailurePolicy"):
        problems.append(invalid(where, policy, 'only "Never" is supported when podFailurePolicy is specified'))
    return problems


def _cells(job: Object, now: Moment) -> list[Any]:
    spec = spec_of(job)
    status = status_of(job)
    started = status.get("startTime")
    ended = status.get("completionTime")
    elapsed = ""
    if started:
        end = parse_timestamp_ns(ended) if ended else now
        elapsed = duration(end - parse_timestamp_ns(started))
    return [_status(job), _completions(spec, status.get("succeeded", 0)), elapsed, selector_text(spec.get("selector"))]


def _status(job: Object) -> str:
    conditions = status_of(job).get("conditions") or ()
    true_conditions = {c.get("type", "") for c in conditions if c.get("status", "") == "True"}
    if finished := next((message for message in FINISHED if message in true_conditions), ""):
        return finished
    if job["metadata"].get("deletionTimestamp"):
        return "Terminating"
    return next((message for message in UNFINISHED if message in true_conditions), "Running")


def _completions(spec: Object, succeeded: int) -> str:
    if spec.get("completions") is not None:
        return f"{succeeded}/{spec['completions']}"
    parallelism = spec.get("parallelism") or 0
    return f"{succeeded}/1 of {parallelism}" if parallelism > 1 else f"{succeeded}/1"


JOB = Kind(
    default_job,
    JobStrategy,
    Printer(
        (
            NAME,
            Column("Status", description="Status of the job."),
            Column("Completions", field="JobStatus.succeeded"),
            Column("Duration", description="Time required to complete the job."),
            AGE,
            CONTAINERS,
            IMAGES,
            wide("Selector", field="JobSpec.selector"),
        ),
        _cells,
    ),
)
