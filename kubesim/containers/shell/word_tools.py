"""Tools that print strings, numbers and dates: echo, printf, expr, seq and date.

Not supported: time zones, and uncommon formats of `date -d`.
"""

import re
from collections import deque
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from io import StringIO

from kubesim.api.regexp import PatternError
from kubesim.containers.program import ERR, OUT, Program, Write
from kubesim.containers.shell.arithmetic import arithmetic
from kubesim.containers.shell.errors import NotSimulatedError, ScriptError
from kubesim.containers.shell.tools import (
    Result,
    Shell,
    Tool,
    ToolError,
    check_size,
    now,
    number_of,
    options_of,
    plain,
    print_result,
    width_of,
)
from kubesim.containers.shell.work import BATCH_LENGTH, Working

ESCAPE = re.compile(r"\\(x[0-9a-fA-F]{1,2}|0?[0-7]{1,3}|.)")
ESCAPES = {
    "n": "\n",
    "t": "\t",
    "r": "\r",
    "\\": "\\",
    "a": "\a",
    "b": "\b",
    "f": "\f",
    "v": "\v",
    "e": "\033",
    '"': '"',
}
CONVERSION = re.compile(r"(%[-+ 0#]{0,8}(?:\d{1,12}|\*)?(?:\.(?:\d{1,12}|\*))?[sdiuqbxXofFgeEGc%])")
NUMBER = re.compile(r"\s*[-+]?(?:0[xX][0-9a-fA-F]+|\d*(?:\.\d*)?(?:[eE][-+]?\d+)?)")
CONVERSION_STEPS = 4
CONVERSIONS_MAX = 100_000  # Per format string.
FORMAT_GROWTH = 256  # The most by which `strftime` lengthens a format.
DIGITS_MAX = 40
OUTPUT_LENGTH = 1 << 15


def echo(shell: Shell, words: Sequence[str]) -> Program:
    """Prints its arguments."""
    end = "\n"
    escapes = False
    first = 0
    while first < len(words) and re.fullmatch(r"-[neE]+", words[first]):
        escapes = (escapes or "e" in words[first]) and "E" not in words[first]
        end = "" if "n" in words[first] else end
        first += 1
        yield from shell.work.spend(1)
    text = " ".join(words[first:])
    if escapes or (shell.base == "debian" and shell.name.rpartition("/")[2] in ("sh", "dash")):
        text, _, cut = (yield from expand_escapes(shell, text)).partition("\\c")
        end = "" if cut or text.endswith("\\c") else end
    return (yield from print_result(Result(text + end)))


def expand_escapes(shell: Shell, text: str) -> Working[str]:
    """Replaces backslash escapes with the characters that they stand for."""
    found = StringIO()
    place = 0
    for match in ESCAPE.finditer(text):
        found.write(text[place : match.start()] + _unescaped(match[1]))
        place = match.end()
        yield from shell.work.spend(1)
    return found.getvalue() + text[place:]


def _unescaped(code: str) -> str:
    if code[0] == "x" and code[1:]:
        return chr(int(code[1:], 16))
    return chr(int(code, 8)) if code[0] in "01234567" else ESCAPES.get(code, f"\\{code}")


def printf(shell: Shell, words: Sequence[str]) -> Program:
    """Formats and prints its arguments."""
    rest = deque(words[1:] if words[:1] == ["--"] else words)
    if not rest:
        raise ToolError("usage: printf FORMAT [ARG]...")
    if words[0] == "-v":
        raise NotSimulatedError("the option -v", "Use NAME=$(printf …).")
    template = yield from expand_escapes(shell, rest.popleft())
    if template.count("%") > CONVERSIONS_MAX:
        raise ToolError(f"the format has more than {CONVERSIONS_MAX} conversions")
    parts = CONVERSION.split(template)  # Alternating literal text and conversions.
    if any("%" in text for text in parts[::2]):
        raise NotSimulatedError(f"the format {template!r}")
    out = ""
    code = 0
    while True:
        before = len(rest)
        for place, part in enumerate(parts):
            text, problem = (yield from _converted(shell, part, rest)) if place % 2 else (part, "")
            out += text
            if problem:
                code = 1
                yield Write(ERR, problem.encode())
            if len(out) > OUTPUT_LENGTH:
                yield Write(OUT, out.encode())
                out = ""
            yield from shell.work.spend(CONVERSION_STEPS)
        if len(rest) in (0, before):
            return (yield from print_result(Result(out, code=code)))


