"""Parses a kubectl command line into its verb, flags and arguments.

Upstream: github.com/spf13/cobra and pflag, whose error messages it uses. Integers are always decimal.
"""

import csv
import re
import shlex
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

import msgspec

from kubesim.api.durations import parse_go_duration
from kubesim.api.resources import RESOURCES, Resource
from kubesim.kubectl.errors import KubectlError as KubectlError
from kubesim.kubectl.errors import RefusedError as RefusedError
from kubesim.kubectl.errors import quoted
from kubesim.kubectl.verbs import Flag, Verb, root

BOOLEANS = {
    **dict.fromkeys(("1", "t", "T", "true", "True", "TRUE"), True),
    **dict.fromkeys(("0", "f", "F", "false", "False", "FALSE"), False),
}
MEANT = {"list": "get", "ps": "get", "rm": "delete"}  # Suggestions for verbs from other tools.
NOT_BUILT = ("alpha", "kuberc", "plugin", "proxy")
# A backslash at the end of a line. Quoted text is matched first, so that it can be kept.
LINE_CONTINUATION = re.compile(r"""(?P<quoted>'[^']*'|"(?:\\.|[^"\\])*"|\\[^\n])|\\\n""", re.DOTALL)
TYPOS_MAX = 2


class Command(msgspec.Struct, frozen=True):
    """`words` are the verb and its arguments, `rest` is a command after `--`; `flags` has only those given."""

    words: tuple[str, ...]
    flags: dict[str, tuple[str, ...]]
    rest: tuple[str, ...] = ()
    verb: Verb = msgspec.field(default_factory=root)
    has_dashes: bool = False

    @property
    def arguments(self) -> tuple[str, ...]:
        """The words after the verb, without `rest`."""
        return self.words[len(self.verb.path) :]

    def flag(self, name: str, default: str = "") -> str:
        """The last value given for a flag, else its default from the verb table, else `default`."""
        if name in self.flags:
            return self.flags[name][-1]
        flag = self.verb.flags.get(name)
        return flag.default or default if flag is not None else default

    def values(self, name: str) -> tuple[str, ...]:
        """All values of a flag that may be repeated."""
        given = self.flags.get(name) or tuple(filter(None, [self.flag(name)]))
        if given and name in self.verb.flags and self.verb.flags[name].type == "list":
            return tuple(part for text in given for row in csv.reader(text.splitlines()) for part in row)
        return given

    def switch(self, name: str) -> bool:
        """Whether a boolean flag is set."""
        return BOOLEANS.get(self.flag(name), False)

    def number(self, name: str) -> int | None:
        """A flag's value as an integer; None if it has none."""
        return int(text) if (text := self.flag(name)) else None

    def seconds(self, name: str) -> float:
        """A flag's duration; 0 if it has none."""
        return parse_go_duration(self.flag(name) or "0")

    def misused(self, words: str) -> KubectlError:
        """An error that points to the verb's help."""
        return KubectlError(f"{words}\nSee 'kubectl {self.verb.name} -h' for help and examples")


def parse_command(line: str) -> Command:
    """Parses the command line of a step. Errors are a single sentence."""
    words = split(line)
    if not words:
        raise KubectlError("the command is empty; for example: kubectl scale deployment/web --replicas=3")
    verb, _, stranger = find_verb(words)
    if stranger and not verb.function:
        what = f'{verb.name} action "{stranger}"' if verb.path else f'kubectl verb "{stranger}"'
        raise KubectlError(
            f"{unknown(what, stranger, list(verb.children))} (available: {', '.join(sorted(verb.children))})"
        )
    try:
        return parse_words(words)
    except KubectlError as error:
        raise KubectlError(in_one_sentence(error, verb)) from None


def in_one_sentence(error: KubectlError, verb: Verb) -> str:
    """Rewords an error for the author of a step, with the closest flag or an example instead of a pointer to --help."""
    words, points, _ = str(error).removeprefix("error: ").partition("\nSee 'kubectl")
    if (name := words.removeprefix("unknown flag: --")) != words:
        return unknown(f"flag --{name}", name, sorted(verb.flags))
    is_misuse = points or words.startswith(("required ", "must specify", "at least one", "You must", "you must"))
    examples = verb.lines("$")
    return f"{words.splitlines()[0].rstrip('.')}; for example: {examples[0]}" if is_misuse and examples else words


