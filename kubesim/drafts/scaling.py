"""Drafts an experiment in which HorizontalPodAutoscalers scale an application's tiers under a wave of requests."""

import json
import math
from collections.abc import Iterator
from string import Template

from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, annotated_behaviours
from kubesim.drafts.application import ANNOTATIONS
from kubesim.drafts.errors import DraftError
from kubesim.drafts.setup import MANIFEST, Draft, Setup, format_time
from kubesim.drafts.tiers import Tiers
from kubesim.drafts.trial import check_lesson, loaded_from
from kubesim.history.scenario_writer import Files
from kubesim.importing.compose.objects.calls import runs_unknown_server
from kubesim.phrases import join_names
from kubesim.scenario.experiment.outcomes import run_experiment
from kubesim.testing.applications.model.workloads import Workload, containers_of, pod_template
from kubesim.testing.applications.searching.application import is_tested

SCALED_MAX = 3
SLOW_REQUEST = "50ms"  # With a limit of 200m, a Pod answers 4 requests a second.
FAST_REQUEST = "10ms"
SOLUTION = ("maxReplicas=8", "cpuTarget=50")
# `$name` is filled in here, and `$${name}` by the run.
INTRODUCTION = """\
  title: Can $slowest keep up with a wave of requests?
  about: >-
    The requests to $entry rise from 1 to 12 a second. $bottleneck answers up to 4 a second.
    A HorizontalPodAutoscaler (HPA) adds Pods while their CPU use is above its target.
  parameters:  # The student's settings.
    maxReplicas: {title: Most Pods of each HPA, field: maxReplicas, values: [2, 4, 8], default: 2}
    cpuTarget: {title: CPU target, field: averageUtilization, unit: "%", values: [20, 50, 80], default: 80}
"""
BODY = """\
  until: $until
  steps:
    - kubectl:
        - apply -f $manifest  # There, `requestCpu` in an annotation is the CPU time that one request takes.
        # An HPA compares the CPU use with the CPU request, and the limit decides how fast a Pod answers.
$commands
      stops: []
    - at: $peak
      stops:
        - figure: chart
          show: [hpa/$slowest, requests]
          mark: replicas
          title: The peak
          say: At 12 requests a second, $slowest has {ready:#ready Pod}.
  traffic:
    - name: users
      to: $url
      at: $start
      timeout: 2s
      rate:  # Requests per second; the rate changes evenly between these points.
        - {after: 1m, rate: 1}
        - {after: 3m, rate: 12}
        - {after: 4m, rate: 12}
        - {after: 4m30s, rate: 1}
  experiment:
    from: $start
    measurements:  # The default settings miss a goal. $solution meets both.
      - title: Failed requests
        failedRequests: users
        atMost: $failures
        hint: How many Pods of $slowest do 12 requests a second need, and does the HPA add them early enough?
      - title: Cost in Pod-minutes
        integral: {get: pods$namespace}
        atMost: $cost
        hint: A lower target keeps more idle Pods.
    charts:
      - requests: users
        capacity: {label: capacity of $slowest, each: 4, count: $slowest_count}
      - title: Ready Pods
        series:
$series
    conclusion: >-
      The HPA of $slowest needs a maximum that covers the peak, and a target that leaves spare capacity while new Pods
      start. A still lower target costs more Pods.
"""


def draft_experiment(name: str, setup: Setup, tiers: Tiers) -> Draft:
    """Sets the goals from a run with good settings. Raises DraftError if these are no better than the defaults."""
    scaled = _scaled_tiers(setup, tiers)
    kept = [obj for obj in setup.objects if not any(_is_autoscaler_of(obj, each) for each in scaled)]
    objects = [_with_request_cpu(obj, scaled) for obj in kept]
    prepared = setup._replace(objects=objects, addons=(*setup.addons, "metrics-server"))
    without_goals = _files(name, prepared, tiers, scaled, 0, 0)
    failures, cost = _measure(without_goals, SOLUTION)
    default_failures, _ = _measure(without_goals, ())
    failures_max = math.ceil((1.2 * failures + 1) / 10) * 10
    if default_failures <= failures_max:
        raise DraftError(
            f"more Pods of {scaled[-1].name} do not answer more requests to {tiers.url}; check that a quota, an "
            "affinity or a volume does not keep new Pods from starting, and that no other tier is overloaded"
        )
    files = _files(name, prepared, tiers, scaled, failures_max, math.ceil(1.05 * cost))
    names = join_names([each.name for each in scaled])
    notes = [
        *check_lesson(files),
        f"The experiment sends a wave of requests to {tiers.url}.",
        f"Its step gives {names} a CPU request, a CPU limit and an HPA. In {MANIFEST}, `requestCpu` is the CPU time of "
        "a request; the values are examples, not measurements of your programs.",
    ]
    if len(kept) < len(setup.objects):
        notes.append(f"The manifests' HPAs for {names} are left out.")
    return Draft(files, notes)


