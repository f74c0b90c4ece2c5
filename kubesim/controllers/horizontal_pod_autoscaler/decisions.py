"""Pure functions that turn the result of an HPA's calculation into a decision."""

import re
from typing import Any

from kubesim.api.quantity import format_quantity, milli
from kubesim.api.views import HorizontalPodAutoscalerSpec, MetricSpec, MetricTarget, deref
from kubesim.controllers.horizontal_pod_autoscaler import limits, rules
from kubesim.controllers.horizontal_pod_autoscaler.replica_calculator import Basis, Proposal, Tolerances, Usage
from kubesim.phrases import join_names
from kubesim.sim import Decision

MILLI_PER_MEBIBYTE = 1000 * 2**20
MISSING_REQUEST = re.compile(
    r"missing request for (?P<resource>\S+) in container (?P<container>\S+) of Pod (?P<pod>\S+)"
)
NO_METRICS_API = "could not find the requested resource (get pods.metrics.k8s.io)"
EARLIER = "an earlier recommendation in the stabilization window"
LIMIT_NAMES = {limits.TOO_MANY[0]: "maxReplicas", limits.TOO_FEW[0]: "minReplicas"}


def decide_replicas(
    spec: HorizontalPodAutoscalerSpec,
    metric: MetricSpec,
    proposal: Proposal,
    current: int,
    normalized: limits.NormalizedReplicas,
    stabilized: tuple[float, float] | None,
    tolerances: Tolerances,
) -> Decision:
    """Returns the rule that determined the replica count.

    `stabilized` is the stabilization window and the seconds that remain, if the window prevents any change.
    """
    values = {"current": current, "replicas": normalized.replicas, **_metric_values(spec, metric, proposal)}
    hidden = _hidden_container(spec, metric, proposal, tolerances) if proposal.replicas <= current else ""
    values |= {"busiest": hidden, "is_hidden": bool(hidden), "is_zero": current == 0}
    if normalized.replicas != current:
        if normalized.replicas == proposal.replicas and proposal.basis is Basis.FORMULA:
            return rules.SCALE(**values)
        return _decide_limited(proposal, normalized, values)
    if proposal.replicas <= current == 0:
        return rules.AT_ZERO(**values)
    if proposal.replicas == current:
        return _decide_no_change(tolerances, proposal, values)
    if proposal.replicas > current == spec.max_replicas:
        return rules.AT_MAXIMUM(**values)
    if proposal.replicas < current == deref(spec.min_replicas, 1):
        lowest = 0 if has_object_or_external_metrics(spec) else 1
        return rules.AT_MINIMUM(lowest=lowest, can_lower=current > lowest, **values)
    if stabilized is not None:
        return rules.STABILIZED(window_seconds=stabilized[0], wait_seconds=stabilized[1], **values)
    return rules.RATE_LIMITED(direction="scaleUp" if proposal.replicas > current else "scaleDown", **values)


def has_object_or_external_metrics(spec: HorizontalPodAutoscalerSpec) -> bool:
    """Whether a metric can be read without Pods, which minReplicas 0 requires."""
    return any(metric.object or metric.external for metric in spec.metrics)


def decide_metrics_failure(failed: int, metrics: int, error: str) -> Decision:
    """Returns why the HPA has no recommendation. `error` is the message of the first metric that failed."""
    if missing := MISSING_REQUEST.search(error):
        return rules.MISSING_REQUEST(resource=missing["resource"], container=missing["container"], pod=missing["pod"])
    if NO_METRICS_API in error:
        return rules.NO_METRICS_API()
    return rules.METRICS_FAILED(failed=failed, metrics=metrics, error=error)


