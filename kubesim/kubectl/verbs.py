"""The table of verbs and flags, read from verbs.txt, whose head explains its format.

Upstream: the tree of cobra commands in k8s.io/kubectl/pkg/cmd/cmd.go.
"""

import re
from collections.abc import Iterator
from functools import cache, cached_property
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

HEAD = re.compile(r"((?:[a-z][\w|-]*(?: |$))*)(.*)")
FLAG = re.compile(r"(?:-(\w) )?--(\S+) ([a-z]+)(!?)(?:=([^ ?]*))?(?:\?(\S+))? \| (.*)")


class Flag(NamedTuple):
    """One flag. `bare` is its value when it is given without one; "" if it needs one."""

    name: str
    short: str
    type: str
    default: str
    bare: str
    is_required: bool
    help: str


class Verb:
    """One entry of the table: `get`, `create secret generic`, or with an empty `path` kubectl itself."""

    def __init__(self, head: str, body: str, groups: dict[str, Verb]) -> None:
        words, self.usage = HEAD.findall(head)[0]
        self.path: tuple[str, ...] = tuple(word.partition("|")[0] for word in words.split())
        self.names: list[str] = words.split()[-1].split("|") if words else []  # Its last word, and the aliases.
        self.name = " ".join(self.path)
        self.children: dict[str, Verb] = {}
        self.groups = groups
        self._body = body

    def lines(self, mark: str) -> list[str]:
        """The lines of the entry that begin with `mark`, without it."""
        return [line[4:] for line in self._body.splitlines() if line.startswith(f"  {mark} ")]

    @cached_property
    def function(self) -> str:
        """MODULE:FUNCTION; "" for a verb that only has subcommands."""
        return "".join(self.lines("="))

    @property
    def summary(self) -> str:
        """The one-line description of the verb."""
        return " ".join(self.lines(":"))

    @property
    def shares(self) -> list[str]:
        """The names of the flag groups that the verb uses."""
        return " ".join(self.lines("+")).split()

    @cached_property
    def own_flags(self) -> dict[str, Flag]:
        """The flags that its own entry defines."""
        rows = (FLAG.findall(line)[0] for line in self._body.splitlines() if line.startswith("  -"))
        return {
            name: Flag(name, short, kind, default, "true" if kind == "bool" else bare, bool(required), words)
            for short, name, kind, required, default, bare, words in rows
        }

    @cached_property
    def local_flags(self) -> dict[str, Flag]:
        """Its own flags and those of its groups."""
        shared = {name: flag for group in self.shares for name, flag in self.groups[group].local_flags.items()}
        return shared | self.own_flags

    @cached_property
    def flags(self) -> dict[str, Flag]:
        """All flags of the verb. A local flag overrides a global flag with the same name."""
        return self.groups["global"].own_flags | self.local_flags

    @property
    def left_out(self) -> list[str]:
        """The local flags of the real verb that are not implemented."""
        shared = [name for group in self.shares for name in self.groups[group].left_out]
        return [*shared, *" ".join(self.lines("!")).split()]

    def child(self, word: str) -> Verb | None:
        """The subcommand with this name or alias."""
        return self.children.get(word) or next((each for each in self.children.values() if word in each.names), None)

    def walk(self) -> Iterator[Verb]:
        """All subcommands, recursively, in the order of the table."""
        for child in self.children.values():
            yield child
            yield from child.walk()


@cache
def root() -> Verb:
    """The root of the verb tree. The flags of a verb are parsed on first use."""
    groups: dict[str, Verb] = {}
    top = Verb("", "", groups)
    text = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8")
    for head, body in re.findall(r"^([a-z\[].*)\n((?:  .*\n)*)", text, re.MULTILINE):
        verb = Verb(head, body, groups)
        if not verb.path:
            groups[head.strip("[]")] = verb
            continue
        parent = top
        for word in verb.path[:-1]:
            parent = parent.children[word]
        parent.children[verb.path[-1]] = verb
    return top


def function_of(text: str) -> Any:
    """Imports MODULE:FUNCTION of this package."""
    module, _, name = text.partition(":")
    return getattr(import_module(f"{__package__}.{module}"), name)
