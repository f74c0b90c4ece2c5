"""Pods, and the templates of Pods that stand alone.

A new Pod is Pending whatever its creator says; its spec is fixed but for images and a few numbers; it is
deleted gracefully: first marked, then removed by the kubelet when its containers have ended. A Pod that no
node has, or that has ended, has no kubelet to wait for.
Upstream: pkg/registry/core/{pod,podtemplate}/strategy.go, pkg/apis/core/helper/qos/qos.go.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, ClassVar

import msgspec

from kubesim.api.durations import since
from kubesim.api.errors import FieldError
from kubesim.api.quantity import milli
from kubesim.api.resources import Resource
from kubesim.api.schema import Schema
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, forbidden, invalid
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.service_account import VOLUME_PREFIX
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import Default, map_field, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.columns import (
    AGE,
    NAME,
    NONE,
    Column,
    Kind,
    Moment,
    Printer,
    containers,
    spec_of,
    status_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import around_spec, default_pod, default_template
from kubesim.apiserver.memo import Memo
from kubesim.apiserver.registry.strategy import Strategy, reset_field
from kubesim.apiserver.validation.pod import validate_only_pod, validate_pod_spec, validate_template
from kubesim.apiserver.validation.pod_update import validate_pod_update
from kubesim.apiserver.validation.pod_warnings import name_warnings, pod_warnings, template_warnings
from kubesim.sim.clock import parse_timestamp_ns

# Pods of one template have one spec: it is decoded once, and what was found out about it is remembered.
#
# A spec is known by its bytes, without the random end of the name of the volume that the server itself mounts: whether
# a spec is right, what there is to warn of and its quality of service do not depend on that. Only what is in order is
# remembered; a Pod with problems is looked at in full each time. Upstream validates every Pod anew.

GENERATED = re.compile(re.escape(VOLUME_PREFIX) + "[a-z0-9]{5}")
STAND_IN = b"*"  # No name of a volume.
NAMES_COUNT = b'"ephemeral":'  # The claim of such a volume is named after the Pod.


class PodDecoder(Decoder):
    """Decodes each spec once. Pods share what it becomes, since a spec is never changed in place."""

    def __init__(self, resource: Resource, schema: Schema, default: Default | None = None) -> None:
        super().__init__(resource, schema, default)
        self._specs: Memo[bytes, Object] = Memo()  # What specs decode to, by their bytes.

    def complete(self, body: Object, context: RequestContext, default: Default | None) -> Object:
        """What a Pod decodes to, with defaults."""
        if type(body.get("spec")) is not dict:
            return super().complete(body, context, default)
        try:
            key = msgspec.json.encode(body["spec"])
        except (TypeError, ValueError, OverflowError):
            return super().complete(body, context, default)
        spec = self._specs.get(key)
        if spec is not None:
            rest = {name: value for name, value in body.items() if name != "spec"}
            return super().complete(rest, context, lambda pod: around_spec({**pod, "spec": spec}))
        warned = len(context.warnings)
        pod = super().complete(body, context, default)
        if len(context.warnings) == warned:
            self._specs.put(key, pod["spec"])
        return pod


class Known(msgspec.Struct, frozen=True):
    """One spec, as it was asked about, and its bytes."""

    spec: Object
    key: bytes


class PodShapes:
    """A cache of validated specs."""

    def __init__(self) -> None:
        self._fine: Memo[bytes, None] = Memo()
        self._silent: Memo[bytes, None] = Memo()
        self._qualities: Memo[bytes, str] = Memo()
        self._encode = msgspec.json.Encoder().encode
        self._last: Known | None = None

    def problems(self, spec: Object, look: Callable[[], list[FieldError]]) -> list[FieldError]:
        """What is wrong with a spec: what `look` finds, if it is not known to find nothing."""
        key = self._key(spec)
        if key in self._fine:
            return []
        problems = look()
        if not problems and NAMES_COUNT not in key:
            self._fine.put(key, None)
        return problems

    def warnings(self, spec: Object, look: Callable[[], list[str]]) -> list[str]:
        """The warnings about a spec, cached if there are none."""
        key = self._key(spec)
        if key in self._silent:
            return []
        warnings = look()
        if not warnings:
            self._silent.put(key, None)
        return warnings

    def quality(self, spec: Object, look: Callable[[], str]) -> str:
        """The quality of service."""
        key = self._key(spec)
        quality = self._qualities.get(key)
        if quality is None:
            quality = look()
            self._qualities.put(key, quality)
        return quality

    def _key(self, spec: Object) -> bytes:
        """The bytes of a spec; several questions about one come one after another."""
        last = self._last
        if last is not None and last.spec is spec:
            return last.key
        key = self._encode(spec)
        volumes = spec.get("volumes")
        name = volumes[-1].get("name") if volumes else ""
        if name and GENERATED.fullmatch(name):
            key = key.replace(name.encode(), STAND_IN)
        self._last = Known(spec, key)
        return key


# The columns of Pods; STATUS shows the most specific reason.
#
# Upstream: printPod.

NODE_UNREACHABLE = "NodeLost"
COMPLETED = {
    "Succeeded": {"type": "Completed", "status": "True", "reason": "Succeeded",
                  "message": "The pod has completed successfully."},
    "Failed": {"type": "Completed", "status": "True", "reason": "Failed", "message": "The pod failed."},
}  # fmt: skip


class _Containers:
    """The totals of the containers' statuses."""

    def __init__(self, pod: Object, reason: str) -> None:
        status = status_of(pod)
        spec = spec_of(pod)
        self.reason = reason
        self.total = len(spec.get("containers") or ())
        self.ready = 0
        self.restarts = 0
        self.restartable_restarts = 0
        self.last_restart: str = ""
        self.last_restartable_restart: str = ""
        sidecars = [c.get("name", "") for c in spec.get("initContainers") or () if c.get("restartPolicy") == "Always"]
        self.total += len(sidecars)
        self._sidecars = frozenset(sidecars)
        initializing = self._init_containers(pod)
        initialized = any(
            c.get("type", "") == "Initialized" and c.get("status", "") == "True" for c in status.get("conditions") or ()
        )
        if not initializing or initialized:
            self._main_containers(pod)

    def _init_containers(self, pod: Object) -> bool:
        total = len(spec_of(pod).get("initContainers") or ())
        for index, container in enumerate(status_of(pod).get("initContainerStatuses") or ()):
            sidecar = container.get("name", "") in self._sidecars
            self._count(container, sidecar)
            state = container.get("state") or {}
            terminated = state.get("terminated")
            waiting = state.get("waiting")
            if terminated is not None and terminated.get("exitCode", 0) == 0:
                continue
            if sidecar and container.get("started"):
                if container.get("ready"):
                    self.ready += 1
                continue
            if terminated is not None:
                self.reason = f"Init:{_ended(terminated)}"
            elif waiting and waiting.get("reason") and waiting["reason"] != "PodInitializing":
                self.reason = f"Init:{waiting['reason']}"
            else:
                self.reason = f"Init:{index}/{total}"
            return True
        return False

    def _main_containers(self, pod: Object) -> None:
        self.restarts = self.restartable_restarts
        self.last_restart = self.last_restartable_restart
        running = False
        for container in reversed(status_of(pod).get("containerStatuses") or ()):
            self._count(container, False)
            state = container.get("state") or {}
            terminated = state.get("terminated")
            waiting = state.get("waiting")
            if waiting and waiting.get("reason"):
                self.reason = waiting["reason"]
            elif terminated is not None:
                self.reason = _ended(terminated)
            elif container.get("ready") and "running" in state:
                running = True
                self.ready += 1
        if self.reason == "Completed" and running:
            conditions = status_of(pod).get("conditions") or ()
            is_ready = any(c.get("type", "") == "Ready" and c.get("status", "") == "True" for c in conditions)
            self.reason = "Running" if is_ready else "NotReady"

    def _count(self, container: Object, sidecar: bool) -> None:
        count = container.get("restartCount", 0)
        self.restarts += count
        finished = ((container.get("lastState") or {}).get("terminated") or {}).get("finishedAt") or ""
        self.last_restart = max(self.last_restart, finished)
        if sidecar:
            self.restartable_restarts += count
            self.last_restartable_restart = max(self.last_restartable_restart, finished)


