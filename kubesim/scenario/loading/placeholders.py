"""Finds the placeholders in a scenario or an exercise that nothing fills in.

`${NAME}` is filled in if NAME is a parameter. `{NAME}` is filled in only in a stop, which a run omits if the name is
unknown. Code may contain either form, for a shell or a template.
"""

import difflib
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from markdown_it import MarkdownIt

from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.kubectl import KubectlError, ManifestError, parse_command
from kubesim.kubectl.command import unknown
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.loading.loaded import Loaded

TEXT_FIELD = re.compile(
    r"spec\.(?!(cluster|gives|files)\.|.*\.(where|values|default)\.)"
    r"((.*\.)?(title|about|say|note|hint|rule|conclusion|label|question|answer|text|ask|because|otherwise)"
    r"|(.*\.)?(ask|choices|hints)\.\d+"
    r"|experiment\.cases\..*)"
)
COMMAND_FIELD = re.compile(r"spec\.steps\.\d+\.kubectl(\.\d+)?")
PAGES = ("lesson.md", "answers.md")
MARKDOWN = MarkdownIt("commonmark", {"html": False})
CODE_SPAN = re.compile(r"(`+)(?:.|\n(?!\n))*?\1")
# Both also match invalid spellings, such as `${max-surge}` and `{ name }`.
PLACEHOLDER = re.compile(r"\$\{( *[\w.-]+ *)\}")
VALUE = re.compile(r"(?<![\w$^{}])\{ *[^\W\d][\w.-]*(:[^\s{}][^{}\n]*)? *\}")
LITERAL = "for literal text, put it in backticks"


def unfilled_placeholders(loaded: Loaded) -> Iterator[str]:
    """Yields an error with the file and the line for each one in the YAML files and in the Markdown pages."""
    parameters = read_document(loaded.path, "scenario").object["spec"].get("parameters", {})
    names = list(map(str, parameters))
    for path, text in texts_in(loaded.document.object["spec"] | {"parameters": parameters}, ("spec",)):
        problems = list(_problems_in_field(path, text, names))
        if loaded.parameters and COMMAND_FIELD.fullmatch(".".join(path)):
            problems += _problems_in_manifests(loaded, text)
        for problem in problems:
            yield f"{loaded.locate(*path)}: {'.'.join(path[1:])}: {problem}"
    for page in (loaded.folder / name for name in PAGES):
        if not page.is_file() or page.is_symlink():
            continue
        prose = _without_code(page.read_text(encoding="utf-8-sig", errors="replace"))
        for number, line in enumerate(prose.split("\n"), 1):
            for found in (*PLACEHOLDER.finditer(line), *VALUE.finditer(line)):
                yield f"{page}, line {number}: {found[0]} is not filled in, as this file has no placeholders; {LITERAL}"


def texts_in(value: object, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yields every string in a document, with its path."""
    if isinstance(value, dict | list):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from texts_in(each, (*path, str(key)))
    elif isinstance(value, str):
        yield path, value


def _problems_in_field(path: Sequence[str], text: str, parameters: Sequence[str]) -> Iterator[str]:
    field = ".".join(path)
    if TEXT_FIELD.fullmatch(field):
        yield from _problems_in_text(text, parameters, is_stop="stops" in path)
    elif COMMAND_FIELD.fullmatch(field):
        yield from _misspelled_in(text.partition(" -- ")[0], parameters)  # The rest is for a container's shell.


def _problems_in_manifests(loaded: Loaded, command: str) -> list[str]:
    problems: list[str] = []

    def expand_and_check(manifest: str) -> str:
        expanded = loaded.expand(manifest)
        for number, line in enumerate(expanded.split("\n"), 1):
            found = _misspelled_in(line, list(loaded.parameters))
            problems.extend(f"in line {number} of a manifest: {problem}" for problem in found)
        return expanded

    with suppress(KubectlError, ManifestError), lenient_syntax(lambda _: None):  # Loading has reported these.
        step_manifests(parse_command(command), StepTerminal(loaded.folder, None, loaded.consent, expand_and_check))
    return problems


def _misspelled_in(code: str, parameters: Sequence[str]) -> Iterator[str]:
    for found in PLACEHOLDER.finditer(code):
        if difflib.get_close_matches(found[1], parameters, cutoff=0.8):
            yield unknown(f"parameter {found[0]}", found[1], parameters)


def _problems_in_text(text: str, parameters: Sequence[str], *, is_stop: bool) -> Iterator[str]:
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
    lines = markdown.split("\n")
    for token in MARKDOWN.parse(markdown):
        if token.type in ("fence", "code_block") and token.map:
            start, end = token.map
            lines[start:end] = [""] * (end - start)
    return CODE_SPAN.sub(lambda code: " " + "\n" * code[0].count("\n"), "\n".join(lines))
