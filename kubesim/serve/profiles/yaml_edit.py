"""Edits a YAML or JSON file in place, leaving all other bytes unchanged.

Libraries that preserve comments still reformat indentation and long lines, and convert JSON to YAML. A kubeconfig needs
only three operations: setting a top-level key; adding, replacing or removing an item of a top-level list; and quoting a
scalar.
"""

import json
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import yaml

from kubesim.api import go_yaml, yaml_nodes, yaml_writer

Edit = tuple[int, int, str]  # The start and end offsets, and the replacement text.


def compose(text: str, *, with_offsets: bool = False) -> yaml.Node | None:
    """The tree of a text that has at most one document. Only `with_offsets` are its marks exact offsets in `text`."""
    compose_all = yaml_nodes.compose_portably if with_offsets else yaml_nodes.compose_all
    return go_yaml.single_root(compose_all(text, go_yaml.GO_RESOLVERS))


def apply_edits(text: str, wanted: yaml.MappingNode) -> str:
    """Edits the text to match the tree. It is fully rewritten if that fails, as it may with aliases."""
    with suppress(yaml.YAMLError, ValueError):
        content = plain(wanted)
        newline = "\r\n" if "\r\n" in text else "\n"
        changed = text
        root = compose(text, with_offsets=True)
        # Edits are applied from the end, so that the offsets stay valid.
        for begin, end, new in reversed(sorted(_edits(text, root, content), key=lambda edit: edit[0])):  # noqa: C413
            changed = changed[:begin] + new.replace("\n", newline) + changed[end:]
        if plain(compose(changed)) == content:
            return changed
    return yaml_writer.serialize(wanted)


def quote_scalars(text: str, scalars: Iterable[yaml.ScalarNode]) -> str:
    """Puts quotes around plain scalars that have no quote or line break in them."""
    # A node starts at its anchor, so the start of its value is found from the end.
    for end, value in sorted({(scalar.end_mark.index, scalar.value) for scalar in scalars}, reverse=True):
        text = f"{text[: end - len(value)]}'{value}'{text[end:]}"
    return text


def plain(node: yaml.Node | None) -> Any:
    """Converts a tree to lists and dicts, with every scalar as a string."""
    if isinstance(node, yaml.MappingNode):
        return {str(key.value): plain(value) for key, value in node.value}
    return [plain(item) for item in node.value] if isinstance(node, yaml.SequenceNode) else node and node.value


def _edits(text: str, root: yaml.Node | None, content: dict[str, Any]) -> list[Edit]:
    if root is None:  # Nothing, or comments only.
        return [(len(text), len(text), "\n" * (text[-1:] not in "\n") + _block(content, 0) + "\n")]
    assert isinstance(root, yaml.MappingNode), "the tree was read from this text"
    edits = []
    missing = dict(content)
    for key, node in root.value:
        old = plain(node)
        new = missing.pop(str(key.value), old)
        if old == new:
            continue
        if isinstance(node, yaml.SequenceNode) and old and new:
            edits.append(_edit_of_list(text, node, old, new))
        else:
            pair = {key.value: new}
            written = json.dumps(pair)[1:-1] if root.flow_style else _block(pair, key.start_mark.column)
            edits.append((key.start_mark.index, _end(node), written))
    return [*edits, _appended(text, root, missing)] if missing else edits


def _edit_of_list(text: str, node: yaml.SequenceNode, old: list[Any], new: list[Any]) -> Edit:
    if len(new) > len(old):
        return _appended(text, node, new[len(old) :])
    place = next((place for place, item in enumerate(new) if item != old[place]), len(new))
    item = node.value[place]
    begin = item.start_mark.index
    end = _end(item)
    if len(new) == len(old):
        return begin, end, json.dumps(new[place]) if node.flow_style else _block(new[place], item.start_mark.column)
    if not node.flow_style:
        return _line_end(text, text.rfind("\n", 0, begin)), _line_end(text, end), ""
    return (_end(node.value[place - 1]), end, "") if place else (begin, node.value[1].start_mark.index, "")


def _appended(text: str, node: yaml.CollectionNode, more: object) -> Edit:
    if node.flow_style:
        end = _end(_last(node)) if node.value else node.start_mark.index + 1
        return end, end, ", " * bool(node.value) + json.dumps(more)[1:-1]
    end = _line_end(text, _end(node))
    column = node.start_mark.column
    return end, end, "\n" + " " * column + _block(more, column)


def _block(value: object, column: int) -> str:
    """Formats a value in block style, with its first line starting at `column`."""
    written = yaml_writer.dump(value, width=yaml_writer.UNLIMITED_WIDTH)
    return written.rstrip("\n").replace("\n", "\n" + " " * column)


def _last(node: yaml.Node) -> yaml.Node:
    last: yaml.Node = node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1]
    return last


def _end(node: yaml.Node) -> int:
    """The offset at which a value ends. A block's end mark is later, after the comments that follow it."""
    while isinstance(node, yaml.CollectionNode) and not node.flow_style:
        node = _last(node)
    return int(node.end_mark.index) - (node.end_mark.column == 0)  # A `|` scalar includes its line break.


def _line_end(text: str, index: int) -> int:
    end = (text + "\n").index("\n", index)
    return end - text.endswith("\r", 0, end)
