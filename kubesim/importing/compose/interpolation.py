"""Interpolates variables in a Compose file (`$NAME`, `${NAME}` and its longer forms), and reads .env files.

| form | value |
|---|---|
| `${NAME:-text}`, `${NAME-text}` | text if NAME is empty or unset; if it is unset |
| `${NAME:?text}`, `${NAME?text}` | an error if NAME is empty or unset; if it is unset |
| `${NAME:+text}`, `${NAME+text}` | text if NAME is not empty; if it is set |
| `$$` | a dollar sign |

The text may itself contain variables.

Upstream: compose-spec/compose-go, template/template.go.
"""

import re
from collections.abc import Callable, Mapping
from pathlib import Path

from kubesim.importing.compose.errors import INVALID, ComposeError
from kubesim.kubectl.manifests import ManifestError, read_text

NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
OPERATOR = re.compile(r":?[-?+]")

Variables = Mapping[str, str]
Unset = Callable[[str], object]


class InterpolationError(ValueError):
    """A variable reference is malformed, or a required variable is missing."""

    def __init__(self, message: str, *, without_values: str = INVALID) -> None:
        super().__init__(message)
        self.without_values = without_values


def interpolate(text: str, variables: Variables, unset: Unset = lambda _: None) -> str:
    """Replaces the variables in a text. `unset` is called for each that has neither a value nor a default."""
    parts = []
    at = 0
    while (dollar := text.find("$", at)) >= 0:
        parts.append(text[at:dollar])
        rest = text[dollar + 1 :]
        if rest.startswith("$"):
            value = "$"
            at = dollar + 2
        elif rest.startswith("{"):
            end = _closing(text, dollar + 1)
            value = _braced(text[dollar + 2 : end], variables, unset)
            at = end + 1
        elif found := NAME.match(rest):
            value = _plain(found[0], variables, unset)
            at = dollar + 1 + found.end()
        else:
            # `$(` and the like mean something to a shell, not to Compose.
            value = "$"
            at = dollar + 1
        parts.append(value)
    return "".join([*parts, text[at:]])


def _plain(name: str, variables: Variables, unset: Unset) -> str:
    if name not in variables:
        unset(name)
    return variables.get(name, "")


def _closing(text: str, opening: int) -> int:
    """The position of the matching closing brace. Nested braces count; if one is unclosed, the last brace is used."""
    depth = 0
    for place in range(opening, len(text)):
        if text[place] == "{":
            depth += 1
        elif text[place] == "}":
            depth -= 1
            if depth == 0:
                return place
    if text.rfind("}") > opening:
        return text.rfind("}")
    raise InterpolationError(f'"${{" in "{text}" has no closing "}}"')


def _braced(inside: str, variables: Variables, unset: Unset) -> str:
    """The value of `${inside}`."""
    found = NAME.match(inside)
    if found is None:
        raise InterpolationError(f'"${{{inside}}}" has no variable name')
    name = found[0]
    rest = inside[found.end() :]
    if not rest:
        return _plain(name, variables, unset)
    operator = OPERATOR.match(rest)
    if operator is None:
        raise InterpolationError(
            f'"${{{inside}}}" is not a valid variable; the name must be followed by ":-", ":?", ":+" or "}}"'
        )
    value = variables.get(name)
    words = rest[operator.end() :]
    is_there = bool(value) if operator[0].startswith(":") else value is not None
    if operator[0].endswith("+"):
        return interpolate(words, variables, unset) if is_there else ""
    if is_there:
        return value or ""
    if operator[0].endswith("-"):
        return interpolate(words, variables, unset)
    reason = interpolate(words, variables, unset)
    required = f"the variable {name} is required"
    raise InterpolationError(required + (f": {reason}" if reason else ""), without_values=required)


# -- env file ------------------------------------------------------------------------------------------
# Env files: `.env` and the files in `env_file`.
#
# A line is `NAME=value`. Double quotes allow escapes and multiple lines, and single quotes are literal. Outside quotes,
# ` #` starts a comment. Unquoted and double-quoted values may use variables from earlier lines.
# Upstream: compose-spec/compose-go, dotenv/parser.go.

LINE = re.compile(
    r"""[ \t]*(?:export[ \t]+)?(?P<name>[\w.-]+)[ \t]*
    (?:[=:][ \t]*(?:'(?P<literal>(?:\\'|[^'])*)'|"(?P<quoted>(?:[^"\\]|\\.)*)"|(?P<bare>[^\n]*)))?
    [ \t]*(?:\#[^\n]*)?(?:\n|$)""",
    re.VERBOSE | re.DOTALL,
)
SKIPPED = re.compile(r"[ \t]*(?:#[^\n]*)?(?:\n|$)")
COMMENT = re.compile(r" #.*")
ESCAPE = re.compile(r"\\(.)", re.DOTALL)
ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "$": "$$", '"': '"', "\\": "\\"}


def read_env_file(
    path: Path, known: Variables, earlier: Variables | None = None, unset: Unset = lambda _: None
) -> dict[str, str]:
    """The variables of a file; see `parse_env`."""
    try:
        return parse_env(read_text(path), str(path), known, earlier, unset)
    except ManifestError as error:
        raise ComposeError(str(error)) from None


def read_raw_env_file(path: Path, known: Variables) -> dict[str, str]:
    """The variables of a file with `format: raw`: quotes and dollar signs are part of the value."""
    try:
        lines = read_text(path).splitlines()
    except ManifestError as error:
        raise ComposeError(str(error)) from None
    pairs = [line.lstrip().partition("=") for line in lines if not line.lstrip().startswith("#")]
    return {name.strip(): value if equals else known[name] for name, equals, value in pairs if equals or name in known}


def parse_env(
    text: str, source: str, known: Variables, earlier: Variables | None = None, unset: Unset = lambda _: None
) -> dict[str, str]:
    """The variables of a text. References are looked up in `known`, then in the text, then in `earlier` files."""
    text = text.replace("\r\n", "\n")
    found: dict[str, str] = {}
    at = 0
    while at < len(text):
        if skipped := SKIPPED.match(text, at):
            at = skipped.end()
            continue
        where = f"{source}, line {text.count(chr(10), 0, at) + 1}"
        line = LINE.match(text, at)
        if line is None:
            problem = f"{where}: expected NAME=value"
            raise ComposeError(f'{problem}, found "{text[at:].partition(chr(10))[0].strip()}"', without_values=problem)
        at = line.end()
        name = line["name"]
        try:
            value = _value(line, {**(earlier or {}), **found, **known}, unset)
        except InterpolationError as error:
            raise ComposeError(f"{where}: {name}: {error}", without_values=f"{where}: {error.without_values}") from None
        if value is not None:
            found[name] = value
    return found


def _value(line: re.Match[str], variables: Variables, unset: Unset) -> str | None:
    if (literal := line["literal"]) is not None:
        return str(literal).replace("\\'", "'")
    if (quoted := line["quoted"]) is not None:
        return interpolate(ESCAPE.sub(lambda found: ESCAPES.get(found[1], found[0]), quoted), variables, unset)
    if (bare := line["bare"]) is not None:
        if bare[:1] in ("'", '"'):
            raise InterpolationError("the quote is not closed")
        return interpolate(COMMENT.sub("", bare).strip(), variables, unset)
    return variables.get(line["name"])
