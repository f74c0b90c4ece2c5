"""Recognizes the commands that run a user's code: its text is in the command, on standard input or in a file.

If kubesim does not run such code and assumes exit code 0, the run has a doubt (ADR 82). A file, a module or a program
of the image is not supplied code, because kubesim never has its text.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple


class SkippedCode(NamedTuple):
    """Why a user's code was not run, and what would run it. Each text is a clause without a final period.

    It reaches the terminal and the recording. So it never quotes the code, an expanded word, a file or an error:
    they can contain the value of a Secret. The container's log has such details.
    """

    why: str
    remedy: str = ""


class UserFiles(NamedTuple):
    """What a command can read."""

    is_supplied: Callable[[str], bool]  # Whether a path is that of a mounted or written file.
    entries: Callable[[str], Iterable[str]] = lambda _path: ()  # The names in a directory.
    has_input: bool = False  # Whether standard input is redirected.


class Language(NamedTuple):
    """How an interpreter is given code. `inline` is a pattern for an argument that has code, or precedes it."""

    name: str
    programs: str
    inline: str
    suffixes: tuple[str, ...]
    file_option: str = ""  # A pattern for an option whose value is a file with code.


JAVASCRIPT = (".cjs", ".js", ".mjs", ".mts", ".ts")
PSQL_SWITCHES = "-[01aAbeEHnqsStwWxXz]*"
LANGUAGES = (
    Language("awk", "awk gawk mawk", r"[^-].*[{(].*|[{(].*", (".awk",)),
    Language("Elixir", "elixir", r"-e|--eval", (".exs",)),
    Language("Go", "go", "", (".go",)),
    Language("Groovy", "groovy", r"-e", (".groovy",)),
    Language("Java", "java jshell", "", (".java", ".jsh")),
    Language("JavaScript", "bun deno node nodejs ts-node tsx", r"-[ep]|-pe|eval|--(eval|print)(=.*)?", JAVASCRIPT),
    Language("JavaScript", "k6 mongo mongosh", r"--eval(=.*)?", JAVASCRIPT),
    Language("Julia", "julia", r"-[eE]|--eval", (".jl",)),
    Language("Lua", "lua luajit", r"-e.*", (".lua",)),
    Language("Perl", "perl", r"-[0-9alnpstTwW]*[eE].*", (".pl",)),
    Language("PHP", "php", r"-[rR]", (".php",)),
    Language("PowerShell", "pwsh", r"(?i)-c(ommand)?", (".ps1",)),
    Language("Python", "pypy python", r"-[bBdEiIOPqsSuv]*c.*", (".py",)),
    Language("Python", "locust pytest", "", (".py",)),
    Language("R", "R Rscript", r"-e", (".R", ".r")),
    Language("Ruby", "jruby ruby", r"-[alnpsvw]*e.*", (".rb",)),
    Language("shell", "ash bash csh dash fish ksh mksh sh tcsh zsh", r"-[a-z]*c[a-z]*", (".sh",)),
    Language("SQL", "mariadb mysql", r"-[ABcCEfGHinNqrstvwX]*e.*|--execute(=.*)?", (".sql",)),
    Language("SQL", "psql", rf"{PSQL_SWITCHES}c.*|--command(=.*)?", (".sql",), rf"{PSQL_SWITCHES}f|--file(=|$)"),
)
BY_PROGRAM = {program: language for language in LANGUAGES for program in language.programs.split()}
SCRIPT_NAME = re.compile(r"-m|[^-].*\.(?:[cm]?js|lua|php|pl|py|rb|sh|ts)|artisan|.*bin/\w+", re.DOTALL)


def supplied_language(words: Sequence[str], files: UserFiles) -> str:
    """The language of the user's code that a command runs; "" if it runs none.

    Another program than an interpreter runs code only after `--`, as in `wait-for-it.sh db:5432 -- sh job.sh`.
    """
    language = _language_of(words[0])
    if language is None and "--" in words[:-1]:
        words = words[words.index("--") + 1 :]
        language = _language_of(words[0])
    if language is None:
        return ""
    arguments = words[1:]
    operands = [word for word in arguments if word == "-" or not word.startswith("-")]
    reads_input = language.name == "SQL" or operands[:1] in ([], ["-"]) or "/dev/stdin" in operands
    is_found = (
        (files.has_input and reads_input)
        or _has_inline_code(language, arguments)
        or any(map(files.is_supplied, _script_paths(language, arguments, operands, files)))
    )
    return language.name if is_found else ""


def _language_of(word: str) -> Language | None:
    name = word.rpartition("/")[2]
    return BY_PROGRAM.get(name) or BY_PROGRAM.get(name.rstrip("0123456789."))


def _script_paths(
    language: Language, arguments: Sequence[str], operands: Sequence[str], files: UserFiles
) -> Iterator[str]:
    """The files that an interpreter may run. Its first operand can be a file or a directory."""
    for first in operands[:1]:
        yield first
        yield from (f"{first}/{name}" for name in files.entries(first) if name.endswith(language.suffixes))
    yield from (word for word in operands[1:] if word.endswith(language.suffixes))
    for word, following in pairwise((*arguments, "")) if language.file_option else ():
        if option := re.match(language.file_option, word):
            yield word[option.end() :] or following


def _has_inline_code(language: Language, arguments: Sequence[str]) -> bool:
    for word in arguments if language.inline else ():
        if re.fullmatch(language.inline, word, re.DOTALL):
            return True
        if SCRIPT_NAME.fullmatch(word):  # The remaining arguments are those of the script.
            break
    return False


def not_interpreted(language: str) -> SkippedCode:
    """The reason for code that no simulated interpreter accepts."""
    return SkippedCode(f"this {language} program is not simulated")