def split(line: str) -> list[str]:
    """The words of a command line as a shell would split it, without a leading `kubectl`."""
    try:
        words = shlex.split(LINE_CONTINUATION.sub(r"\g<quoted>", line))
    except ValueError as error:
        raise KubectlError(f"the command does not parse as shell words ({error}): {line}") from None
    return words[1:] if words[:1] == ["kubectl"] else words


def parse_words(parts: Sequence[str]) -> Command:
    """Parses the words after `kubectl`."""
    # Python represents an invalid UTF-8 byte as a lone surrogate. It is kept only in a --from-literal value.
    parts = [
        part if "--from-literal" in (before, part.partition("=")[0]) else re.sub("[\ud800-\udfff]", "\ufffd", part)
        for before, part in pairwise(["", *parts])
    ]
    verb, others, stranger = find_verb(parts)
    if stranger in NOT_BUILT and not verb.path:
        raise KubectlError(f"the built-in kubectl does not support {stranger}; the real one does")
    if stranger and not verb.path:
        raise KubectlError(f'unknown command {quoted(stranger)} for "kubectl"{suggestions(verb, stranger)}')
    words = list(verb.path)
    queue = iter(others)
    has_dashes = False
    flags: dict[str, tuple[str, ...]] = {}
    for part in queue:
        if has_dashes := part == "--":
            break
        if not part.startswith("-") or part == "-":
            words.append(part)
            continue
        try:
            for flag, value in _long(verb, part, queue) if part.startswith("--") else _short(verb.flags, part, queue):
                flags[flag.name] = (*flags.get(flag.name, ()), _checked(flag, value))
        except ValueError as error:
            code = 2 if verb.name == "diff" else 1  # For diff, 1 means that there are differences.
            usage = f"See '{' '.join(('kubectl', *verb.path))} --help' for usage."
            raise KubectlError(f"{error}\n{usage}", code) from None
    if "-- " not in verb.usage and verb.path[:1] != ("create",):
        words += queue  # The verb takes no container command, so `--` only ends its flags.
    command = Command(tuple(words), flags, tuple(queue), verb, has_dashes)
    if command.switch("help"):
        return command
    if stranger and not verb.function:
        raise command.misused(f"unknown command {quoted(' '.join(command.arguments))}")
    if missing := sorted(name for name, flag in verb.own_flags.items() if flag.is_required and name not in flags):
        raise KubectlError(f"required flag(s) {', '.join(map(quoted, missing))} not set")
    return command


def find_verb(parts: Sequence[str]) -> tuple[Verb, list[str], str]:
    """The verb, all other words, and the first word that is neither flag nor verb. Flags may precede a verb."""
    verb = root()
    others = list(parts)
    at = 0
    while at < len(others) and others[at] != "--" and verb.children:
        part = others[at]
        if part.startswith("-"):
            flag = verb.flags.get(part[2:]) if part.startswith("--") else _by_letter(verb.flags, part[1:])
            takes_next = "=" not in part and (part.startswith("--") or len(part) == 2) and not (flag and flag.bare)
            at += 2 if takes_next else 1
        elif (child := verb.child(part)) is not None:
            verb = child
            del others[at]
        else:
            return verb, others, part
    return verb, others, ""


def _long(verb: Verb, part: str, queue: Iterator[str]) -> Iterator[tuple[Flag, str]]:
    name, equals, given = part[2:].partition("=")
    flag = verb.flags.get(name.replace("_", "-"))
    if not name or name.startswith("-"):
        raise ValueError(f"bad flag syntax: {part}")
    if flag is None:
        if name in (*verb.left_out, *verb.groups["global"].left_out):
            raise KubectlError(f"the built-in kubectl does not support --{name}; the real one does")
        raise ValueError(f"unknown flag: --{name}")
    value = given if equals else flag.bare or next(queue, None)
    if value is None:
        raise ValueError(f"flag needs an argument: --{name}")
    yield flag, value


