"""`byName`: lets a step delete an object with a generated name as a user would, with `kubectl delete pod NAME`."""

from __future__ import annotations

import shlex

from kubesim.api.errors import ApiError, TransportError
from kubesim.kubectl import Kubectl, KubectlError, parse_command

SELECTORS = ("selector", "field-selector")
NO_EFFECT_IN_STEP = ("wait",)


async def with_names(kubectl: Kubectl, line: str) -> str:
    """Replaces the selectors of a `delete` with the names that they match now. Returns any other command unchanged."""
    command = parse_command(line)
    if command.verb.name != "delete" or command.flags.keys().isdisjoint(SELECTORS):
        return line
    flags = {name: f"--{name}={command.flag(name)}" for name in command.flags if name not in NO_EFFECT_IN_STEP}
    selection = [flags[name] for name in (*SELECTORS, "namespace") if name in flags]
    try:
        found = await kubectl.run(shlex.join(["get", *command.arguments, *selection, "-o", "name"]))
    except (ApiError, KubectlError, TransportError):
        return line  # The step's command fails in the same way, and reports it.
    if not found or "all-namespaces" in flags:
        return line
    objects = found[0].split("/") if len(found) == 1 else found
    return shlex.join(["delete", *objects, *(flag for name, flag in flags.items() if name not in SELECTORS)])
