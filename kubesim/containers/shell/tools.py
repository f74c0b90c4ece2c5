"""What the programs of a container are made of: options, complaints, the files that they read.

A program takes the shell that started it and its words, and says what it does. Those that only print return a `Result`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from datetime import datetime
from functools import wraps
from getopt import GetoptError, getopt, gnu_getopt
from typing import NamedTuple, NoReturn

from kubesim.containers.environment import File, size_of
from kubesim.containers.foresight import FOR_EVER
from kubesim.containers.program import ERR, KEPT_BYTES, OUT, Effect, Program, Read, Sleep, Use, Write, filling
from kubesim.containers.shell.files import NO_SUCH
from kubesim.containers.shell.processes import ToolError
from kubesim.containers.shell.shell import Shell, Tool
from kubesim.sim.clock import date_of

UNITS = {"": 1.0, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
SIZES = {
    "": 1, "c": 1, "b": 512, "k": 1 << 10, "K": 1 << 10, "KiB": 1 << 10, "kB": 1000, "KB": 1000, "M": 1 << 20,
    "m": 1 << 20, "MiB": 1 << 20, "MB": 10**6, "G": 1 << 30, "g": 1 << 30, "GiB": 1 << 30, "GB": 10**9, "T": 1 << 40,
}  # fmt: skip
GNU = ("debian", "redhat")  # Images whose tools are GNU's and not busybox's.
FREE_BLOCKS, BLOCK_SECONDS = 64, 0.01  # Who reads without an end takes time.
LARGE_BLOCKS = 256  # After the first ones, a device gives so many at once: 100 MB a second …
FAST_BLOCKS = 2048  # … for so many times.
HOLDERS = ("sort", "tail")  # They keep all of their input in memory.
Reading = Generator[Effect, bytes | None, bytes]


class Result(NamedTuple):
    """What a program prints, and its exit code."""

    out: str = ""
    err: str = ""
    code: int = 0


def plain(function: Callable[[Shell, Sequence[str]], Result]) -> Tool:
    """A program that only prints."""

    @wraps(function)
    def run(shell: Shell, words: Sequence[str]) -> Program:
        result = function(shell, words)
        if result.out:
            yield Write(OUT, result.out.encode())
        if result.err:
            yield Write(ERR, result.err.encode())
        return result.code

    return run


def all_plain(functions: Mapping[str, Callable[[Shell, Sequence[str]], Result]]) -> dict[str, Tool]:
    """Programs that only print, by name."""
    return {name: plain(function) for name, function in functions.items()}


class Options:
    """The options of a command by letter or long name, and its other words."""

    def __init__(self, pairs: Iterable[tuple[str, str]], words: list[str]) -> None:
        self.pairs = tuple(pairs)
        self.words = words

    def __contains__(self, name: str) -> bool:
        return any(each == name for each, _ in self.pairs)

    def get(self, name: str, otherwise: str = "") -> str:
        """The last value of an option."""
        return next((value for each, value in reversed(self.pairs) if each == name), otherwise)

    def all(self, *names: str) -> list[str]:
        """All values of an option."""
        return [value for each, value in self.pairs if each in names]


def options_of(words: Sequence[str], letters: str, names: str = "", *, leading: bool = False) -> Options:
    """Reads options as getopt does: `letters` "ab:", `names` "quiet count="; ToolError if one is not known.

    `leading`: the options end with the first other word, since what follows is a command of its own.
    """
    try:
        pairs, rest = (getopt if leading else gnu_getopt)(list(words), letters, names.split())
    except GetoptError as error:
        what = "requires an argument --" if "requires argument" in str(error) else "invalid option --"
        if len(error.opt) > 1:
            raise ToolError(f"unrecognized option '--{error.opt}'") from None
        raise ToolError(f"{'option ' * ('requires' in what)}{what} '{error.opt}'") from None
    return Options(((name.lstrip("-"), value) for name, value in pairs), rest)


def number_of(text: str, otherwise: str = "") -> int:
    """`10`, `1k`, `5M`; ToolError if it is none."""
    match = re.fullmatch(r"([-+]?\d+)([a-zA-Z]*)", text or otherwise)
    if match is None or match[2] not in SIZES:
        raise ToolError(f"invalid number '{text}'")
    return int(match[1]) * SIZES[match[2]]


def seconds_of(text: str) -> float | None:
    """`5`, `1m`, `0.5s`; None if it is none."""
    match = re.fullmatch(r"(\d+(?:\.\d*)?|\.\d+)([smhd]?)", text)
    return float(match[1]) * UNITS[match[2]] if match else None


def flags_of(words: Sequence[str]) -> tuple[str, list[str]]:
    """The letters of all options, and the other words."""
    letters = "".join(word[1:] for word in words if word.startswith("-") and len(word) > 1)
    return letters, [word for word in words if not (word.startswith("-") and len(word) > 1)]


def is_gnu(shell: Shell) -> bool:
    """Whether its tools are GNU's, whose words are others than busybox's."""
    return shell.base in GNU


def cannot_open(shell: Shell, path: str, problem: str) -> str:
    """What a program says of a file that it cannot read."""
    if problem == "Is a directory":
        return f"{path}: {problem}" if is_gnu(shell) else f"read error: {problem}"
    return f"{path}: {problem}" if is_gnu(shell) else f"can't open '{path}': {problem}"


def input_of(shell: Shell, path: str) -> tuple[bytes, str]:
    """What is in a file, or what is wrong with it."""
    return shell.files.open(shell.path(path))


class Input:
    """What is in files, one after another, or on standard input: block by block, as it comes."""

    def __init__(self, shell: Shell, name: str, paths: Sequence[str]) -> None:
        self.code = 0  # 1 once a file could not be read.
        self.path = ""  # Of the last block.
        self._shell = shell
        self._name = name
        self._paths = list(paths) or ["-"]
        self._rest = b""  # A line that has no end yet.
        self._blocks = 0
        self.unkept = 0  # How many bytes it has more than were given, since they are only counted.

    def block(self) -> Reading:
        """The next bytes; nothing at the end."""
        while self._paths:
            self.path = path = self._paths[0]
            self._blocks += 1
            if not self._blocks % FREE_BLOCKS:
                yield Sleep(BLOCK_SECONDS)
            if device := self._shell.files.device(self._shell.path(path)):
                if self._blocks <= FREE_BLOCKS:
                    return device()
                yield from computing(BLOCK_SECONDS if self._blocks < FAST_BLOCKS else 1.0)
                return device() * LARGE_BLOCKS
            if path in ("-", "/dev/stdin"):
                if data := (yield Read(whole=True)):
                    return data
                self._paths.pop(0)
                continue
            self._paths.pop(0)
            data, problem = input_of(self._shell, path)
            self.unkept += size_of(self._shell.files.status(self._shell.path(path)) or File()) - len(data)
            if problem:
                self.code = 1
                yield Write(ERR, f"{self._name}: {cannot_open(self._shell, path, problem)}\n".encode())
            elif data:
                return data
        return b""

    def lines(self) -> Generator[Effect, bytes | None, list[bytes]]:
        """The next lines with their ends; none at the end."""
        while data := (yield from self.block()):
            if len(self._rest) > KEPT_BYTES and b"\n" not in data:  # A line without an end fills memory.
                self.unkept += len(data)
                yield Use(0.0, len(self._rest) + self.unkept)
                continue
            lines = lines_of(self._rest + data)
            self._rest = b"" if lines[-1].endswith(b"\n") or self.path not in ("-", "/dev/stdin") else lines.pop()
            if lines:
                return lines
        rest, self._rest = self._rest, b""
        return [rest] if rest else []

    def all(self) -> Reading:
        """Everything."""
        found, size, holds = [b""], 0, self._name in HOLDERS
        if any(self._shell.files.device(self._shell.path(path)) for path in self._paths):
            yield from filling() if holds else spinning(self._shell)
        while data := (yield from self.block()):
            size += len(data)
            if size <= KEPT_BYTES or len(found) == 1:
                found.append(data)
                continue
            self.unkept += len(data)
            if holds:
                yield Use(0.0, size)
        if holds and size > KEPT_BYTES:
            yield Use(0.0, 0)
        return b"".join(found)

    def texts(self) -> Generator[Effect, bytes | None, list[str]]:
        """All lines as text, without their ends."""
        data = yield from self.all()
        return data.decode(errors="replace").removesuffix("\n").split("\n") if data else []


def narrowed(form: str) -> str:
    """A conversion of `printf` whose width is no more than what is kept."""
    return re.sub(r"[1-9]\d{6,}", lambda width: str(min(int(width[0][:9]), KEPT_BYTES)), form)


def computing(seconds: float) -> Generator[Effect, bytes | None, None]:
    """Keeps a core busy for a while."""
    yield Use(seconds)
    yield Sleep(seconds)


def spinning(shell: Shell) -> Generator[Effect, bytes | None, NoReturn]:
    """Keeps a core busy for ever."""
    while True:
        yield from (FOR_EVER, Sleep(None)) if shell.foresees else computing(1.0)


def lines_of(data: bytes) -> list[bytes]:
    """Lines with their ends, which are \\n only, whatever `splitlines` takes for one."""
    if b"\r" not in data:
        return data.splitlines(keepends=True)
    return [line + b"\n" for line in data.split(b"\n")[:-1]] + ([rest] if (rest := data.rpartition(b"\n")[2]) else [])


def now(shell: Shell) -> datetime:
    """The virtual date."""
    return date_of(shell.unix_ns())


__all__ = [
    "NO_SUCH", "Input", "Options", "Reading", "Result", "Shell", "Tool", "ToolError", "all_plain", "cannot_open",
    "flags_of", "input_of", "is_gnu", "lines_of", "now", "number_of", "options_of", "plain", "seconds_of",
]  # fmt: skip
