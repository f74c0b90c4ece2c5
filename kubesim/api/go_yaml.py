"""Loads YAML as Kubernetes does: with the rules of Go's yaml.v2, restricted to what JSON can represent.

Unquoted `y`, `no` and `on` are booleans; `12e4`, `010` and `0x1F` are numbers; dates and `12:30` are strings. Every key
becomes a string, a number without a fraction becomes an integer, and unknown tags such as `!Ref` are ignored. Excessive
aliasing or nesting is rejected before it can consume time or memory.

Left out: a float key is not rounded to 32 bits, and neither `!!timestamp` nor the version in `%YAML` is checked. The
errors for `.inf` and a recursive anchor have other messages.
Upstream: go.yaml.in/yaml/v2/resolve.go and sigs.k8s.io/yaml.
"""

import base64
import math
import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from typing import Any, ClassVar

import yaml
from yaml.constructor import SafeConstructor

from kubesim.api.yaml_nodes import TOO_DEEP, check_go_syntax, compose_all, decode

TAG = "tag:yaml.org,2002:"
NULL_TAG = f"{TAG}null"
MERGE_TAG = f"{TAG}merge"
BOOLEANS = "yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF|true|True|TRUE|false|False|FALSE"
TRUE = ("y", "yes", "on", "true")
SCALARS = {
    "null": r"~|null|Null|NULL|",
    "merge": r"<<",
    "bool": rf"[yYnN]|{BOOLEANS}",
    "int": r"[-+]?(?:0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]+|[1-9][0-9_]*|0)",
    "float": r"[-+]?(?:\.[0-9]+|[0-9][0-9_]*(?:\.[0-9_]*)?)(?:[eE][-+]?[0-9]+)?"
    r"|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)",
}
# Go removes the underscores from a scalar that starts with a digit or a sign, and accepts a sign after `0b`.
GO_NUMBER = (
    r"(?=[-+0-9])(?:[-+]_*)?(?:0_*[xX]_*[0-9a-fA-F][0-9a-fA-F_]*|0_*[oO]_*[0-7][0-7_]*|0_*[bB]_*[01][01_]*"
    r"|(?:\._*[0-9][0-9_]*|[0-9][0-9_]*(?:\.[0-9_]*)?)(?:[eE]_*(?:[-+]_*)?[0-9][0-9_]*)?)"
    r"|0_*b_*[-+]_*[01][01_]*|\.[0-9]+(?:_[0-9]+)*(?:[eE][-+]?[0-9]+(?:_[0-9]+)*)?"
)
OPTION_NUMBERS = {
    "int": r"[-+]?(?:0x_*[0-9a-fA-F][0-9a-fA-F_]*|0b_*[01][01_]*|0[0-7_]*|[1-9][0-9_]*(?::[0-5]?[0-9])*)",
    "float": r"(?:[-+]?[0-9][0-9_]*\.[0-9_]*|\.[0-9][0-9_]*)(?:[eE][-+][0-9]+)?|[0-9]+(?::[0-5]?[0-9])+\.[0-9]*",
}
OCTAL = re.compile(r"^([-+]?)0(?=[0-7])")
SIGNED_BINARY = re.compile(r"^0b([-+])")
FLOAT_WITHOUT_EXPONENT_MAX = 1e21  # From this value on, Go's JSON encoder writes an exponent.
# Counted in values. The limits are the same as in Go.
ALIASED_PER_WRITTEN_MAX = 99
ALIASED_ALWAYS = 1000
ALIASED_MAX = 400_000
LETTERS_PER_VALUE = 100  # A long string counts as several values.
EXCESSIVE_ALIASING = "document contains excessive aliasing"


def resolvers(scalars: dict[str, str]) -> dict[str | None, list[tuple[str, re.Pattern[str]]]]:
    """The rules that give plain scalars their types, in PyYAML's format."""
    return {None: [(TAG + name, re.compile(f"(?:{pattern})$")) for name, pattern in scalars.items()]}


GO_RESOLVERS = resolvers(SCALARS | {"float": f"{SCALARS['float']}|{GO_NUMBER}"})