def _short(known: dict[str, Flag], part: str, queue: Iterator[str]) -> Iterator[tuple[Flag, str]]:
    """Parses short flags: `-it`, `-owide`, `-o=wide`, `-o wide`."""
    letters = part[1:]
    while letters:
        flag = _by_letter(known, letters[0])
        behind = letters[1:]
        if flag is None:
            raise ValueError(f"unknown shorthand flag: '{letters[0]}' in -{letters}")
        if flag.bare and not behind.startswith("="):
            yield flag, flag.bare
            letters = behind
            continue
        value = behind.removeprefix("=") if behind else next(queue, None)
        if value is None:
            raise ValueError(f"flag needs an argument: '{letters}' in -{letters}")
        yield flag, value
        return


def _by_letter(known: dict[str, Flag], letter: str) -> Flag | None:
    return next((flag for flag in reversed(known.values()) if letter and flag.short == letter), None)


def _checked(flag: Flag, value: str) -> str:
    try:
        if flag.type == "duration":
            parse_go_duration(value)
        elif (flag.type == "bool" and value not in BOOLEANS) or (flag.type == "int" and not is_number(value)):
            raise ValueError(f"strconv.Parse{flag.type.title()}: parsing {quoted(value)}: invalid syntax")
    except ValueError as error:
        name = f"-{flag.short}, --{flag.name}" if flag.short else f"--{flag.name}"
        raise ValueError(f'invalid argument {quoted(value)} for "{name}" flag: {error}') from None
    return value


def is_number(text: str) -> bool:
    """Whether a text is an integer within Go's range."""
    return re.fullmatch(r"[-+]?[0-9]{1,18}", text) is not None


def suggestions(verb: Verb, word: str) -> str:
    """The "Did you mean this?" lines for an unknown subcommand of `verb`; "" if none is similar."""
    word = word.lower()
    near = [
        name
        for name in verb.children
        if name != "help" and (_typos(word, name) <= TYPOS_MAX or name.startswith(word) or MEANT.get(word) == name)
    ]
    return "\n\nDid you mean this?\n" + "".join(f"\t{name}\n" for name in near) if near else ""


def _typos(word: str, name: str) -> int:
    """The Levenshtein distance."""
    row = list(range(len(name) + 1))
    for letter in word:
        above = row
        row = [row[0] + 1]
        for at, other in enumerate(name):
            row.append(min(above[at] + (letter != other), above[at + 1] + 1, row[at] + 1))
    return row[-1]


def matching(rows: Iterable[Resource], word: str) -> Resource | None:
    """The first resource that matches a name. A prefix of the group is enough: `ingresses.networking`."""
    name, _, group = word.lower().partition(".")
    for row in rows:
        is_named = name in (row.plural, row.singular, row.kind.lower()) or name in row.short_names
        if is_named and (row.group.startswith(group) or group == f"{row.version}.{row.group}"):
            return row
    return None


# Lookups among the built-in kinds, for validating a command before a cluster exists.


def resource_named(name: str) -> Resource:
    """The resource for a name such as `deploy`, `deployment`, `Deployments` or `deployments.apps`."""
    if found := matching(RESOURCES, name):
        return found
    known = [word for row in RESOURCES for word in (row.plural, row.singular)]
    raise KubectlError(unknown(f'resource type "{name}"', name.lower(), known))


def targets(words: tuple[str, ...]) -> list[tuple[Resource, str]]:
    """The targets of `deployment/web`, `pod a b` or `deploy,rs`. An empty name means all objects of the kind."""
    found: list[tuple[Resource, str]] = []
    if not words:
        raise KubectlError("a resource is missing; for example: deployment/web")
    if "/" in words[0]:
        for word in words:
            kind, _, name = word.partition("/")
            found.append((resource_named(kind), name))
        return found
    for kind in words[0].split(","):
        found.extend((resource_named(kind), name) for name in words[1:] or ("",))
    return found


def unknown(what: str, word: str, known: Sequence[str], *, cutoff: float = 0.6) -> str:
    """An error message for an unknown name, suggesting the closest known one if its similarity reaches `cutoff`."""
    import difflib

    near = difflib.get_close_matches(word, known, n=1, cutoff=cutoff)
    return f"unknown {what}" + (f'; did you mean "{near[0]}"?' if near else "")
