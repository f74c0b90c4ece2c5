"""`kubectl help` and `--help`, generated from the table of verbs. The texts are shorter than the real ones."""

from collections.abc import Iterable

from kubesim.kubectl.command import find_verb
from kubesim.kubectl.errors import PlainError
from kubesim.kubectl.printing import Columns
from kubesim.kubectl.session import Session
from kubesim.kubectl.verbs import Flag, Verb, root

ABOUT = "kubectl controls a Kubernetes cluster through its API server. This kubectl is built into kubesim."


async def show(session: Session) -> int:
    """`VERB --help`, also shown for a verb whose subcommand is missing."""
    command = session.command
    is_asked = command.switch("help") or not command.verb.path
    (session.out if is_asked else session.err)(help_of(command.verb))
    return int(not is_asked)


async def topic(session: Session) -> None:
    """`kubectl help VERB`."""
    verb, _, stranger = find_verb(session.command.arguments)
    if stranger and not verb.path:
        raise PlainError(f"Unknown help topic [`{stranger}`]", 0)
    session.out(help_of(verb))


async def options(session: Session) -> None:
    """`kubectl options`."""
    session.out(f"The following options can be passed to any command:\n\n{_flags(root().flags.values())}")


def help_of(verb: Verb) -> str:
    """The help text of a verb: its summary, examples, subcommands and flags."""
    sections = {
        "Examples": "".join(f"  kubectl {example}\n" for example in verb.lines("$")),
        "Available Commands": Columns().text([(f"  {name}", each.summary) for name, each in verb.children.items()]),
        "Options": _flags(verb.local_flags.values()),
        "Usage": f"  {usage_of(verb)}\n",
    }
    parts = [f"{verb.summary or ABOUT}\n", *(f"{head}:\n{text}" for head, text in sections.items() if text)]
    return "\n".join([*parts, 'Use "kubectl options" for a list of global flags.\n'])


def usage_of(verb: Verb) -> str:
    """`kubectl scale TYPE/NAME --replicas=COUNT`."""
    return " ".join(("kubectl", *verb.path, verb.usage or ("" if verb.function else "COMMAND"))).strip()


def spelling(flag: Flag) -> str:
    """`-r, --replicas=1`."""
    value = f"={flag.default}" if flag.default else "" if flag.bare else "=…"
    return f"{f'-{flag.short}, ' if flag.short else ''}--{flag.name}{value}"


def _flags(flags: Iterable[Flag]) -> str:
    return Columns().text([(f"  {spelling(flag)}", flag.help) for flag in sorted(flags)])
