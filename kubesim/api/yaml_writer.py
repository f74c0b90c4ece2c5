"""Writes all of kubesim's YAML, and quotes each string that would otherwise be read as another type.

`dump` is for kubesim's own files and output, which both Go and PyYAML must read correctly. `to_yaml` and `to_kyaml`
write exactly what kubectl prints. Go's emitter is a port of libyaml, so they implement only key order and quoting.
Unlike Go, they also quote a string that has the form of a date or number but is out of range, such as `1e999`, and
KYAML writes a float below 0.0001 as Python does. Without libyaml, an empty key is written after a `?`.

Upstream: go.yaml.in/yaml/v2 (encode.go, resolve.go, sorter.go), sigs.k8s.io/yaml/kyaml.
"""

import json
import re
from collections.abc import Iterable, Iterator
from functools import cmp_to_key
from typing import Any

import yaml

from kubesim.api.go_text import go_quote, go_text
from kubesim.api.go_yaml import GO_NUMBER, GO_RESOLVERS, SCALARS
from kubesim.api.stored import Object

UNLIMITED_WIDTH = 1 << 30
GO_BOOLEAN_OR_NUMBER = "|".join([SCALARS["bool"], SCALARS["int"], SCALARS["float"], GO_NUMBER])
DATE = r"\d{4}-\d\d?-\d\d?(?:[Tt]\d\d?:\d\d?:\d\d?(?:\.\d+)?(?:Z|[-+]\d\d:\d\d)| \d\d?:\d\d?:\d\d?(?:\.\d+)?)?"
BASE_60 = r"[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?"
QUOTED_BY_GO = "|".join([SCALARS["null"], GO_BOOLEAN_OR_NUMBER, DATE, BASE_60])
BARE_KEY = r"\w(?:[\w./-]*\w)?"
AMBIGUOUS_KEY = r"(?i:t|f|true|false|yes|no|on|off|null|inf|infinity|nan)"  # KYAML quotes these too.
KYAML_ESCAPES = {"\t": "\t", "\0": r"\0", "\x1b": r"\e", "\x85": r"\N", "\xa0": r"\_", "\u2028": r"\L", "\u2029": r"\P"}
ESCAPED_BY_GO = r'[\0-\x1f"\\\x7f-\x9f\u2028\u2029\ufeff\ufffe-\U0010ffff]'


class Dumper(yaml.SafeDumper):
    """Quotes every string that Go, PyYAML or `go_yaml.Loader` would read as another type."""

    yaml_implicit_resolvers = yaml.SafeDumper.yaml_implicit_resolvers | GO_RESOLVERS

    def choose_scalar_style(self) -> str:
        """Escapes U+0085. PyYAML would write it as a line break, which is read as a space."""
        if isinstance(self.event, yaml.ScalarEvent) and "\x85" in self.event.value:
            return '"'
        return super().choose_scalar_style()


class NodeDumper(Dumper):
    """Writes nodes, which already say whether they are quoted. PyYAML's own types would add tags that Go rejects."""

    yaml_implicit_resolvers = GO_RESOLVERS


class PortableDumper(yaml.SafeDumper):
    """Writes double-quoted strings as libyaml and Go do, for the browser version, which has no libyaml."""

    def choose_scalar_style(self) -> str:
        """A character above U+FFFF, such as an emoji, needs an escape."""
        if isinstance(self.event, yaml.ScalarEvent) and max(self.event.value, default="") > "\uffff":
            return '"'
        return super().choose_scalar_style()

    def write_double_quoted(self, text: str, split: bool = True) -> None:
        """Folds only at a space. PyYAML also folds after an escape, and ends each line with a backslash."""
        first, *words = re.split(r"(?<=[^ ]) (?=.)", re.sub(ESCAPED_BY_GO, self._escape, text))
        self.write_indicator(f'"{first}', True)
        for word in words:
            separator = " "
            if split and self.column > self.best_width:
                self.write_indent()
                separator = "\\" if word.startswith(" ") else ""
            self.write_indicator(separator + word, False)
        self.write_indicator('"', False)

    def _escape(self, found: re.Match[str]) -> str:
        if found[0] in self.ESCAPE_REPLACEMENTS:
            return f"\\{self.ESCAPE_REPLACEMENTS[found[0]]}"
        escape = found[0].encode("unicode_escape").decode()
        return escape[:2] + escape[2:].upper()


def dump(value: object, *, sort_keys: bool = False, width: int = 80) -> str:
    """One document in block style. A long string is folded at `width`."""
    return dump_all([value], sort_keys=sort_keys, width=width)


