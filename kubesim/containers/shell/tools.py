"""Building blocks for the shell's tools: option parsing, error messages and input.

A tool takes the calling shell and its arguments, and yields effects. A tool that only prints returns a `Result`.
"""

import re
from collections import deque
from collections.abc import Callable, Container, Generator, Iterable, Mapping, Sequence
from datetime import datetime
from functools import wraps
from getopt import GetoptError, getopt, gnu_getopt
from io import BytesIO
from typing import NamedTuple, NoReturn

from kubesim.containers.commands import parse_interval
from kubesim.containers.environment import LargeFile, size_of
from kubesim.containers.program import ERR, FOR_EVER, KEPT_BYTES, OUT, Effect, Program, Read, ResourceUse, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError, ToolError
from kubesim.containers.shell.files import NO_SUCH, NOT_KEPT, is_truncated
from kubesim.containers.shell.processes import OutputFile
from kubesim.containers.shell.shell import Shell, Tool
from kubesim.containers.shell.work import (
    BATCH_LENGTH,
    BYTES_PER_STEP,
    ITEM_BYTES,
    SCANNED_BYTES_PER_STEP,
    OutOfMemoryError,
    Working,
)
from kubesim.sim.clock import date_of

SIZES = {
    "": 1, "c": 1, "b": 512, "k": 1 << 10, "K": 1 << 10, "KiB": 1 << 10, "kB": 1000, "KB": 1000, "M": 1 << 20,
    "m": 1 << 20, "MiB": 1 << 20, "MB": 10**6, "G": 1 << 30, "g": 1 << 30, "GiB": 1 << 30, "GB": 10**9, "T": 1 << 40,
}  # fmt: skip
GNU = ("debian", "redhat")  # Images whose tools are GNU's and not busybox's.
# Reading an endless device takes virtual time.
FREE_BLOCKS = 64
BLOCK_SECONDS = 0.01
LARGE_BLOCKS = 256  # After the free blocks, a device returns this many at once (100 MB/s) …
FAST_BLOCKS = 2048  # … for this many reads.
# The maximum size of one read.
BLOCK_BYTES = 1 << 20
LINE_BLOCK_BYTES = 1 << 15
LINES_MAX = 500_000  # For a program that needs all lines at once.
PROGRAM_LENGTH_MAX = 1 << 15  # For sed and awk, whose parsers are not preempted.
FLAGS_MAX = 1000
STANDARD_INPUT = ("-", "/dev/stdin")
SECONDS_MAX = 1e10
TOO_LARGE = f"memory exhausted: kubesim lets a program hold {KEPT_BYTES >> 20} MiB or {LINES_MAX} lines"
Reading = Generator[Effect, bytes | None, bytes]


class Result(NamedTuple):
    """What a program prints, and its exit code."""

    out: str = ""
    err: str = ""
    code: int = 0


def plain(function: Callable[[Shell, Sequence[str]], Result]) -> Tool:
    """A program that only prints, and whose work does not grow with files or numbers."""

    @wraps(function)
    def run(shell: Shell, words: Sequence[str]) -> Program:
        return (yield from print_result(function(shell, words)))

    return run


def print_result(result: Result) -> Program:
    """Prints both streams, and returns the exit code."""
    if result.out:
        yield Write(OUT, result.out.encode())
    if result.err:
        yield Write(ERR, result.err.encode())
    return result.code


def all_plain(functions: Mapping[str, Callable[[Shell, Sequence[str]], Result]]) -> dict[str, Tool]:
    """Programs that only print, by name."""
    return {name: plain(function) for name, function in functions.items()}


class Options:
    """The options of a command by letter or long name, and its positional arguments."""

    def __init__(self, pairs: Iterable[tuple[str, str]], words: list[str]) -> None:
        self.pairs = tuple(pairs)
        self.words = words
        self._last = dict(self.pairs)

    def __contains__(self, name: object) -> bool:
        return name in self._last

    def get(self, name: str, otherwise: str = "") -> str:
        """The last value of an option."""
        return self._last.get(name, otherwise)

    def all(self, *names: str) -> list[str]:
        """All values of an option."""
        return [value for each, value in self.pairs if each in names]


