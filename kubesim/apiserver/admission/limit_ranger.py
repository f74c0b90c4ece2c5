"""LimitRanger: sets the default requests and limits of a LimitRange, and enforces its minimum, maximum and ratio.

A container without requests or limits gets the defaults, and an annotation on the Pod records that.
Upstream: plugin/pkg/admission/limitranger.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kubesim.api.meta import with_fields
from kubesim.api.quantity import Amount, canonical, format_amount, parse
from kubesim.api.quota import amounts
from kubesim.api.quota.amounts import total_without_overhead
from kubesim.api.resources import LIMIT_RANGES, PERSISTENT_VOLUME_CLAIMS, PODS
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Effect, Rule, subject_name

ANNOTATION = "kubernetes.io/limit-ranger"
ANNOTATION_PREFIX = "LimitRanger plugin set: "
CONTAINER = "Container"
POD = "Pod"
CLAIM = "PersistentVolumeClaim"
CONTAINER_LISTS = (("containers", "container"), ("initContainers", "init container"))
TARGETS = (
    (CREATE, PODS, ""),
    (UPDATE, PODS, "resize"),
    (CREATE, PERSISTENT_VOLUME_CLAIMS, ""),
    (UPDATE, PERSISTENT_VOLUME_CLAIMS, ""),
)
Limits = Mapping[str, Amount]


class LimitRanger(AdmissionPlugin):
    """Applies LimitRanges."""

    name = "LimitRanger"
    idle_without = LIMIT_RANGES

    def handles(self, target: Target) -> bool:
        """Pod creates and resizes; PVC creates and updates."""
        return target in TARGETS

    def mutate(self, attributes: Attributes) -> Object:
        """Sets the default requests and limits on a Pod."""
        obj = attributes.obj
        if attributes.context.request.resource != PODS or _is_being_deleted(attributes):
            return obj
        for limit_range in self.in_namespace(LIMIT_RANGES, attributes.context.request.namespace):
            defaulted = with_defaults(obj, _limits_of(limit_range))
            if defaulted is not obj:
                fields = defaulted["metadata"]["annotations"][ANNOTATION].removeprefix(ANNOTATION_PREFIX)
                name = limit_range.name
                attributes.note_mutation(DEFAULTED(limit_range=name, fields=fields, part=f"LimitRange {name}"))
            obj = defaulted
        return obj

    def validate(self, attributes: Attributes) -> None:
        """Rejects the object with all violations of the first LimitRange that it violates."""
        if _is_being_deleted(attributes):
            return
        find = pod_violations if attributes.context.request.resource == PODS else pvc_violations
        for limit_range in self.in_namespace(LIMIT_RANGES, attributes.context.request.namespace):
            problems = list(dict.fromkeys(find(attributes.obj, _limits_of(limit_range))))
            if problems:
                why = problems[0] if len(problems) == 1 else f"[{', '.join(problems)}]"
                decision = VIOLATED(limit_range=limit_range.name, message=why, waits_for=[subject_name(limit_range)])
                raise attributes.refuse(why, Explanation(decision, decision.waits_for))


def _is_being_deleted(attributes: Attributes) -> bool:
    return attributes.old is not None and "deletionTimestamp" in attributes.old["metadata"]


def _limits_of(limit_range: Stored) -> list[Object]:
    limits: list[Object] = (limit_range.object.get("spec") or {}).get("limits") or []
    return limits


def with_defaults(pod: Object, limits: list[Object]) -> Object:
    """Returns the Pod with a LimitRange's defaults, or the same Pod if nothing was missing."""
    requests: dict[str, Any] = {}
    default_limits: dict[str, Any] = {}
    for item in limits:
        if item.get("type") == CONTAINER:
            requests |= item.get("defaultRequest") or {}
            default_limits |= item.get("default") or {}
    defaulted: list[str] = []
    changes: dict[str, Any] = {}
    spec = pod.get("spec") or {}
    for name, title in CONTAINER_LISTS:
        if spec.get(name):
            changes[name] = [
                _merge_container_resources(container, requests, default_limits, title, defaulted)
                for container in spec[name]
            ]
    if not defaulted:
        return pod
    text = ANNOTATION_PREFIX + "; ".join(defaulted)
    annotations = {**(pod["metadata"].get("annotations") or {}), ANNOTATION: text}
    return with_fields(with_fields(pod, changes, "spec"), {"annotations": annotations}, "metadata")


def _merge_container_resources(
    container: Object, requests: Mapping[str, Any], default_limits: Mapping[str, Any], title: str, defaulted: list[str]
) -> Object:
    resources = container.get("resources") or {}
    changes = {}
    for kind, defaults, word in (("requests", requests, "request"), ("limits", default_limits, "limit")):
        stated = resources.get(kind) or {}
        missing = {name: defaults[name] for name in sorted(defaults) if name not in stated}
        if missing:
            changes[kind] = {**stated, **missing}
            defaulted.append(f"{', '.join(missing)} {word} for {title} {container.get('name', '')}")
    return {**container, "resources": {**resources, **changes}} if changes else container