def _decide_limited(proposal: Proposal, normalized: limits.NormalizedReplicas, values: dict[str, Any]) -> Decision:
    """Names each limit that changed the number, in the order in which they apply."""
    last = LIMIT_NAMES.get(normalized.scaling_limited.reason, "the scaling rate limit")
    steps = [
        ("the stabilization window", EARLIER, proposal.replicas, normalized.stabilized),
        (last, last, normalized.stabilized, normalized.replicas),
    ]
    changes = {
        name: f"{actor} {'raised' if after > before else 'lowered'} that to {after}"
        for name, actor, before, after in steps
        if after != before
    }
    if not changes:  # Within the tolerance, a metric for each Pod recommends the number of existing Pods.
        changes = {"the tolerance": "only because that is the number of existing Pods"}
    return rules.SCALE_LIMITED(
        limit=join_names(list(changes)), limits=len(changes), changes=", and then ".join(changes.values()), **values
    )


def _decide_no_change(tolerances: Tolerances, proposal: Proposal, values: dict[str, Any]) -> Decision:
    if proposal.basis is Basis.FORMULA:
        return rules.STEADY(**values)
    if proposal.basis is Basis.UNCERTAIN:
        return rules.UNCERTAIN(**values)
    ratio = (proposal.estimate or proposal.usage).ratio
    return rules.TOLERANCE(ratio=round(ratio, 2), tolerance=tolerances.up if ratio > 1 else tolerances.down, **values)


def _metric_values(spec: HorizontalPodAutoscalerSpec, metric: MetricSpec, proposal: Proposal) -> dict[str, Any]:
    """Returns the numbers of the formula, with the usage in the unit of the target."""
    name, target = _name_and_target(metric)
    usage = proposal.estimate or proposal.usage
    if usage.percent is not None:
        target_value = f"{target.average_utilization}%"
    else:
        quantity = target.average_value or target.value
        if metric.object is not None and target.type == "Value":  # Other metrics ignore the target's type.
            quantity = target.value
        target_value = _format_value(name, milli(quantity or 0))
    containers = _describe_containers(metric, proposal)
    values = {
        "metric": name,
        "metrics": len(spec.metrics),
        "usage": _format_usage(name, usage),
        "measured": _format_usage(name, proposal.usage),
        "assumed": proposal.assumed,
        "target_value": target_value,
        "recommended": proposal.replicas,
        "is_adjusted": proposal.estimate is not None,
        "is_split": bool(containers),
        "containers": containers,
    }
    if proposal.basis is Basis.FORMULA:
        values |= {"pods": proposal.pods, "exact": round(usage.ratio * proposal.pods, 2)}
    return values


def _describe_containers(metric: MetricSpec, proposal: Proposal) -> list[str]:
    """Returns the containers that a resource metric covers, unless the Pods have only one."""
    if metric.container_resource is not None:
        return [metric.container_resource.container]
    return [
        name if percent is None or proposal.usage.percent is None else f"{name} ({percent}% of its request)"
        for name, percent in proposal.containers.items()
    ]


def _hidden_container(
    spec: HorizontalPodAutoscalerSpec, metric: MetricSpec, proposal: Proposal, tolerances: Tolerances
) -> str:
    """Returns the busiest container if it has no metric, and one with the same target would cause a scale-up."""
    resource, target = _name_and_target(metric)
    sources = [each.container_resource for each in spec.metrics if each.container_resource]
    measured = {each.container for each in sources if each.name == resource}
    percents = {name: each for name, each in proposal.containers.items() if each and name not in measured}
    if not percents or proposal.usage.percent is None or not target.average_utilization:
        return ""
    busiest = max(percents, key=percents.__getitem__)
    return busiest if percents[busiest] / target.average_utilization > 1 + tolerances.up else ""


def _name_and_target(metric: MetricSpec) -> tuple[str, MetricTarget]:
    if resource := metric.resource or metric.container_resource:
        return resource.name, resource.target
    source = metric.pods or metric.object or metric.external
    assert source is not None, "validation requires one metric source"
    return source.metric.name, source.target


def _format_usage(name: str, usage: Usage) -> str:
    return _format_value(name, usage.average) if usage.percent is None else f"{usage.percent}%"


def _format_value(name: str, milli_units: int) -> str:
    if name == "memory":
        return f"{round(milli_units / MILLI_PER_MEBIBYTE, 2):g}Mi"
    return format_quantity(milli_units)