def _ended(terminated: Object) -> str:
    if terminated.get("reason"):
        reason: str = terminated["reason"]
        return reason
    if terminated.get("signal"):
        return f"Signal:{terminated['signal']}"
    return f"ExitCode:{terminated.get('exitCode', 0)}"


def _summary(pod: Object) -> _Containers:
    status = status_of(pod)
    reason = status.get("reason") or status.get("phase", "")
    for condition in status.get("conditions") or ():
        if condition.get("type", "") == "PodScheduled" and condition.get("reason") == "SchedulingGated":
            reason = "SchedulingGated"
    summary = _Containers(pod, reason)
    if pod["metadata"].get("deletionTimestamp"):
        if status.get("reason") == NODE_UNREACHABLE:
            summary.reason = "Unknown"
        elif status.get("phase") not in ("Succeeded", "Failed"):
            summary.reason = "Terminating"
    return summary


def _cells(pod: Object, now: Moment) -> list[Any]:
    spec = spec_of(pod)
    status = status_of(pod)
    summary = _summary(pod)
    restarts = str(summary.restarts)
    if summary.restarts and summary.last_restart and parse_timestamp_ns(summary.last_restart):
        restarts = f"{restarts} ({since(summary.last_restart, now)} ago)"
    addresses = status.get("podIPs") or ()
    address = addresses[0].get("ip") if addresses else status.get("podIP")
    gates = spec.get("readinessGates") or ()
    passed = sum(
        any(
            c.get("type", "") == gate.get("conditionType", "") and c.get("status", "") == "True"
            for c in status.get("conditions") or ()
        )
        for gate in gates
    )
    return [
        f"{summary.ready}/{summary.total}",
        summary.reason,
        restarts,
        address or NONE,
        spec.get("nodeName") or NONE,
        status.get("nominatedNodeName") or NONE,
        f"{passed}/{len(gates)}" if gates else NONE,
    ]