def _converted(shell: Shell, conversion: str, rest: deque[str]) -> Working[tuple[str, str]]:
    """The text of one conversion, which takes its values from `rest`, and an error message."""
    kind = conversion[-1]
    if kind == "%":
        return "%", ""
    form = conversion
    while "*" in form:
        form = form.replace("*", str(int(rest.popleft() or 0) if rest else 0), 1)
    check_size(width_of(form))
    value = rest.popleft() if rest else ""
    problem = ""
    if kind == "b":
        value = yield from expand_escapes(shell, value)
    if kind == "q" and re.search(r"[^\w./:=-]", value):
        value = f"'{value}'"
    if kind in "sqbc":
        return (form[:-1] + "s") % (value[:1] if kind == "c" else value), ""
    if value[:1] in ("'", '"'):
        value = str(ord(value[1:2] or "\0"))
    if not NUMBER.fullmatch(value):
        problem = f"{shell.name}: {value}: invalid number\n"
        value = "0"
    number = int(value, 16) if "x" in value.lower() else Decimal(value.strip() or 0)
    if kind not in "diuxXo":
        return form % float(number), problem
    if not -(1 << 64) < number < 1 << 64:
        raise ToolError(f"{value}: Numerical result out of range")
    return form.replace("u", "d").replace("i", "d") % int(number), problem


def expr(shell: Shell, words: Sequence[str]) -> Program:
    """`expr 1 + 2`, `expr a = b`, `expr length abc`, `expr abc : 'a\\(.*\\)'`."""
    if len(words) != 3 or words[1] != ":":
        return (yield from print_result(_evaluated(words)))
    try:
        regex = shell.processes.patterns.posix(words[2], extended=False)
    except PatternError:
        raise ToolError(f"bad regex '{words[2]}'", 2) from None
    match = yield from regex.search(words[0], anchored=True)
    found = "" if regex.group_count else "0"
    if match is not None:
        found = match.group(1) if regex.group_count else str(match.end)
    return (yield from print_result(Result(f"{found}\n", code=int(found in ("", "0")))))


def _evaluated(words: Sequence[str]) -> Result:
    if words[:1] == ["length"] and len(words) == 2:
        return Result(f"{len(words[1])}\n")
    if words[:1] == ["substr"] and len(words) == 4:
        begin = number_of(words[2]) - 1
        return Result(f"{words[1][begin : begin + number_of(words[3])]}\n")
    if len(words) == 3 and words[1] in ("=", "!="):
        holds_so = (words[0] == words[2]) is (words[1] == "=")
        return Result(f"{int(holds_so)}\n", code=int(not holds_so))
    if not words:
        raise ToolError("syntax error", 2)
    if any(re.search(r"[^\d+*/%<>=!()&| -]", word) for word in words):
        raise NotSimulatedError("this expression", "It supports integers, =, !=, :, length and substr.")
    try:
        value = arithmetic(" ".join(words), lambda _: "", lambda _name, _value: None)
    except ScriptError as error:
        raise ToolError(str(error), 2) from None
    return Result(f"{value}\n", code=int(not value))


