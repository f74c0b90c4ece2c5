"""Programs that print words, numbers and dates: echo, printf, expr, seq, date.

Left out: time zones, and the dates that `date -d` takes beside the usual ones.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from kubesim.containers.shell.expand import arithmetic
from kubesim.containers.shell.parse import ScriptError
from kubesim.containers.shell.patterns import regex
from kubesim.containers.shell.tools import Result, Shell, ToolError, all_plain, narrowed, now, number_of, options_of


def echo(shell: Shell, words: Sequence[str]) -> Result:
    """Its words."""
    end, escapes = "\n", False
    words = list(words)
    while words and re.fullmatch(r"-[neE]+", words[0]):
        escapes = (escapes or "e" in words[0]) and "E" not in words[0]
        end = "" if "n" in words.pop(0) else end
    text = " ".join(words)
    if escapes or (shell.base == "debian" and shell.name.rpartition("/")[2] in ("sh", "dash")):
        text, _, cut = escaped(text).partition("\\c")
        end = "" if cut or text.endswith("\\c") else end
    return Result(text + end)


def escaped(text: str) -> str:
    """`\\n`, `\\t`, `\\033` as the signs that they mean."""
    signs = {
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

    def sign(match: re.Match[str]) -> str:
        code = match[1]
        if code[0] == "x":
            return chr(int(code[1:], 16))
        return chr(int(code, 8)) if code[0] in "01234567" else signs.get(code, match[0])

    return re.sub(r"\\(x[0-9a-fA-F]{1,2}|0?[0-7]{1,3}|.)", sign, text)


def printf(shell: Shell, words: Sequence[str]) -> Result:
    """A format with its words."""
    rest = list(words[1:] if words[:1] == ["--"] else words)
    if not rest:
        raise ToolError("usage: printf FORMAT [ARG]...")
    template, out, err = escaped(rest.pop(0)), "", ""
    signs = re.compile(r"%[-+ 0#]*(?:\d+|\*)?(?:\.(?:\d+|\*))?[sdiuqbxXofFgeEGc%]")
    count = sum(sign != "%%" for sign in signs.findall(template))

    def put(match: re.Match[str]) -> str:
        nonlocal err
        if match[0] == "%%":
            return "%"
        form = match[0].replace("*", rest.pop(0) if rest else "0") if "*" in match[0] else match[0]
        form, value, kind = narrowed(form), rest.pop(0) if rest else "", form[-1]
        if kind in "sqbc":
            shown = escaped(value) if kind == "b" else value[:1] if kind == "c" else value
            return (form[:-1] + "s") % (f"'{shown}'" if kind == "q" and re.search(r"[^\w./:=-]", shown) else shown)
        if value[:1] in ("'", '"'):
            value = str(ord(value[1:2] or "\0"))
        if not re.fullmatch(r"\s*([-+]?(0[xX][0-9a-fA-F]+|\d*\.?\d*([eE][-+]?\d+)?))", value):
            err += f"{shell.name}: {value}: invalid number\n"
            value = "0"
        number = float(value or 0) if not value.lower().startswith("0x") else int(value, 16)
        return (form.replace("u", "d").replace("i", "d")) % (int(number) if kind in "diuxXo" else number)

    while True:
        out += signs.sub(put, template)
        if not rest or not count:
            return Result(out, err, int(bool(err)))


def expr(_shell: Shell, words: Sequence[str]) -> Result:
    """`expr 1 + 2`, `expr a = b`, `expr length abc`, `expr abc : 'a\\(.*\\)'`."""
    if words[:1] == ["length"] and len(words) == 2:
        return Result(f"{len(words[1])}\n")
    if words[:1] == ["substr"] and len(words) == 4:
        begin = number_of(words[2]) - 1
        return Result(f"{words[1][begin : begin + number_of(words[3])]}\n")
    if len(words) == 3 and words[1] == ":":
        match = re.match(regex(words[2], extended=False), words[0])
        found = "" if match is None else (match[1] or "") if match.re.groups else str(match.end())
        return Result(f"{found or (0 if '(' not in words[2] else '')}\n", code=int(found in ("", "0")))
    if len(words) == 3 and words[1] in ("=", "!="):
        holds_so = (words[0] == words[2]) is (words[1] == "=")
        return Result(f"{int(holds_so)}\n", code=int(not holds_so))
    if not words or any(re.search(r"[^\d+*/%<>=!()&| -]", word) for word in words):
        raise ToolError("syntax error", 2)
    try:
        value = arithmetic(" ".join(words), lambda _: "", lambda _name, _value: None)
    except ScriptError as error:
        raise ToolError(str(error), 2) from None
    return Result(f"{value}\n", code=int(not value))


def seq(_shell: Shell, words: Sequence[str]) -> Result:
    """Numbers: `seq 5`, `seq 1 2 9`, `seq -w 1 10`, `seq -s, 3`."""
    spelt = [word for word in words if not re.fullmatch(r"-?[\d.]+", word)]
    options, rest = options_of(spelt, "ws:f:"), [word for word in words if re.fullmatch(r"-?[\d.]+", word)]
    if not rest or options.words:
        raise ToolError("invalid number" if rest or spelt else "missing operand")
    first, step, last = (
        (["1", "1"][: 3 - len(rest)] if len(rest) < 2 else []) + rest if len(rest) != 2 else [rest[0], "1", rest[1]]
    )
    places = max(len(word.partition(".")[2]) for word in (first, step, last))
    value, numbers = float(first), list[str]()
    while (
        (value <= float(last) + 1e-9 if float(step) > 0 else value >= float(last) - 1e-9)
        and len(numbers) < 100_000
        and float(step)
    ):
        numbers.append(options.get("f", f"%.{places}f") % value)
        value += float(step)
    width = max(map(len, numbers), default=0) if "w" in options else 0
    text = options.get("s", "\n").join(number.zfill(width) for number in numbers)
    return Result(f"{text}\n" if numbers else "")


def date(shell: Shell, words: Sequence[str]) -> Result:
    """The virtual date; `-d @0`, `-d '2024-01-01'`, `-d '1 hour ago'`, `+FORMAT`, `-I`."""
    words = [re.sub(r"^-I(\w+)$", r"--iso-8601=\1", word) for word in words]
    options = options_of(words, "ud:IRr:s:", "date= utc iso-8601= rfc-3339=")
    moment, text = now(shell), options.get("d", options.get("date"))
    if text:
        moment = _dated(text, moment)
    if options.words and options.words[0].startswith("+"):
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
        return datetime.fromtimestamp(int(text[1:]), UTC)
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
        raise ToolError(f"invalid date '{text}'") from None
    return found if found.tzinfo else found.replace(tzinfo=UTC)


WORD_TOOLS = all_plain({"date": date, "echo": echo, "expr": expr, "printf": printf, "seq": seq})