def dump_all(
    values: Iterable[object], *, sort_keys: bool = False, width: int = 80, dumper: type[Dumper] = Dumper
) -> str:
    """One document for each value."""
    text: str = yaml.dump_all(values, Dumper=dumper, sort_keys=sort_keys, width=width, allow_unicode=True)
    return text


def serialize(root: yaml.Node) -> str:
    """The text of a tree of nodes. If it was composed with `GO_RESOLVERS`, its scalars keep their types."""
    text: str = yaml.serialize(root, Dumper=NodeDumper, width=UNLIMITED_WIDTH, allow_unicode=True)
    return text


def to_yaml(value: Any, width: int = 80) -> str:
    """One document, byte for byte as kubectl prints it. A long string is folded at `width`."""
    events = [yaml.StreamStartEvent(), yaml.DocumentStartEvent(), *_events(value), yaml.DocumentEndEvent()]
    dumper = getattr(yaml, "CSafeDumper", PortableDumper)
    text: str = yaml.emit(events, Dumper=dumper, allow_unicode=True, width=width)
    return text


def _events(value: Any) -> Iterator[yaml.Event]:
    if isinstance(value, dict):
        yield yaml.MappingStartEvent(None, None, implicit=True)
        for key in sorted_keys(value):
            yield from _events(key)
            yield from _events(value[key])
        yield yaml.MappingEndEvent()
    elif isinstance(value, list | tuple):
        yield yaml.SequenceStartEvent(None, None, implicit=True)
        for item in value:
            yield from _events(item)
        yield yaml.SequenceEndEvent()
    elif isinstance(value, str):
        yield yaml.ScalarEvent(None, None, (True, True), str(value), style=_style_of(value))
    else:
        yield yaml.ScalarEvent(None, None, (True, True), "null" if value is None else go_text(value))


def _style_of(text: str) -> str | None:
    """A literal block for several lines, quotes for what Go would not read as a string, or the default."""
    if "\n" in text:
        return "|"
    return '"' if re.fullmatch(QUOTED_BY_GO, text) else None


def sorted_keys(mapping: Object) -> list[str]:
    """The keys of a mapping in the order in which `to_yaml` writes them."""
    return sorted(mapping, key=None if "".join(mapping).isalpha() else cmp_to_key(_compare_keys))


def _compare_keys(left: str, right: str) -> int:
    """Compares keys: symbols sort before letters, and `a2` before `a10`."""
    at = next((at for at, pair in enumerate(zip(left, right, strict=False)) if pair[0] != pair[1]), None)
    if at is None:
        return len(left) - len(right)
    in_number = "1" if re.search(r"[1-9][0-9]*$", left[:at]) else "0"

    def rank(key: str) -> tuple[bool, int, int, str]:
        digits = re.split("[^0-9]", key[at:], maxsplit=1)[0]
        return key[at].isalpha(), int(in_number + digits), len(digits), key[at]

    return -1 if rank(left) < rank(right) else 1


def to_kyaml(value: Any) -> str:
    """KYAML: the subset of YAML in which indentation is insignificant and every string is quoted."""
    return f"---\n{_kyaml(value, '')}\n"


def _kyaml(value: Any, indent: str) -> str:
    inner = f"{indent}  "
    if isinstance(value, dict) and value:
        lines = [f"{inner}{_kyaml_key(key)}: {_kyaml(value[key], inner)},\n" for key in sorted(value)]
        return f"{{\n{''.join(lines)}{indent}}}"
    if isinstance(value, list) and value:
        if all(isinstance(item, dict | list) for item in value):
            return f"[{', '.join(_kyaml(item, indent) for item in value)}]"
        return "[\n" + "".join(f"{inner}{_kyaml(item, inner)},\n" for item in value) + f"{indent}]"
    if isinstance(value, str) and "\n" in value:
        lines = [_kyaml_text(line)[1:-1] for line in re.findall(r".*\n|.+", value)]
        folded = [inner + ("\\" if line.startswith((" ", "\t")) else " ") + line for line in lines]
        return "\\\n".join(['"', *folded, f'{inner}"'])
    return _kyaml_text(value)


def _kyaml_text(value: Any) -> str:
    """A scalar or an empty collection. A string is quoted as in Go, but with YAML's short escapes."""
    if not isinstance(value, str):
        return json.dumps(value)
    return '"' + "".join(KYAML_ESCAPES.get(sign) or go_quote(sign)[1:-1] for sign in value) + '"'


def _kyaml_key(key: str) -> str:
    if re.fullmatch(BARE_KEY, key) and not re.fullmatch(f"{QUOTED_BY_GO}|{AMBIGUOUS_KEY}", key):
        return key
    return _kyaml_text(key).replace("\t", "\\t")
