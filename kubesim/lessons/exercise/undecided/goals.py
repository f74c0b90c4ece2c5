"""Decides whether a goal depends on an unknown result. Pure.

A goal does if it is about that container's output, or the status of its Pod or of the Pod's owners.
It does not if it holds, or fails, whatever the result is.
"""

from collections.abc import Iterator
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.history.where import Where
from kubesim.lessons.exercise.schema import Command, File, Goal
from kubesim.lessons.exercise.undecided.fields import Facts, named_object, outcome_of, results_in_field
from kubesim.lessons.exercise.undecided.scripts import reads_of
from kubesim.lessons.exercise.undecided.tracking import UnknownResult
from kubesim.scenario.judging.check import ParsedCheck, parse_check


class Observed(NamedTuple):
    """What the evaluation of an active check has found. Objects are NAMESPACE/NAME."""

    holds: bool = False
    has_file: bool = False
    is_answered: bool = False
    pod: str = ""  # The Pod that has answered or refused a request.
    service: str = ""  # The Service that had no endpoint for it.


def deciding_result(goal: Goal, facts: Facts, observed: Observed) -> UnknownResult | None:
    """The first unknown result on which a goal depends, if any."""
    if not facts.unknown:
        return None
    found: Iterator[UnknownResult] = iter(())  # The other goals are about specs and permissions.
    if goal.check is not None and goal.unchanged is None:
        found = _in_check(parse_check(goal.check, facts.clock), facts)
    elif goal.command is not None:
        found = results_in_script(goal.command.run, facts, holds=observed.holds, command=goal.command)
    elif goal.file is not None and observed.has_file:
        found = _in_file(goal.file, facts)
    elif goal.request is not None:
        found = _in_request(observed, facts)
    return next(found, None)


def results_in_script(
    script: str, facts: Facts, *, holds: bool, command: Command | None = None
) -> Iterator[UnknownResult]:
    """The unknown results that a script reads. Files that it has found are evidence, but missing files are not."""
    for subject, stored, container in reads_of(script, facts.world, command):
        for result in facts.unknown.get(stored.uid, ()):
            if subject == "files":
                is_read = result.writes_files and not holds
            elif subject == "log":
                is_default = not container and not result.is_init
                is_read = is_default or container == result.container or (result.may_succeed_more and not holds)
            else:
                is_read = True
            if is_read:
                yield result


def _in_check(check: ParsedCheck, facts: Facts) -> Iterator[UnknownResult]:
    """A check is decided if the lowest and the highest possible number of matches give the same verdict."""
    selected = replace(check, where=Where({})).matching(facts.world)
    outcomes = [outcome_of(check.where.wanted, each, facts._replace(namespace=check.namespace)) for each in selected]
    lowest = sum(each.passes for each in outcomes)
    highest = sum(each.may_pass for each in outcomes)
    most = highest if check.most is None else check.most
    always_holds = check.least <= lowest and highest <= most
    never_holds = highest < check.least or lowest > most
    if not always_holds and not never_holds:
        yield from (result for each in outcomes for result in each.depends_on)


def _in_file(file: File, facts: Facts) -> Iterator[UnknownResult]:
    for value in file.values:
        if (stored := named_object(value.get, value.namespace, facts.world)) is not None:
            yield from results_in_field(value.field, stored, facts.unknown)


def _in_request(observed: Observed, facts: Facts) -> Iterator[UnknownResult]:
    """An init container does not respond. But the server starts only after its success, and may need its files."""
    service = facts.world.get("Service", {}).get(observed.service)
    selector = service and field(service.object, "spec.selector")
    for key, pod in facts.world.get("Pod", {}).items():
        labels = pod.object["metadata"].get("labels") or {}
        is_backend = service and selector and pod.namespace == service.namespace and selector.items() <= labels.items()
        for result in facts.unknown.get(pod.uid, ()) if key == observed.pod or is_backend else ():
            if not result.is_init or observed.is_answered or result.may_succeed_more:
                yield result
