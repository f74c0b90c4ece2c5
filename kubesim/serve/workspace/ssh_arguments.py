"""Separates the node from the command in the arguments of `kubesim ssh`."""

import re
from collections.abc import Sequence
from difflib import get_close_matches
from typing import NamedTuple

from kubesim.serve.profiles.profile import NAME

NUMBERED_NAME = re.compile(r"([a-z0-9.-]+-m?|m)\d+")  # Such as node-7, minikube-m02 or m02.
CONTROL_PLANE_NAMES = ("control-plane", "controlplane", "master")
SIMILARITY_MIN = 0.7
ROOT_SHELLS = ("sudo", "sudo -i", "sudo -s", "sudo su", "sudo su -")  # The user is already root.


class SshArguments(NamedTuple):
    """The node, or "" for the first one, and the words of the command."""

    node: str
    command: Sequence[str]

    @property
    def line(self) -> str:
        """The command for the node's shell."""
        return " ".join(self.command[1:] if "--" in self.command[:1] else self.command)


def parse_ssh(words: Sequence[str], nodes: Sequence[str] = ()) -> SshArguments | None:
    """Parses the words after `ssh`. Returns None if they have another option, such as `--help`."""
    match words:
        case [] | ["--", *_]:
            return SshArguments("", words)
        case ["-n" | "--node", node, *command]:
            return SshArguments(node, command)
        case [node, *command] if found := re.fullmatch(r"(?:--node=|-n)(.+)", node):
            return SshArguments(found[1], command)
        case [first, *command] if not first.startswith("-"):
            return SshArguments(first, command) if is_meant_as_node(first, nodes) else SshArguments("", words)
    return None


def is_meant_as_node(word: str, nodes: Sequence[str]) -> bool:
    """Whether the first argument is a node's name, possibly misspelt. Anything else begins the command."""
    if word in nodes or word in CONTROL_PLANE_NAMES or NUMBERED_NAME.fullmatch(word):
        return True
    return bool(NAME.fullmatch(word.lower()) and get_close_matches(word.lower(), nodes, 1, SIMILARITY_MIN))
