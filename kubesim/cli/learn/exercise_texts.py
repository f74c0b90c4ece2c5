"""Prints the question, hints and solution of an exercise, as plain text or Markdown."""

import re
import shlex
import shutil
import sys
from collections.abc import Iterator
from functools import partial
from itertools import zip_longest
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from kubesim.cli.shared.prose import FENCE, print_prose, prose_width, render_code
from kubesim.cli.visible import visible
from kubesim.serve.courses.profile_flag import with_profile_flag
from kubesim.system.processes import quote_path

if TYPE_CHECKING:
    from kubesim.lessons.exercise import Exercise, Task
    from kubesim.lessons.exercise.schema import ExerciseSpec, Value

PLACEHOLDER = re.compile(r"<(?![bh]r>)([\w-]+)>")
CODE_MARKER = "\ufdd0"  # Unicode reserves it for internal use.
READS_FILES = re.compile(r" (-[fk]|--(filename|kustomize|[\w-]+-file|cert))[ =]")
SUBSCRIPT = re.compile(r"(\w+)\[(?!\d+\])([^\]]+)\]")
LIST_KEYS = {"conditions": "type", "addresses": "type", "taints": "key", "tolerations": "key"}  # Otherwise the name.
MAPS = (
    "labels",
    "annotations",
    "data",
    "selector",
    "matchLabels",
    "nodeSelector",
    "limits",
    "requests",
    "hard",
    "used",
)


class Texts(NamedTuple):
    """The texts of an exercise, or of the current steps of a task."""

    question: str
    hints: tuple[str, ...]
    commands: tuple[str, ...]  # The solution.
    because: str
    is_markdown: bool = False

    def print_question(self) -> None:
        """Prints the problem or the task."""
        self._print(self.question)

    def print_hints(self, count: int) -> None:
        """Prints the hints that the student has used."""
        for number, text in enumerate(self.hints[:count], 1):
            self._print(text, f"{number}. ")

    def print_solution(self) -> None:
        """Prints the solution's commands and its explanation."""
        for command in self.commands:
            click.echo(visible(command))
        if self.commands:
            click.echo()
        self._print(self.because or "This exercise does not include a solution.")

    def _print(self, text: str, first: str = "") -> None:
        if self.is_markdown:
            print_markdown(text, first)
        else:
            print_prose(text, first)


def texts_of(found: Exercise | Task, step: int, profile: str) -> Texts:
    """The texts for the student's current step."""
    from kubesim.lessons.exercise import Exercise

    if isinstance(found, Exercise):
        spec = found.spec
        commands = solution_commands(spec, found.start.folder)
        own = partial(with_profile_flag, profile=profile)
        return Texts(own(spec.question), tuple(map(own, spec.hints)), tuple(map(own, commands)), own(spec.because))
    steps = found.open_steps(step) or found.steps
    solutions = [f"## {each.title}\n\n{each.solution}" for each in steps if each.solution]
    hints = tuple(hint for each in steps for hint in each.hints)
    return Texts(found.question(step), hints, (), "\n\n".join(solutions), is_markdown=True)


def built_in_hints(path: Path, profile: str) -> Texts:
    """Only the hints of a built-in exercise. Its file needs no validation, which would import the simulator."""
    from kubesim.api import go_yaml

    hints = go_yaml.load(path.read_bytes(), go_yaml.StrictLoader)["spec"]["hints"]
    return Texts("", tuple(with_profile_flag(hint, profile) for hint in hints), (), "")


def location_notes(found: Exercise | Task, files: Path, folder: Path) -> Iterator[str]:
    """Notes on where the student's files, home and kubeconfig are. `folder` is the scripts' directory."""
    from kubesim.lessons.exercise import Exercise
    from kubesim.lessons.exercise.script import ScriptEnvironment
    from kubesim.lessons.exercise.task import CONTEXT

    if isinstance(found, Exercise):
        asks_for_files = any(goal.file for goal in found.spec.expect)
        contexts = []
        has_files = False
        if found.spec.gives:
            yield f"The exercise provides {', '.join(found.spec.gives)} in {files}."
            asks_for_files = False
        if missing := [program for program in found.spec.needs if shutil.which(program) is None]:
            yield f"You need {' and '.join(missing)} on your PATH for this exercise."
    else:
        asks_for_files = any(check.answer for step in found.steps for check in step.checks)
        contexts = CONTEXT.findall(" ".join(step.text for step in found.steps))
        has_files = bool(found.home_files)
    if asks_for_files:
        yield f"Save your files in {files}."
    if has_files:
        yield f"The provided files are in {ScriptEnvironment(folder).home}, which takes the place of ~ and /root."
    if contexts:
        kubeconfig = quote_path(ScriptEnvironment(folder).kubeconfig)
        yield (f"The task uses the context {contexts[0]}: run `export KUBECONFIG={kubeconfig}` to get it.")


