"""Locates the credentials in a mounted file. Its names count as those of variables, and a value can fill its line."""

import re
from collections.abc import Iterator

from kubesim.drafts.credentials.positions import DEFAULT, QUOTED, find_assignments, value_of
from kubesim.drafts.credentials.values import (
    Found,
    Role,
    Services,
    holds_no_value,
    is_setting,
    mentions_credential,
    names_credential,
)

KEY = r"""["']?(?P<name>[A-Za-z_][\w.-]{0,80})(?:["']?[ \t]*=>?|["']:|:(?!\S))[ \t]*"""
LINE = re.compile(rf"^(?P<indent>[ \t]*(?:- )?){KEY}(?P<rest>[^\r\n]*)", re.MULTILINE)
ENTRY = re.compile(rf"""^[ \t]*+(?:- )?+(?>{KEY})?+(?:{QUOTED}|(?P<bare>[^\s#{{}}\[\]][^\r\n]*))""", re.MULTILINE)
LINE_END = re.compile(r"[,;]?(?:(?:^|[ \t])#.*)?[ \t]*$")
# After a name, each of these delimits its value. A lookup without a default has none.
DELIMITED = tuple(
    map(
        re.compile,
        (
            rf"""["']?\$+\{{[\w.-]+{DEFAULT}["']?""",
            rf"""[\w.]+\(["'][\w.-]+["'],[ \t]*(?:default=)?(?:{QUOTED})\)""",
            r"""[\w.]+[(\[]["'][A-Z][A-Z_]*\d?["'][)\]](?P<bare>)""",
            rf"(?:{QUOTED})(?:[ \t]*[,;}}].*)?",
        ),
    )
)
NGINX_ASSIGNMENT = re.compile(
    r"""\b(?:\w+_(?:header|param)[ \t]+["']?|set[ \t]+\$)(?P<name>[\w-]+)["']?[ \t]+"""
    rf"""(?:{QUOTED}|(?P<bare>[^\s;{{}}"']+))"""
)
FIELD_KEY = re.compile(rf"""(?<![\w.-])(?i:key)["']?:[ \t]*(?:{QUOTED}|(?<=[ \t])(?P<bare>[^\s"',{{}}\[]+))""")


def find_in_file(text: str, services: Services, *, is_script: bool) -> Iterator[Found]:
    """In a script, a command can follow an assignment on its line."""
    for name, found in (*find_assignments(text), *_directives(text, services), *(() if is_script else _lines(text))):
        if mentions_credential(name) and not _stays(name, found.value, services):
            yield found if names_credential(name) else found._replace(role=Role.PRIVATE)
    if not is_script:
        for found in filter(None, map(value_of, (*FIELD_KEY.finditer(text), *_entries_of_sections(text)))):
            if not _stays("", found.value, services):
                yield found._replace(role=Role.PRIVATE)


def _stays(name: str, value: str, services: Services) -> bool:
    return holds_no_value(value) or is_setting(name, value, services)


def _directives(text: str, services: Services) -> Iterator[tuple[str, Found]]:
    """`set $auth auth;` chooses an upstream."""
    for match in NGINX_ASSIGNMENT.finditer(text):
        found = value_of(match)
        if found and "$" not in found.value and not services.is_address(found.value):
            yield match["name"], found


def _lines(text: str) -> Iterator[tuple[str, Found]]:
    """The rest of each line that begins with a name, with the block that is indented below it."""
    for line in LINE.finditer(text):
        if not mentions_credential(line["name"]) or _opens_section(line):
            continue
        start = line.start("rest")
        value = LINE_END.sub("", line["rest"])
        if delimited := next(
            filter(None, (each.fullmatch(text, start, start + len(value)) for each in DELIMITED)), None
        ):
            if found := value_of(delimited):
                yield line["name"], found
        elif (end := _block_end(line)) > line.end() and not holds_no_value(value):
            yield line["name"], Found(start, end, text[start:end], Role.CREDENTIAL)
            if value[:1] in "|>":  # Other places have the value without the header of its block.
                yield line["name"], Found(line.end(), end, text[line.end() : end].strip(), Role.CREDENTIAL)
        else:  # What looks like a comment can be a part of the password.
            end = line.end() if "#" in line["rest"] else start + len(value)
            yield line["name"], Found(start, end, value, Role.CREDENTIAL)


def _entries_of_sections(text: str) -> Iterator[re.Match[str]]:
    """The entries of a mapping or a list below a name such as `credentials`."""
    for line in LINE.finditer(text):
        if names_credential(line["name"]) and _opens_section(line):
            yield from ENTRY.finditer(text, line.end(), _block_end(line))


def _opens_section(line: re.Match[str]) -> bool:
    return LINE_END.sub("", line["rest"]) in ("", "{", "[", "(")


def _block_end(line: re.Match[str]) -> int:
    block = re.compile(rf"(?:(?:[ \t]*\r?\n)+[ \t]{{{len(line['indent']) + 1},}}\S[^\r\n]*)*")
    match = block.match(line.string, line.end())
    return match.end() if match else line.end()
