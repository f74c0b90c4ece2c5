"""The failed runs of a search: which of them show the same bug, and which show a known bug of a framework."""

import re
from collections.abc import Mapping
from importlib.metadata import version
from typing import Any, NamedTuple

from kubesim.testing.operators.fault_search.play import Run
from kubesim.testing.operators.injection.injection_points import LOSE_ANSWER, TIME_OUT, Faults

Arguments = Mapping[str, Any]

# What differs between two failures with one cause: the key of an object, a random suffix, or a number.
VARYING = re.compile(r"[\w.-]+/[\w.…-]+|(?<=-)[bcdfghjklmnpqrstvwxz2456789]{4,10}\b|\d+(\.\d+)?")
# The details of an error: the request in parentheses, further objects, and the owner of a leaked object.
DETAILS = re.compile(r"( \(|;|, created for ).*")
DIFFERENCE_LINE = re.compile(r"^ *(?P<kind>\S+) \S+: (there \w+ (?P<new>\d+) instead of (?P<old>\d+)|(?P<path>\S+))")


class Failure(NamedTuple):
    """A failed run. `reason` is an error, or the difference in the final state; it is empty if the run passed."""

    faults: Faults
    arguments: Arguments
    run: Run
    reason: BaseException | str
    known_bug: str = ""  # Describes the bug if it is in the operator's framework.
    run_number: int = 0  # The run of the search that first showed it.
    replays: tuple[bool, ...] = ()  # Whether each replay showed it again. Only child processes need replays.

    def is_like(self, other: Failure) -> bool:
        """Whether both probably have the same cause."""
        if self.known_bug or other.known_bug:
            return self.known_bug == other.known_bug
        return not symptoms_of(self.reason).isdisjoint(symptoms_of(other.reason))


def symptoms_of(reason: BaseException | str) -> set[str]:
    """What went wrong, without the names and numbers that depend on the fault."""
    if isinstance(reason, str):
        return {symptom_of_difference(line) for line in reason.splitlines()}
    return {f"{type(reason).__name__}: {VARYING.sub('…', DETAILS.sub('', first_line(str(reason))))}"}


def symptom_of_difference(line: str) -> str:
    """The kind and the field of a difference, or whether there are too many or too few objects of the kind."""
    match = DIFFERENCE_LINE.match(line)
    if match is None:
        return line
    if match["path"]:
        return f"{match['kind']} {match['path']}"
    return f"too {'many' if int(match['new']) > int(match['old']) else 'few'} of {match['kind']}"


def known_bug_in(run: Run, without_faults: Run) -> str:
    """Describes the framework bug that explains a failed run; "" if there is none.

    kopf adds its finalizer with a JSON patch that tests the resourceVersion. If the response is lost, the retry fails
    that test. kopf then skips the handlers and waits for a watch event that never comes.
    """
    lost = [fault.number for fault in run.injected if fault.verb in (LOSE_ANSWER, TIME_OUT)]
    if without_faults.uses_kopf and any(run.seen.writes[number - 1].adds_finalizer for number in lost):
        return (
            f"Known bug in kopf {version('kopf')}, not in your handlers: if the response to its finalizer patch is "
            "lost, kopf calls no handler until the object changes again."
        )
    return ""


def first_line(text: str) -> str:
    """The first line of a difference or an error."""
    return text.strip().partition("\n")[0]
