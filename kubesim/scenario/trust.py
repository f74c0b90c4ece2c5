"""What a scenario does beyond its own folder: Python of its own that runs, files elsewhere that are read.

Both are found by reading the files, so that a user can be asked before anything happens. A scheduler's configuration
names Python by its place: `file.py:Class` for a plugin, `file.py:function` for an extender.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from kubesim.api import go_yaml
from kubesim.api.files import read_file
from kubesim.client.kubectl import KubectlError, parse_command
from kubesim.scenario.expansion import expanded
from kubesim.scenario.load import ScenarioError, read_document


class Reach(NamedTuple):
    """Places of Python that would run, and files outside of the folder that would be read."""

    code: tuple[str, ...]
    files: tuple[str, ...]


def reach_of(path: Path) -> Reach:
    """How far a scenario or an exercise reaches."""
    folder = path.parent
    try:
        scenario = expanded(read_document(path, "scenario"))[0].object  # A parameter may hold a path.
    except ScenarioError:
        return Reach((), ())  # It will be refused.
    configurations = [text for text in _values(scenario, "schedulerConfig") if isinstance(text, str)]
    code = [place for name in configurations for place in _code(folder / name)]
    named = [*configurations, *(name for line in _values(scenario, "kubectl") for name in _named(line))]
    files = [name for name in named if not (folder / name).resolve().is_relative_to(folder.resolve())]
    return Reach(tuple(dict.fromkeys(code)), tuple(dict.fromkeys(files)))


def _values(data: Any, field: str) -> Iterator[Any]:
    """Everything that stands under fields of that name; of a list each item."""
    if isinstance(data, list):
        for item in data:
            yield from _values(item, field)
    elif isinstance(data, dict):
        for name, value in data.items():
            if name == field:
                yield from value if isinstance(value, list) else (value,)
            else:
                yield from _values(value, field)


def _named(line: object) -> tuple[str, ...]:
    """The files that a kubectl command reads."""
    try:
        return parse_command(str(line)).values("filename")
    except KubectlError:
        return ()  # It will be refused.


def _code(configuration: Path) -> list[str]:
    try:
        read = go_yaml.load(read_file(configuration).decode(), go_yaml.StrictLoader)
    except (OSError, ValueError, yaml.YAMLError):
        return []  # It will be refused.
    names = [*_values(read, "name"), *_values(read, "urlPrefix")]
    return [name for name in names if isinstance(name, str) and ":" in name and "://" not in name]
