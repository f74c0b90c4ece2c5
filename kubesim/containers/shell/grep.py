"""`grep`: prints the lines that match, as they arrive. Upstream: POSIX, "grep"."""

import re
from collections import deque
from collections.abc import Sequence
from functools import partial

from kubesim.api.regexp import PatternError
from kubesim.containers.program import OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.file_tools import walk_tree
from kubesim.containers.shell.patterns import Regex, posix_regex
from kubesim.containers.shell.tools import (
    Input,
    Options,
    Shell,
    Tool,
    ToolError,
    ignore_options,
    input_of,
    is_gnu,
    number_of,
    options_of,
)
from kubesim.containers.shell.work import ITEM_BYTES, Working

PATTERNS_MAX = 10_000
INSTRUCTIONS_MAX = 500_000  # The limit for all compiled patterns together.
OUTPUT_BYTES = 1 << 16
GREP_NAMES = (
    "regexp= file= ignore-case invert-match count line-number files-with-matches files-without-match only-matching "
    "quiet silent recursive word-regexp line-regexp no-filename with-filename after-context= before-context= context= "
    "max-count= extended-regexp fixed-strings perl-regexp color= colour= include= exclude= exclude-dir= no-messages "
    "text line-buffered"
)
LONG = {
    "regexp": "e", "file": "f", "ignore-case": "i", "invert-match": "v", "count": "c", "line-number": "n",
    "files-with-matches": "l", "files-without-match": "L", "only-matching": "o", "quiet": "q", "silent": "q",
    "recursive": "r", "R": "r", "word-regexp": "w", "line-regexp": "x", "no-filename": "h", "with-filename": "H",
    "after-context": "A", "before-context": "B", "context": "C", "max-count": "m", "extended-regexp": "E",
    "fixed-strings": "F", "perl-regexp": "P", "no-messages": "s", "y": "i",
}  # fmt: skip


