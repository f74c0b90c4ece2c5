"""`help` in the student's shell: a few commands to try. They work in this order, and need no existing object."""

from collections.abc import Mapping, Sequence

from kubesim.containers.program import OUT, Program, Write
from kubesim.containers.shell.shell import Shell

KUBECTL_SUGGESTIONS = {
    "kubectl get nodes": "list the nodes",
    "kubectl create deployment demo --image=nginx": "run an application",
    "kubectl get pods -o wide": "list Pods and their nodes",
    "kubectl scale deployment demo --replicas=3": "run more Pods",
    "kubectl describe deployment demo": "show details and Events",
    "kubectl --help": "list kubectl's commands",
}
# For a shell that has these commands of kubesim.
ALL_SUGGESTIONS = KUBECTL_SUGGESTIONS | {
    "kubesim why deployment/demo": "explain an object's state",
    "kubesim --help": "list kubesim's commands",
}


def print_help(suggestions: Mapping[str, str], _shell: Shell, _words: Sequence[str]) -> Program:
    """Prints each command with its purpose as a comment, so that a whole line can be pasted."""
    width = max(map(len, suggestions), default=0)
    lines = "".join(f"  {command:<{width}}  # {purpose}\n" for command, purpose in suggestions.items())
    yield Write(OUT, f"This is a simulated bash. Commands to try:\n{lines}".encode())
    return 0
