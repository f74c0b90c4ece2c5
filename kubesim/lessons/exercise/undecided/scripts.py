"""Finds what the kubectl commands of a goal's script read from Pods and their owners. Pure.

The script is not run. A word with a variable stands for any name.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Literal, NamedTuple

from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Stored
from kubesim.history.where import World
from kubesim.kubectl import KubectlError
from kubesim.kubectl.command import targets
from kubesim.lessons.exercise.schema import Command

KUBECTL = re.compile(r"\bkubectl\s+((?:'[^']*'|\"[^\"]*\"|\$\([^)]*\)|\\\n|[^|;&<>\n)`'\"])*)")
WORD = re.compile(r"(?:'[^']*'|\"[^\"]*\"|\$\([^)]*\)|[^\s'\"])+")
STATUS = re.compile(r"\bstatus\b")
USES_OUTPUT = re.compile(r"(?<!\|)\|(?!\|)|\$\(|`|> *(?!/dev/null)[^&\s]")  # A pipe, a substitution or a file.
NAMED_FIELDS = ("name", "jsonpath", "go-template", "custom-columns")  # These formats print no status unless asked.
SHORT_FLAGS = {"-n": "namespace", "-l": "selector", "-c": "container", "-o": "output"}
FLAGS_WITH_VALUE = (*SHORT_FLAGS.values(), "context", "kubeconfig", "for", "timeout", "tail", "field-selector")

Subject = Literal["log", "files", "status"]
SUBJECT_OF_VERB: dict[str, Subject] = {
    "logs": "log", "attach": "log", "exec": "files", "get": "status", "describe": "status", "wait": "status",
    "rollout status": "status",
}  # fmt: skip


class Read(NamedTuple):
    """What a command reads of an object. `container` is the one that it names, if any."""

    subject: Subject
    stored: Stored
    container: str


def reads_of(script: str, world: World, command_goal: Command | None = None) -> Iterator[Read]:
    """The reads of a script. `get` and `describe` read a status unless the goal cannot see it in their output."""
    where = command_goal.where if command_goal else {}
    names_status = any(map(STATUS.search, (script, *where)))
    uses_output = USES_OUTPUT.search(script) or (command_goal and command_goal.prints is not None)
    for command in KUBECTL.findall(script):
        words, flags = parse_command(command)
        verb_length = 2 if words[:1] == ["rollout"] else 1
        verb = " ".join(words[:verb_length])
        subject = SUBJECT_OF_VERB.get(verb)
        sees_status = names_status or (uses_output and not flags.get("output", "").startswith(NAMED_FIELDS))
        if subject is None or (verb in ("get", "describe") and not sees_status):
            continue
        named = words[verb_length:]
        if subject != "status":  # These verbs take one Pod, or one workload as KIND/NAME.
            named = named[:1] if named and "/" in named[0] else ["pods", *named[:1]]
        for stored in selected(named, flags, world):
            yield Read(subject, stored, flags.get("container", ""))


def parse_command(command: str) -> tuple[list[str], dict[str, str]]:
    """The arguments before `--`, and the flags by their long names."""
    words: list[str] = []
    flags: dict[str, str] = {}
    rest = (re.sub("['\"]", "", word) for word in WORD.findall(command.replace("\\\n", " ")))
    for word in rest:
        if word == "--":
            break
        if word[:2] in SHORT_FLAGS:
            flags[SHORT_FLAGS[word[:2]]] = word[2:].removeprefix("=") or next(rest, "")
        elif word.startswith("-"):
            name, equals, value = word.lstrip("-").partition("=")
            flags[name] = next(rest, "") if name in FLAGS_WITH_VALUE and not equals else value
        elif not word.isdecimal():  # The number of a redirection.
            words.append(word)
    return words, flags


def selected(named: list[str], flags: dict[str, str], world: World) -> Iterator[Stored]:
    """The objects that the arguments of a command select."""
    namespace = "$" if "A" in flags or "all-namespaces" in flags else flags.get("namespace", "default")
    labels = flags.get("selector", "$")
    with suppress(KubectlError, ValueError):  # A custom resource has no containers, and an invalid command fails.
        selector = None if "$" in labels else parse_label_selector(labels)
        for resource, name in targets(("pods",) if named and named[0].startswith("$") else tuple(named)):
            for stored in world.get(resource.kind, {}).values():
                is_named = (name in ("", stored.name) or "$" in name) and (
                    namespace == stored.namespace or "$" in namespace
                )
                if is_named and (selector is None or selector.matches(stored.object["metadata"].get("labels") or {})):
                    yield stored
