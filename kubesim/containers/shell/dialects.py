"""The prompts and error messages of the shells in images: busybox ash, Debian's dash, and bash."""

import re
from typing import NamedTuple


class Dialect(NamedTuple):
    """A shell's prompt, its error prefix, and the messages that differ from ash's, keyed by the start of ash's."""

    prompt: str
    begins: str = "{name}: "
    words: tuple[tuple[str, str], ...] = ()


ASH = Dialect(r"\w \$ ")
DASH = Dialect(
    r"\$ ",
    "{name}: {line}: ",
    (
        (r"can't create (.*): No such file or directory", r"cannot create \1: Directory nonexistent"),
        (r"can't (create|open) (.*): No such file or directory", r"cannot \1 \2: No such file"),
        (r"can't (create|open) ", r"cannot \1 "),
        (r"(cd: can't cd to .*):.*", r"\1"),
        (r"syntax error: unexpected (\"[^\"]*\"|end of file)", r"Syntax error: \1 unexpected"),
        (r"syntax error: u", "Syntax error: U"),
        (r"divide by zero", "arithmetic expression: division by zero"),
        (r"can't kill pid \d+:", "kill:"),
        (r"(.*): bad number", r"[: Illegal number: \1"),
    ),
)
BASH = Dialect(
    r"\u@\h:\w\$ ",
    "{name}: line {line}: ",
    (
        (r"(.*): not found", r"\1: command not found"),
        (r"can't (?:create|open) ", ""),
        (r"cd: can't cd to ", "cd: "),
        (r"(.*): parameter not set", r"\1: unbound variable"),
        (r"syntax error: unexpected end of file.*", "syntax error: unexpected end of file"),
        (r'syntax error: unexpected "(.*?)".*', r"syntax error near unexpected token `\1'"),
        (r"syntax error: unterminated quoted string", "unexpected EOF while looking for matching `\"'"),
        (r"divide by zero", "division by 0"),
        (r"can't kill pid (\d+):", r"kill: (\1) -"),
        (r"(.*): bad number", r"[: \1: integer expression expected"),
    ),
)
PROMPTS = {"alpine": r"\s-\v\$ ", "redhat": r"[\u@\h \W]\$ "}  # The bash prompts that differ from Debian's.
PROMPT_LENGTH_MAX = 1024
VERSION = "5.2"
# The variables that bash sets itself, and kubesim does not.
UNSET_BASH_VARIABLES = re.compile(
    r"BASH(?:OPTS|PID|_(?:ARG[CV]0?|COMMAND|EXECUTION_STRING|LINENO|SOURCE|SUBSHELL|VERSINFO|VERSION))?|DIRSTACK|"
    r"EPOCH(?:REALTIME|SECONDS)|FUNCNAME|GROUPS|HISTCMD|(?:HOST|MACH|OS)TYPE|PIPESTATUS|SHELL|SHELLOPTS|SRANDOM"
)
UNSET_VARIABLES = ("_", "LINENO", "OPTARG", "OPTIND", "SHLVL")  # Every shell sets these.


def dialect_of(name: str, base: str) -> Dialect:
    """The dialect of the shell `name` in an image with this base; "" is an unknown base."""
    name = name.rpartition("/")[2]
    if name == "bash" or (base == "redhat" and name == "sh"):
        return BASH._replace(prompt=PROMPTS.get(base, BASH.prompt))
    return DASH if name == "dash" or (name == "sh" and base == "debian") else ASH


def format_error(dialect: Dialect, name: str, line: int, text: str) -> bytes:
    """Formats a shell error. `line` is 0 for interactive input."""
    for pattern, words in dialect.words:
        if re.match(pattern, text):
            text = re.sub(pattern, words, text, count=1)
            break
    begins = dialect.begins if line or dialect is DASH else "{name}: "
    return f"{begins.format(name=name, line=line)}{text}\n".encode()


def expand_prompt(template: str, name: str, user: str, host: str, directory: str, home: str) -> str:
    r"""Expands the escape sequences in PS1: `\u@\h:\w\$ `."""
    is_at_home = home not in ("", "/") and f"{directory}/".startswith(f"{home}/")
    short = f"~{directory[len(home) :]}" if is_at_home else directory
    signs = {
        "u": user, "h": host, "H": host, "w": short, "W": short.rpartition("/")[2] or "/", "s": name, "v": VERSION,
        "$": "#" if user == "root" else "$", "n": "\n", "e": "\033", "[": "", "]": "", "\\": "\\",
    }  # fmt: skip
    return re.sub(
        r"\\(033|.)",
        lambda match: "\033" if match[1] == "033" else signs.get(match[1], match[0]),
        template[:PROMPT_LENGTH_MAX],
    )
