"""Finds the placeholders in a scenario's texts that nothing fills in, so that a student would read them as written.

`${NAME}` is filled in if NAME is a parameter. `{NAME}` is filled in only in a stop, which a run omits if the name is
unknown. Code may contain either form, for a shell or a template.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator, Sequence

from kubesim.kubectl.command import unknown
from kubesim.lessons.scenario.load import Loaded, read_document
from kubesim.lessons.scenario.parameters import PLACEHOLDER

TEXT_FIELD = re.compile(
    r"spec\.(?!cluster\.|.*\.(where|values|default)\.)"
    r"((.*\.)?(title|about|say|note|hint|conclusion|label|question|answer|text|ask|(ask|choices)\.\d+)"
    r"|experiment\.cases\..*)"
)
CODE = re.compile(r"(`+)[\s\S]*?\1|^(?: {4}|\t).*", re.MULTILINE)
VALUE = re.compile(r"(?<![\w$^{}])\{[^\W\d]\w*(:[^\s{}][^{}\n]*)?\}")
LITERAL = "for literal text, put it in backticks"


def unfilled_placeholders(loaded: Loaded) -> Iterator[str]:
    """Yields an error with the file and the line for each one in scenario.yaml and lesson.md."""
    parameters = read_document(loaded.path, "scenario").object["spec"].get("parameters", {})
    names = list(map(str, parameters))
    for path, text in _texts_in(loaded.document.object["spec"] | {"parameters": parameters}, ("spec",)):
        for problem in _problems_in(text, names, is_stop="stops" in path):
            yield f"{loaded.locate(*path)}: {'.'.join(path[1:])}: {problem}"
    page = loaded.folder / "lesson.md"
    if page.is_file() and not page.is_symlink():
        prose = _without_code(page.read_text(encoding="utf-8", errors="replace"))
        for number, line in enumerate(prose.split("\n"), 1):
            for found in (*PLACEHOLDER.finditer(line), *VALUE.finditer(line)):
                yield f"{page}, line {number}: {found[0]} is not filled in, as this file has no placeholders; {LITERAL}"


def _texts_in(value: object, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], str]]:
    if isinstance(value, dict | list):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _texts_in(each, (*path, str(key)))
    elif isinstance(value, str) and TEXT_FIELD.fullmatch(".".join(path)):
        yield path, value


def _problems_in(text: str, parameters: Sequence[str], *, is_stop: bool) -> Iterator[str]:
    prose = _without_code(text)
    for found in PLACEHOLDER.finditer(text):
        if found[1] in parameters:
            yield f"{found[0]} is not filled in within spec.parameters"
        elif difflib.get_close_matches(found[1], parameters):
            yield unknown(f"parameter {found[0]}", found[1], parameters)
        elif found[0] in prose:
            yield f"{found[0]} is not in spec.parameters; {LITERAL}"
    if is_stop:
        return
    for found in VALUE.finditer(prose):
        advice = f"the parameter is ${found[0]}" if found[0].strip("{}") in parameters else LITERAL
        yield f"{found[0]} is filled in only in a stop; {advice}"


def _without_code(markdown: str) -> str:
    """Keeps the line numbers."""
    return CODE.sub(lambda code: " " + "\n" * code[0].count("\n"), markdown)
