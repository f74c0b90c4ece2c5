"""`find` and `xargs`.

Upstream: findutils/find.c of busybox. Files have no timestamps, so all count as new.
"""

import re
from collections.abc import Callable, Generator, Sequence
from functools import partial
from itertools import islice
from posixpath import basename

from kubesim.containers.environment import File, size_of
from kubesim.containers.program import ERR, OUT, Effect, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.file_tools import FOLDER_BYTES, entry, name_of, status_of, walk_tree
from kubesim.containers.shell.files import NO_SUCH, PATH_LENGTH_MAX, is_link
from kubesim.containers.shell.shell import ARGUMENTS_MAX
from kubesim.containers.shell.tools import (
    LINES_MAX,
    TOO_LARGE,
    Input,
    Options,
    Shell,
    ToolError,
    check_size,
    is_gnu,
    number_of,
    options_of,
)
from kubesim.containers.shell.work import Working

NAME_TESTS = ("-name", "-iname", "-path")
TIME_TESTS = ("-mtime", "-mmin", "-ctime", "-atime")
EXPRESSION_WORDS_MAX = 200
WORD = re.compile(r"""(?:'[^']*'|"[^"]*"|[^\s'"]+|\S)+""")  # A word in the input of xargs.


class Finder:
    """The tests and actions of an expression such as `find PATH -name '*.log' -size +1M -exec rm {} \\;`."""

    def __init__(self, shell: Shell, words: Sequence[str]) -> None:
        self.shell = shell
        self.roots: list[str] = []
        self._words = list(words)
        while self._words and self._words[0][:1] not in ("-", "(", "!"):
            self.roots.append(self._words.pop(0))
        if len(self._words) > EXPRESSION_WORDS_MAX:
            raise ToolError("the expression is too long")
        self.depths = [0, PATH_LENGTH_MAX]
        self.acts = False  # Whether the expression has an action other than printing.
        self.together: list[tuple[list[str], list[str]]] = []  # Commands of `-exec … +`, and their paths.
        self.test = self._any() if self._words else None

    def _any(self) -> Test:
        tests = [self._all()]
        while self._words and self._words[0] in ("-o", "-or"):
            self._words.pop(0)
            tests.append(self._all())
        return tests[0] if len(tests) == 1 else partial(_first_of, tests)

    def _all(self) -> Test:
        tests: list[Test] = []
        while self._words and self._words[0] not in ("-o", "-or", ")"):
            if self._words[0] in ("-a", "-and"):
                self._words.pop(0)
            tests.append(self._one())
        return partial(_all_of, tests)

    def _one(self) -> Test:
        if not self._words:
            raise ToolError("the expression is incomplete")
        word = self._words.pop(0)
        if word in ("!", "-not"):
            test = self._one()
            return partial(_not, test)
        if word == "(":
            test = self._any()
            if not self._words or self._words.pop(0) != ")":
                raise ToolError("unmatched '('")
            return test
        if word == "-exec":
            ends = [place for place, each in enumerate(self._words) if each in (";", "+")]
            if not ends or not ends[0]:
                raise ToolError("-exec requires an argument")
            command = self._words[: ends[0]]
            end = self._words[ends[0]]
            del self._words[: ends[0] + 1]
            self.acts = True
            if end == "+":
                paths: list[str] = []
                self.together.append((command, paths))
                return partial(_kept, paths)
            return partial(_run, self.shell, command)
        if word in ("-print", "-print0", "-delete", "-ls"):
            self.acts = True
            return partial(_act, self.shell, word)
        if word in ("-depth", "-xdev", "-mount", "-follow"):
            return lambda *_: _yes()
        if word == "-empty":
            return lambda path, file, folder: _yes(holds=not (self._entries(path) if folder else size_of(file)))
        if word == "-executable":
            return lambda _path, file, _folder: _yes(holds=bool(file.mode & 0o111))
        if word not in (*TESTS, *NAME_TESTS, "-maxdepth", "-mindepth"):
            raise NotSimulatedError(f"the expression {word}")
        if not self._words:
            raise ToolError(f"{word}: requires an argument")
        value = self._words.pop(0)
        if word in ("-maxdepth", "-mindepth"):
            self.depths[word == "-maxdepth"] = number_of(value)
            return lambda *_: _yes()
        if word in NAME_TESTS:
            return partial(_is_named, self.shell, word, value)
        if word in TIME_TESTS:
            self.shell.notice(f"find: the time of a file ({word})", "all files count as new")
        return lambda path, file, folder: _yes(holds=TESTS[word](self.shell, path, file, folder, value))

    def _entries(self, path: str) -> list[str]:
        return self.shell.files.entries(self.shell.path(path))


