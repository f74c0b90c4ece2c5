"""Adds to the error of a condition what broke it, and the line of the test.

Both are notes. The error's message stays the same for all runs that break one condition, so it identifies the failure.
A counterexample does not store the notes, because a value may come from a Secret.
"""

from collections.abc import Callable
from traceback import walk_stack

from kubesim.cluster import NotReachedError
from kubesim.cluster.reader import ClusterReader
from kubesim.history.narration.formats import clock
from kubesim.phrases import join_names
from kubesim.testing.conditions.operands import describe_operands
from kubesim.testing.test_run.errors import BrokenInvariantError
from kubesim.testing.test_run.places import first_own_line


def observe(cluster: ClusterReader, condition: Callable[[], object], *, result: bool = False) -> str:
    """`c.count('pods') was 3 at 0:01.900`, for a condition that has just had this `result`."""
    clauses = describe_operands(condition, result=result) or [f"the condition was {str(result).lower()}"]
    seconds = (cluster.observer.sim.clock.now_ns() - cluster.booted_ns) / 1e9
    return f"{join_names(clauses)} at {clock(seconds).strip()}"


def calling_line() -> str:
    """`FILE:LINE` of the test's innermost call; "" in a task that runs none of its code."""
    return first_own_line(walk_stack(None))


def broken(message: str, claim: str, observation: str, line: str) -> BrokenInvariantError:
    """The error for a condition that states `claim`, and was declared at `line`."""
    error = BrokenInvariantError(message)
    error.claim = claim
    return with_observation(error, observation, line)


def with_observation[Error: BrokenInvariantError | NotReachedError](error: Error, observation: str, line: str) -> Error:
    """Returns the error with its notes."""
    error.add_note(observation)
    if line:
        error.add_note(f"the condition is at {line}")
    return error
