"""Splits a script into words and operators. Quotes stay in the words, and a here-document becomes one quoted word."""

import re

from kubesim.containers.shell.errors import ScriptError, UnsupportedSyntaxError

OPERATORS = ("&&", "||", "|&", ";;", ">>", ";", "&", "|", "(", ")", "<", ">", "\n")
REDIRECTION = re.compile(r"(\d?)(?:([<>]&)(\d|-)|(&?>>|&>|<<<|<<-?|<|>\|?))")
CONDITION_SIGNS = ("&&", "||", "(", ")", "<", ">")
BLANKS = " \t\r"
ORDINARY = re.compile(r"""[^ \t\r\n;&|<>()\\'"$`]+""")  # Runs of ordinary characters: in a word,
QUOTED = re.compile(r'[^\\"$]+')  # between double quotes,
BRACKETED = re.compile(r"""[^\\'"(){}]+""")  # and between brackets.
IN_DOCUMENT = re.compile(r'\\.|"|\$[({]')
SPACES = re.compile(f"[{BLANKS}]+")
# Fall-through in `case`, a descriptor for reading and writing, and one that is named by a variable.
OTHER_OPERATOR = re.compile(r";;?&(?![>&])|\d?<>|\{\w+\}[<>]")
# Parsing is not preempted, so its input is limited.
SCRIPT_LENGTH_MAX = 1 << 20
TOKENS_MAX = 20_000
BRACKETS_MAX = 60


class _Here:
    """A here-document whose body has not been read yet."""

    def __init__(self, place: int, sign: str, word: str) -> None:
        self.place = place  # The index of its token.
        self.strips_tabs = sign.endswith("-")
        self.is_quoted = any(mark in word for mark in "'\"\\")
        self.end = re.sub(r"['\"\\]", "", word)


def tokens_of(script: str, *, is_partial: bool = False) -> list[str]:
    """Splits a script into words and operators."""
    tokens: list[str] = []
    awaited: list[_Here] = []
    place = 0
    while place < len(script):
        if len(tokens) > TOKENS_MAX or len(script) > SCRIPT_LENGTH_MAX:
            raise ScriptError(f"the script is too long: the limits are {TOKENS_MAX} words and 1 MiB")
        sign = script[place]
        if sign in BLANKS or script.startswith("\\\n", place):
            place = place + 2 if sign == "\\" else _skip(SPACES, script, place)
        elif sign == "#":
            end = script.find("\n", place)
            place = len(script) if end < 0 else end
        elif sign == "\n" and awaited:
            tokens.append("\n")
            place = _read_documents(script, place + 1, awaited, tokens, is_partial=is_partial)
        elif match := OTHER_OPERATOR.match(script, place):
            raise UnsupportedSyntaxError(f"the operator {match[0]}")
        elif script.startswith(("<(", ">("), place) and _starts_word(script, place):
            end = bracket_end(script, place + 1)
            tokens.append(script[place:end])
            place = end
        elif (match := REDIRECTION.match(script, place)) and (match[1] == "" or _starts_word(script, place)):
            tokens.append(match[0])
            place = match.end()
            if (match[4] or "").startswith("<<") and match[4] != "<<<":
                while script.startswith(tuple(BLANKS), place):
                    place += 1
                end = word_end(script, place)
                awaited.append(_Here(len(tokens), match[4], script[place:end]))
                tokens.append("")
                place = end
        elif script.startswith("((", place) and (end := bracket_end(script, place)) and script[end - 2] == ")":
            tokens.append(script[place:end])
            place = end
        elif operator := next((each for each in OPERATORS if script.startswith(each, place)), ""):
            tokens.append(operator)
            place += len(operator)
        else:
            end = word_end(script, place)
            if re.fullmatch(r"[A-Za-z_]\w*\+?=", script[place:end]) and script[end : end + 1] == "(":
                end = bracket_end(script, end)
            tokens.append(script[place:end])
            place = _read_condition(script, end, tokens) if tokens[-1] == "[[" else end
    return tokens


def _read_documents(script: str, place: int, awaited: list[_Here], tokens: list[str], *, is_partial: bool) -> int:
    """Reads the bodies of a line's here-documents; returns the position at which the script continues."""
    for here in awaited:
        lines = []
        while place < len(script):
            end = script.find("\n", place)
            line = script[place : len(script) if end < 0 else end]
            place = len(script) if end < 0 else end + 1
            line = line.lstrip("\t") if here.strips_tabs else line
            if line == here.end:
                break
            lines.append(f"{line}\n")
        else:
            if is_partial:
                raise ScriptError("unterminated here-document")
        text = "".join(lines)
        quoted = "'" + text.replace("'", "'\\''") + "'"
        tokens[here.place] = quoted if here.is_quoted else _double_quoted(text)
    awaited.clear()
    return place


