"""Finds the sentences of a scenario, an exercise or a course that need quotes in YAML.

A parser's error rarely says so, and after a stray quote it names a later line. A sentence that is valid YAML of another
type is reported by problems.py.
"""

import re
from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

import yaml

from kubesim.api.go_yaml import EXCESSIVE_ALIASING
from kubesim.kubectl import Manifest, ManifestError, compose

SENTENCE_FIELDS = (
    "about", "answer", "because", "conclusion", "hint", "label", "note", "otherwise", "outcome", "question", "rule",
    "say", "subtitle", "text", "title",
)  # fmt: skip
PROSE_FIELDS = (*SENTENCE_FIELDS, "ask", "assumes", "choices", "hints", "outcomes")
TEXT_FIELDS = (*PROSE_FIELDS, "kubectl", "prepare", "refused", "run", "solution")
LINE_BREAK = re.compile(r"\r\n|[\r\n\x85\u2028\u2029]")
ENTRY = re.compile(r"(?P<indent> *(?:- +)?)(?:(?P<field>[a-z]\w*):(?: +|$))?(?P<value>.*)")
BLOCK_SCALAR = re.compile(r"[|>][-+\d]*( +#| *$)")
OPEN_SCALAR = re.compile(r"""[|>]|"[^"]*$|'[^']*$""")  # Its next line is text, even if it looks like a field.
COLLECTION = re.compile(r"\[|\{ *(\w+: |$)")
FIELD_IN_COLLECTION = re.compile(rf"[{{,] *({'|'.join(TEXT_FIELDS)}): |\b({'|'.join(TEXT_FIELDS)}): +\[")
IN_COLLECTION = 'inside { } or [ ], put a text in quotes if it has a comma, a bracket, a backtick or ": "'
SUSPECTS_MAX = 10  # The file is parsed twice for each.


class Text(NamedTuple):
    """The value of a field or a list item as it is written, from the line `start` to before the line `end`."""

    start: int
    end: int
    prefix: str
    value: str


def explain_syntax_error(content: str, source: str, error: str) -> str:
    """Returns the parser's `error`, or a better one if a text needs quotes."""
    if error.endswith(EXCESSIVE_ALIASING):
        return f"{source}: excessive aliasing: its YAML aliases (*NAME) expand to too many values; use fewer of them"
    lines = LINE_BREAK.split(content)
    suspects = (text for text in _texts_in(lines) if not _is_yaml(lines[text.start : text.end]))
    for text in islice(suspects, SUSPECTS_MAX):
        fixed = text.prefix + _quoted(text.value)
        if not _is_yaml(lines[: text.end]) and _is_yaml([*lines[: text.start], fixed]):
            return f"{source}, line {text.start + 1}: this is not valid YAML; put the text in quotes: {fixed.strip()}"
    found = re.match(r", line (\d+): .*?: (did not find expected|found character)", error.removeprefix(source))
    line = "".join(lines[int(found[1]) - 1 : int(found[1])]) if found else ""
    return f"{error}; {IN_COLLECTION}" if FIELD_IN_COLLECTION.search(line) else error


def _texts_in(lines: list[str]) -> Iterator[Text]:
    entries = [entry for line in lines if (entry := ENTRY.match(line))]
    field_at: dict[int, str] = {}  # The enclosing fields, by their column.
    end = 0
    for start, entry in enumerate(entries):
        if start < end or not (entry["field"] or "-" in entry["indent"]):
            continue
        column = entry.end("indent")
        field_at = {outer: name for outer, name in field_at.items() if outer < column}
        if entry["field"]:
            field_at[column] = entry["field"]
        field = next(reversed(field_at.values()), "")
        is_list = field not in SENTENCE_FIELDS and (not entry["value"] or COLLECTION.match(entry["value"]))
        if field not in TEXT_FIELDS or is_list:
            continue
        end = start + 1
        while end < len(entries) and _continues(entry, entries[end]):
            end += 1
        value = " ".join(filter(None, map(str.strip, [entry["value"], *lines[start + 1 : end]])))
        if not BLOCK_SCALAR.match(entry["value"]):
            yield Text(start, end, f"{lines[start][: entry.start('value')].rstrip()} ", value)


def _continues(first: re.Match[str], later: re.Match[str]) -> bool:
    """Whether a later line belongs to a value. A field that is indented too far is another mistake."""
    if not later[0].strip():
        return True
    column = first.end("indent") if first["field"] else first["indent"].index("-")
    is_deeper = later[0].startswith(" " * (column + 1))
    return is_deeper and (not later["field"] or bool(OPEN_SCALAR.match(first["value"])))


def _is_yaml(lines: list[str]) -> bool:
    try:
        compose("\n".join(lines), "")
    except ManifestError:
        return False
    return True


def _quoted(value: str) -> str:
    """Quotes a text, in place of the quotes that were meant to enclose it."""
    for quote in "'\"":
        if value.startswith(quote) and (value.endswith(quote) or value.count(quote) == 1):
            value = value[1:].removesuffix(quote)
            break
    if '"' in value or "\\" in value:
        return "'" + value.replace("'", "''") + "'"
    return f'"{value}"'


def truncated_sentences(content: str, document: Manifest) -> Iterator[str]:
    """Yields a warning for each sentence whose end YAML reads as a comment. An evident comment gets none."""
    lines = LINE_BREAK.split(content)
    for node in _unquoted_sentences(document.node, "", set()):
        rest = "".join(lines[node.end_mark.line : node.end_mark.line + 1])[node.end_mark.column :]
        follows_sentence = rest.startswith(" # ") and node.value.endswith((".", "?", "!"))
        if rest.startswith(" #") and not follows_sentence:
            yield (
                f'{document.source}, line {node.end_mark.line + 1}: YAML reads "{rest.strip()}" as a comment; '
                "put the whole text in quotes, or two spaces before a comment"
            )


def _unquoted_sentences(node: yaml.Node, field: str, seen: set[yaml.Node]) -> Iterator[yaml.ScalarNode]:
    if node in seen:  # An alias.
        return
    seen.add(node)
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            yield from _unquoted_sentences(value, key.value, seen)
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from _unquoted_sentences(item, field, seen)
    elif isinstance(node, yaml.ScalarNode) and field in PROSE_FIELDS and not node.style:
        yield node
