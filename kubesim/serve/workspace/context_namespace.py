"""Makes the kubesim commands in a simulated shell use the namespace of that shell's kubectl."""

from collections.abc import Sequence

from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.login import entry_of, read_config
from kubesim.kubectl.terminal import Terminal
from kubesim.serve.shell_commands import COMMANDS_ABOUT_PODS, CONTEXT_NAMESPACE_OPTION


def with_context_namespace(words: Sequence[str], terminal: Terminal) -> list[str]:
    """Adds the namespace of the current context to the arguments of `kubesim`, if its command has a namespace."""
    if not words or words[0] not in COMMANDS_ABOUT_PODS:
        return list(words)
    return [words[0], f"{CONTEXT_NAMESPACE_OPTION}={_current_namespace(terminal)}", *words[1:]]


def _current_namespace(terminal: Terminal) -> str:
    paths = terminal.environment.get("KUBECONFIG", "").split(terminal.path_list_separator)
    try:
        config = read_config(terminal, [path for path in paths if path])
    except KubectlError:  # A broken kubeconfig can be the subject of an exercise, in which `why` must still work.
        return "default"
    context = entry_of(config, "context", config["current-context"]) or {}
    return context.get("namespace") or "default"