def _conditions(pod: Object) -> list[Object]:
    condition = COMPLETED.get(status_of(pod).get("phase", ""))
    return [dict(condition)] if condition else []


POD_PRINTER = Printer(
    (
        NAME,
        Column("Ready", description="The aggregate readiness state of this pod for accepting traffic."),
        Column("Status", description="The aggregate status of the containers in this pod."),
        Column(
            "Restarts",
            description="The number of times the containers in this pod have been restarted and when the last "
            "container in this pod has restarted.",
        ),
        AGE,
        wide("IP", field="PodStatus.podIP"),
        wide("Node", field="PodSpec.nodeName"),
        wide("Nominated Node", field="PodStatus.nominatedNodeName"),
        wide("Readiness Gates", field="PodSpec.readinessGates"),
    ),
    _cells,
    _conditions,
)


GATED = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "SchedulingGated",
    "message": "Scheduling is blocked due to non-empty scheduling gates",
    "lastProbeTime": None,
    "lastTransitionTime": None,
}
GUARANTEED = "Guaranteed"
BURSTABLE = "Burstable"
BEST_EFFORT = "BestEffort"
QOS_RESOURCES = ("cpu", "memory")
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


class PodStrategy(Strategy):
    """The rules of Pods."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "status": ("metadata.deletionTimestamp", "metadata.ownerReferences")
    }
    returns_deleted: ClassVar[bool] = True
    pod_spec: ClassVar[str] = "spec"

    def __init__(self, resource: Resource) -> None:
        super().__init__(resource)
        self._shapes = PodShapes()

    def prepare_for_create(self, obj: Object) -> None:
        """Pending, with the quality of service that its resources give it."""
        super().prepare_for_create(obj)
        spec = obj.get("spec") or {}
        quality = self._shapes.quality(spec, lambda: qos_class(spec))
        obj["status"] = {"phase": "Pending", "qosClass": quality}
        if spec.get("schedulingGates"):
            obj["status"]["conditions"] = [dict(GATED)]
        if spec.get("affinity") or spec.get("topologySpreadConstraints"):
            obj["spec"] = merge_label_keys(spec, obj["metadata"].get("labels") or {})

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts changes by the kubelet of owners and quality of service."""
        super().prepare_for_status_update(obj, old)
        reset_field(obj["metadata"], old["metadata"], "ownerReferences")
        status = obj.get("status") or {}
        before = old.get("status") or {}
        if not status.get("qosClass") and before.get("qosClass"):
            obj["status"] = {**status, "qosClass": before["qosClass"]}

    def validate(self, obj: Object) -> list[FieldError]:
        """The spec; containers to look around with come later."""
        spec = obj.get("spec") or {}
        name = obj["metadata"].get("name") or ""
        return self._shapes.problems(spec, lambda: self._problems(spec, name)) if name else self._problems(spec, name)

    def _problems(self, spec: Object, name: str) -> list[FieldError]:
        problems = validate_pod_spec(spec, "spec", name) + validate_only_pod(spec)
        if spec.get("ephemeralContainers"):
            problems.append(forbidden("spec.ephemeralContainers", "cannot be set on create"))
        if spec.get("nodeName") and spec.get("schedulingGates"):
            words = "cannot be set until all schedulingGates have been cleared"
            problems.append(forbidden("spec.nodeName", words))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """The name and the spec."""
        spec = obj.get("spec") or {}
        metadata = obj["metadata"]
        found = name_warnings(metadata["name"], "the Pod's hostname")
        if metadata.get("annotations"):
            return found + pod_warnings(spec, metadata)
        return found + self._shapes.warnings(spec, lambda: pod_warnings(spec, metadata))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Only a few fields may change."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        if spec is before or spec == before:
            return []
        problems = validate_pod_spec(spec, "spec", obj["metadata"]["name"]) + validate_only_pod(spec)
        return problems + validate_pod_update(spec, before)

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The quality of service cannot change."""
        quality, before = ((o.get("status") or {}).get("qosClass") for o in (obj, old))
        return [invalid("status.qosClass", quality, IMMUTABLE)] if quality != before and before else []

    def graceful_period_seconds(self, obj: Object, requested: int | None) -> int | None:
        """The requested grace period or that of the spec; 0 for a Pod without a node or one that has ended."""
        spec: Object = obj.get("spec") or {}
        if not spec.get("nodeName") or (obj.get("status") or {}).get("phase") in TERMINAL_PHASES:
            return 0
        period: int = spec.get("terminationGracePeriodSeconds", 0) if requested is None else requested
        return period if period >= 0 else 1


def qos_class(spec: Object) -> str:
    """Guaranteed: cpu and memory are limited to just what is requested. BestEffort: neither is there.

    The resources of the Pod as a whole decide alone, if it has any; else those of every container.
    """
    anything = False
    guaranteed = True
    whole = spec.get("resources")
    containers = (*(spec.get("containers") or ()), *(spec.get("initContainers") or ()))
    for resources in [whole] if whole is not None else [each.get("resources") or {} for each in containers]:
        requests = resources.get("requests") or {}
        limits = resources.get("limits") or {}
        for name in QOS_RESOURCES:
            request = milli(requests.get(name, 0))
            limit = milli(limits.get(name, 0))
            anything = anything or bool(request or limit)
            guaranteed = guaranteed and bool(limit) and request in (0, limit)
            if name in requests and request != limit:
                guaranteed = False
    if not anything:
        return BEST_EFFORT
    return GUARANTEED if guaranteed else BURSTABLE


def merge_label_keys(spec: Object, labels: dict[str, str]) -> Object:
    """The spec with the keys' values in its selectors; the same one if it has no such keys."""

    def term(one: Object) -> Object:
        return _merged(one, labels)

    def affinity(kind: Object) -> Object:
        kind = map_field_items(kind, REQUIRED, term)
        return map_field_items(kind, PREFERRED, lambda weighted: map_field(weighted, "podAffinityTerm", term))

    def affinities(both: Object) -> Object:
        return map_field(map_field(both, "podAffinity", affinity), "podAntiAffinity", affinity)

    return map_field_items(map_field(spec, "affinity", affinities), "topologySpreadConstraints", term)