class Loader(SafeConstructor):
    """Loads only JSON types, as kubectl does. If a key is duplicated, the last value wins."""

    yaml_implicit_resolvers = GO_RESOLVERS
    yaml_constructors: ClassVar[dict[str | None, Any]] = {}
    follows_go_syntax = True  # Go rejects some valid YAML; see `check_go_syntax`.
    source = ""  # The name of the file, for warnings.

    def __init__(self, stream: str | bytes) -> None:
        super().__init__()
        self._text = decode(stream)
        self._may_have_aliases = "&" in self._text and "*" in self._text

    def documents(self) -> Iterator[yaml.Node]:
        """The root node of each document."""
        roots = compose_all(self._text, self.yaml_implicit_resolvers)
        return check_go_syntax(roots, self._text, self.source) if self.follows_go_syntax else roots

    def single_document(self) -> yaml.Node | None:
        """The root node of the only document, or None if the text is empty."""
        return single_root(self.documents())

    def construct_document(self, node: yaml.Node) -> Any:
        """The data of one document."""
        try:
            if self._may_have_aliases:
                check_aliases(node)
            return super().construct_document(node)
        except RecursionError:
            raise problem(TOO_DEEP, node) from None

    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:  # noqa: ARG002
        """Constructs a JSON object."""
        self.flatten_mapping(node)
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.tag == NULL_TAG:
                hint = "; render the template first, for example with `helm template`"
                raise problem(f"a map key must be a string{hint if key.tag != NULL_TAG else ''}", key)
        pairs = [(self.construct_object(key), self.construct_object(value, deep=True)) for key, value in node.value]
        return {str(key).lower() if isinstance(key, bool) else str(key): value for key, value in pairs}

    def flatten_mapping(self, node: yaml.MappingNode) -> None:
        """Replaces each `<<` with the merged keys. Unlike in standard YAML, in Go they override the keys above them."""
        if not self.follows_go_syntax:
            super().flatten_mapping(node)
            return
        pairs = []
        for key, value in node.value:
            if key.tag != MERGE_TAG:
                pairs.append((key, value))
                continue
            for merged in reversed(value.value if isinstance(value, yaml.SequenceNode) else [value]):
                if not isinstance(merged, yaml.MappingNode):
                    raise _decoding_error("map merge requires map or sequence of maps as the value", merged)
                self.flatten_mapping(merged)
                pairs += merged.value
        node.value = pairs

    def construct_typed(self, node: yaml.Node) -> Any:
        """Constructs a null, a boolean, a number or binary data. Go ignores these tags on a collection."""
        if not isinstance(node, yaml.ScalarNode):
            return self.construct_untagged(node)
        name = node.tag.removeprefix(TAG)
        if name == "binary":
            return _decode_binary(node)
        rules = self.yaml_implicit_resolvers[None] + GO_RESOLVERS[None]
        found = next((tag.removeprefix(TAG) for tag, pattern in rules if pattern.match(node.value)), "str")
        if found != name and (found, name) != ("int", "float"):
            raise _decoding_error(f"cannot decode !!{found} `{node.value}` as a !!{name}", node)
        if name == "null":
            return None
        return node.value.lower() in TRUE if name == "bool" else self.construct_number(node)

    def construct_number(self, node: yaml.ScalarNode) -> float | str:
        """Constructs a 64-bit integer if possible, or else a float, or else a string."""
        text = node.value.replace("_", "")
        if text.lstrip("+-.").lower() in ("inf", "nan"):
            raise problem(f"JSON cannot represent the number {node.value}", node)
        with suppress(ValueError):
            whole = int(SIGNED_BINARY.sub(r"\g<1>0b", OCTAL.sub(r"\g<1>0o", text)), 0)
            if -(2**63) <= whole < 2**64:
                return whole
        with suppress(ValueError):
            number = float(text)
            if math.isfinite(number):
                is_whole = number.is_integer() and abs(number) < FLOAT_WITHOUT_EXPONENT_MAX
                return int(number) if is_whole and node.tag == f"{TAG}float" else number
        return str(node.value)

    def construct_untagged(self, node: yaml.Node) -> Any:
        """Constructs the value of a node with an unknown tag."""
        if isinstance(node, yaml.MappingNode):
            return self.construct_mapping(node)
        return self.construct_sequence(node, deep=True) if isinstance(node, yaml.SequenceNode) else node.value


class KustomizeLoader(Loader):
    """For the objects of a kustomization, which yaml.v3 reads: `on` and `no` are text, and `<<` overrides no key.

    Left out: kustomize rewrites an unquoted date as a timestamp.
    """

    yaml_implicit_resolvers = resolvers(SCALARS | {"bool": "true|True|TRUE|false|False|FALSE"})

    def flatten_mapping(self, node: yaml.MappingNode) -> None:
        """Replaces each `<<` with the merged keys, as in standard YAML."""
        SafeConstructor.flatten_mapping(self, node)


