"""Interprets the kubectl commands of a scenario's steps, and their errors."""

import re
from pathlib import Path

from kubesim.api.errors import ApiError, BadRequestError, ForbiddenError, InvalidError
from kubesim.kubectl import KubectlError, parse_command
from kubesim.scenario.loading.loaded import Loaded

WAITING_COMMANDS = ("wait", "rollout", "drain", "exec")  # They fail because of what happens in the cluster.
COMMAND_SECONDS_MIN = 90  # Longer than the API server's request timeout.


def without_folder(text: str, folder: Path) -> str:
    """Makes the paths of manifests relative, because recordings must not depend on the machine."""
    prefix = f"{folder.as_posix()}/"
    if "/" in folder.as_posix():
        return text.replace(prefix, "")
    # A directory may be named like a resource or a namespace: `pods/web` is not a path.
    return re.sub(rf"(?<![\w./-]){re.escape(prefix)}(?=[^:]*\.(ya?ml|json)\b)", "", text)


def timeout_of(line: str) -> float:
    """The seconds for which a command waits at most, or 0 if it sets no limit."""
    command = parse_command(line)
    flag = command.verb.flags.get("timeout")
    return command.seconds("timeout") if flag is not None and flag.type == "duration" else 0


def interruption_of(loaded: Loaded, number: int, now: float) -> float | None:
    """How long a step's command may wait before the run continues without it; None if it has to finish.

    A changed lesson, an experiment or a counterexample continues at the next step, or at the end of the run if the
    expectations decide the exit code.
    """
    variation = loaded.variation
    spec = loaded.scenario.spec
    step = spec.steps[number]
    may_block = variation.is_changed_lesson or spec.counterexample or loaded.experiment
    if step.interrupt_after is not None or not may_block:
        return step.interrupt_after
    later = (each.at for each in spec.steps[number + 1 :] if each.at is not None and each.at > now)
    end = next(later, spec.until) if variation.may_differ else spec.until
    return max(end - now, COMMAND_SECONDS_MIN)


def with_reason(error: Exception) -> str:
    """An error's message. That of the API server gets its reason, such as `Forbidden`, as in kubectl's output."""
    cause = error.__cause__ if isinstance(error.__cause__, ApiError) else error
    return f"Error from server ({cause.reason}): {error}" if isinstance(cause, ApiError) else str(error)


def refusal_advice(error: Exception) -> str:
    """How to expect a refusal; "" for other errors, which are usually mistakes in a manifest or a command."""
    if not any(isinstance(each, ForbiddenError) for each in (error, error.__cause__)):
        return ""
    return (
        "\nIf it must fail, add `refused: TEXT` to the step, with a part of this error as TEXT. "
        "If it may fail, add `mayFail: true`."
    )


def is_rejection(line: str, error: Exception) -> bool:
    """Whether a command has failed because of its values, and not because of a missing object or a timeout."""
    cause = error.__cause__ if isinstance(error.__cause__, ApiError) else error
    if isinstance(cause, KubectlError):
        return not parse_command(line).verb.name.startswith(WAITING_COMMANDS)
    return isinstance(cause, InvalidError | ForbiddenError | BadRequestError)