def _merged(term: Object, labels: dict[str, str]) -> Object:
    selector: Any = term.get("labelSelector")
    keys = [("In", key) for key in term.get("matchLabelKeys") or ()]
    keys += [("NotIn", key) for key in term.get("mismatchLabelKeys") or ()]
    added = [{"key": key, "operator": operator, "values": [labels[key]]} for operator, key in keys if key in labels]
    if selector is None or not added:
        return term
    expressions = [*(selector.get("matchExpressions") or ()), *added]
    return {**term, "labelSelector": {**selector, "matchExpressions": expressions}}


def default_pod_template(obj: Object) -> Object:
    """A PodTemplate."""
    return map_field_or_empty(obj, "template", default_template)


class PodTemplateStrategy(Strategy):
    """A template by itself. Upstream: pkg/registry/core/podtemplate."""

    returns_deleted: ClassVar[bool] = True
    pod_spec: ClassVar[str] = "template.spec"

    def validate(self, obj: Object) -> list[FieldError]:
        """As in any workload."""
        return validate_template(obj.get("template") or {}, "template")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The same, if it is another."""
        return [] if obj.get("template") is old.get("template") else self.validate(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """As in any workload."""
        return template_warnings(obj.get("template") or {}, "template")


def _template_cells(template: Object, _now: Moment) -> list[Any]:
    labels = ((template.get("template") or {}).get("metadata") or {}).get("labels") or {}
    return [",".join(f"{k}={v}" for k, v in sorted(labels.items())) or NONE]


POD = Kind(default_pod, PodStrategy, POD_PRINTER, PodDecoder)
POD_TEMPLATE = Kind(
    default_pod_template,
    PodTemplateStrategy,
    Printer(
        (
            NAME,
            *containers("template.spec", priority=0),
            Column("Pod Labels", description="The labels for the pod template."),
        ),
        _template_cells,
    ),
)
