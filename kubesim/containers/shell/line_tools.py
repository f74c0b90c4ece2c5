"""Tools that need all input lines at once: sort, tac, shuf, paste and diff. Locales are not supported."""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from functools import cache, partial
from heapq import merge
from itertools import batched, islice, zip_longest
from operator import itemgetter
from random import Random
from typing import TYPE_CHECKING

from kubesim.containers.program import OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.tools import (
    LINES_MAX,
    TOO_LARGE,
    Input,
    Shell,
    Tool,
    ToolError,
    check_size,
    flags_of,
    is_gnu,
    number_of,
    options_of,
    print_lines,
)
from kubesim.containers.shell.work import BATCH_LENGTH, ITEM_BYTES, SCANNED_BYTES_PER_STEP, Working

if TYPE_CHECKING:
    from difflib import SequenceMatcher

LONG_SORT = {"numeric-sort": "n", "reverse": "r", "unique": "u", "human-numeric-sort": "h"}
NUMBER = re.compile(r"\s*([-+]?(?:\d+(?:\.\d+)?|\.\d+))([kKMGTP]?)")
RUN_LENGTH = 4096  # This many lines are sorted in one call, and the runs are then merged.
KEY_STEPS = 3
SHUFFLED_AT_ONCE_MAX = 2048
DIFF_LINES_MAX = 5000

Key = tuple[float, str]


def _holding(shell: Shell, lines: Sequence[str]) -> AbstractContextManager[None]:
    size = sum(map(len, lines)) + len(lines) * 2 * ITEM_BYTES
    return shell.work.holding(lambda: size)


def sort(shell: Shell, words: Sequence[str]) -> Program:
    """Sorts lines; supports `-n`, `-r`, `-u`, `-k 2`, `-t ,` and `-h`."""
    options = options_of(words, "nrufbhVk:t:o:", "numeric-sort reverse unique key= field-separator= human-numeric-sort")
    source = Input(shell, "sort", options.words)
    letters = {LONG_SORT.get(name, name) for name, _ in options.pairs}
    lines = yield from source.texts()
    between = options.get("t", options.get("field-separator")) or None
    orders = [_order(spec, between, letters) for spec in options.all("k", "key")]
    if not orders and letters & set("nhVf"):
        orders = [(partial(_key, kind=letters), "r" in letters)]
    steps = KEY_STEPS + sum(map(len, lines)) // (1 + len(lines)) // SCANNED_BYTES_PER_STEP
    with _holding(shell, lines):
        lines = yield from _sorted(shell, lines, lines, is_reversed="r" in letters)  # The order of equal keys.
        for key, is_reversed in reversed(orders):
            lines = yield from _sorted(
                shell, lines, (yield from shell.work.map(key, lines, steps)), is_reversed=is_reversed
            )
        if "u" in letters and options.all("k", "key"):
            keys = yield from shell.work.map(orders[0][0], lines, steps)
            lines = list(dict(zip(reversed(keys), reversed(lines), strict=True)).values())[::-1]
        elif "u" in letters:
            lines = list(dict.fromkeys(lines))
        if not (target := options.get("o")):
            yield from print_lines(shell, lines)
        elif problem := shell.files.write(shell.path(target), "\n".join([*lines, ""]).encode()):
            raise ToolError(f"can't open '{target}': {problem}")
    return source.code


def _order(spec: str, between: str | None, letters: set[str]) -> tuple[Callable[[str], Key], bool]:
    """The key function of `-k 2,3n`, and whether its order is reversed."""
    first, _, last = spec.partition(",")
    begin, end = (int(found[0]) if (found := re.search(r"\d+", part)) else 0 for part in (first, last))
    kind = set(spec) - set("0123456789.,") or letters
    return lambda line: _key((between or " ").join(line.split(between)[begin - 1 : end or None]), kind), "r" in kind


def _key(text: str, kind: set[str]) -> Key:
    if "n" in kind or "h" in kind:
        match = NUMBER.match(text)
        if match is None:
            return 0.0, ""
        return float(match[1]) * (1024 ** "\0KMGTP".index(match[2].upper() or "\0") if "h" in kind else 1), ""
    if "V" in kind:
        check_size(len(text) * 64)  # It pads every number.
        return 0.0, re.sub(r"\d+", lambda match: match[0].zfill(12), text)
    return 0.0, text.lower() if "f" in kind else text


