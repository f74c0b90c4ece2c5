"""Turns the error and the world of a repeated run into a `Run`."""

from traceback import walk_tb

from kubesim.client.observer import Observer
from kubesim.cluster import NotReachedError
from kubesim.testing.properties.counterexamples.naming import COLOURS
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.repeating.verdict import Ending, Failure, Run
from kubesim.testing.test_run.errors import BrokenInvariantError, is_counterexample
from kubesim.testing.test_run.places import own_lines

MESSAGE_CHARACTERS_MAX = 200


def run_of(error: BaseException | None, world: PortableWorld) -> Run:
    """The result of a run that was not refused."""
    ending = world.ending or Ending()
    if error is None:
        return Run(ending=ending)
    if not is_counterexample(error):
        return Run(ending=ending, problem=f"it ended with {message_of(error)}")
    return Run(failure_of(error), ending)


def failure_of(error: BaseException) -> Failure:
    """A condition other than `eventually` can be broken during any line of the test, so only its text identifies it."""
    frames = list(walk_tb(error.__traceback__))
    is_at_change = any(frame.f_code is Observer.flush.__code__ for frame, _ in frames)
    message = message_of(error).replace(" virtual seconds ", " seconds ")
    is_condition = isinstance(error, BrokenInvariantError)
    lines = own_lines(frames) if not is_condition or isinstance(error.__context__, NotReachedError) else ()
    identity = (message if is_condition else type(error).__name__, *lines)
    return Failure(identity, f"{message} ({lines[-1]})" if lines else message, is_at_change)


def is_timeout(error: BaseException) -> bool:
    """Whether pytest-timeout has ended the run."""
    return any(
        frame.f_globals.get("__name__") == "pytest_timeout" for frame, _ in list(walk_tb(error.__traceback__))[-3:]
    )


def message_of(error: BaseException) -> str:
    """The first line of an error, without control characters."""
    line = COLOURS.sub("", str(error)).partition("\n")[0]
    line = line if len(line) <= MESSAGE_CHARACTERS_MAX else f"{line[:MESSAGE_CHARACTERS_MAX]}…"
    text = "".join(each if each.isprintable() else " " for each in line)
    return text if isinstance(error, AssertionError) and text else f"{type(error).__name__}: {text}".removesuffix(": ")
