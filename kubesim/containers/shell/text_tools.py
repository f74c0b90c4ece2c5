"""Streaming text filters: cat, head, tail, cut, tr, uniq, wc and others.

They write output as input arrives, so `tail -f log | grep x` shows each line immediately. Messages follow busybox or
GNU, depending on the image. Locales are not supported.
"""

import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Sequence
from itertools import chain, pairwise
from itertools import count as count_from
from sys import maxsize

from kubesim.containers.environment import LargeFile
from kubesim.containers.program import KEPT_BYTES, OUT, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.files import NOT_KEPT, is_truncated
from kubesim.containers.shell.tools import (
    LINE_BLOCK_BYTES,
    LINES_MAX,
    TOO_LARGE,
    Input,
    Options,
    Shell,
    Tool,
    ToolError,
    append_to,
    check_size,
    flags_of,
    number_of,
    options_of,
    use_cpu,
    use_cpu_forever,
)
from kubesim.containers.shell.work import BYTES_PER_STEP, SCANNED_BYTES_PER_STEP, Working

FOLLOW_SECONDS = 1.0
YES_LINES = 1024
FREE_BLOCKS = 64
CONTINUATION_BYTES = bytes(range(0x80, 0xC0))  # Of UTF-8.
BASE64_BLOCK_BYTES = 1 << 14
SET_LENGTH_MAX = 1024  # The limit for an argument of `tr` and for the list of `cut`.


def cat(shell: Shell, words: Sequence[str]) -> Program:
    """Prints files. Standard input is streamed as it arrives."""
    options = options_of(words, "nbvetAETu", "number show-all")
    source = Input(shell, "cat", options.words)
    number = 0
    shows = {"v", "e", "t", "A", "E", "T", "show-all"} & {name for name, _ in options.pairs}
    if not shows and "n" not in options and "b" not in options and "number" not in options:
        while data := (yield from source.block()):
            yield Write(OUT, data)
        return source.code
    while lines := (yield from source.lines()):
        out = b""
        for line in lines:
            if shows:
                line = line.replace(b"\t", b"^I").replace(b"\r", b"^M").replace(b"\n", b"$\n")
            if "b" not in options or line.strip():
                number += 1
                line = b"%6d\t" % number + line if options.pairs and not shows else line
            out += line
        yield Write(OUT, out)
    return source.code


# -- head and tail --------------------------------------------------------------------------------------


def _counted(name: str, words: Sequence[str]) -> tuple[str, str, Options]:
    """Parses the unit (lines or bytes) and the count: `-n 3`, `-n3`, `-3`, `-c 10`, `+2`."""
    spelt = [
        word if before in ("-n", "-c") else re.sub(r"^-(\d+)$", r"-n\1", word)
        for before, word in pairwise(["", *words])
    ]
    if name == "tail":
        spelt = [re.sub(r"^\+(\d+)$", r"-n+\1", word) if not place else word for place, word in enumerate(spelt)]
    options = options_of(spelt, "n:c:qvfFs:", "lines= bytes= follow quiet verbose retry")
    size = next((pair for pair in reversed(options.pairs) if pair[0] in ("n", "c", "lines", "bytes")), ("n", "10"))
    return "c" if size[0] in ("c", "bytes") else "n", size[1], options


def head(shell: Shell, words: Sequence[str]) -> Program:
    """The first lines or bytes; `-n -3`: all but the last three."""
    unit, text, options = _counted("head", words)
    count = number_of(text)
    code = 0
    for place, path in enumerate(options.words or ["-"]):
        source = Input(shell, "head", [path])
        left = count
        yield Write(OUT, _title(options, path, place))
        if count < 0:
            data = yield from source.all()
            yield Write(OUT, data[: (yield from _start_of_last(shell, data, -count, unit))])
        while left > 0:
            if unit == "c":
                data = (yield from source.block())[:left]
                left -= len(data)
            else:
                lines = yield from source.lines()
                data = b"".join(lines[:left])
                left = left - len(lines)
            if not data:
                break
            yield Write(OUT, data)
        code = code or source.code
    return code


