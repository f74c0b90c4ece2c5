"""Static analysis of a script: its last commands, where a server is usually started, and its infinite loops."""

from collections.abc import Iterator
from functools import lru_cache

from kubesim.containers.shell.parse import (
    Arithmetic,
    Body,
    Case,
    Command,
    For,
    Function,
    Group,
    If,
    Redirected,
    Simple,
    While,
)

LEAVING = ("break", "exit", "return", "exec")
TRUE = ("true", ":", "sleep", "[ 1 ]", "/bin/true")


def last_commands(body: Body) -> tuple[Simple, ...]:
    """The simple commands that may run last in a script, including every `exec`."""
    found = [each for joined in body for each in joined.pipeline.commands if _replaces(each)]
    for joined in reversed(body):
        if not joined.background:
            found += _tails(joined.pipeline.commands[-1])
            break
    return tuple(each for each in found if isinstance(each, Simple))


def _tails(command: Command) -> tuple[Simple, ...]:
    match command:
        case Simple():
            return (command,)
        case If(branches, otherwise):
            return tuple(each for body in (*(body for _, body in branches), otherwise) for each in last_commands(body))
        case Case(_, branches):
            return tuple(each for _, body in branches for each in last_commands(body))
        case Group(body, _):
            return last_commands(body)
        case Redirected(inner, _):
            return _tails(inner)
    return ()


def _replaces(command: Command) -> bool:
    return isinstance(command, Simple) and command.words[:1] == ("exec",)


@lru_cache(maxsize=1024)
def is_infinite(loop: While) -> bool:
    """Whether a loop's condition is constant and its body never leaves the loop."""
    if len(loop.condition) != 1 or len(loop.condition[0].pipeline.commands) != 1:
        return False
    test = loop.condition[0].pipeline.commands[0]
    if isinstance(test, Arithmetic):
        holds = test.text.strip() == "1"
    else:
        holds = isinstance(test, Simple) and (test.words[:1] == ("sleep",) or " ".join(test.words) in TRUE)
    return holds and not loop.until and not any(words[0] in LEAVING for words in simple_commands(loop.body) if words)


def simple_commands(body: Body) -> Iterator[tuple[str, ...]]:
    """The words of all simple commands of a script, including nested ones."""
    for joined in body:
        for command in joined.pipeline.commands:
            yield from _inside(command)


def _inside(command: Command) -> Iterator[tuple[str, ...]]:
    bodies: tuple[Body, ...] = ()
    match command:
        case Simple(_, words, _):
            yield words
        case If(branches, otherwise):
            bodies = (*(part for branch in branches for part in branch), otherwise)
        case While(condition, body):
            bodies = (condition, body)
        case For(_, _, body) | Group(body, _):
            bodies = (body,)
        case Case(_, cases):
            bodies = tuple(body for _, body in cases)
        case Redirected(inner, _) | Function(_, inner):
            yield from _inside(inner)
    for body in bodies:
        yield from simple_commands(body)