def _double_quoted(text: str) -> str:
    """A here-document as a word. Its double quotes are ordinary characters, except in `$(…)` and `${…}`."""
    parts = ['"']
    place = 0
    while match := IN_DOCUMENT.search(text, place):
        end = bracket_end(text, match.start() + 1) if match[0].startswith("$") else match.end()
        special = text[match.start() : end]
        parts += [text[place : match.start()], {'"': '\\"', '\\"': '\\\\\\"'}.get(special, special)]
        place = end
        if len(parts) > 2 * TOKENS_MAX:
            raise ScriptError(f"the script is too long: the limits are {TOKENS_MAX} words and 1 MiB")
    return "".join((*parts, text[place:], '"'))


def _read_condition(script: str, place: int, tokens: list[str]) -> int:
    """Tokenizes `[[ … ]]`, where `<` is a comparison and the pattern after `=~` may contain brackets."""
    while place < len(script):
        if script[place] in " \t\n":
            place += 1
            continue
        is_pattern = tokens[-1] == "=~"
        sign = "" if is_pattern else next((each for each in CONDITION_SIGNS if script.startswith(each, place)), "")
        end = place + len(sign) if sign else (_pattern_end if is_pattern else word_end)(script, place)
        tokens.append(script[place:end])
        place = max(end, place + 1)
        if tokens[-1] == "]]":
            return place
    raise ScriptError('syntax error: unexpected end of file (expecting "]]")')


def _pattern_end(script: str, place: int) -> int:
    """Where the regular expression after `=~` ends. It may contain spaces in quotes, in parentheses or escaped."""
    depth = 0
    while place < len(script) and (depth > 0 or script[place] not in " \t\n"):
        sign = script[place]
        depth += (sign == "(") - (sign == ")")
        place = _after(script, sign, place + 1) if sign in "'\"" else place + 1 + (sign == "\\")
    return place


def _starts_word(script: str, place: int) -> bool:
    return place == 0 or script[place - 1] in " \t\n;|&("


def word_end(script: str, place: int) -> int:
    """Where the word that begins at `place` ends."""
    start = place
    while place < len(script):
        sign = script[place]
        if sign == "(" and place > start and script[place - 1] in "?*+@!" and script[start:place] != "!":
            raise UnsupportedSyntaxError(f"the extended pattern {script[place - 1]}(…)")
        if sign in " \t\r\n;&|<>()":
            return place
        if sign == "\\":
            place += 2
        elif sign == "'":
            place = _after(script, "'", place + 1)
        elif sign == '"':
            place = _quote_end(script, place + 1)
        elif script.startswith(("$(", "${"), place):
            place = bracket_end(script, place + 1)
        elif sign == "`":
            place = _after(script, "`", place + 1)
        else:
            place = _skip(ORDINARY, script, place)
    return min(place, len(script))


def _skip(run: re.Pattern[str], script: str, place: int) -> int:
    """The position after a run of characters, or after a single other one."""
    match = run.match(script, place)
    return match.end() if match else place + 1


def _after(script: str, sign: str, place: int) -> int:
    end = script.find(sign, place)
    if end < 0:
        raise ScriptError("syntax error: unterminated quoted string")
    return end + 1


def _quote_end(script: str, place: int) -> int:
    while place < len(script):
        if script[place] == "\\":
            place += 2
        elif script[place] == '"':
            return place + 1
        elif script.startswith("$(", place):
            place = bracket_end(script, place + 1)
        else:
            place = _skip(QUOTED, script, place)
    raise ScriptError("syntax error: unterminated quoted string")


def bracket_end(script: str, place: int) -> int:
    """The position after the bracket that closes the one at `place`."""
    opening = script[place]
    closing = {"(": ")", "{": "}"}[opening]
    depth = 0
    while place < len(script):
        sign = script[place]
        if sign == "\\":
            place += 2
            continue
        if sign == "'" and opening == "(":
            place = _after(script, "'", place + 1)
            continue
        if sign == '"':
            place = _quote_end(script, place + 1)
            continue
        depth += (sign == opening) - (sign == closing)
        if depth > BRACKETS_MAX:
            raise ScriptError("syntax error: nesting is too deep")
        place = place + 1 if sign in "(){}" else _skip(BRACKETED, script, place)
        if not depth:
            return place
    raise ScriptError(f'syntax error: unexpected end of file (expecting "{closing}")')