def options_of(words: Sequence[str], letters: str, names: str = "", *, leading: bool = False) -> Options:
    """Parses options like getopt (`letters` "ab:", `names` "quiet count="); any other one is not simulated.

    With `leading`, options end at the first positional argument, since the rest is another command.
    """
    if sum(len(word) for word in words if word[:1] == "-" and set(word[1:FLAGS_MAX]) <= set(letters)) > FLAGS_MAX:
        raise ToolError("too many options")
    try:
        pairs, rest = (getopt if leading else gnu_getopt)(list(words), letters, names.split())
    except GetoptError as error:
        if "requires argument" in error.msg:
            raise ToolError(f"option requires an argument -- '{error.opt}'") from None
        raise NotSimulatedError(f"the option {error.msg.split()[1]}") from None
    return Options(((name.lstrip("-"), value) for name, value in pairs), rest)


def number_of(text: str, otherwise: str = "") -> int:
    """Parses `10`, `1k` or `5M`; raises ToolError if it is invalid."""
    match = re.fullmatch(r"([-+]?\d+)([a-zA-Z]*)", text or otherwise)
    if match is None or match[2] not in SIZES:
        raise ToolError(f"invalid number '{text}'")
    return int(match[1]) * SIZES[match[2]]


def seconds_of(text: str) -> float | None:
    """Parses `5`, `1m` or `0.5s`; None if it is invalid."""
    seconds = parse_interval(text)
    return None if seconds is None else min(seconds, SECONDS_MAX)


def flags_of(words: Sequence[str], letters: str = "", /, **names: str) -> tuple[str, list[str]]:
    """Parses options without values; returns their letters and the positional arguments.

    `names` maps long options to letters: `almost_all="A"`.
    """
    long = {name.replace("_", "-"): letter for name, letter in names.items()}
    options = options_of(words, letters, " ".join(long))
    return "".join(long.get(name, name) for name, _ in options.pairs), options.words


def ignore_options(shell: Shell, program: str, given: Container[str], *names: str) -> None:
    """Reports those of the options `names` that were given. The program runs without them."""
    for name in names:
        if name in given:
            shell.notice(f"{program}: the option {'-' * min(2, len(name))}{name}", "it is ignored")


def without_arguments(words: Sequence[str], letters: str = "", **names: str) -> str:
    """Like `flags_of`, for a program whose positional arguments are not simulated."""
    given, rest = flags_of(words, letters, **names)
    if rest:
        raise NotSimulatedError(f"the argument {rest[0]}")
    return given


def is_gnu(shell: Shell) -> bool:
    """Whether the image has GNU tools, whose messages differ from busybox's."""
    return shell.base in GNU


def cannot_open(shell: Shell, path: str, problem: str) -> str:
    """The error message for a file that cannot be read."""
    if problem == "Is a directory":
        return f"{path}: {problem}" if is_gnu(shell) else f"read error: {problem}"
    return f"{path}: {problem}" if is_gnu(shell) else f"can't open '{path}': {problem}"


def input_of(shell: Shell, path: str) -> tuple[bytes, str]:
    """Reads a file; returns its content and an error message."""
    return shell.files.open(shell.path(path))


