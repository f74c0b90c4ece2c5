"""Names with a built-in meaning: type names and qualified names."""

from kubesim.apiserver.cel.functions import overloads
from kubesim.apiserver.cel.tree import Call, Ident, Node, Select
from kubesim.apiserver.cel.types import parse_type, type_of_type

_TYPES = ("bool", "int", "uint", "double", "string", "bytes", "list(dyn)", "map(dyn, dyn)", "null_type", "type",
          "duration", "timestamp", "optional_type", "net.IP", "net.CIDR")  # fmt: skip
# The identifiers that stand for types: `type(x) == string`.
TYPE_NAMES = {type_.runtime_name: type_of_type(type_) for type_ in map(parse_type, _TYPES)}


def resolve_call(node: Call) -> tuple[str, bool, tuple[Node, ...]]:
    """Returns a call's function, whether it is a member, and its arguments, which begin with a member's receiver."""
    if node.target is None:
        return node.function, False, node.arguments
    qualified = f"{qualified_name(node.target)}.{node.function}"
    if qualified in overloads():  # Such as `sets.contains`.
        return qualified, False, node.arguments
    return node.function, True, (node.target, *node.arguments)


def qualified_name(node: Node) -> str:
    """`a.b.c` if the node is such a chain of names; else ""."""
    if isinstance(node, Ident):
        return node.name
    if isinstance(node, Select) and not node.test_only:
        prefix = qualified_name(node.operand)
        return f"{prefix}.{node.field}" if prefix else ""
    return ""
