"""Parses the values of `--set`, and applies them to a scenario that has not been validated yet."""

import difflib
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

import yaml
from pydantic.alias_generators import to_camel

from kubesim.api import go_yaml, json_codec
from kubesim.flags import table
from kubesim.kubectl.command import unknown
from kubesim.scenario.spec.parameters import Parameter
from kubesim.scenario.spec.schema import Spec

FLAGS = ("cluster", "extraConfig")  # The keys of this mapping contain dots.
SPEC_FIELDS = frozenset({"parameters", "experiment", *map(to_camel, Spec.model_fields)})


class OverrideError(Exception):
    """A value of `--set` is invalid."""


class Override(NamedTuple):
    """One `--set`. `parameter` names the declared parameter that it sets; otherwise `path` leads to a field."""

    text: str
    path: tuple[str, ...]
    value: Any
    parameter: str = ""


def parse_override(text: str, names: Collection[str], declared: Mapping[str, Parameter]) -> Override:
    """Parses `NAME=VALUE`. `names` are all of the scenario's parameters, also those in the short form."""
    name, equals, written = text.partition("=")
    if not equals or not name:
        raise OverrideError(f'--set takes FIELD=VALUE, for instance --set cluster.nodes=5, not "{text}"')
    try:
        value = go_yaml.load(written, go_yaml.OptionLoader)
    except yaml.YAMLError, ValueError:
        value = written
    path = _path_of(name, names)
    if path[0] != "parameters" or len(path) == 1 or path[1] not in declared:
        return Override(text, path, value)
    if len(path) > 2:
        raise OverrideError(f"--set {name}: a declared parameter is set as a whole, with --set {path[1]}=VALUE")
    parameter = declared[path[1]]
    try:
        return Override(text, path, parameter.choose(written if written in parameter.values else value), path[1])
    except ValueError:
        expected = f"{parameter.allowed} ({parameter.title}){parameter.advice_for(value)}"
        raise OverrideError(f"--set {text}: expected {expected}") from None


def flag_overrides(flags: Mapping[str, str]) -> list[str]:
    """The values of `--set` for those flags of the components that have an effect."""
    return [f"{'.'.join(FLAGS)}.{key}={text}" for key, text in flags.items() if key in table.FLAGS]


def parameter_overrides(values: Mapping[str, Any]) -> list[str]:
    """The values of `--set` that give parameters these values, as a round of a drill does."""
    return [f"parameters.{name}={json_codec.dumps(value, default=str).decode()}" for name, value in values.items()]


def _path_of(name: str, parameters: Collection[str]) -> tuple[str, ...]:
    path = tuple(name.removeprefix("spec.").split("."))
    if path[:2] == FLAGS and path[2:]:
        return (*FLAGS, ".".join(path[2:]))
    if path[0] == "parameters" and path[1:] and path[1] not in parameters:
        raise OverrideError(f"--set {name}: {unknown(f'parameter {path[1]!r}', path[1], list(parameters))}")
    if path[0] in SPEC_FIELDS:
        return path
    if path[0] in parameters:
        return ("parameters", *path)
    near = difflib.get_close_matches(path[0], [*parameters, *SPEC_FIELDS], n=1, cutoff=0.8)
    known = f"the parameters are {', '.join(parameters)}" if parameters else "this scenario has no parameters"
    hint = f'did you mean "{near[0]}"?' if near else known
    raise OverrideError(f"--set {name}: spec.{path[0]}: there is no such field or parameter; {hint}")


def with_fields_overridden(data: dict[str, Any], overrides: Sequence[Override]) -> dict[str, Any]:
    """Returns a copy of a scenario file's content with the overrides of fields applied."""
    for override in overrides:
        if not override.parameter:
            data = _with_value(data, ("spec", *override.path), override)
    return data


def _with_value(data: Any, path: Sequence[str], override: Override) -> Any:
    """A number in the path is a list index."""
    if not path:
        return override.value
    name = path[0]
    if isinstance(data, list) and name.isdecimal():
        index = int(name)
        if index >= len(data):
            raise OverrideError(f"--set {override.text}: there is no item {name}; the list has {len(data)}, from 0")
        return [*data[:index], _with_value(data[index], path[1:], override), *data[index + 1 :]]
    known = data if isinstance(data, dict) else {}
    # An existing key may contain dots, like the name of an image or a label.
    parts = next((count for count in range(len(path), 1, -1) if ".".join(path[:count]) in known), 1)
    name = ".".join(path[:parts])
    return {**known, name: _with_value(known.get(name), path[parts:], override)}
