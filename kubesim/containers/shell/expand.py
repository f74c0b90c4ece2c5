"""Shell word expansion: variables, arrays, quotes, arithmetic and command substitution.

Upstream: POSIX, "Word Expansions". Associative arrays are not supported.
"""

import re
from collections.abc import Callable, Generator, Sequence
from hashlib import sha256

from kubesim.api.regexp.searcher import PATTERN_LENGTH_MAX
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import ERR, KEPT_BYTES, Effect, Write
from kubesim.containers.shell.arithmetic import arithmetic
from kubesim.containers.shell.dialects import (
    ASH,
    DASH,
    UNSET_BASH_VARIABLES,
    UNSET_VARIABLES,
    Dialect,
    dialect_of,
    expand_prompt,
    format_error,
)
from kubesim.containers.shell.errors import ScriptError, UnsupportedSyntaxError
from kubesim.containers.shell.fields import BLANKS, BREAK, WORDS_MAX, Pieces, braces, fields
from kubesim.containers.shell.files import Files, absolute_from
from kubesim.containers.shell.patterns import glob_regex, substitute
from kubesim.containers.shell.processes import Processes, Streams
from kubesim.containers.shell.tokens import bracket_end, tokens_of
from kubesim.containers.shell.work import BYTES_PER_STEP, ITEM_BYTES, Work, Working
from kubesim.containers.supplied_code import SkippedCode
from kubesim.sim import NANOSECONDS_PER_SECOND

NAME = re.compile(r"[A-Za-z_]\w*|[0-9?$#@*!-]")
PLAIN = re.compile(r"[\w./:=,+%@^-]+|\[|\]")
VARIABLE = re.compile(r'"?\$([A-Za-z_]\w*)"?')
SUM = re.compile(r"\$\(\(([\w\s<>=!&|^*/%+-]*)\)\)")
BRACED = re.compile(r"(!?)([A-Za-z_]\w*|[0-9]+|[?$#@*!])(?:\[([^\]]*)\])?(.*)", re.DOTALL)
LIST_OPERATOR = re.compile(r"[#%/^,]|:(?![-=?+])")  # Those that apply to each item of `$@` or an array.
TEXT = re.compile(r"""[^"'\\$`*?\[]+|.""", re.DOTALL)
DECLARING = ("declare", "export", "local", "readonly")
# The value of a `$(…)` whose output was too large to store. A variable can hold it, to use up memory, but reading it
# fails.
NOT_KEPT = "\0kubesim: not kept\0"
NOT_KEPT_ERROR = f"the output of a command substitution is larger than {KEPT_BYTES >> 20} MiB; use a pipe instead"
SUBSCRIPT = re.compile(r"(\w+)\[(.+)\]")
# A part of a pattern that is quoted or escaped, or else one that is not.
PATTERN_PART = re.compile(r"""('[^']*'|"(?:\\.|[^"\\])*"|\\.)|(?:\$\{[^}]*\}|\$\([^)]*\)|[^'"\\])+""", re.DOTALL)
WHOLE_LIST = re.compile(r'"\$(?:@|\{@\}|\{(\w+)\[@\]\})"')
C_ESCAPE = re.compile(r"\\(.)")
C_ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "e": "\033", "\\": "\\"}  # In `$'…'`.

Expanded = Generator[Effect, bytes | None, str]


