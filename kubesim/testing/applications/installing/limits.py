"""Refuses an application whose test would take too long. docs/reference/limits.md states the limits."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, annotated_behaviours
from kubesim.importing.cluster.world import pod_specs
from kubesim.kubectl.manifests import ManifestError
from kubesim.kubelet.container.hooks import total_sleep_seconds
from kubesim.testing.applications.model.demands import JOB_KINDS, MALFORMED, autoscaled_pods, stated_pods

OBJECTS_MAX = 2000
PODS_MAX = 300
WAIT_SECONDS_MAX = 3600
GRACE_SECONDS_MAX = 86_400
PROBES = ("startupProbe", "readinessProbe")


def check_limits(objects: Sequence[Object]) -> None:
    """Raises ManifestError if the objects that would be installed exceed a limit."""
    if len(objects) > OBJECTS_MAX:
        raise ManifestError(
            f"the application has {len(objects):,} objects, and the limit is {OBJECTS_MAX:,}; test its parts separately"
        )
    pods: dict[str, int] = {}
    for obj in objects:
        subject = f"{obj['kind']} {obj['metadata']['name']}"
        with suppress(*MALFORMED):
            for spec in pod_specs(obj):
                pods[subject] = pods.get(subject, 0) + _pods(obj, objects)
                _check_durations(subject, obj, spec)
    if (total := sum(pods.values())) > PODS_MAX:
        largest = max(pods, key=pods.__getitem__)
        raise ManifestError(
            f"the application has {total:,} Pods, and the limit is {PODS_MAX} ({largest} has {pods[largest]:,}); "
            "lower replicas, minReplicas, parallelism or completions for the test, or test its parts separately"
        )


def _pods(obj: Object, objects: Sequence[Object]) -> int:
    """The most Pods that a workload has at a time, or all Pods of a Job."""
    if obj["kind"] in JOB_KINDS:
        return int(
            field(obj, "spec.completions") or field(obj, "spec.jobTemplate.spec.completions") or stated_pods(obj)
        )
    return max(stated_pods(obj), autoscaled_pods(obj, objects) or 0)


def _check_durations(subject: str, obj: Object, spec: Object) -> None:
    for name, seconds, limit in _durations(obj, spec):
        if isinstance(seconds, int | float) and seconds > limit:
            raise ManifestError(
                f"{subject}: {name} is {seconds:,.0f} s, and the limit is {limit:,} s; lower it for the test"
            )


def _durations(obj: Object, spec: Object) -> Iterator[tuple[str, object, int]]:
    """The settings that make the search wait, each with its seconds and its limit."""
    grace = spec.get("terminationGracePeriodSeconds")
    yield "terminationGracePeriodSeconds", grace, GRACE_SECONDS_MAX
    yield "minReadySeconds", obj["spec"].get("minReadySeconds"), WAIT_SECONDS_MAX
    for container in (*(spec.get("initContainers") or ()), *spec["containers"]):
        command = field(container, "lifecycle.preStop.exec.command") or ()
        sleep = field(container, "lifecycle.preStop.sleep.seconds") or total_sleep_seconds(command)
        yield "the sleep of preStop", min(sleep, grace or 0), WAIT_SECONDS_MAX
        for name in (each for each in PROBES if container.get(each)):
            probe = container[name]
            periods = (probe.get("periodSeconds") or 0) * (probe.get("successThreshold") or 1)
            yield f"initialDelaySeconds of {name}", probe.get("initialDelaySeconds"), WAIT_SECONDS_MAX
            yield f"periodSeconds times successThreshold of {name}", periods, WAIT_SECONDS_MAX
    annotations = field(obj["spec"].get("template") or obj, "metadata.annotations") or {}
    for behaviour in annotated_behaviours(annotations.get(BEHAVIOUR_ANNOTATION, "{}")).values():
        yield f"readyAfter in {BEHAVIOUR_ANNOTATION}", behaviour.ready_after_seconds, WAIT_SECONDS_MAX
