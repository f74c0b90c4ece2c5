"""Lists the values that a project takes from outside its Compose files: from the shell, `.env` and `env_file`."""

import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from kubesim.importing.compose.errors import ComposeError
from kubesim.importing.compose.interpolation import Unset, Variables, interpolate, read_env_file, read_raw_env_file
from kubesim.importing.compose.project import ComposeProject
from kubesim.kubectl.manifests import read_text

NAMED_FIELDS = ("environment", "labels", "annotations")
COMMAND_FIELDS = ("command", "entrypoint", "test")
DEFAULT = re.compile(r"(?<!\$)(\$\{(\w+):?-)([^${}]+)\}")
MARKED = re.compile("\0([=-])([^\0]*)\0([^\0]*)\0")  # No variable can contain this character.


class Substitution(NamedTuple):
    """A value that was put into a variable, a label, a command or a config."""

    name: str
    value: str
    before: str  # The text before it, including the `NAME=` of a variable or the previous word of a command.
    is_in_command: bool = False
    is_default: bool = False  # It is the literal in `${NAME:-literal}`.


class Origins(NamedTuple):
    """The substitutions of a project, and the names of the variables whose whole value comes from outside."""

    substitutions: tuple[Substitution, ...] = ()
    variables: frozenset[str] = frozenset()


def find_origins(project: ComposeProject) -> Origins:
    """For a project that `convert` has accepted."""
    substitutions: list[Substitution] = []
    variables: set[str] = set()
    for file in project.files:
        for field, lead, text in _texts(file.document.object):
            substitutions += _substitutions(field, lead, text, file.variables)
            if field == "environment" and not lead and "=" not in text:
                variables.add(text)
    for name, service in project.services.items():
        variables.update(key for _, values in read_env_files(project, name) for key in values)
        for path in service.label_file:
            labels = read_env_file(Path(path), project.variables)
            substitutions += [Substitution(key, value, f"{key}=") for key, value in labels.items()]
    for config in project.project.configs.values():
        if config.environment:
            substitutions.append(Substitution(config.environment, project.variables.get(config.environment, ""), ""))
    return Origins(tuple(substitutions), frozenset(variables))


def find_unset_places(project: ComposeProject) -> dict[str, str]:
    """The place of each unset variable whose name may be a part of a password, as in `pa$word`."""
    places: dict[str, str] = {}
    unset: list[str] = []

    def note(place: str, text: str) -> None:
        places.update((name, place) for name in unset if not _is_intended(name, text))
        unset.clear()

    for file in project.files:
        for field, lead, text in _texts(file.document.object):
            with suppress(ValueError):  # A field that `!reset` has removed can be invalid.
                interpolate(text, file.variables, unset.append)
            name = (lead or text).partition("=")[0]
            is_named = field in NAMED_FIELDS and "$" not in name
            note(f"the value of {name}" if is_named else f"the field `{field}`", text)
    for service in project.services:
        for path, _ in read_env_files(project, service, unset.append):
            note(path.name, read_text(path))
    return places


def _is_intended(variable: str, text: str) -> bool:
    """Whether a variable has braces, or is a separate word in capital letters."""
    is_word = re.fullmatch(r"[A-Z_]+", variable) and re.search(rf"(?<![^\s=:/@'\"])\${variable}\b", text)
    return bool(is_word) or f"${{{variable}}}" in text


def read_env_files(
    project: ComposeProject, service: str, unset: Unset = lambda _: None
) -> Iterator[tuple[Path, dict[str, str]]]:
    """Each `env_file` of a service, with its variables."""
    given = {key: value for key, value in project.services[service].environment.items() if value is not None}
    known = {**given, **project.variables}
    earlier: dict[str, str] = {}
    for file in project.services[service].env_file:
        path = Path(file.path)
        if file.required and not path.exists():
            raise ComposeError(
                f"{path}: the env_file of {service} does not exist; such a file is usually not committed, so create "
                "it (it may be empty), or copy an example such as .env.example"
            )
        if file.required or path.is_file():
            is_raw = file.format == "raw"
            values = read_raw_env_file(path, known) if is_raw else read_env_file(path, known, earlier, unset)
            earlier |= values
            yield path, values


def _texts(data: Any, field: str = "", lead: str = "") -> Iterator[tuple[str, str, str]]:
    """The field, the preceding text and the text of each variable, label, command and config, as they are written."""
    if isinstance(data, str) and field in (*NAMED_FIELDS, *COMMAND_FIELDS, "content"):
        yield field, lead, data
    elif isinstance(data, list):
        for previous, item in zip([None, *data], data, strict=False):
            yield from _texts(item, field, f"{previous} " if previous and field in COMMAND_FIELDS else "")
    elif isinstance(data, dict):
        for key, value in data.items():
            if field not in NAMED_FIELDS or isinstance(value, dict | list):
                yield from _texts(value, key)
            else:
                yield (field, "", str(key)) if value is None else (field, f"{key}=", str(value))


def _substitutions(field: str, lead: str, text: str, variables: Variables) -> Iterator[Substitution]:
    """Interpolates the text again, with marks around each value."""
    if "$" not in text:
        return
    marked = {name: value and f"\0={name}\0{value}\0" for name, value in variables.items()}
    try:
        lead = interpolate(lead, variables)
        result = interpolate(DEFAULT.sub("\\1\0-\\2\0\\3\0}", text), marked)
    except ValueError:  # Only a field that `!reset` has removed can still be invalid.
        return
    for found in MARKED.finditer(result):
        before = lead + MARKED.sub(r"\3", result[: found.start()])
        yield Substitution(found[2], found[3], before, field in COMMAND_FIELDS, is_default=found[1] == "-")
