"""`sed`: parses a script, and runs it on the lines of its input as they arrive.

Upstream: POSIX, "sed". Left out: `r`, `e` and `l`.
"""

import re
from collections import deque
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.searcher import Submatches
from kubesim.containers.program import KEPT_BYTES, OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.patterns import SPECIAL, Patterns, Regex, substitute
from kubesim.containers.shell.tools import (
    Input,
    Options,
    Shell,
    ToolError,
    append_to,
    check_program_length,
    check_size,
    input_of,
    options_of,
)
from kubesim.containers.shell.work import BYTES_PER_STEP, ITEM_BYTES, SCANNED_BYTES_PER_STEP, Work, Working

REPLACEMENT = re.compile(r"\\.|&|[^\\&]+", re.DOTALL)
OUTPUT_BYTES = 1 << 16  # Output is flushed at this size, or before waiting for input.
# How a cycle ends.
NEXT_LINE = "next line"
RESTART = "restart"
QUIT = "quit"
COMMAND_STEPS = 3
PARSE_STEPS = 20
INSTRUCTIONS_MAX = 100_000  # The limit for all compiled patterns of a script.


class Address(NamedTuple):
    """A line address: `3`, `$`, `/text/`, `1~2`, or `+3` at the end of a range."""

    number: int = 0
    pattern: Regex | None = None
    is_last: bool = False
    step: int = 0
    ahead: int = 0


class SedCommand(NamedTuple):
    """One command of a script."""

    name: str
    addresses: tuple[Address, ...]
    is_negated: bool
    text: str = ""  # The text of `a`, `i` or `c`, a label, a file name, or the flags of `s`.
    pattern: Regex | None = None
    new: str = ""
    end: int = 0  # For `{`: the index at which its block ends.


class _Script:
    """Parses the commands of a script."""

    def __init__(self, text: str, patterns: Patterns, *, extended: bool) -> None:
        self._patterns = patterns
        self._text = text
        self._place = 0
        self._extended = extended
        self._last_pattern = ""

    def edits(self, work: Work) -> Working[list[SedCommand]]:
        found: list[SedCommand] = []
        opened: list[int] = []
        size = 0
        while self._skip("; \t\n"):
            addresses = self._addresses()
            negated = bool(self._take(r"\s*!\s*"))
            name = self._take(r"\s*(.)").strip()
            edit = self._command(name, addresses, negated)
            if name == "{":
                opened.append(len(found))
            elif name == "}":
                if not opened:
                    raise ToolError("unexpected '}'")
                start = opened.pop()
                found[start] = found[start]._replace(end=len(found))
            found.append(edit)
            regexes = (edit.pattern, *(address.pattern for address in addresses))
            size += sum(regex.size for regex in regexes if regex is not None)
            if size > INSTRUCTIONS_MAX:
                raise ToolError("the patterns of the script are too large")
            yield from work.spend(PARSE_STEPS)
        if opened:
            raise ToolError("unmatched '{'")
        return found

    def _skip(self, signs: str) -> bool:
        while self._place < len(self._text) and self._text[self._place] in signs:
            self._place += 1
        return self._place < len(self._text)

    def _take(self, pattern: str) -> str:
        match = re.compile(pattern, re.DOTALL).match(self._text, self._place)
        if match is None:
            return ""
        self._place = match.end()
        return match[0]

    def _until(self, sign: str) -> str:
        """Reads up to the next unescaped occurrence of the delimiter `sign`."""
        begin = self._place
        place = self._place
        while place < len(self._text) and self._text[place] != sign:
            place += 2 if self._text[place] == "\\" else 1
        if place >= len(self._text):
            raise ToolError("unterminated expression" if sign == "/" else "unterminated `s' command")
        self._place = place + 1
        text = self._text[begin:place]
        return text.replace(f"\\{sign}", sign) if sign not in SPECIAL + ".*[]^$" else text

    def _pattern(self, text: str, flags: str = "") -> Regex:
        text = self._last_pattern = text or self._last_pattern
        letters = "".join(letter for letter in "im" if letter in flags.partition("w")[0].lower())
        try:
            return self._patterns.posix(text, letters, extended=self._extended)
        except PatternError:
            raise ToolError(f"bad regex '{text}'") from None

    def _addresses(self) -> tuple[Address, ...]:
        first = self._address()
        if first is None:
            return ()
        if not self._take(r"\s*,\s*"):
            return (first,)
        second = self._address()
        if second is None:
            raise ToolError("unexpected ','")
        if first == Address(0):
            raise NotSimulatedError("a range from line 0")
        return (first, second)

    def _address(self) -> Address | None:
        if self._take(r"\$"):
            return Address(is_last=True)
        if text := self._take(r"\d+~\d+"):
            number, _, step = text.partition("~")
            return Address(int(number), step=int(step))
        if text := self._take(r"\+?\d+"):
            return Address(ahead=int(text)) if text[0] == "+" else Address(int(text))
        if self._take("/"):
            return Address(pattern=self._pattern(self._until("/"), self._take("I?")))
        if text := self._take(r"\\."):
            return Address(pattern=self._pattern(self._until(text[1])))
        return None

    def _command(self, name: str, addresses: tuple[Address, ...], negated: bool) -> SedCommand:
        edit = SedCommand(name, addresses, negated)
        if name in ("s", "y"):
            sign = self._take(".")
            old = self._until(sign)
            new = self._until(sign)
            if name == "y":
                return edit._replace(text=old, new=new)
            flags = self._take(r"[gpiIMm\d]*(?:w\s*[^\n;]+)?")
            pattern = self._pattern(old, flags)
            for part in REPLACEMENT.findall(new):
                if part[0] == "\\" and part[1] in "123456789" and int(part[1]) > pattern.group_count:
                    raise ToolError(f"invalid reference {part} on `s' command's RHS")
            return edit._replace(pattern=pattern, new=new, text=flags)
        if name in ("a", "i", "c"):
            text = re.sub(r"^\s*\\?\n?[ \t]*", "", self._take(r"(?:\\\n|[^\n])*"))
            return edit._replace(text=re.sub(r"\\(.)", r"\1", text, flags=re.DOTALL))
        if name in (":", "b", "t", "T", "w"):
            return edit._replace(text=self._take(r"[^\n;}]*").strip())
        if name in ("q", "Q"):
            return edit._replace(text=self._take(r"\s*\d*").strip())
        if name in tuple("eFlrRvWz"):
            raise NotSimulatedError(f"the command {name}")
        if name not in tuple("{}dDpPnNgGhHx=#"):
            raise ToolError(f"unsupported command {name}" if name else "missing command")
        if name == "#":
            self._take(r"[^\n]*")
        return edit