Test = Callable[[str, File, bool], Generator[Effect, bytes | None, bool]]


def _is_named(shell: Shell, test: str, pattern: str, path: str, *_: object) -> Working[bool]:
    name = path if test == "-path" else basename(path.rstrip("/")) or path
    if test == "-iname":
        return shell.processes.patterns.matches_glob(name.lower(), pattern.lower())
    return shell.processes.patterns.matches_glob(name, pattern)


def _kept(paths: list[str], path: str, *_: object) -> Generator[Effect, bytes | None, bool]:
    paths.append(path)
    return (yield from _yes())


def _yes(*, holds: bool = True) -> Generator[Effect, bytes | None, bool]:
    yield from ()
    return holds


def _not(test: Test, path: str, file: File, folder: bool) -> Generator[Effect, bytes | None, bool]:
    return not (yield from test(path, file, folder))


def _all_of(tests: Sequence[Test], path: str, file: File, folder: bool) -> Generator[Effect, bytes | None, bool]:
    for test in tests:
        if not (yield from test(path, file, folder)):
            return False
    return True


def _first_of(tests: Sequence[Test], path: str, file: File, folder: bool) -> Generator[Effect, bytes | None, bool]:
    for test in tests:
        if (yield from test(path, file, folder)):
            return True
    return False


def _run(shell: Shell, command: list[str], path: str, *_: object) -> Generator[Effect, bytes | None, bool]:
    return not (yield from shell.run_words(_replaced(command, "{}", path)))


def _replaced(command: Sequence[str], old: str, new: str) -> list[str]:
    check_size(sum(word.count(old) for word in command) * len(new))
    return [word.replace(old, new) for word in command]


def _act(shell: Shell, word: str, path: str, *_: object) -> Generator[Effect, bytes | None, bool]:
    if word == "-delete":
        return not shell.files.remove(shell.path(path))
    text = (
        f"{path}\0"
        if word == "-print0"
        else f"{path}\n"
        if word == "-print"
        else entry(shell, shell.path(path), path, "l")
    )
    yield Write(OUT, text.encode())
    return True


