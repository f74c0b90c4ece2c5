"""Parses and checks the command of an operator, for Python programs and child processes alike."""

import os
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from importlib.metadata import entry_points
from itertools import pairwise
from pathlib import Path

from kubesim.system.home import default_kubeconfig
from kubesim.system.processes import split_command
from kubesim.testing.test_run.errors import MistakeError

KUBECONFIG = "{kubeconfig}"
HOW_TO_ALLOW = "allow that exact text: program(COMMAND, allow_external=[TEXT]), or likewise executable()"
ASSIGNMENT = re.compile(r"[A-Za-z_]\w*=.*", re.DOTALL)
INTERPRETER = re.compile(r"python[\d.]*[dtw]?(\.exe)?", re.IGNORECASE)
CLUSTER_FLAG = re.compile(r"--?([\w-]*kube-?config(-path|-file)?|master)")
CLUSTER_VARIABLE = re.compile(r"\w*KUBECONFIG(_PATH|_FILE)?|KUBERNETES_(MASTER|SERVICE_HOST|SERVICE_PORT)")


def is_python(command: str | Sequence[str]) -> bool:
    """Whether a command starts Python, a Python file or the script of an installed package."""
    first = Path(parse_command(command)[1][0]).name
    return bool(
        INTERPRETER.fullmatch(first) or first.endswith(".py") or entry_points(group="console_scripts", name=first)
    )


def parse_command(command: str | Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Splits a command into its leading `NAME=value` assignments and its other words."""
    words = split_command(command) if isinstance(command, str) else list(map(str, command))
    variables = {}
    while words and ASSIGNMENT.fullmatch(words[0]):
        name, _, value = words.pop(0).partition("=")
        variables[name] = value
    if not words:
        raise MistakeError("the operator's command names no program")
    return variables, words


def user_kubeconfigs() -> set[str]:
    """The paths at which clients look for a kubeconfig by default."""
    named = os.environ.get("KUBECONFIG", "").split(os.pathsep)
    defaults = ("~/.kube/config", str(default_kubeconfig(os.environ)))  # On Windows, Python's and Go's may differ.
    return {os.path.normpath(os.path.expanduser(path)) for path in (*defaults, *named) if path}


def with_placeholder(word: str) -> str:
    """Replaces the path of the user's kubeconfig with the placeholder, also in `--flag=PATH`."""
    flag, equals, path = word.rpartition("=")
    return flag + equals + KUBECONFIG if os.path.normpath(os.path.expanduser(path)) in user_kubeconfigs() else word


def is_file_or_url(value: str) -> bool:
    """Whether a value is an HTTP URL, or a list of paths with an existing file."""
    paths = map(os.path.expanduser, value.split(os.pathsep))
    return value.startswith(("http://", "https://")) or any(map(os.path.isfile, paths))


def check_cluster_access(
    words: Sequence[str],
    variables: Mapping[str, str],
    may_name_cluster: Callable[[str], bool] = lambda _: True,
    allowed: Collection[str] | None = None,
) -> None:
    """Rejects a command that points the program at another cluster: it would be crashed there hundreds of times.

    `allowed` has the values that the test's author accepts. It is None in a lab, which cannot allow any.
    """
    accepted = {KUBECONFIG, *([allowed] if isinstance(allowed, str) else map(str, allowed or ()))}
    settings = [(name, value) for name, value in variables.items() if CLUSTER_VARIABLE.fullmatch(name)]
    for word, following in pairwise([*words, ""]):
        flag, equals, value = word.partition("=")
        if CLUSTER_FLAG.fullmatch(flag):
            settings.append((flag, value if equals else following))
    for name, value in settings:
        is_switch = value.lower() in ("", "true", "false") or value.startswith("-")
        if value not in accepted and not is_switch and may_name_cluster(value):
            advice = "" if allowed is None else f". If {value} is a mock or another system, {HOW_TO_ALLOW}"
            raise MistakeError(
                f"{name}={value} could connect the operator to a real cluster: remove it, because kubesim sets "
                f"$KUBECONFIG, or write {KUBECONFIG} where the program needs the path of a kubeconfig{advice}"
            )
