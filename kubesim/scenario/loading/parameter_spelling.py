"""Warns about a declared parameter whose values are not read as they are written."""

from collections.abc import Iterator

import yaml

from kubesim.api import go_yaml
from kubesim.kubectl import Manifest
from kubesim.scenario.spec.parameters import as_text, is_declaration

TYPED_TAGS = tuple(go_yaml.TAG + name for name in ("bool", "int", "float"))


def misread_parameters(document: Manifest) -> Iterator[str]:
    """Yields at most one warning for each parameter."""
    parameters = _fields(_fields(_fields(document.node).get("spec")).get("parameters"))
    for name, node in parameters.items():
        fields = _fields(node)
        if is_declaration(fields) and (problem := _converted_value(fields) or _quoted_range(fields)):
            yield f"{document.source}, line {node.start_mark.line + 1}: spec.parameters.{name}: {problem}"


def _converted_value(fields: dict[str, yaml.Node]) -> str:
    """YAML reads `on` as true and `1.30` as 1.3, and that is what a student sees and what `${NAME}` inserts."""
    values = fields.get("values")
    listed = values.value if isinstance(values, yaml.SequenceNode) else []
    if isinstance(values, yaml.MappingNode):
        listed = [each for pair in values.value for each in pair]
    for node in (*listed, fields.get("default")):
        if isinstance(node, yaml.ScalarNode) and node.tag in TYPED_TAGS:
            read = as_text(go_yaml.Loader("").construct_typed(node))
            if read != node.value.lower():
                return f"YAML reads {node.value} as {read}; put such values in quotes, or write {read}"
    return ""


def _quoted_range(fields: dict[str, yaml.Node]) -> str:
    highest = fields.get("max")
    if isinstance(highest, yaml.ScalarNode) and highest.style and highest.value.isdecimal():
        number = highest.value
        return f'"{number}" in quotes is a duration; write {number} for a whole number, or {number}s for seconds'
    return ""


def _fields(node: yaml.Node | None) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}