def _sized(size: int, value: str) -> bool:
    """Evaluates `-size`: `+1M`, `-10k` and `0` mean more than, fewer than and exactly that many blocks."""
    match = re.fullmatch(r"([-+]?)(\d+)([bcwkMG]?)", value)
    if match is None:
        raise ToolError(f"invalid number '{value}'")
    blocks = -(-size // {"c": 1, "w": 2, "k": 1 << 10, "M": 1 << 20, "G": 1 << 30}.get(match[3], 512))
    return (
        blocks > int(match[2]) if match[1] == "+" else blocks < int(match[2]) if match[1] else blocks == int(match[2])
    )


TESTS: dict[str, Callable[[Shell, str, File, bool, str], bool]] = {
    "-type": lambda _shell, _path, file, folder, value: value == ("d" if folder else "l" if is_link(file) else "f"),
    "-size": lambda _shell, _path, file, folder, value: _sized(FOLDER_BYTES if folder else size_of(file), value),
    "-user": lambda shell, _path, file, _folder, value: value in (str(file.user), name_of(shell, file.user)),
    "-group": lambda shell, _path, file, _folder, value: (
        value in (str(file.group), name_of(shell, file.group, "group"))
    ),
    "-perm": lambda _shell, _path, file, _folder, value: (
        file.mode & 0o7777 & int(value.lstrip("-/"), 8) == int(value.lstrip("-/"), 8) if value[:1] == "-"
        else bool(file.mode & int(value.lstrip("-/"), 8)) if value[:1] == "/" else file.mode & 0o7777 == int(value, 8)
    ),
    **dict.fromkeys(TIME_TESTS, lambda *words: words[-1][:1] == "-"),
}  # fmt: skip


def find(shell: Shell, words: Sequence[str]) -> Program:
    """Searches directories for files that match an expression."""
    finder = Finder(shell, words)
    code = 0
    for root in finder.roots or ["."]:
        if shell.files.status(shell.path(root), follows=False) is None and shell.path(root) != "/":
            shown = f"'{root}'" if is_gnu(shell) else root
            yield Write(ERR, f"find: {shown}: {NO_SUCH}\n".encode())
            code = 1
            continue
        for path in (yield from walk_tree(shell, root)):
            yield from shell.work.spend(shell.files.access_steps() + len(words))
            file, folder = status_of(shell, shell.path(path))
            depth = path[len(root.rstrip("/")) :].count("/")
            if not finder.depths[0] <= depth <= finder.depths[1]:
                continue
            if (finder.test is None or (yield from finder.test(path, file, folder))) and not finder.acts:
                yield Write(OUT, f"{path}\n".encode())
    for command, paths in finder.together:
        for start in range(0, len(paths), ARGUMENTS_MAX // 2):
            some = paths[start : start + ARGUMENTS_MAX // 2]
            place = command.index("{}") if "{}" in command else len(command)
            code = (yield from shell.run_words([*command[:place], *some, *command[place + 1 :]])) or code
    return code


def xargs(shell: Shell, words: Sequence[str]) -> Program:
    """Runs a command with arguments from standard input: N at a time with `-n N`, or per line with `-I {}`."""
    options = options_of(words, "n:I:L:P:0rtd:a:", "null no-run-if-empty max-args= max-procs=", leading=True)
    data = (yield from Input(shell, "xargs", options.all("a")).all()).decode(errors="replace")
    command = options.words or ["echo"]
    place = options.get("I")
    values = yield from _arguments(shell, options, data)
    most = max(1, len(values)) if command[0] == "echo" else ARGUMENTS_MAX // 2
    most = number_of(options.get("n", options.get("max-args", options.get("L"))), "1" if place else str(most))
    code = 0
    if not values and (place or "r" in options or "no-run-if-empty" in options or shell.base in ("alpine", "busybox")):
        return 0
    for start in range(0, max(1, len(values)), most):
        some = values[start : start + most]
        called = _replaced(command, place, some[0]) if place else [*command, *some]
        if "t" in options:
            yield Write(2, f"{' '.join(called)}\n".encode())
        if ended := (yield from shell.run_words(called)):
            code = ended if ended in (126, 127) else 123
    return code


def _arguments(shell: Shell, options: Options, data: str) -> Working[list[str]]:
    """Splits the input of `xargs`."""
    if "0" in options or "null" in options:
        values = data.removesuffix("\0").split("\0", LINES_MAX) if data else []
    elif options.get("I") or "L" in options or "d" in options:
        values = data.split((options.get("d") or "\n").replace("\\n", "\n"), LINES_MAX)
        values = values if len(values) > LINES_MAX else list(filter(None, map(str.strip, values)))
    else:
        values = []
        for match in islice(WORD.finditer(data), LINES_MAX + 1):
            values.append(match[0].replace("'", "").replace('"', ""))
            yield from shell.work.spend(1)
    if len(values) > LINES_MAX:
        raise ToolError(TOO_LARGE)
    return values