class StrictLoader(Loader):
    """For kubesim's own files: `y` and `n` are text, `[Why?]` needs no quotes, and a duplicate key is an error."""

    yaml_implicit_resolvers = resolvers(SCALARS | {"bool": BOOLEANS})
    follows_go_syntax = False

    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:
        """Constructs a JSON object."""
        seen: dict[Any, None] = {}
        for key, _ in node.value:
            if isinstance(key, yaml.ScalarNode) and key.value in seen:
                raise problem(f'key "{key.value}" already set in map', key)
            seen[key.value if isinstance(key, yaml.ScalarNode) else key] = None
        return super().construct_mapping(node, deep)


class TextLoader(Loader):
    """For kubesim's own files that have only strings: `no`, `09` and `null` are text."""

    yaml_implicit_resolvers = resolvers({"merge": SCALARS["merge"]})
    follows_go_syntax = False


class OptionLoader(Loader):
    """For a value on the command line, such as an image tag, which is rarely quoted there.

    Booleans are those of `StrictLoader`. Unlike in a file, `09`, `1e3` and `0o7` are text, as they are in PyYAML, and
    `1.0` keeps its fraction. An unknown tag is an error, because ignoring it would drop the first word of `!a b`.
    """

    yaml_implicit_resolvers = resolvers(SCALARS | {"bool": BOOLEANS} | OPTION_NUMBERS)
    follows_go_syntax = False

    def construct_number(self, node: yaml.ScalarNode) -> float | str:
        """Constructs a number. `1:30` is 90, so that a time can be written as the narration prints it."""
        if node.tag == f"{TAG}float":
            return self.construct_yaml_float(node)
        return self.construct_yaml_int(node) if ":" in node.value else super().construct_number(node)

    def construct_untagged(self, node: yaml.Node) -> Any:
        """Constructs a string, a list or a mapping."""
        if not node.tag.startswith(TAG):
            raise problem(f"unknown tag {node.tag}", node)
        return super().construct_untagged(node)


def load(stream: str | bytes, loader: type[Loader] = Loader) -> Any:
    """The data of a text that has at most one document."""
    reader = loader(stream)
    root = reader.single_document()
    return None if root is None else reader.construct_document(root)


def load_all(stream: str | bytes, loader: type[Loader] = Loader) -> Iterator[Any]:
    """The data of each document."""
    reader = loader(stream)
    return map(reader.construct_document, reader.documents())


def single_root(documents: Iterator[yaml.Node]) -> yaml.Node | None:
    """The root node of the only document, or None if there is no document."""
    roots = list(islice(documents, 2))
    if len(roots) > 1:
        raise problem("expected a single document in the stream, but found another document", roots[1])
    return roots[0] if roots else None


def check_aliases(root: yaml.Node) -> None:
    """Rejects excessive aliasing. Such a document loads quickly, but any code that traverses it would hang."""
    sizes: dict[yaml.Node, int] = {}  # The size with aliases expanded; 0 while the node's children are being counted.
    written = 0

    def size_of(node: yaml.Node) -> int:
        nonlocal written
        if node in sizes:
            if not sizes[node]:
                raise problem("anchor value contains itself", node)
            written += 1
            return sizes[node]
        sizes[node] = 0
        own = 1
        children = node.value
        if isinstance(node, yaml.ScalarNode):
            own = 1 + len(node.value) // LETTERS_PER_VALUE
            children = ()
        elif isinstance(node, yaml.MappingNode):
            children = [part for pair in node.value for part in pair]
        written += own
        sizes[node] = own + sum(map(size_of, children))
        return sizes[node]

    aliased = size_of(root) - written
    if aliased > max(ALIASED_ALWAYS, written, min(ALIASED_MAX, ALIASED_PER_WRITTEN_MAX * written)):
        raise yaml.constructor.ConstructorError(None, None, EXCESSIVE_ALIASING)


def problem(words: str, node: yaml.Node) -> yaml.YAMLError:
    """Formats an error with its line number."""
    return yaml.constructor.ConstructorError(None, None, words, node.start_mark)


def _decoding_error(words: str, node: yaml.Node) -> yaml.YAMLError:
    """An error that kubectl prints without its line number."""
    return yaml.composer.ComposerError(None, None, words, node.start_mark)


def _decode_binary(node: yaml.ScalarNode) -> str:
    try:
        return base64.b64decode("".join(node.value.split()), validate=True).decode(errors="replace")
    except ValueError:
        raise _decoding_error("!!binary value contains invalid base64 data", node) from None


for _name in ("null", "bool", "int", "float", "binary"):
    Loader.yaml_constructors[TAG + _name] = Loader.construct_typed
Loader.yaml_constructors[None] = lambda loader, node: loader.construct_untagged(node)