def pod_violations(pod: Object, limits: list[Object]) -> Iterator[str]:
    """Yields a Pod's violations of a LimitRange."""
    spec = pod.get("spec") or {}
    containers = [container for name, _ in CONTAINER_LISTS for container in spec.get(name) or ()]
    for item in limits:
        if item.get("type") == CONTAINER:
            for container in containers:
                resources = container.get("resources") or {}
                yield from _violations(item, amounts(resources.get("requests")), amounts(resources.get("limits")))
        elif item.get("type") == POD:
            yield from _violations(
                item, total_without_overhead(spec, "requests"), total_without_overhead(spec, "limits")
            )


def pvc_violations(claim: Object, limits: list[Object]) -> Iterator[str]:
    """Yields a PVC's violations of a LimitRange. Only requests are checked."""
    resources = (claim.get("spec") or {}).get("resources") or {}
    requests = amounts(resources.get("requests"))
    for item in limits:
        if item.get("type") != CLAIM:
            continue
        for name, enforced in _sorted_constraints(item, "min"):
            yield from _min_constraint(CLAIM, name, enforced, requests, {})
        for name, enforced in _sorted_constraints(item, "max"):
            prefix = f"maximum {name} usage per {CLAIM} is {canonical(enforced)}"
            if name not in requests:
                yield f"{prefix}.  No request is specified"
            elif requests[name].nano > parse(enforced).nano:
                yield f"{prefix}, but request is {format_amount(requests[name])}"


def _violations(item: Object, requests: Limits, limits: Limits) -> Iterator[str]:
    kind = item["type"]
    for name, enforced in _sorted_constraints(item, "min"):
        yield from _min_constraint(kind, name, enforced, requests, limits)
    for name, enforced in _sorted_constraints(item, "max"):
        yield from _max_constraint(kind, name, enforced, requests, limits)
    for name, enforced in _sorted_constraints(item, "maxLimitRequestRatio"):
        yield from _limit_request_ratio_constraint(kind, name, enforced, requests, limits)


def _min_constraint(kind: str, name: str, enforced: Any, requests: Limits, limits: Limits) -> Iterator[str]:
    prefix = f"minimum {name} usage per {kind} is {canonical(enforced)}"
    bound = parse(enforced).nano
    if name not in requests:
        yield f"{prefix}.  No request is specified"
    elif requests[name].nano < bound:
        yield f"{prefix}, but request is {format_amount(requests[name])}"
    elif name in limits and limits[name].nano < bound:
        yield f"{prefix}, but limit is {format_amount(limits[name])}"


def _max_constraint(kind: str, name: str, enforced: Any, requests: Limits, limits: Limits) -> Iterator[str]:
    prefix = f"maximum {name} usage per {kind} is {canonical(enforced)}"
    bound = parse(enforced).nano
    if name not in limits:
        yield f"{prefix}.  No limit is specified"
    elif limits[name].nano > bound:
        yield f"{prefix}, but limit is {format_amount(limits[name])}"
    elif name in requests and requests[name].nano > bound:
        yield f"{prefix}, but request is {format_amount(requests[name])}"


def _limit_request_ratio_constraint(
    kind: str, name: str, enforced: Any, requests: Limits, limits: Limits
) -> Iterator[str]:
    prefix = f"{name} max limit to request ratio per {kind} is {canonical(enforced)}"
    request = requests.get(name)
    limit = limits.get(name)
    if request is None or not request.nano:
        yield f"{prefix}, but no request is specified or request is 0"
    elif limit is None or not limit.nano:
        yield f"{prefix}, but no limit is specified or limit is 0"
    elif limit.nano * 1_000_000_000 > parse(enforced).nano * request.nano:
        yield f"{prefix}, but provided ratio is {limit.nano / request.nano:f}"


def _sorted_constraints(item: Object, name: str) -> list[tuple[str, Any]]:
    return sorted((item.get(name) or {}).items())


DEFAULTED = Rule(
    "admission.mutation.limit-range",
    Effect.SETTLED,
    brief="LimitRange {limit_range} set default resources",
    text="The LimitRanger admission plugin gave Pod {name} the defaults of LimitRange {limit_range}, because its "
    "manifest did not set them: {fields}.",
    controlled_by="LimitRange spec.limits[].default, spec.limits[].defaultRequest",
)
VIOLATED = Rule(
    "admission.limit-range",
    Effect.REFUSES,
    brief="LimitRange {limit_range} violated",
    text="The API server rejected a request to {verb} {target}, because it violated LimitRange {limit_range}: "
    "{message}.",
    remedy="Set requests and limits within that range, or change LimitRange {limit_range}.",
    controlled_by="LimitRange spec.limits",
)