def solution_commands(spec: ExerciseSpec, folder: Path) -> list[str]:
    """The solution for a shell. Its kubectl commands read files in `folder`; the rest uses the student's directory."""
    commands = [f"kubectl {line}" for line in spec.solution]
    if any(map(READS_FILES.search, commands)):
        commands = [f"cd {quote_path(folder)}", *commands, "cd -"]
    for name, parts in spec.files.items():
        if directory := name.rpartition("/")[0]:
            commands.append(f"mkdir -p {directory}")
        commands.append(write_command(name, parts))
    return [*commands, *map(str.strip, spec.scripts)]


def write_command(name: str, parts: list[str | Value]) -> str:
    """A shell command that writes a file of the solution."""
    if all(isinstance(part, str) for part in parts):
        return "\n".join((f"cat > {name} <<'END'", *(str(part).rstrip("\n") for part in parts), "END"))
    asked = [
        f"echo {shlex.quote(part)}"
        if isinstance(part, str)
        else f"kubectl get {part.get} -n {part.namespace} -o jsonpath='{{.{as_jsonpath(part.field)}}}{{\"\\n\"}}'"
        for part in parts
    ]
    return f"{asked[0]} > {name}" if len(asked) == 1 else f"{{ {'; '.join(asked)}; }} > {name}"


def as_jsonpath(field: str) -> str:
    """Converts subscripts such as `containers[web]`, which kubectl lacks. A number is always taken for an index."""

    def convert(found: re.Match[str]) -> str:
        name, key = found.groups()
        if name in MAPS:
            return f"{name}." + key.replace(".", r"\.")
        return f'{name}[?(@.{LIST_KEYS.get(name, "name")}=="{key}")]'

    return SUBSCRIPT.sub(convert, field)


def print_markdown(text: str, first: str = "") -> None:
    """Prints Markdown. Code blocks bypass Rich, which would indent and wrap them, so that they could not be pasted."""
    prefix = "" if FENCE.match(text) else first  # A fence must begin its line.
    rendered, code_blocks = render_markdown(prefix + text.replace("\n", "\n" + " " * len(prefix)))
    blocks = [] if prefix else [first.rstrip()]
    for prose, code in zip_longest(rendered.split(CODE_MARKER), code_blocks, fillvalue=""):
        blocks += [prose.rstrip().lstrip("\n"), code]
    click.echo("\n\n".join(filter(None, blocks)))


def render_markdown(text: str) -> tuple[str, list[str]]:
    """The rendered Markdown with CODE_MARKER in place of each code block, and those blocks.

    It keeps placeholders such as <pod-name>, which Rich would omit as HTML.
    """
    from rich.markdown import Markdown

    from kubesim.cli.shared.terminal import Terminal

    markdown = Markdown(visible(text), hyperlinks=False)
    for token in (child for block in markdown.parsed for child in block.children or ()):
        tag = PLACEHOLDER.fullmatch(token.content)
        if token.type == "html_inline" and tag and f"</{tag[1]}>" not in text:
            token.type = "text"
    code_blocks = [render_code(block.content) for block in markdown.parsed if block.tag == "code"]
    marker = Markdown(CODE_MARKER).parsed
    markdown.parsed = [each for block in markdown.parsed for each in (marker if block.tag == "code" else [block])]
    console = Terminal(width=prose_width(sys.stdout))
    with console.capture() as printed:
        console.print(markdown)
    return "\n".join(line.rstrip() for line in printed.get().splitlines()), code_blocks
