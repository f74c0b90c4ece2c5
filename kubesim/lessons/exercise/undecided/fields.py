"""Evaluates a `where` on an object whose status depends on an unknown result. Pure.

Each field that the result determines has several possible values. A test is decided if all pass it, or all fail it.
Exit code 0 is the best result of a container, so the real program can only lower the number of successes, unless other
containers need its work.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.history.where import ANY_OF, MISSING, Where, World, is_reference, target_of, value_at
from kubesim.lessons.exercise.undecided.tracking import Unknown, UnknownResult
from kubesim.sim.clock import Calendar

SUCCESS = re.compile(
    r"status\.(completionTime|lastSuccessfulTime|completedIndexes|conditions\[(Complete|SuccessCriteriaMet)\].*)"
)
READY_COUNT = re.compile(r"status\.(readyReplicas|availableReplicas|numberReady|numberAvailable)")
READY_CONDITION = re.compile(r"status\.conditions\[(Ready|ContainersReady|Available)\]\.status")
OF_A_CONTAINER = re.compile(r"status\.((?:initC|c)ontainerStatuses\[[^\]]+\])(?:\.(\w+).*)?")
CONTAINER_RESULTS = (None, "state", "lastState", "ready", "started", "restartCount")
OTHER_RESULTS = re.compile(
    r"status(\.(failed|active|ready|failedIndexes|unavailableReplicas|numberUnavailable|(initC|c)ontainerStatuses"
    r"|conditions(\[(?!PodScheduled|PodReadyToStartContainers|Suspended|ReplicaFailure)[^\]]*\].*)?))?"
)
COUNT_MAX = 1000


class Facts(NamedTuple):
    """What a test can read besides its object."""

    world: World
    unknown: Unknown
    namespace: str = "default"  # For references to other objects.
    clock: Calendar | None = None


class Outcome(NamedTuple):
    """Whether a test passes for some of the possible results, and the results that keep it undecided."""

    may_pass: bool
    depends_on: tuple[UnknownResult, ...] = ()

    @property
    def passes(self) -> bool:
        """Whether it passes for all of them."""
        return self.may_pass and not self.depends_on


def outcome_of(where: Mapping[str, Any], stored: Stored, facts: Facts) -> Outcome:
    """Evaluates all tests of a `where`."""
    outcomes = [_outcome_of_field(path, wanted, stored, facts) for path, wanted in where.items()]
    return _undecided_by(outcomes) if all(each.may_pass for each in outcomes) else Outcome(may_pass=False)


def results_in_field(path: str, stored: Stored, unknown: Unknown) -> tuple[UnknownResult, ...]:
    """The unknown results that could give a field another value."""
    actual = value_at(stored.object, path)
    results = unknown.get(stored.uid, ())
    possible = ((each, possible_values(path, stored.object, each)) for each in results)
    return tuple(each for each, values in possible if values is None or any(value != actual for value in values))


def _outcome_of_field(path: str, wanted: Any, stored: Stored, facts: Facts) -> Outcome:
    if path == ANY_OF:
        choices = [outcome_of(each, stored, facts) for each in wanted]
        if any(each.passes for each in choices):
            return Outcome(may_pass=True)
        return _undecided_by(choices) if any(each.may_pass for each in choices) else Outcome(may_pass=False)
    passes = Where({path: wanted}, facts.namespace, facts.clock).holds(stored.object, facts.world)
    with_value = Where({"value": wanted}, facts.namespace, facts.clock)
    depends_on = list(_results_in_references(wanted, stored, facts))
    for result in results_in_field(path, stored, facts.unknown):
        values = possible_values(path, stored.object, result)
        if values is None or any(
            with_value.holds({**stored.object, "value": each}, facts.world) != passes for each in values
        ):
            depends_on.append(result)
    return Outcome(passes or bool(depends_on), tuple(depends_on))


def _undecided_by(outcomes: Iterable[Outcome]) -> Outcome:
    return Outcome(may_pass=True, depends_on=tuple(result for each in outcomes for result in each.depends_on))


def _results_in_references(wanted: Any, stored: Stored, facts: Facts) -> Iterator[UnknownResult]:
    """The unknown results in the fields with which a test compares."""
    if is_reference(wanted):
        other: Stored | None = stored
        if "get" in wanted:
            other = named_object(wanted["get"], wanted.get("namespace", facts.namespace), facts.world)
        if other is not None:
            yield from results_in_field(wanted["field"], other, facts.unknown)
    elif isinstance(wanted, dict | list):
        for each in wanted.values() if isinstance(wanted, dict) else wanted:
            yield from _results_in_references(each, stored, facts)


def named_object(target: str, namespace: str, world: World) -> Stored | None:
    """The object KIND/NAME, if it is namespaced. Others have no containers."""
    resource, name = target_of(target)
    return world.get(resource.kind, {}).get(f"{'default' if namespace == '*' else namespace}/{name}")


def possible_values(path: str, obj: Object, result: UnknownResult) -> Sequence[Any] | None:
    """The values that the real program could give a field; None for any, and none if it has no effect on the field."""
    actual = value_at(obj, path)
    may_be_ready = result.may_succeed_more or not result.is_init  # The real program may keep running, and listen.
    if path == "status.succeeded":
        completions = field(obj, "spec.completions") or field(obj, "spec.parallelism") or 1
        return _counts_up_to(completions if result.may_succeed_more else actual)
    if SUCCESS.fullmatch(path):
        return None if result.may_succeed_more else (MISSING,)
    if READY_COUNT.fullmatch(path):
        desired = field(obj, "spec.replicas") or field(obj, "status.desiredNumberScheduled")
        return _counts_up_to(desired if may_be_ready else actual)
    if READY_CONDITION.fullmatch(path):
        return ("False", "True") if may_be_ready else ("False",)
    if path == "status.phase":
        return _possible_phases(obj, result)
    if found := OF_A_CONTAINER.fullmatch(path):
        is_affected = value_at(obj, f"status.{found[1]}.name") == result.container or result.may_succeed_more
        return None if is_affected and found[2] in CONTAINER_RESULTS else ()
    return None if OTHER_RESULTS.fullmatch(path) else ()


def _counts_up_to(most: Any) -> range:
    return range(1 + min(most, COUNT_MAX) if isinstance(most, int) else 1)


def _possible_phases(pod: Object, result: UnknownResult) -> list[str]:
    policy = field(pod, "spec.restartPolicy")
    phases = ["Pending" if result.is_init else "Running"]
    if policy == "Never":
        phases.append("Failed")
    if result.may_succeed_more:
        phases += ["Running"] if policy == "Always" else ["Running", "Succeeded"]
    return phases