def seq(shell: Shell, words: Sequence[str]) -> Program:
    """Numbers: `seq 5`, `seq 1 2 9`, `seq -w 1 10`, `seq -s, 3`."""
    spelt = [word for word in words if not re.fullmatch(r"-?[\d.]+", word)]
    options = options_of(spelt, "ws:f:")
    rest = [word for word in words if re.fullmatch(r"-?[\d.]+", word)]
    if not rest or len(rest) > 3 or options.words:
        raise ToolError("invalid number" if rest or spelt else "missing operand")
    places = max(len(word.partition(".")[2]) for word in rest)
    texts = (rest[0] if len(rest) > 1 else "1", rest[1] if len(rest) > 2 else "1", rest[-1])
    first, step, last = (_scaled(text, places) for text in texts)  # Integers, so that no rounding error adds up.
    if not step:
        raise ToolError("invalid Zero increment value: '0'")
    form = options.get("f")
    between = options.get("s", "\n")
    if form and (form.replace("%%", "").count("%") != 1 or "*" in form or "%(" in form):
        raise ToolError(f"the format '{form}' needs exactly one % directive")

    def shown(number: int) -> str:
        if form:
            return str(form % (number / 10**places))
        whole, fraction = divmod(abs(number), 10**places)
        return f"{'-' if number < 0 else ''}{whole}.{fraction:0{places}}"

    check_size(width_of(form))
    show = shown if form or places else str
    numbers = range(first, last + (1 if step > 0 else -1), step)
    width = max(len(show(numbers[0])), len(show(numbers[-1]))) if numbers else 0
    length = max(1, min(BATCH_LENGTH * 2, OUTPUT_LENGTH // (width + len(between) + 1)))
    while batch := numbers[:length]:
        numbers = numbers[length:]
        cells = (show(number).zfill(width) for number in batch) if "w" in options else map(show, batch)
        shell.work.add(len(batch) // 4 if show is str else len(batch))
        yield Write(OUT, (between.join(cells) + (between if numbers else "\n")).encode())
    return 0


def _scaled(text: str, places: int) -> int:
    whole, _, fraction = text.partition(".")
    if len(text) > DIGITS_MAX or "." in fraction or not text.strip("-."):
        raise ToolError(f"invalid number '{text}'")
    return int(whole + fraction.ljust(places, "0"))


def date(shell: Shell, words: Sequence[str]) -> Result:
    """The virtual date; `-d @0`, `-d '2024-01-01'`, `-d '1 hour ago'`, `+FORMAT`, `-I`."""
    words = [re.sub(r"^-I(\w+)$", r"--iso-8601=\1", word) for word in words]
    options = options_of(words, "ud:IR", "date= utc iso-8601= rfc-3339=")
    if options.words and not options.words[0].startswith("+"):
        raise NotSimulatedError("setting the date")
    if shell.variables.get("TZ", "") not in ("", "UTC", "Etc/UTC") and "u" not in options:
        shell.notice("date: the time zone in TZ", "the time is in UTC")
    moment = now(shell)
    text = options.get("d", options.get("date"))
    if text:
        moment = _dated(text, moment)
    if options.words and options.words[0].startswith("+"):
        check_size(len(options.words[0]) * FORMAT_GROWTH)
        template = (
            options.words[0][1:]
            .replace("%s", str(int(moment.timestamp())))
            .replace("%N", f"{shell.unix_ns() % 10**9:09d}")
        )
        return Result(moment.strftime(template) + "\n")
    if "iso-8601" in options or "rfc-3339" in options:
        return Result(
            f"{moment:%Y-%m-%dT%H:%M:%S+00:00}\n" if options.get("iso-8601") != "date" else f"{moment:%Y-%m-%d}\n"
        )
    if "I" in options:
        return Result(f"{moment:%Y-%m-%d}\n")
    return Result(
        f"{moment:%a, %d %b %Y %H:%M:%S} +0000\n" if "R" in options else f"{moment:%a %b %e %H:%M:%S} UTC {moment:%Y}\n"
    )


def _dated(text: str, moment: datetime) -> datetime:
    if re.fullmatch(r"@\d+", text):
        return datetime.fromtimestamp(0, UTC) + timedelta(seconds=int(text[1:]))
    if match := re.fullmatch(r"([-+]?)\s*(\d+)\s*(second|sec|minute|min|hour|day|week)s?( ago)?", text.strip()):
        unit = {"sec": "second", "min": "minute"}.get(match[3], match[3])
        change = timedelta(**{f"{unit}s": int(match[2])})
        return moment - change if match[4] or match[1] == "-" else moment + change
    days = {"now": 0, "today": 0, "yesterday": -1, "tomorrow": 1}
    if text in days:
        return moment + timedelta(days=days[text])
    try:
        found = datetime.fromisoformat(text.replace("Z", "+00:00").removesuffix(" UTC"))
    except ValueError:
        raise NotSimulatedError(f"the date '{text}'", "Use one such as 2026-01-31, @0 or '1 hour ago'.") from None
    return found if found.tzinfo else found.replace(tzinfo=UTC)


WORD_TOOLS: dict[str, Tool] = {"date": plain(date), "echo": echo, "expr": expr, "printf": printf, "seq": seq}