def _title(options: Options, path: str, place: int) -> bytes:
    """`==> FILE <==` before each of several files."""
    if (len(options.words) > 1 and "q" not in options) or "v" in options:
        return f"{chr(10) * bool(place)}==> {path} <==\n".encode()
    return b""


def tail(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the last lines or bytes. `-n +2` starts at the second line, and -f follows appended data."""
    unit, text, options = _counted("tail", words)
    count = number_of(text)
    code = 0
    seen = dict[str, int]()
    follows = "f" in options or "F" in options or "follow" in options
    for place, path in enumerate(options.words or ["-"]):
        source = Input(shell, "tail", [path])
        yield Write(OUT, _title(options, path, place))
        if text.startswith("+"):
            yield from _print_from(source, max(0, count - 1), unit)
        else:
            yield from _print_last(shell, source, abs(count), unit)
        if not source.code or "F" in options:
            seen[path] = len(shell.files.read(shell.path(path)) or b"") if follows else 0
        code = code or source.code
    if follows and seen:
        return (yield from _follow(shell, options, seen))
    return code


def _print_from(source: Input, skipped: int, unit: str) -> Working[None]:
    while skipped and unit == "n" and (lines := (yield from source.lines())):
        yield Write(OUT, b"".join(lines[skipped:]))
        skipped = max(0, skipped - len(lines))
    while data := (yield from source.block()) if unit == "c" else b"".join((yield from source.lines())):
        yield Write(OUT, data[skipped:])
        skipped = max(0, skipped - len(data))


def _print_last(shell: Shell, source: Input, count: int, unit: str) -> Working[None]:
    yield from source.check_is_finite()
    kept = bytearray()
    with shell.work.holding(kept.__len__):
        limit = LINE_BLOCK_BYTES
        while data := (yield from source.block()):
            kept += data
            if len(kept) > limit:
                del kept[: (yield from _start_of_last(shell, kept, count + 1, unit))]
                limit = min(2 * len(kept) + LINE_BLOCK_BYTES, KEPT_BYTES)
            if len(kept) > KEPT_BYTES:
                yield from source.overflow(len(kept))
                if shell.streams.get(OUT, OUT) is None:
                    return  # `head -c 100m /dev/zero | tail > /dev/null` only fills memory.
                raise ToolError(TOO_LARGE)
        yield Write(OUT, bytes(kept[(yield from _start_of_last(shell, kept, count, unit)) :]))


def _start_of_last(shell: Shell, data: bytes | bytearray, count: int, unit: str) -> Working[int]:
    """Where the last lines or bytes start."""
    if unit == "c" or not count:
        return max(0, len(data) - count)
    end = len(data) - 1
    for _ in range(count):
        end = data.rfind(b"\n", 0, max(end, 0))
        if end < 0:
            break
        yield from shell.work.spend(1)
    return end + 1


def _follow(shell: Shell, options: Options, seen: dict[str, int]) -> Program:
    """Polls the files every second and prints appended data."""
    last = list(seen)[-1]
    if all(path in ("-", "/dev/null") for path in seen):
        yield Sleep(None)
    while True:
        yield Sleep(FOLLOW_SECONDS)
        for path, size in seen.items():
            yield from shell.visit_file()
            if is_truncated(shell.files.status(shell.path(path))):
                raise ToolError(f"{path}: {NOT_KEPT}")
            data = shell.files.read(shell.path(path)) or b""
            if len(data) < size:
                size = 0  # The file was truncated.
            if len(data) > size:
                yield Write(OUT, _title(options, path, 1) if path != last else b"")
                yield Write(OUT, data[size:])
                last = path
            seen[path] = len(data)


# -- columns and characters -----------------------------------------------------------------------------


def map_lines(
    shell: Shell, name: str, paths: Sequence[str], change: Callable[[str], str | None], steps: int = 1
) -> Program:
    """Prints each line as transformed by `change`; a result of None drops the line."""
    source = Input(shell, name, paths)
    while lines := (yield from source.lines()):
        texts = [line.decode(errors="surrogateescape").removesuffix("\n") for line in lines]
        found = yield from shell.work.map(change, texts, steps)
        yield Write(OUT, "".join(f"{each}\n" for each in found if each is not None).encode(errors="surrogateescape"))
    return source.code


def cut(shell: Shell, words: Sequence[str]) -> Program:
    """`cut -d: -f1,3`, `cut -c1-5`."""
    options = options_of(
        words, "d:f:c:b:sn", "delimiter= fields= characters= only-delimited output-delimiter= complement"
    )
    delimiter = options.get("d", options.get("delimiter", "\t"))
    wanted = options.get("f", options.get("fields"))
    signs = options.get("c", options.get("b", options.get("characters")))
    if not wanted and not signs:
        raise ToolError("expected a list of bytes, characters, or fields")
    between = options.get("output-delimiter", delimiter)
    spans = _spans(signs or wanted, is_complement="complement" in options)

    def change(line: str) -> str | None:
        if signs:
            return "".join(line[span] for span in spans)
        pieces = line.split(delimiter, LINES_MAX)
        if len(pieces) == 1:
            return None if "s" in options else line
        if len(pieces) > LINES_MAX:
            raise ToolError(f"a line has more than {LINES_MAX} fields")
        check_size(len(pieces) * len(between))
        return between.join(chain.from_iterable(pieces[span] for span in spans))

    return (yield from map_lines(shell, "cut", options.words, change, 1 + len(spans)))


def _spans(text: str, *, is_complement: bool) -> list[slice]:
    """`1,3-5,7-` as slices that are in order and do not overlap."""
    if len(text) > SET_LENGTH_MAX:
        raise ToolError("the list is too long")
    ranges = []
    for part in text.split(","):
        first, dash, last = part.partition("-")
        begin = max(int(first), 1) if first.isdigit() else 1
        end = maxsize if dash else begin
        ranges.append((begin - 1, int(last) if last.isdigit() else end))
    spans = []
    reached = 0
    for begin, end in sorted(ranges):
        spans.append(slice(reached, begin) if is_complement else slice(max(begin, reached), end))
        reached = max(reached, end)
    return [*spans, slice(reached, None)] if is_complement else spans


CLASSES = {
    "alnum": "A-Za-z0-9", "alpha": "A-Za-z", "blank": " \t", "digit": "0-9", "lower": "a-z", "upper": "A-Z",
    "punct": "!-/:-@[-`{-~", "space": " \t\n\r\f\v", "print": " -~", "graph": "!-~", "xdigit": "0-9A-Fa-f",
    "cntrl": "\0-\x1f",
}  # fmt: skip


def tr(shell: Shell, words: Sequence[str]) -> Program:
    """`tr a-z A-Z`, `tr -d '\\n'`, `tr -s ' '`, `tr -dc 'a-z0-9'`."""
    options = options_of(words, "cCds", "delete squeeze-repeats complement")
    deletes = "d" in options or "delete" in options
    squeezes = "s" in options or "squeeze-repeats" in options
    if not options.words:
        raise ToolError("missing operand")
    first, *others = (_signs(word) for word in options.words)
    if {"c", "C", "complement"} & {name for name, _ in options.pairs}:
        first = "".join(chr(code) for code in range(256) if chr(code) not in first)
    target = others[0].ljust(len(first), others[0][-1:] or " ") if others else ""
    target = "" if deletes else target
    pairs = list(zip(first.encode("latin-1"), target.encode("latin-1"), strict=False))[::-1]
    table = bytes.maketrans(bytes(old for old, _ in pairs), bytes(new for _, new in pairs))
    deleted = first.encode("latin-1") if deletes else b""
    squeezed = sorted(set((others[-1] if others else first).encode("latin-1"))) if squeezes else []
    shell.work.add(len(first))
    source = Input(shell, "tr", ())
    last = b""
    while data := (yield from source.block(LINE_BLOCK_BYTES) if squeezed else source.block()):
        data = data.translate(table, deleted)
        if squeezed and data:
            data = (yield from _squeeze(shell, last + data, squeezed))[len(last) :]
            last = data[-1:] or last
        if data:
            yield Write(OUT, data)
    return 0


def _squeeze(shell: Shell, data: bytes, codes: Sequence[int]) -> Working[bytes]:
    for code in codes:
        while (pair := bytes((code, code))) in data:
            data = data.replace(pair, pair[:1])
        yield from shell.work.spend(1 + len(data) // BYTES_PER_STEP)
    return data


def _signs(text: str) -> str:
    """Expands `a-z`, `[:upper:]` and `\\n` to the characters that they represent."""
    if len(text) > SET_LENGTH_MAX:
        raise ToolError("the set is too long")
    text = text.encode().decode("latin-1")
    for name, members in CLASSES.items():
        text = text.replace(f"[:{name}:]", members)
    text = re.sub(r"\\([0-3][0-7]{2})", lambda match: chr(int(match[1], 8)), text)
    text = re.sub(
        r"\\(n|t|r|0|\\)", lambda match: {"n": "\n", "t": "\t", "r": "\r", "0": "\0"}.get(match[1], "\\"), text
    )
    return re.sub(
        r"(.)-(.)", lambda match: "".join(map(chr, range(ord(match[1]), ord(match[2]) + 1))), text, flags=re.DOTALL
    )


# -- counting and encoding ------------------------------------------------------------------------------


def wc(shell: Shell, words: Sequence[str]) -> Program:
    """Counts lines, words and bytes."""
    given, paths = flags_of(words, "lwcmL", bytes="c", chars="m", lines="l", words="w")
    letters = [letter for letter in "lwcmL" if letter in given] or ["l", "w", "c"]
    rows = []
    code = 0
    for path in paths or [""]:
        source = Input(shell, "wc", [path] if path else [])
        file = shell.files.status(shell.path(path)) if path else None
        if letters == ["c"] and isinstance(file, LargeFile):
            rows.append((dict.fromkeys("lwcmL", file.size), path))
            continue
        numbers = yield from _count(shell, source, letters)
        if not source.code:
            rows.append((numbers, path))
        code = code or source.code
    if len(paths) > 1:
        rows.append(({letter: sum(row[0][letter] for row in rows) for letter in "lwcmL"}, "total"))
    wide = len(paths) > 1 or len(letters) > 1
    for numbers, path in rows:
        cells = [str(numbers[letter]) for letter in letters]
        shown = " ".join(f"{cell:>9}" for cell in cells) if wide else cells[0]
        yield Write(OUT, f"{shown}{' ' + path if path else ''}\n".encode())
    return code


def _count(shell: Shell, source: Input, letters: Sequence[str]) -> Working[dict[str, int]]:
    numbers = dict.fromkeys("lwcmL", 0)
    splits = "w" in letters or "L" in letters
    is_in_word = False
    line_length = 0
    while data := (yield from source.block(LINE_BLOCK_BYTES) if splits else source.block()):
        numbers["c"] += len(data)
        numbers["l"] += data.count(b"\n")
        if "m" in letters:
            numbers["m"] += len(data.translate(None, CONTINUATION_BYTES))
        if splits:
            numbers["w"] += len(data.split()) - int(is_in_word and not data[:1].isspace())
            is_in_word = not data[-1:].isspace()
            lengths = list(map(len, data.split(b"\n")))
            lengths[0] += line_length
            line_length = lengths[-1]
            numbers["L"] = max(numbers["L"], *lengths)
            shell.work.add(len(data) // SCANNED_BYTES_PER_STEP)
    return numbers


def uniq(shell: Shell, words: Sequence[str]) -> Program:
    """Drops adjacent duplicate lines; -c counts them, -d prints only repeated lines, -u only unique ones."""
    letters, paths = flags_of(words, "cdui", count="c", repeated="d", unique="u")
    if len(paths) > 1:
        raise NotSimulatedError("an output file", "Use > instead.")
    source = Input(shell, "uniq", paths)
    previous = b""
    count = 0

    def shown() -> bytes:
        if not count or ("d" in letters and count == 1) or ("u" in letters and count > 1):
            return b""
        return b"%7d %s\n" % (count, previous) if "c" in letters else previous + b"\n"

    while lines := (yield from source.lines()):
        out = []
        for line in lines:
            text = line.removesuffix(b"\n")
            if not count or (text.lower() != previous.lower() if "i" in letters else text != previous):
                out.append(shown())
                previous = text
                count = 0
            count += 1
        yield Write(OUT, b"".join(out))
    yield Write(OUT, shown())
    return source.code


def tee(shell: Shell, words: Sequence[str]) -> Program:
    """Copies standard input to files and to standard output."""
    letters, paths = flags_of(words, "ai", append="a")
    code = 0
    for path in list(paths):
        yield from shell.visit_file()
        if problem := shell.files.write(shell.path(path), b"", append="a" in letters):
            yield shell.complaint(f"{path}: {problem}")
            paths.remove(path)
            code = 1
    source = Input(shell, "tee", ())
    while data := (yield from source.block()):
        yield Write(OUT, data)
        for path in paths:
            yield from append_to(shell, path, data)
    return code


def base64(shell: Shell, words: Sequence[str]) -> Program:
    """Encodes with 76 characters per line, or decodes with -d."""
    options = options_of(words, "diw:D", "decode wrap= ignore-garbage")
    source = Input(shell, "base64", options.words)
    if {"d", "D", "decode"} & {name for name, _ in options.pairs}:
        data = yield from source.all()
        try:
            found = b64decode(data.translate(None, b" \t\n\r\f\v"), validate="i" not in options)
        except ValueError:
            raise ToolError("invalid input") from None
        yield Write(OUT, found)
        return source.code
    width = number_of(options.get("w", options.get("wrap", "76")))
    rest = b""
    column = 0
    while (data := (yield from source.block(BASE64_BLOCK_BYTES))) or rest:
        end = len(rest + data) // 3 * 3 if data else len(rest)
        text = b64encode((rest + data)[:end])
        rest = (rest + data)[end:]
        if width > 0:
            starts = range(width - column, len(text) + 1, width)
            column = (column + len(text)) % width
            text = b"\n".join(text[start:stop] for start, stop in pairwise([0, *starts, len(text)]))
            shell.work.add(len(starts))
        yield Write(OUT, text)
    yield Write(OUT, b"\n" if column else b"")
    return source.code


def nl(shell: Shell, words: Sequence[str]) -> Program:
    """Numbered lines; empty ones have no number."""
    numbers = count_from(1)
    return map_lines(shell, "nl", flags_of(words)[1], lambda line: f"{next(numbers):6}\t{line}" if line else " " * 7)


def rev(shell: Shell, words: Sequence[str]) -> Program:
    """Reverses the characters of each line."""
    return map_lines(shell, "rev", flags_of(words)[1], lambda line: line[::-1])


def yes(shell: Shell, words: Sequence[str]) -> Program:
    """Prints the same line repeatedly."""
    line = f"{' '.join(words) or 'y'}\n".encode()
    count = 0
    block = line * min(YES_LINES, 1 + LINE_BLOCK_BYTES * 8 // len(line))
    if shell.streams.get(OUT, OUT) is None:
        yield from use_cpu_forever(shell)
    while True:
        yield Write(OUT, block)
        count += 1
        if count > FREE_BLOCKS:
            yield from use_cpu(0.1)


TEXT_TOOLS: dict[str, Tool] = {
    "base64": base64, "cat": cat, "cut": cut, "head": head, "less": cat, "more": cat, "nl": nl, "rev": rev,
    "tail": tail, "tee": tee, "tr": tr, "uniq": uniq, "wc": wc, "yes": yes,
}  # fmt: skip
