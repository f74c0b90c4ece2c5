"""Jobs: Pods that run to completion.

A Job selects its Pods by its UID: the API server generates the labels and the selector on create. The template is
immutable, except for the scheduling fields of a suspended Job. Validation is in job_rules.py.
Left out: labels that a status update removes are not defaulted again. The same holds for ReplicationControllers.
Upstream: pkg/apis/batch/{v1/defaults.go,validation}, pkg/registry/batch/job, printJob.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.durations import duration
from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    fill_defaults,
    fill_unset,
    map_field,
    map_field_items,
    map_field_or_empty,
)
from kubesim.apiserver.kinds.apps.workload import POD_NAMES
from kubesim.apiserver.kinds.batch.job_rules import (
    UID_LABEL,
    generated_labels,
    job_spec_warnings,
    validate_generated_selector,
    validate_job,
    validate_job_spec_update,
)
from kubesim.apiserver.kinds.batch.job_status import validate_job_status_update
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
from kubesim.apiserver.validation.pod_warnings import name_warnings
from kubesim.sim.clock import parse_timestamp_ns

INT32_MAX = 2**31 - 1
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
    defaults["podReplacementPolicy"] = "TerminatingOrFailed" if spec.get("podFailurePolicy") is None else "Failed"
    defaults["manualSelector"] = False
    return default_job_template_spec(fill_unset(spec, defaults))


def default_job_template_spec(spec: Object) -> Object:
    """Sets the defaults that a Job shares with the Job template of a CronJob."""
    spec = map_field_or_empty(spec, "template", default_template)
    return map_field(spec, "podFailurePolicy", lambda policy: map_field_items(policy, "rules", _default_failure_rule))


def _default_failure_rule(rule: Object) -> Object:
    return map_field_items(rule, "onPodConditions", lambda pattern: fill_defaults(pattern, {"status": "True"}))


class JobStrategy(Strategy):
    """The strategy for Jobs."""

    pod_spec: ClassVar[str] = "spec.template.spec"
    disabled_fields: ClassVar[tuple[str, ...]] = ("spec.scheduling",)  # WorkloadWithJob
    field_label_error: ClassVar[str] = 'field label "{}" not supported for Job'
    orphans_by_default: ClassVar[bool] = True  # kubectl is not affected: it always sends a propagation policy.
    orphan_warning: ClassVar[str] = (
        "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them "
        "or set propagationPolicy=Orphan to suppress this warning"
    )

    def prepare_for_create(self, obj: Object) -> None:
        """Adds the generated labels and selector, unless `manualSelector` is true."""
        super().prepare_for_create(obj)
        spec: Object = obj.get("spec") or {}
        if spec.get("manualSelector"):
            return
        given = field(spec, "template.metadata.labels") or {}
        labels = given | {key: value for key, value in generated_labels(obj).items() if key not in given}
        selected = field(spec, "selector.matchLabels") or {}
        if UID_LABEL not in selected:
            spec = with_fields(spec, {"matchLabels": {**selected, UID_LABEL: obj["metadata"]["uid"]}}, "selector")
        obj["spec"] = with_fields(spec, {"labels": labels}, "template", "metadata")
        if obj["metadata"].get("labels") is given:  # Defaulting shares this map, so upstream's Job gets them too.
            obj["metadata"]["labels"] = labels

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """A Job whose labels are all removed gets those of its template again."""
        super().prepare_for_update(obj, old)
        self.canonicalize(obj)

    def canonicalize(self, obj: Object) -> None:
        """Copies the template's labels to a Job that has none."""
        labels = obj["spec"]["template"]["metadata"].get("labels")
        if labels and not obj["metadata"].get("labels"):
            obj["metadata"]["labels"] = labels

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the name and the template."""
        found = name_warnings(obj["metadata"]["name"], POD_NAMES)
        return found + job_spec_warnings(obj["spec"], "spec")

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the template, if the spec has changed."""
        if obj["metadata"].get("generation") == old["metadata"].get("generation"):
            return ()
        return job_spec_warnings(obj["spec"], "spec")

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the generated selector and the spec."""
        return validate_generated_selector(obj) + validate_job(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The template cannot change, except for scheduling fields of a suspended Job."""
        if obj.get("spec") is old.get("spec"):
            return []
        return validate_job(obj) + validate_job_spec_update(
            obj.get("spec") or {}, old.get("spec") or {}, suspended=is_suspended_and_inactive(old)
        )

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The conditions, times and counters must be consistent, and a finished Job stays finished."""
        return validate_job_status_update(obj, old)


def is_suspended_and_inactive(job: Object) -> bool:
    """Whether a Job is suspended and has no active Pods. Parts of its template are then mutable."""
    spec = job.get("spec") or {}
    status = job.get("status") or {}
    conditions = {each.get("type"): each.get("status") for each in status.get("conditions") or ()}
    never_ran = not status.get("startTime") or conditions.get("Suspended") == "True"
    return bool(spec.get("suspend")) and never_ran and not status.get("active")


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