class Grep:
    """One search, with its options and patterns."""

    def __init__(self, shell: Shell, words: Sequence[str], kind: str) -> None:
        spelt = [re.sub(r"^-(\d+)$", r"-C\1", word) for word in words if not re.fullmatch(r"--colou?r", word)]
        found = options_of(spelt, "e:f:ivcnlLoqrRwxhHA:B:C:m:EFGPsayUI", GREP_NAMES)
        self.options = Options(((LONG.get(name, name), value) for name, value in found.pairs), found.words)
        self._shell = shell
        ignore_options(shell, "grep", self.options, "exclude-dir")
        patterns = [line for text in self.options.all("e") for line in text.split("\n")]
        for path in self.options.all("f"):
            data, problem = input_of(shell, path)
            if problem:
                raise ToolError(f"{path}: {problem}", 2)
            patterns += data.decode(errors="replace").removesuffix("\n").split("\n", PATTERNS_MAX) if data else []
            if len(patterns) > PATTERNS_MAX:
                break
        self.paths = self.options.words
        if not self.options.all("e", "f"):
            if not self.paths:
                raise ToolError("no pattern given" if shell.base != "debian" else "Usage: grep [OPTION]... PATTERNS", 2)
            patterns = self.paths[0].split("\n")
            self.paths = self.paths[1:]
        if len(patterns) > PATTERNS_MAX:
            raise ToolError(f"more than {PATTERNS_MAX} patterns", 2)
        self._kind = next((name for name in ("F", "E", "P") if name in self.options), kind)
        self._patterns = patterns
        self._regexes: list[Regex] = []
        self._out = bytearray()
        self._has_printed = False  # In any file.
        self.names = "H" in self.options or ((len(self.paths) > 1 or "r" in self.options) and "h" not in self.options)

    def run(self) -> Program:
        """Searches all files."""
        size = 0
        for pattern in self._patterns:
            self._regexes.append(self._compile(pattern))
            size += self._regexes[-1].size
            if size > INSTRUCTIONS_MAX:
                raise ToolError("the patterns are too large", 2)
            yield from self._shell.work.spend(len(pattern))
        if number_of(self.options.get("m", "-1")) == 0 and "L" not in self.options:
            return 1
        any_hit = False
        code = 0
        for root in self.paths or (["."] if "r" in self.options else ["-"]):
            for path in (yield from self._files_below(root)) if "r" in self.options else [root]:
                source = Input(self._shell, "grep", [path])
                if "s" in self.options and path != "-" and self._shell.files.open_stored(self._shell.path(path))[1]:
                    code = 2
                    continue
                hits = yield from self._search(source, path)
                any_hit = any_hit or bool(hits)
                code = code or source.code * 2
                if any_hit and "q" in self.options:
                    return 0
        return code or int(not any_hit)

    def _compile(self, pattern: str) -> Regex:
        try:
            text = re.escape(pattern) if self._kind == "F" else posix_regex(pattern, extended=self._kind != "G")
            if "w" in self.options:
                text = rf"\<(?:{text})\>"
            elif "x" in self.options:
                text = f"^(?:{text})$"
            flags = "i" if "i" in self.options else ""
            return self._shell.processes.patterns.compile(text, flags, longest=self._kind != "P")
        except PatternError:
            if self._kind == "P":
                raise NotSimulatedError(f"the Perl pattern '{pattern}'") from None
            raise ToolError(f"bad regex '{pattern}'", 2) from None

    def _files_below(self, root: str) -> Working[list[str]]:
        """The files in a directory and below it that `--include` and `--exclude` select; links are not followed."""
        shell = self._shell
        found = []
        is_directory = shell.files.is_directory(shell.path(root))
        for path in (yield from walk_tree(shell, root, follows=True)) if is_directory else [root]:
            yield from shell.visit_file()
            name = path.rpartition("/")[2]
            is_device = is_directory and shell.files.device(shell.path(path))
            if shell.files.is_directory(shell.path(path)) or is_device or (yield from self._is_named(name, "exclude")):
                continue
            if "include" not in self.options or (yield from self._is_named(name, "include")):
                found.append(path)
        return found

    def _is_named(self, name: str, option: str) -> Working[bool]:
        for pattern in self.options.all(option):
            if (yield from self._shell.processes.patterns.matches_glob(name, pattern)):
                return True
        return False

    def _search(self, source: Input, path: str) -> Working[int]:
        """Prints the matching lines of one file and returns their number."""
        before = number_of(self.options.get("B", self.options.get("C", "0")))
        earlier: deque[str] = deque(maxlen=before)
        with self._shell.work.holding(lambda: self._held_bytes(earlier)):
            hits = yield from self._select(source, path, earlier)
        head = f"{path}:" if self.names else ""
        if "c" in self.options:
            yield Write(OUT, f"{head}{hits}\n".encode())
        elif ("l" in self.options and hits) or ("L" in self.options and not hits):
            yield Write(OUT, f"{'(standard input)' if path == '-' else path}\n".encode())
        return hits

    def _held_bytes(self, earlier: deque[str]) -> int:
        self._shell.work.add((len(earlier) + len(self._regexes)) // 32)
        return sum(map(len, earlier)) + len(earlier) * ITEM_BYTES + sum(each.held_bytes() for each in self._regexes)

    def _select(self, source: Input, path: str, earlier: deque[str]) -> Working[int]:
        options = self.options
        hits = 0
        number = 0
        until = 0
        printed = 0
        most = 1 if "q" in options or ("l" in options and "c" not in options) else number_of(options.get("m", "-1"))
        after = number_of(options.get("A", options.get("C", "0")))
        is_silent = any(name in options for name in ("q", "c", "l", "L"))
        is_inverted = "v" in options
        # GNU grep also separates groups with -A0.
        has_context = after or earlier.maxlen or (is_gnu(self._shell) and any(name in options for name in "ABC"))
        while (hits != most or number < until) and (lines := (yield from source.lines())):
            for line in lines:
                number += 1
                text = line.decode(errors="surrogateescape").removesuffix("\n")
                # After the last match that -m allows, every line is only context.
                is_selected = hits != most and (yield from self._matches(text)) is not is_inverted
                hits += is_selected
                if is_selected and not is_silent:
                    begin = number - len(earlier)
                    if has_context and self._has_printed and (not printed or begin > printed + 1):
                        self._out += b"--\n"
                    self._has_printed = True
                    for at, each in enumerate(earlier, begin):
                        yield from self._print(each, path, at, "-")
                    yield from self._print(text, path, number, ":")
                    earlier.clear()
                    until = number + after
                    printed = number
                elif number <= until:
                    yield from self._print(text, path, number, "-")
                    printed = number
                else:
                    earlier.append(text)
                if hits == most and number >= until:
                    break
            yield from self._flush()
        return hits

    def _matches(self, text: str) -> Working[bool]:
        for regex in self._regexes:
            if (yield from regex.contains(text)):
                return True
        return False

    def _print(self, text: str, path: str, number: int, sign: str) -> Working[None]:
        head = (f"{path}{sign}" if self.names else "") + (f"{number}{sign}" if "n" in self.options else "")
        if "o" not in self.options:
            yield from self._add(f"{head}{text}\n")
            return
        place = 0
        has_matches = sign == ("-" if "v" in self.options else ":")
        while has_matches and place < len(text) and (span := (yield from self._first_match(text, place))):
            start, end = span
            if end > start:
                yield from self._add(f"{head}{text[start:end]}\n")
            place = max(end, start + 1)

    def _first_match(self, text: str, place: int) -> Working[tuple[int, int] | None]:
        """The longest of the leftmost matches of all patterns."""
        spans = []
        for regex in self._regexes:
            found = yield from regex.search(text, place)
            spans += [(found.start, found.end)] if found else []
        return min(spans, key=lambda span: (span[0], -span[1]), default=None)

    def _add(self, text: str) -> Working[None]:
        self._out += text.encode(errors="surrogateescape")
        self._shell.work.add(1)
        if len(self._out) > OUTPUT_BYTES:
            yield from self._flush()

    def _flush(self) -> Working[None]:
        if self._out:
            data = bytes(self._out)
            self._out.clear()
            yield Write(OUT, data)


def grep(shell: Shell, words: Sequence[str], *, kind: str = "G") -> Program:
    """Prints the lines that match a pattern."""
    return (yield from Grep(shell, words, kind).run())


GREP_TOOLS: dict[str, Tool] = {"egrep": partial(grep, kind="E"), "fgrep": partial(grep, kind="F"), "grep": grep}