def append_to(shell: Shell, path: str, data: bytes) -> Working[None]:
    """Appends to a file; ToolError if that fails."""
    target = OutputFile(shell.files, shell.path(path))
    if problem := target.write(data):
        raise ToolError(f"{path}: {problem}")
    yield from shell.work.spend(target.steps() + len(data) // BYTES_PER_STEP)


def check_size(size: int) -> None:
    """Raises ToolError before a program creates a text that is too large."""
    if size > KEPT_BYTES:
        raise ToolError(TOO_LARGE)


def check_program_length(text: str) -> str:
    """Returns the program of sed or awk; ToolError if it is too long."""
    if len(text) > PROGRAM_LENGTH_MAX:
        raise ToolError(f"the program is longer than {PROGRAM_LENGTH_MAX} characters")
    return text


def width_of(conversion: str) -> int:
    """The width or the precision of a conversion of `printf`, whichever is larger."""
    return max((int(digits[:12]) for digits in re.findall(r"[1-9]\d*", conversion)), default=0)


class Input:
    """Reads files in order, or standard input, block by block as the data arrives."""

    def __init__(self, shell: Shell, name: str, paths: Sequence[str]) -> None:
        self.code = 0  # 1 once a file could not be read.
        self.path = ""  # The file that the last block came from.
        self._shell = shell
        self._name = name
        self._paths = deque(paths or ["-"])
        self._data = b""  # Read from the file or pipe; the data before `_place` has been consumed.
        self._place = 0
        self._unstored_bytes = 0  # The rest of a `LargeFile`.
        self._lines: deque[bytes] = deque()
        self._rest = bytearray()  # An incomplete line.
        self._blocks = 0

    def block(self, limit: int = BLOCK_BYTES) -> Reading:
        """Reads the next block; empty at the end of input."""
        if self._place >= len(self._data):
            self._data = yield from self._read()
            self._place = 0
        data = self._data[self._place : self._place + limit]
        self._place += len(data)
        yield from self._shell.work.spend(1 + len(data) // BYTES_PER_STEP)
        return data

    def _read(self) -> Reading:
        shell = self._shell
        if self._unstored_bytes:
            if is_truncated(shell.files.status(shell.path(self.path))):
                raise ToolError(f"{self.path}: {NOT_KEPT}")
            size = min(self._unstored_bytes, BLOCK_BYTES)
            self._unstored_bytes -= size
            return bytes(size)
        while self._paths:
            self.path = path = self._paths[0]
            self._blocks += 1
            if device := shell.files.device(shell.path(path)):
                return (yield from self._read_device(device))
            if path in STANDARD_INPUT:
                if data := (yield Read(whole=True)):
                    return data
                self._paths.popleft()
                continue
            self._paths.popleft()
            yield from shell.visit_file()
            data, problem = shell.files.open_stored(shell.path(path))
            if problem:
                self.code = 1
                yield Write(ERR, f"{self._name}: {cannot_open(shell, path, problem)}\n".encode())
                continue
            file = shell.files.status(shell.path(path))
            self._unstored_bytes = size_of(file) - len(data) if isinstance(file, LargeFile) else 0
            if data or self._unstored_bytes:
                return data or (yield from self._read())
        return b""

    def _read_device(self, device: Callable[[], bytes]) -> Reading:
        if not self._blocks % FREE_BLOCKS:
            yield Sleep(BLOCK_SECONDS)
        if self._blocks <= FREE_BLOCKS:
            return device()
        yield from use_cpu(BLOCK_SECONDS if self._blocks < FAST_BLOCKS else 1.0)
        return device() * LARGE_BLOCKS

    def _is_at_end_of_file(self) -> bool:
        is_stream = self.path in STANDARD_INPUT or self._shell.files.device(self._shell.path(self.path))
        return not is_stream and self._place >= len(self._data) and not self._unstored_bytes

    def lines(self) -> Working[list[bytes]]:
        """Reads the next batch of lines, with their newlines; empty at the end of input."""
        if not self._lines:
            with self._shell.work.holding(self._held_bytes):
                self._lines.extend((yield from self._read_lines()))
        lines = [self._lines.popleft() for _ in range(min(len(self._lines), BATCH_LENGTH))]
        yield from self._shell.work.spend(len(lines) + sum(map(len, lines)) // SCANNED_BYTES_PER_STEP)
        return lines

    def _held_bytes(self) -> int:
        return len(self._rest)

    def _read_lines(self) -> Working[list[bytes]]:
        while data := (yield from self.block(LINE_BLOCK_BYTES)):
            self._rest += data
            end = len(self._rest) - len(data) + data.rfind(b"\n") + 1 if b"\n" in data else 0
            end = len(self._rest) if self._is_at_end_of_file() else end
            if end:
                lines = lines_of(bytes(self._rest[:end]))
                del self._rest[:end]
                return lines
            if len(self._rest) > KEPT_BYTES:
                yield from self.overflow(len(self._rest))
                raise ToolError(TOO_LARGE, 2)
        rest = bytes(self._rest)
        self._rest.clear()
        return [rest] if rest else []

    def overflow(self, held_bytes: int) -> Working[None]:
        """Reads the rest of an input that is too large to hold. The container is charged as if it were held."""
        if not self._shell.work.has_oom_killer:
            raise OutOfMemoryError
        while data := (yield from self.block()):
            held_bytes += len(data)
            yield ResourceUse(0.0, held_bytes)
        yield ResourceUse(0.0, 0)

    def check_is_finite(self) -> Working[None]:
        """A program that holds all of its input runs out of memory if that is a device."""
        if any(self._shell.files.device(self._shell.path(path)) for path in self._paths):
            yield from self._shell.work.run_out_of_memory()

    def all(self, limit: int = KEPT_BYTES) -> Reading:
        """Reads all input; raises ToolError if it is too large."""
        yield from self.check_is_finite()
        found = bytearray()
        with self._shell.work.holding(found.__len__):
            while data := (yield from self.block()):
                found += data
                if len(found) > limit:
                    yield from self.overflow(len(found))
                    raise ToolError(TOO_LARGE, 2)
        return bytes(found)

    def texts(self) -> Working[list[str]]:
        """Reads all lines as text, without newlines; raises ToolError if there are too many."""
        data = yield from self.all()
        count = data.count(b"\n")
        if count > LINES_MAX:
            raise ToolError(TOO_LARGE, 2)
        with self._shell.work.holding(lambda: len(data) + count * ITEM_BYTES):
            yield from self._shell.work.spend(count // 16)
        return data.decode(errors="replace").removesuffix("\n").split("\n") if data else []


def print_lines(shell: Shell, lines: Iterable[str]) -> Working[None]:
    """Prints lines in batches, as they are computed."""
    batch: list[str] = []
    size = 0
    for line in lines:
        batch.append(line)
        size += len(line)
        if len(batch) >= BATCH_LENGTH or size > LINE_BLOCK_BYTES:
            shell.work.add(len(batch) + size // SCANNED_BYTES_PER_STEP)
            yield Write(OUT, "\n".join([*batch, ""]).encode())
            batch = []
            size = 0
    if batch:
        yield Write(OUT, "\n".join([*batch, ""]).encode())


def use_cpu(seconds: float) -> Generator[Effect, bytes | None]:
    """Keeps a core busy for a while."""
    yield ResourceUse(seconds)
    yield Sleep(seconds)


def use_cpu_forever(shell: Shell) -> Generator[Effect, bytes | None, NoReturn]:
    """Keeps a core busy indefinitely."""
    while True:
        yield from (FOR_EVER, Sleep(None)) if shell.is_predicting else use_cpu(1.0)


def lines_of(data: bytes) -> list[bytes]:
    """Splits data into lines with their newlines. Unlike `splitlines`, it splits only at \\n."""
    return BytesIO(data).readlines()


def now(shell: Shell) -> datetime:
    """The virtual date."""
    return date_of(shell.unix_ns())


__all__ = [
    "NO_SUCH", "Input", "Options", "Reading", "Result", "Shell", "Tool", "ToolError", "all_plain", "cannot_open",
    "flags_of", "input_of", "is_gnu", "lines_of", "now", "number_of", "options_of", "plain", "seconds_of",
]  # fmt: skip
