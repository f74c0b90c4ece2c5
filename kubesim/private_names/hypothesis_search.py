"""Changes Hypothesis' search for a state machine, whose runs are expensive (ADR 87).

If the installed Hypothesis does not fit, its own search runs. A failure then has a note, and a pass has a warning.
"""

import inspect
import warnings
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from traceback import walk_tb
from typing import Any

from kubesim.private_names import UnsupportedVersionWarning, describe_change
from kubesim.private_names.hypothesis import LIBRARY
from kubesim.signatures import signature_of

__tracebackhide__ = True
PURPOSE = "shorten the search of a state machine"


@contextmanager
def machine_search() -> Iterator[bool]:
    """In the block, runs are drawn independently, and shrinking deletes steps first. Yields whether that works."""
    changes: list[str] = []
    with ExitStack() as undoing:
        try:
            undoing.enter_context(_replace_methods(changes))
        except Exception as error:
            changes.append(describe_change(PURPOSE, LIBRARY, error))
        try:
            yield not changes
        except BaseException as error:
            if changes:  # Under `-W error`, a warning would replace the failure.
                error.add_note(changes[0])
            raise
    if changes:
        warnings.warn(changes[0], UnsupportedVersionWarning, stacklevel=3)


def _replace_methods(changes: list[str]) -> ExitStack:
    """Replaces both methods or neither. The result restores them."""
    from hypothesis.internal.conjecture.engine import ConjectureRunner
    from hypothesis.internal.conjecture.shrinker import Shrinker

    from kubesim.private_names.hypothesis_shrinker import StepShrinker

    runs_test = ConjectureRunner.test_function.__code__
    own_shrink = Shrinker.shrink

    def shrink(shrinker: Any, *arguments: Any, **named: Any) -> None:
        try:
            if StepShrinker(shrinker).shrink():
                return
        except Exception as error:
            if any(frame.f_code is runs_test for frame, _ in walk_tb(error.__traceback__)):
                raise  # From the test, or from a limit of the search.
            changes.append(describe_change(PURPOSE, LIBRARY, error))
        own_shrink(shrinker, *arguments, **named)

    with ExitStack() as undoing:
        _replace(undoing, ConjectureRunner, "generate_mutations_from", lambda *_, **__: None)
        _replace(undoing, Shrinker, "shrink", shrink)
        return undoing.pop_all()


def _replace(undoing: ExitStack, owner: type, name: str, replacement: Callable[..., None]) -> None:
    """The `replacement` takes any arguments, but it has no result for a caller that expects one."""
    method = getattr(owner, name)
    if signature_of(method).return_annotation not in (None, "None", inspect.Signature.empty):
        raise TypeError(f"{name} returns a value")
    undoing.callback(setattr, owner, name, method)
    setattr(owner, name, replacement)
