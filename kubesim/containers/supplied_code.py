"""Recognizes the commands that run a user's code: its text is in the command, on standard input or in a file.

If kubesim does not run such code and assumes exit code 0, the run has a doubt (ADR 82). A file, a module or a program
of the image is not supplied code, because kubesim never has its text.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple


class SkippedCode(NamedTuple):
    """Why a user's code was not run, and what would run it. Each text is a clause without a final period."""

    why: str
    remedy: str = ""


class Language(NamedTuple):
    """How an interpreter is given code. `inline` is a pattern for an argument that has code, or precedes it."""

    name: str
    programs: str
    inline: str
    suffixes: tuple[str, ...]


JAVASCRIPT = (".cjs", ".js", ".mjs", ".mts", ".ts")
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
    Language("SQL", "mariadb mysql psql", r"-[ce]|--(command|execute)(=.*)?", (".sql",)),
)
BY_PROGRAM = {program: language for language in LANGUAGES for program in language.programs.split()}
SCRIPT_NAME = re.compile(r"-m|[^-].*\.(?:[cm]?js|lua|php|pl|py|rb|sh|ts)|artisan|.*bin/\w+", re.DOTALL)


def supplied_language(words: Sequence[str], is_supplied: Callable[[str], bool], *, has_input: bool = False) -> str:
    """The language of the user's code that a command runs; "" if it runs none.

    `is_supplied` says whether a path is that of a user's file, and `has_input` whether standard input is redirected.
    """
    language = BY_PROGRAM.get(words[0].rpartition("/")[2].rstrip("0123456789."))
    if language is None:
        return ""
    arguments = words[1:]
    operands = [word for word in arguments if word == "-" or not word.startswith("-")]
    reads_input = has_input and (language.name == "SQL" or operands[:1] in ([], ["-"]) or "/dev/stdin" in operands)
    paths = (*operands[:1], *(word for word in operands[1:] if word.endswith(language.suffixes)))
    is_found = reads_input or _has_inline_code(language, arguments) or any(map(is_supplied, paths))
    return language.name if is_found else ""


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