def _sorted(shell: Shell, lines: list[str], keys: list[Key] | list[str], *, is_reversed: bool) -> Working[list[str]]:
    """A stable merge sort that can be preempted."""
    runs = []
    for start in range(0, len(lines), RUN_LENGTH):
        run = zip(keys[start : start + RUN_LENGTH], lines[start : start + RUN_LENGTH], strict=True)
        runs.append(sorted(run, key=itemgetter(0), reverse=is_reversed))
        yield from shell.work.spend(len(runs[-1]) // 2)
    merged = merge(*runs, key=itemgetter(0), reverse=is_reversed)
    found: list[str] = []
    for batch in batched(merged, BATCH_LENGTH, strict=False):
        found += map(itemgetter(1), batch)
        yield from shell.work.spend(len(batch))
    return found


def tac(shell: Shell, words: Sequence[str]) -> Program:
    """Prints lines in reverse order."""
    source = Input(shell, "tac", flags_of(words)[1])
    lines = yield from source.texts()
    with _holding(shell, lines):
        yield from print_lines(shell, reversed(lines))
    return source.code


def shuf(shell: Shell, words: Sequence[str]) -> Program:
    """Shuffles lines, seeded by the Pod and the virtual time; supports `-n 1`, `-i 1-10` and `-e a b`."""
    options = options_of(words, "n:i:e")
    lines: list[str] = []
    if "i" not in options:
        lines = options.words if "e" in options else (yield from Input(shell, "shuf", options.words).texts())
    first, _, last = options.get("i").partition("-")
    items: Sequence[object] = range(number_of(first), number_of(last) + 1) if "i" in options else lines
    count = min(len(items), number_of(options.get("n"), str(len(items))))
    if count > LINES_MAX:
        raise ToolError(TOO_LARGE)
    chance = Random(f"{shell.environment.hostname}/{shell.unix_ns()}")
    shell.work.add(min(len(items), SHUFFLED_AT_ONCE_MAX))
    with _holding(shell, lines), shell.work.holding(lambda: count * ITEM_BYTES):
        yield from print_lines(shell, (str(items[place]) for place in islice(_shuffled(len(items), chance), count)))
    return 0


def _shuffled(count: int, chance: Random) -> Iterator[int]:
    """The numbers below `count` in random order. For a large count, they are drawn lazily."""
    if count <= SHUFFLED_AT_ONCE_MAX:
        places = list(range(count))
        chance.shuffle(places)
        yield from places
        return
    moved: dict[int, int] = {}
    for place in range(count):
        drawn = chance.randrange(place, count)
        yield moved.get(drawn, drawn)
        moved[drawn] = moved.pop(place, place)


def paste(shell: Shell, words: Sequence[str]) -> Program:
    """Merges lines side by side. `-s` joins the lines of each file, and `-d,` sets the delimiter."""
    options = options_of(words, "d:s")
    between = options.get("d", "\t").replace("\\n", "\n")
    if options.words.count("-") > 1:
        raise NotSimulatedError("reading standard input twice")
    columns = list[list[str]]()
    size = 0
    with shell.work.holding(lambda: size * 8):
        for path in options.words or ["-"]:
            columns.append((yield from Input(shell, "paste", [path]).texts()))
            size += sum(map(len, columns[-1])) + (len(columns[-1]) + 1) * (len(between) + 1)
            check_size(size)
        rows = columns if "s" in options else zip_longest(*columns, fillvalue="")
        yield from print_lines(shell, map(between.join, rows))
    return 0


def diff(shell: Shell, words: Sequence[str]) -> Program:
    """Compares two files and prints a unified diff, like busybox."""
    letters, paths = flags_of(words, "qu", brief="q")
    if len(paths) != 2:
        raise ToolError("missing operand", 2)
    texts = []
    for path in paths:
        source = Input(shell, "diff", [path])
        texts.append((yield from source.texts()))
        if source.code:
            return 2
    old, new = texts
    if old == new:
        return 0
    if "q" in letters:
        yield Write(OUT, f"Files {paths[0]} and {paths[1]} differ\n".encode())
        return 1
    if max(len(old), len(new)) > DIFF_LINES_MAX:
        raise ToolError(f"the files differ, but have more than {DIFF_LINES_MAX} lines; use `cmp` or `diff -q`", 2)
    if is_gnu(shell) and "u" not in letters:
        shell.notice("diff: the default format", "this is the output of `diff -u`")
    matcher = yield from _matcher(shell, old, new)
    yield from print_lines(shell, [f"--- {paths[0]}", f"+++ {paths[1]}", *_hunks(matcher, old, new)])
    return 1


def _matcher(shell: Shell, old: list[str], new: list[str]) -> Working[SequenceMatcher[str]]:
    """A matcher whose longest matches are already known: finding them takes up to cubic time, so it is preempted."""
    from difflib import SequenceMatcher

    matcher = SequenceMatcher(None, old, new)
    find_longest_match = cache(matcher.find_longest_match)
    parts = [(0, len(old), 0, len(new))]
    while parts:
        old_start, old_end, new_start, new_end = part = parts.pop()
        in_old, in_new, size = find_longest_match(*part)
        if size and old_start < in_old and new_start < in_new:
            parts.append((old_start, in_old, new_start, in_new))
        if size and in_old + size < old_end and in_new + size < new_end:
            parts.append((in_old + size, old_end, in_new + size, new_end))
        yield from shell.work.spend((old_end - old_start) * (1 + len(new) // 500))
    vars(matcher)["find_longest_match"] = find_longest_match
    return matcher


def _hunks(matcher: SequenceMatcher[str], old: list[str], new: list[str]) -> Iterator[str]:
    for group in matcher.get_grouped_opcodes():
        yield f"@@ -{_range(group[0][1], group[-1][2])} +{_range(group[0][3], group[-1][4])} @@"
        for tag, old_start, old_end, new_start, new_end in group:
            yield from ((" " if tag == "equal" else "-") + line for line in old[old_start:old_end])
            if tag != "equal":
                yield from (f"+{line}" for line in new[new_start:new_end])


def _range(start: int, end: int) -> str:
    if end - start == 1:
        return str(end)
    return f"{start + 1 if end > start else start},{end - start}"


LINE_TOOLS: dict[str, Tool] = {"diff": diff, "paste": paste, "shuf": shuf, "sort": sort, "tac": tac}