def _scaled_tiers(setup: Setup, tiers: Tiers) -> list[Workload]:
    """The last tiers that can have more replicas, preferably the user's programs and not a proxy in front of them."""
    scalable = [each for each in tiers.workloads if each.kind != "DaemonSet" and not tiers.roles[each].stores_data]
    if not scalable:
        raise DraftError(f"requests to {tiers.url} reach no Deployment or StatefulSet that an HPA could scale")
    programs = [each for each in scalable if runs_unknown_server(_main_container(_object_of(setup, each)))]
    return programs[-SCALED_MAX:] or scalable[-1:]


def _object_of(setup: Setup, workload: Workload) -> Object:
    return next(obj for obj in setup.objects if _is(obj, workload))


def _is(obj: Object, workload: Workload) -> bool:
    return is_tested(workload.kind, workload.key, [obj])


def _main_container(obj: Object) -> Object:
    containers: list[Object] = field(obj, "spec.template.spec.containers")
    return next((each for each in containers if each.get("ports")), containers[0])


def _is_autoscaler_of(obj: Object, workload: Workload) -> bool:
    reference = field(obj, "spec.scaleTargetRef") or {}
    return (reference.get("kind"), obj["metadata"].get("namespace"), reference.get("name")) == workload


def _with_request_cpu(obj: Object, scaled: list[Workload]) -> Object:
    """Adds `requestCpu` to the behavior of a scaled workload. The last one is the slowest."""
    if not any(_is(obj, each) for each in scaled):
        return obj
    added = {"requestCpu": SLOW_REQUEST if _is(obj, scaled[-1]) else FAST_REQUEST}
    text = (field(obj, ".".join(ANNOTATIONS)) or {}).get(BEHAVIOUR_ANNOTATION) or "{}"
    behavior = json.loads(text)
    container = _main_container(obj)["name"]
    is_by_container = "" not in annotated_behaviours(text)
    if is_by_container or (not behavior and len(field(obj, "spec.template.spec.containers")) > 1):
        added = {container: behavior.get(container, {}) | added}
    return with_fields(obj, {BEHAVIOUR_ANNOTATION: json.dumps(behavior | added)}, *ANNOTATIONS)


def _measure(files: Files, settings: tuple[str, ...]) -> tuple[float, float]:
    """The failed requests and the cost."""
    with loaded_from(files) as loaded:
        outcome = run_experiment(loaded, settings)
    if outcome.rejection:
        raise DraftError(f"the application cannot get CPU requests and an HPA: {outcome.rejection}")
    failures, cost = (each.value or 0 for each in outcome.results)
    return failures, cost


def _files(name: str, setup: Setup, tiers: Tiers, scaled: list[Workload], failures_max: int, cost_max: int) -> Files:
    entry = tiers.workloads[0]
    slowest = scaled[-1]
    start_seconds = tiers.ready_seconds + 30
    series = (f"          - {{label: {json.dumps(each.name)}, count: {_ready_count(each)}}}" for each in scaled)
    values = {
        "entry": entry.name,
        "slowest": slowest.name,
        "bottleneck": "One Pod" if slowest == entry else f"Each of them also reaches {slowest.name}, where one Pod",
        "url": tiers.url,
        "manifest": MANIFEST,
        "start": format_time(start_seconds),
        "peak": format_time(start_seconds + 240),
        "until": format_time(start_seconds + 300),
        "commands": "\n".join(f"        - {line}" for each in scaled for line in _commands_for(setup, each)),
        "solution": " with ".join(SOLUTION),
        "failures": failures_max,
        "cost": cost_max,
        "namespace": _namespace_field(slowest),
        "slowest_count": _ready_count(slowest),
        "series": "\n".join(series),
    }
    return setup.files(name, Template(INTRODUCTION).substitute(values), Template(BODY).substitute(values))


def _commands_for(setup: Setup, workload: Workload) -> Iterator[str]:
    """An HPA adds up the requests of all containers, so a large one of an idle sidecar would hide the load."""
    flag = "" if workload.namespace == "default" else f" -n {workload.namespace}"
    target = f"{workload.kind.lower()}/{workload.name}{flag}"
    obj = _object_of(setup, workload)
    container = ""
    if len(containers_of(pod_template(obj))) > 1:
        container = f" -c {_main_container(obj)['name']}"
        yield f"set resources {target} --requests=cpu=10m"
    yield f"set resources {target}{container} --requests=cpu=200m --limits=cpu=200m"
    yield f"autoscale {target} --min=1 --max=${{maxReplicas}} --cpu=${{cpuTarget}}%"


def _namespace_field(workload: Workload) -> str:
    return "" if workload.namespace == "default" else f', namespace: "{workload.namespace}"'


def _ready_count(workload: Workload) -> str:
    return f"{{get: {workload.kind.lower()}/{workload.name}{_namespace_field(workload)}, sum: status.readyReplicas}}"