class Variables:
    """The variables and options of a shell. `output` runs a script and returns its output."""

    def __init__(
        self, environment: ContainerEnvironment, files: Files, unix_ns: Callable[[], int], name: str,
        arguments: Sequence[str], output: Callable[[str], Expanded], processes: Processes,
    ) -> None:  # fmt: skip
        self.environment = environment
        self.files = files
        self.unix_ns = unix_ns
        self.name = name  # The shell's program.
        self.script_name = ""  # `$0`, if that is not the shell's name.
        self.arguments = list(arguments)
        self.output = output
        self.processes = processes
        self.streams: Streams = {}  # The streams of the process that the shell runs in.
        self.line = 1  # The line of the current command; 0 for interactive input.
        self.variables = dict(environment.variables)
        self.arrays: dict[str, list[str]] = {}  # Child shells share the lists, so they are replaced and not changed.
        self.hidden: dict[str, str | None] = {}  # The values that the current function's locals shadow.
        self.is_in_function = False
        self.constants: frozenset[str] = frozenset()  # The names of read-only variables.
        self.exported = dict.fromkeys(environment.variables)
        self.options: dict[str, None] = {}  # Options of `set`: e, u, x, pipefail.
        self.directory = environment.working_dir
        self.code = 0
        self.pid = 1
        self.last_job = ""  # `$!`
        self.is_terminal = False
        self._skipped: list[SkippedCode] = []  # Child shells share the list.
        self._started_ns = unix_ns()
        self._numbers = 0  # How many times `$RANDOM` was read.

    @property
    def work(self) -> Work:
        """The CPU time and memory of its session."""
        return self.processes.work

    def complaint(self, text: str) -> Write:
        """The shell's error message."""
        return Write(ERR, format_error(self._dialect(), self.script_name or self.name, self.line, text))

    def notice(self, subject: str, consequence: str = "") -> None:
        """Reports that `subject` is not simulated, and what happens instead. The command continues."""
        self.processes.notice(f"{subject} is not simulated{consequence and '; '}{consequence}.")

    def skip(self, code: SkippedCode) -> None:
        """Notes that a part of the user's code is not run."""
        if not self._skipped:
            self._skipped.append(code)

    @property
    def skipped_code(self) -> SkippedCode | None:
        """The first code of the user's that this shell or one of its children has not run."""
        return next(iter(self._skipped), None)

    def skip_construct(self, kind: str) -> None:
        """Notes that a construct of the user's script is not run. `kind` is fixed text, as in `SkippedCode`."""
        self.skip(SkippedCode(f"{kind} is not simulated"))

    def report(self, error: Exception) -> tuple[Write, ...]:
        """Reports the error that aborts a script. Yield the result."""
        if isinstance(error, UnsupportedSyntaxError):
            self.notice(f"{self.name}: {error}")
            self.skip_construct("the shell syntax that its log names")
            return ()
        return (self.complaint(str(error)),)

    def uses_bash_feature(self, feature: str, *, is_in_ash: bool = False) -> None:
        """Reports a feature that kubesim runs in every shell, if the real shell of the image lacks it."""
        dialect = self._dialect()
        if self.base and (dialect is DASH or (dialect is ASH and not is_in_ash)):
            real = "dash" if dialect is DASH else "BusyBox ash"
            lacks = f"this image's sh is {real}, which does not support {feature}"
            self.processes.notice(f"{lacks}; kubesim runs it as bash does.")

    @property
    def is_bash(self) -> bool:
        """Whether the shell was started as bash."""
        return self.name.endswith("bash")

    @property
    def base(self) -> str:
        """The base of the container's image, such as "debian" or "alpine"; "" if it is unknown."""
        known = self.environment.known
        return known.base if known is not None else ""

    def _dialect(self) -> Dialect:
        return dialect_of(self.name, self.base)

    def prompt(self) -> str:
        """The prompt of an interactive shell."""
        template = self.variables.get("PS1") or self._dialect().prompt
        name = self.name.rpartition("/")[2]
        user = "root" if self.environment.user_id == 0 else str(self.environment.user_id)
        return expand_prompt(template, name, user, self.environment.hostname, self.directory, self.home())

    def path(self, word: str) -> str:
        """Resolves a path against the working directory."""
        return absolute_from(self.directory, word)

    def visit_file(self) -> tuple[Effect, ...]:
        """Counts the work of an operation on the file system. Yield the result."""
        return self.work.spend(self.files.access_steps())

    def held_bytes(self) -> int:
        """The approximate memory of its variables."""
        lists = (self.variables, self.variables.values(), self.arguments, *self.arrays.values())
        count = sum(map(len, lists))
        self.work.add(len(lists) + count // 32)
        return count * ITEM_BYTES + sum(sum(map(len, each)) for each in lists)

    def calculate(self, text: str) -> int:
        """The value of an arithmetic expression."""
        self.work.add(len(text))
        return arithmetic(text, self.lookup, self.assign)

    def lookup(self, name: str) -> str:
        """The value of a variable, "" if it has none; an error with `set -u`."""
        if name.isdigit():
            place = int(name)
            if not place:
                return self.script_name or self.name
            return self.arguments[place - 1] if place <= len(self.arguments) else ""
        if name in self.variables:
            value = self.variables[name]
            if value is NOT_KEPT:
                raise ScriptError(f"{name}: {NOT_KEPT_ERROR}")
            self.work.add(len(value) // BYTES_PER_STEP)
            return value
        if name in self.arrays:
            return (self.arrays[name] or [""])[0]
        special = self._special(name)
        if special is None and "u" in self.options:
            raise ScriptError(f"{name}: parameter not set")
        return special or ""

    def _special(self, name: str) -> str | None:
        """The value of a special parameter such as `$?` or `$#`; None for other names."""
        match name:
            case "?":
                return str(self.code)
            case "#":
                return str(len(self.arguments))
            case "@" | "*":
                return " ".join(self.arguments)
            case "$":
                return str(self.pid)
            case "!":
                return self.last_job
            case "-":
                return "".join(each for each in self.options if len(each) == 1)
            case "PWD":
                return self.directory
            case "PPID":
                return "0"
            case "IFS":
                return BLANKS
            case "UID" | "EUID":
                return str(self.environment.user_id)
            case "HOSTNAME":
                return self.environment.hostname
            case "SECONDS":
                return str((self.unix_ns() - self._started_ns) // NANOSECONDS_PER_SECOND)
            case "RANDOM":
                return str(self._random())
        if name in UNSET_VARIABLES or (self.is_bash and UNSET_BASH_VARIABLES.fullmatch(name)):
            self.notice(f"{self.name}: the variable {name}", "it is empty")
            return ""
        return None

    def _random(self) -> int:
        """`$RANDOM`: a number below 32768, derived from the Pod, the virtual time and a counter."""
        self._numbers += 1
        self.files.saw_volume = True  # The script's result cannot be predicted.
        seed = f"{self.environment.hostname}/{self.unix_ns()}/{self._numbers}"
        return int.from_bytes(sha256(seed.encode()).digest()[:2], "big") >> 1

    def is_set(self, name: str) -> bool:
        """Whether a variable is set, even to an empty value."""
        if name.isdigit():
            return int(name) <= len(self.arguments)
        return name in self.variables or name in self.arrays or self._special(name) is not None

    def items(self, name: str) -> list[str]:
        """The values of an array; `@`: the arguments."""
        if name == "@":
            return self.arguments
        if name in self.arrays:
            return self.arrays[name]
        return [self.lookup(name)] if self.is_set(name) else []

    def assign(self, name: str, value: str) -> None:
        """Assigns a value to a variable."""
        if name in self.arrays:
            self.arrays[name] = [value, *self.arrays[name][1:]]
            self.work.add(len(self.arrays[name]) // 64)
        else:
            self.variables[name] = value

    def declared(self, verb: str, raw: str) -> Generator[Effect, bytes | None, list[str]]:
        """Expands an argument of `local` or `export`. An assignment is applied unsplit, and its name is returned."""
        name, sign, value = raw.partition("=")
        if not name.isidentifier():
            return (yield from self.words(raw))
        if verb in ("local", "declare") and self.is_in_function and name not in self.hidden:
            self.hidden[name] = self.variables.get(name)
            if self.is_bash and not sign:
                self.variables.pop(name, None)
        if sign:
            yield from self.set(name, value)
        return [name]

    def restore_shadowed(self, outer: dict[str, str | None]) -> None:
        """Restores the variables that the locals of a returning function have shadowed."""
        for name, value in self.hidden.items():
            if value is None:
                self.variables.pop(name, None)
            else:
                self.variables[name] = value
        self.hidden = outer

    def set(self, name: str, raw: str) -> Expanded:
        """Performs an unexpanded assignment (`a=1`, `a+=1`, `a=(1 2)`, `a[3]=x`) and returns the value."""
        adds = name.endswith("+")
        name = name.rstrip("+")
        if name in self.constants:
            raise ScriptError(f"{name}: is read only")
        if self.variables.get(name) is NOT_KEPT and (adds or f"${name}" in raw):
            yield from self.work.run_out_of_memory()
        if raw.startswith("(") and raw.endswith(")"):
            self.uses_bash_feature("arrays")
            tokens = [token for token in tokens_of(raw[1:-1]) if token != "\n"]
            if any(re.match(r"\[.+\]=", token) for token in tokens):
                raise UnsupportedSyntaxError("an array with keys")
            values = yield from self.all_words(tokens)
            self.variables.pop(name, None)
            yield from self._set_array(name, [*(self.arrays.get(name, ()) if adds else ()), *values])
            return ""
        value = yield from text_of(raw, self, is_assigned=True)
        if match := SUBSCRIPT.fullmatch(name):
            before = self.arrays.get(match[1], [])
            index = self.calculate((yield from text_of(match[2], self)))
            if not -len(before) <= index < WORDS_MAX:
                raise ScriptError(f"{name}: bad array subscript: the limit is {WORDS_MAX - 1}")
            array = before + [""] * (index + 1 - len(before))
            array[index] = _readable(array[index] + value if adds else value)
            yield from self._set_array(match[1], array)
            return value
        value = self.lookup(name) + value if adds else value
        if len(value) > KEPT_BYTES:
            yield from self.work.run_out_of_memory()
        self.assign(name, NOT_KEPT if NOT_KEPT in value else value)
        return value

    def _set_array(self, name: str, values: list[str]) -> Working[None]:
        if len(values) > WORDS_MAX:
            yield from self.work.run_out_of_memory()
        self.arrays[name] = values
        yield from self.work.spend(len(values) // 64)

    def all_words(self, raws: Sequence[str], *, is_command: bool = False) -> Working[list[str]]:
        """Expands the words of a command, a loop or an array."""
        found: list[str] = []
        size = 0
        for raw in raws:
            is_declared = is_command and bool(found) and found[0] in DECLARING
            words = yield from self.declared(found[0], raw) if is_declared else self.words(raw)
            found += words
            size += sum(map(len, words))
            if len(found) > WORDS_MAX or size > 2 * KEPT_BYTES:
                yield from self.work.run_out_of_memory()
            yield from self.work.spend(2)
        return found

    def words(self, raw: str) -> Working[list[str]]:
        """Expands one word."""
        if PLAIN.fullmatch(raw):
            return [raw]
        if "{" in raw and self.is_bash and (expanded := (yield from braces(raw, self.work))):
            return (yield from self.all_words(expanded))
        if match := WHOLE_LIST.fullmatch(raw):
            items = self.items(match[1] or "@")
            yield from self.work.spend(len(items) // 16)
            return list(items)
        pieces = yield from expand(raw, self)
        for text, _ in pieces:
            _readable(text)
        if raw.startswith("~") and pieces:
            pieces = [("".join(text for text, _ in pieces).replace("~", self.home(), 1), True)]
        return (yield from fields(pieces, self))

    def environment_variables(self) -> dict[str, str]:
        """The environment of child processes."""
        return {name: self.variables[name] for name in self.exported if name in self.variables}

    def home(self) -> str:
        """The home directory."""
        return self.variables.get("HOME", "/root" if self.environment.user_id == 0 else "/")


# -- word expansion ------------------------------------------------------------------------------------------


def expand(raw: str, scope: Variables) -> Generator[Effect, bytes | None, Pieces]:
    """Expands a word into pieces, each marked as quoted or not. The caller splits and globs unquoted pieces."""
    if PLAIN.fullmatch(raw):
        return [(raw, True)]
    if raw.startswith("<("):  # Process substitution.
        printed = yield from scope.output(raw[2:-1])
        return [(scope.files.stream(f"{_readable(printed)}\n".encode() if printed else b""), True)]
    if raw.startswith(">("):
        raise UnsupportedSyntaxError("the process substitution >(…)")
    if match := VARIABLE.fullmatch(raw):
        if raw[0] == '"' and raw[-1] == '"':
            return [(scope.lookup(match[1]), True)]
        if '"' not in raw:
            return [(scope.lookup(match[1]), False)]
    if match := SUM.fullmatch(raw):
        return [(str(scope.calculate(match[1])), True)]
    pieces: Pieces = []
    place = 0
    quoted = False
    size = 0
    while place < len(raw):
        sign = raw[place]
        if sign == '"':
            quoted = not quoted
            pieces.append(("", True))
            place += 1
        elif sign == "'" and not quoted:
            end = _index(raw, "'", place + 1)
            pieces.append((raw[place + 1 : end], True))
            place = end + 1
        elif sign == "\\":
            following = raw[place + 1 : place + 2]
            plain = quoted and following not in ('"', "\\", "$", "`")
            pieces.append((f"\\{following}" if plain else following.strip("\n"), True))
            place += 2
        elif raw.startswith("$'", place) and not quoted:
            end = _index(raw, "'", place + 2)
            pieces.append((C_ESCAPE.sub(_c_escape, raw[place + 2 : end]), True))
            place = end + 1
        elif sign == "$" and place + 1 < len(raw):
            text, place = yield from _dollar(raw, place, scope, quoted=quoted)
            pieces.append((text, quoted))
        elif sign == "`":
            end = _index(raw, "`", place + 1)
            pieces.append(((yield from scope.output(raw[place + 1 : end])), quoted))
            place = end + 1
        else:
            run = TEXT.match(raw, place)
            assert run is not None, "it matches any character"
            pieces.append((run[0], quoted or sign not in "*?["))
            place = run.end()
        size += len(pieces[-1][0])
        if size > 2 * KEPT_BYTES:
            yield from scope.work.run_out_of_memory()
        yield from scope.work.spend(2 + len(pieces[-1][0]) // BYTES_PER_STEP)
    return pieces


def _c_escape(match: re.Match[str]) -> str:
    if match[1] not in C_ESCAPES:
        raise UnsupportedSyntaxError(f"the escape sequence {match[0]} in $'…'")
    return C_ESCAPES[match[1]]


def _readable(text: str) -> str:
    if NOT_KEPT in text:
        raise ScriptError(NOT_KEPT_ERROR)
    return text


def _index(raw: str, sign: str, start: int) -> int:
    end = raw.find(sign, start)
    if end < 0:
        raise ScriptError("syntax error: unterminated quoted string")
    return end


def text_of(raw: str, scope: Variables, *, is_assigned: bool = False) -> Expanded:
    """Expands a word without field splitting: `> ~/log`, `export KUBECONFIG=~/mine`."""
    word = "".join(text for text, _ in (yield from expand(raw, scope)))
    if is_assigned and NOT_KEPT in word:
        return NOT_KEPT
    word = _readable(word).replace(BREAK, " ")
    return word.replace("~", scope.home(), 1) if "~/" in raw and re.match(r"(\w+=)?~/", raw) else word


def glob_of(raw: str, scope: Variables) -> Expanded:
    """Expands a glob pattern, whose quoted parts match literally."""
    return _pattern_of(raw, scope, r"[*?[]", r"[\g<0>]")


def regex_of(raw: str, scope: Variables) -> Expanded:
    """Expands an extended regular expression, whose quoted parts match literally."""
    return _pattern_of(raw, scope, r"[][\\.^$*+?(){}|]", r"\\\g<0>")


def _pattern_of(raw: str, scope: Variables, special: str, escaped: str) -> Expanded:
    pattern = ""
    for part in PATTERN_PART.finditer(raw):
        text = yield from text_of(part[0], scope)
        pattern += re.sub(special, escaped, text) if part[1] and len(text) <= PATTERN_LENGTH_MAX else text
        if len(pattern) > KEPT_BYTES:
            yield from scope.work.run_out_of_memory()
    return pattern


def _dollar(
    raw: str, place: int, scope: Variables, *, quoted: bool
) -> Generator[Effect, bytes | None, tuple[str, int]]:
    """Expands the `$…` at `place`; returns its value and its end position."""
    if raw.startswith("$((", place):
        end = bracket_end(raw, place + 1)
        if raw[end - 2] == ")":
            inside = yield from text_of(re.sub(r"[\"']", "", raw[place + 3 : end - 2]), scope)
            return str(scope.calculate(inside)), end
    if raw.startswith("$(", place):
        end = bracket_end(raw, place + 1)
        return (yield from scope.output(raw[place + 2 : end - 1])), end
    if raw.startswith("${", place):
        end = bracket_end(raw, place + 1)
        return (yield from _braced(raw[place + 2 : end - 1], scope, quoted=quoted)), end
    if scope.is_bash and (raw[place + 1] == "[" or (raw[place + 1] == '"' and not quoted and place == 0)):
        scope.notice(f"{scope.name}: the expansion {raw[place : place + 2]}", "it stays as it is")
    match = NAME.match(raw, place + 1)
    if match is None:
        return "$", place + 1
    if match[0] in ("@", "*"):
        return _listed(scope.items("@"), match[0], scope, quoted=quoted), match.end()
    return scope.lookup(match[0]), match.end()


def _listed(values: list[str], sign: str, scope: Variables, *, quoted: bool) -> str:
    separator = scope.variables.get("IFS", " ")[:1]
    if quoted:
        return (BREAK if sign == "@" else separator).join(values)
    return (separator or " ").join(values)


def _braced(inside: str, scope: Variables, *, quoted: bool) -> Expanded:
    """Expands `${…}`."""
    counts = inside.startswith("#") and len(inside) > 1
    match = BRACED.fullmatch(inside[1:] if counts else inside)
    if match is None or (counts and match[4]):
        raise ScriptError("syntax error: bad substitution")
    name = match[2]
    place = match[3]
    rest = match[4]
    is_list = place in ("@", "*") or name in ("@", "*")
    lists_names = match[1] and (place or rest in ("@", "*"))
    if lists_names or rest.startswith(("@", "/#", "/%")) or (is_list and LIST_OPERATOR.match(rest)):
        raise UnsupportedSyntaxError(f"the expansion ${{{inside}}}")
    if match[1]:
        name = scope.lookup(name)
    if is_list:
        values = scope.items("@" if name in ("@", "*") else name)
        if counts:
            return str(len(values))
        if values or not rest:
            return _listed(values, place or name, scope, quoted=quoted)
        value = ""
    elif place:
        at = scope.calculate(place)
        values = scope.items(name)
        value = values[at] if -len(values) <= at < len(values) else ""
    else:
        value = scope.lookup(name)
    if counts:
        return str(len(value))
    return (yield from _changed(name, value, rest, scope)) if rest else value


def _changed(name: str, value: str, rest: str, scope: Variables) -> Expanded:
    """Applies the operator that follows the name in `${…}` to the variable's value."""
    if match := re.fullmatch(r"(:?)([-=?+])(.*)", rest, re.DOTALL):
        is_there = bool(value) if match[1] else scope.is_set(name)
        if match[2] == "+":
            return (yield from text_of(match[3], scope)) if is_there else ""
        if is_there:
            return value
        other = yield from text_of(match[3], scope)
        if match[2] == "?":
            raise ScriptError(f"{name}: {other or 'parameter not set'}")
        if match[2] == "=":
            scope.assign(name, other)
        return other
    if match := re.fullmatch(r"(##?|%%?)(.*)", rest, re.DOTALL):
        return (yield from _trimmed(value, match[1], (yield from glob_of(match[2], scope)), scope))
    if match := re.fullmatch(r"/(/?)((?:\\.?|[^/\\])*)(?:/(.*))?", rest, re.DOTALL):
        scope.uses_bash_feature("${name/old/new}", is_in_ash=True)
        pattern, other = (yield from glob_of(match[2], scope)), (yield from text_of(match[3] or "", scope))
        return (yield from _replaced(value, pattern, other, scope, everywhere=bool(match[1])))
    if rest in ("^^", ",,", "^", ","):
        scope.uses_bash_feature(f"${{name{rest}}}")
        changed = value.upper() if rest[0] == "^" else value.lower()
        return changed if len(rest) == 2 else changed[:1] + value[1:]
    if rest.startswith(":"):
        scope.uses_bash_feature("${name:offset}", is_in_ash=True)
        first, _, length = rest[1:].partition(":")
        begin = scope.calculate(first)
        value = value[begin:]
        return value[: scope.calculate(length)] if length else value
    raise ScriptError("syntax error: bad substitution")


def _trimmed(value: str, sign: str, pattern: str, scope: Variables) -> Expanded:
    """Removes a prefix or a suffix, as in `${name##*/}`."""
    glob = glob_regex(pattern, is_lazy=sign == "#")
    regex = {"#": glob, "##": glob, "%": rf"(.*){glob}\z", "%%": rf"(.*?){glob}\z"}[sign]
    found = yield from scope.processes.patterns.glob(regex).search(value, anchored=True)
    if found is None:
        return value
    return value[found.end :] if sign[0] == "#" else found.group(1)


def _replaced(value: str, pattern: str, other: str, scope: Variables, *, everywhere: bool) -> Expanded:
    """`${name/old/new}`: replaces the longest match at the first position, or at all positions."""
    if not pattern:
        return value
    searcher = scope.processes.patterns.glob(glob_regex(pattern))
    return (yield from substitute(searcher, value, lambda _: other, scope.work, everywhere=everywhere))[0]
