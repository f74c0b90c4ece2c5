"""`byName`: lets a step delete an object with a generated name as a user would, with `kubectl delete pod NAME`."""

import asyncio
import shlex
from collections.abc import Iterable, Iterator

from kubesim.api.errors import ApiError, TransportError
from kubesim.kubectl import Kubectl, KubectlError, parse_command
from kubesim.kubectl.command import Command

SELECTORS = ("selector", "field-selector")
NO_EFFECT_IN_STEP = ("wait",)
LOOKUP_SECONDS_MAX = 2  # An API server that does not respond must not delay the step for long.


async def with_names(kubectl: Kubectl, line: str) -> str:
    """Replaces the selectors of a `delete` with the names that they match now. Returns any other command unchanged."""
    command = parse_command(line)
    if command.verb.name != "delete" or command.flags.keys().isdisjoint(SELECTORS) or command.switch("all-namespaces"):
        return line
    found = await _selected_by(kubectl, command)
    kinds = {each.partition("/")[0] for each in found}
    if len(kinds) != 1:  # With several kinds, an object may be deleted with its owner, and its name would be an error.
        return line
    names = [each.partition("/")[2] for each in found]
    other_flags = [name for name in command.flags if name not in SELECTORS + NO_EFFECT_IN_STEP]
    return shlex.join(["delete", *kinds, *names, *_flags_of(command, other_flags)])


async def _selected_by(kubectl: Kubectl, command: Command) -> list[str]:
    """Returns each object as KIND/NAME. After an error it returns none, so that the step's command reports it."""
    selection = _flags_of(command, (*SELECTORS, "namespace"))
    try:
        async with asyncio.timeout(LOOKUP_SECONDS_MAX):
            return await kubectl.run(shlex.join(["get", *command.arguments, *selection, "-o", "name"]))
    except ApiError, KubectlError, TransportError, TimeoutError:
        return []


def _flags_of(command: Command, names: Iterable[str]) -> Iterator[str]:
    for name in names:
        flag = command.verb.flags.get(name)
        is_switch = flag is not None and flag.type == "bool"
        for value in command.flags.get(name, ()):
            yield f"--{name}" if is_switch and value == "true" else f"--{name}={value}"
