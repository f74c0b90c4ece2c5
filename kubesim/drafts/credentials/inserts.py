"""Locates the strings of each SQL `INSERT` that has a column list, and names them after their columns."""

import re
from collections.abc import Iterator

from kubesim.drafts.credentials.values import Found, Role

INSERT = re.compile(
    r"\b(?:insert|replace)\s[^();\0]{1,200}\((?P<columns>[^();\0]+)\)[\w\s]{0,40}?\bvalues?\s*(?=\()", re.IGNORECASE
)
COLUMN = re.compile(r"\w[^,\\\"'`\]]*")
VALUE_COLUMN = re.compile(r"(value|setting|data|content|(^|_)v(al)?)$", re.IGNORECASE)
TOKEN = re.compile(
    r"""\s*+(?:--[^\n\0]*|/\*[^\0]*?\*/|(?P<string>'(?:[^'\\\0]|\\.|'')*+'|"(?:[^"\\\0]|\\.|"")*+")|(?P<sign>[^'"\0]))""",
    re.DOTALL,
)


def find_inserted(text: str) -> Iterator[tuple[str, Found]]:
    """Each string with its name. The items of the column list have no name."""
    at = 0
    while insert := INSERT.search(text, at):
        at = insert.end()
        columns = list(COLUMN.finditer(text, *insert.span("columns")))
        yield from (("", Found(*each.span(), each[0], Role.CREDENTIAL)) for each in columns)
        previous: dict[int, str] = {}
        for index, token in _strings_of_rows(text, at):
            at = token.end()
            column = columns[index][0].strip() if index < len(columns) else ""
            found = Found(token.start("string") + 1, at - 1, token["string"][1:-1], Role.CREDENTIAL)
            yield column, found
            if VALUE_COLUMN.search(column):  # A table of settings has the name in the column before.
                yield previous.get(index - 1, ""), found
            previous = {index: found.value}


def _strings_of_rows(text: str, at: int) -> Iterator[tuple[int, re.Match[str]]]:
    """Each string with the index of its column, also inside a call such as `MD5('…')`."""
    depth = index = 0
    while token := TOKEN.match(text, at):
        at = token.end()
        match token["sign"], depth:
            case "(", _:
                depth += 1
            case ",", 0:
                index = 0
            case ",", 1:
                index += 1
            case ";", _:
                return
            case _, 0 if token.lastgroup:
                return
            case ")", _:
                depth -= 1
            case None, _ if token["string"]:
                yield index, token