class _Run:
    """Runs one script on its input. With `is_in_place`, the output is collected in `out`."""

    def __init__(
        self, shell: Shell, edits: Sequence[SedCommand], source: Input, *, quiet: bool, is_in_place: bool
    ) -> None:
        self.out: list[str] = []
        self.code = 0
        self._shell = shell
        self._work = shell.work
        self._edits = edits
        self._source = source
        self._quiet = quiet
        self._is_in_place = is_in_place
        self._labels = {edit.text: place for place, edit in enumerate(edits) if edit.name == ":"}
        self._within: dict[int, int] = {}  # Active ranges, and the line after which each ends (0: unknown).
        self._lines: deque[bytes] = deque()
        self._number = 0
        self._space = ""
        self._hold = ""
        self._appended: list[str] = []  # Text queued by `a` for the end of the cycle.
        self._out_bytes = 0
        self._lacks_newline = False  # The last line of standard input has none, so the output gets none.

    def run(self) -> Working[None]:
        with self._work.holding(self._held_bytes):
            end = NEXT_LINE
            while end != QUIT and (end == RESTART or (yield from self._read_line())):
                end = yield from self._cycle()
                for text in self._appended:
                    yield from self._print(text)
                self._appended = []
            yield from self._flush()

    def _held_bytes(self) -> int:
        return len(self._space) + len(self._hold) + self._out_bytes + len(self._appended) * ITEM_BYTES

    def _has_line(self) -> Working[bool]:
        if not self._lines:
            yield from self._flush()
            self._lines.extend((yield from self._source.lines()))
        return bool(self._lines)

    def _read_line(self) -> Working[bool]:
        """Replaces the pattern space with the next line, if there is one."""
        if not self._lines and not (yield from self._has_line()):
            return False
        line = self._lines.popleft()
        self._space = line.decode(errors="replace").removesuffix("\n")
        self._lacks_newline = self._source.path == "-" and not line.endswith(b"\n")
        self._number += 1
        return True

    def _print(self, text: str) -> Working[None]:
        if self._out_bytes > OUTPUT_BYTES:
            yield from self._flush(is_complete=False)
        self.out.append(text)
        self._out_bytes += len(text) + 1
        check_size(self._out_bytes - len(text))

    def _flush(self, *, is_complete: bool = True) -> Working[None]:
        if self.out and not self._is_in_place:
            text = "\n".join(self.out) + ("" if is_complete and self._lacks_newline else "\n")
            self.out = []
            self._out_bytes = 0
            yield Write(OUT, text.encode())

    def _cycle(self) -> Working[str]:
        """Runs the script on the pattern space; returns how to continue."""
        place = 0
        changed = False
        end = NEXT_LINE
        while place < len(self._edits):
            size = len(self._space) + len(self._hold)
            if size > KEPT_BYTES:
                yield from self._work.run_out_of_memory()
            yield from self._work.spend(COMMAND_STEPS + size // BYTES_PER_STEP)
            at = place
            edit = self._edits[place]
            place += 1
            name = edit.name
            if (not edit.addresses or (yield from self._selects(at, edit))) is edit.is_negated:
                place = edit.end + 1 if name == "{" else place
            elif name == "s":
                changed |= yield from self._substitute(edit)
            elif name in "btT":
                if name == "b" or changed is (name == "t"):
                    place = self._labels.get(edit.text, len(self._edits) - 1) + 1
                changed = False if name == "t" else changed
            elif name in "cdDQ":
                return (yield from self._discard(at, edit))
            elif name == "q" or (name in "nN" and not (yield from self._has_line())):
                self.code = int(edit.text or 0)
                end = QUIT
                break
            else:
                yield from self._simple(edit)
        if not self._quiet:
            yield from self._print(self._space)
        return end

    def _discard(self, at: int, edit: SedCommand) -> Working[str]:
        """The commands that end a cycle without printing the pattern space."""
        if edit.name == "Q":
            self.code = int(edit.text or 0)
            return QUIT
        if edit.name == "c" and (len(edit.addresses) < 2 or at not in self._within):
            yield from self._print(edit.text)
        if edit.name == "D" and "\n" in self._space:
            self._space = self._space.partition("\n")[2]
            return RESTART
        return NEXT_LINE

    def _simple(self, edit: SedCommand) -> Working[None]:
        space = self._space
        match edit.name:
            case "p":
                yield from self._print(space)
            case "P":
                yield from self._print(space.partition("\n")[0])
            case "=":
                yield from self._print(str(self._number))
            case "i":
                yield from self._print(edit.text)
            case "a":
                self._appended.append(edit.text)
            case "w":
                yield from self._write(edit.text)
            case "y":
                self._work.add((len(space) + len(edit.text)) // SCANNED_BYTES_PER_STEP)
                self._space = space.translate(str.maketrans(edit.text, edit.new))
            case "n":
                if not self._quiet:
                    yield from self._print(space)
                yield from self._read_line()
            case "N":
                yield from self._read_line()
                self._space = f"{space}\n{self._space}"
            case "h":
                self._hold = space
            case "H":
                self._hold += f"\n{space}"
            case "g":
                self._space = self._hold
            case "G":
                self._space = f"{space}\n{self._hold}"
            case "x":
                self._space = self._hold
                self._hold = space

    def _write(self, path: str) -> Working[None]:
        if path == "/dev/stdout":
            yield from self._print(self._space)
        else:
            yield from append_to(self._shell, path, f"{self._space}\n".encode())

    def _substitute(self, edit: SedCommand) -> Working[bool]:
        assert edit.pattern is not None, "`s` has one"
        flags, writes, path = edit.text.partition("w")
        first = int("".join(filter(str.isdigit, flags)) or 1)
        replace = partial(_inserted, REPLACEMENT.findall(edit.new), self._work)
        self._work.add(len(edit.new) // 8 + len(flags))
        self._space, count = yield from substitute(
            edit.pattern, self._space, replace, self._work, everywhere="g" in flags, first=first
        )
        if count and "p" in flags:
            yield from self._print(self._space)
        if count and writes:
            yield from self._write(path.strip())
        return bool(count)

    def _selects(self, at: int, edit: SedCommand) -> Working[bool]:
        """Whether the addresses of a command select this line."""
        first = edit.addresses[0]
        last = edit.addresses[-1]
        if len(edit.addresses) == 1:
            return (yield from self._is(first))
        if at in self._within:
            end = self._within[at]
            if self._number >= end if end else (yield from self._is(last)):
                del self._within[at]
                return not end or self._number == end
            return True
        if not (yield from self._is(first)):
            return False
        end = self._number + last.ahead if last.ahead else last.number
        if not (end and end <= self._number) and not (last.is_last and (yield from self._is(last))):
            self._within[at] = end
        return True

    def _is(self, address: Address) -> Working[bool]:
        if address.pattern is not None:
            return (yield from address.pattern.contains(self._space))
        if address.step:
            return self._number >= address.number and (self._number - address.number) % address.step == 0
        return not (yield from self._has_line()) if address.is_last else self._number == address.number


def _inserted(parts: Sequence[str], work: Work, match: Submatches) -> str:
    """Expands the replacement of `s`, including `&`, `\\1`, and GNU's `\\U`, `\\L` and `\\E`."""
    out = ""
    case = ""
    for part in parts:
        if part in ("\\U", "\\L", "\\E"):
            case = part[1]
            continue
        if part == "&" or (part[0] == "\\" and part[1] in "0123456789"):
            text = match.group(0 if part == "&" else int(part[1]))
        else:
            text = {"\\n": "\n", "\\t": "\t"}.get(part, part.removeprefix("\\"))
        out += {"U": str.upper, "L": str.lower}.get(case, str)(text)
        if len(out) > KEPT_BYTES:
            break  # `substitute` runs out of memory.
    work.add(len(parts) + len(out) // BYTES_PER_STEP)
    return out


def sed(shell: Shell, words: Sequence[str]) -> Program:
    """`sed s/a/b/g FILE`, `sed -n '2,4p'`, `sed /x/d`; -i writes the file."""
    words = [part for word in words for part in _with_long_in_place(word)]
    options = options_of(words, "ne:f:rEu", "in-place= expression= quiet silent regexp-extended")
    scripts = options.all("e", "expression")
    for path in options.all("f"):
        scripts.append("\n".join((yield from Input(shell, "sed", [path]).texts())))
        check_program_length("".join(scripts))
    if not scripts:
        if not options.words:
            raise ToolError("no script specified")
        scripts.append(options.words.pop(0))
    extended = bool({"r", "E", "regexp-extended"} & {name for name, _ in options.pairs})
    script = check_program_length("\n".join(scripts))
    edits = yield from _Script(script, shell.processes.patterns, extended=extended).edits(shell.work)
    is_quiet = bool({"n", "quiet", "silent"} & {name for name, _ in options.pairs})
    if "in-place" in options:
        return (yield from _in_place(shell, options, edits, quiet=is_quiet))
    source = Input(shell, "sed", options.words)
    run = _Run(shell, edits, source, quiet=is_quiet, is_in_place=False)
    yield from run.run()
    return run.code or source.code


def _with_long_in_place(word: str) -> list[str]:
    """Rewrites `-Ei.bak` as `-E --in-place=.bak`, because getopt has no optional values."""
    match = re.fullmatch(r"-([nrEu]*)i(.*)|--in-place()", word)
    if match is None:
        return [word]
    return [*(f"-{letter}" for letter in match[1] or ""), f"--in-place={match[2] or ''}"]


def _in_place(shell: Shell, options: Options, edits: Sequence[SedCommand], *, quiet: bool) -> Program:
    """Edits each file separately and writes it back; `-i.bak` keeps a backup."""
    code = 0
    for path in options.words:
        source = Input(shell, "sed", [path])
        run = _Run(shell, edits, source, quiet=quiet, is_in_place=True)
        yield from run.run()
        if source.code:
            code = 1
            continue
        if suffix := options.get("in-place"):
            shell.files.write(shell.path(path + suffix), input_of(shell, path)[0])
        if problem := shell.files.write(shell.path(path), "\n".join([*run.out, ""]).encode()):
            raise ToolError(f"can't create '{path}': {problem}", 4)
    return code
