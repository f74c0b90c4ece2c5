"""The CEL type checker.

It infers an expression's type and reports undeclared names, unknown fields and calls without a matching overload, with
cel-go's messages. Values of type dyn are only checked at run time.

Upstream: cel-go checker/checker.go. Errors that follow from an earlier one can differ, and `test ? null : x` has the
type of `x`, where cel-go infers null.
"""

from collections.abc import Mapping

from kubesim.apiserver.cel.functions import Overload
from kubesim.apiserver.cel.names import TYPE_NAMES, qualified_name, resolve_call
from kubesim.apiserver.cel.tree import Call, Constant, Fold, Ident, Issue, ListNode, Node, Select, Struct
from kubesim.apiserver.cel.types import (
    ANY,
    BOOL,
    DYN,
    ERROR,
    INT,
    STRING,
    Type,
    list_of,
    map_of,
    optional_of,
    unwrap_optional,
)
from kubesim.apiserver.cel.unifier import Unifier, most_general
from kubesim.apiserver.cel.values import type_of


class Checker:
    """Checks one expression."""

    def __init__(
        self,
        variables: Mapping[str, Type],
        functions: Mapping[str, tuple[Overload, ...]],
        structs: Mapping[str, Type],
    ) -> None:
        self._scope: dict[str, Type] = {**TYPE_NAMES, **variables}
        self._functions = functions
        self._structs = structs
        self._types = Unifier()
        self._errors: list[Issue] = []
        # Both are keyed by the `id` of a node, because equal nodes can have different types.
        self._node_types: dict[int, Type] = {}
        self.matched_overloads: dict[int, list[Overload]] = {}

    def check(self, node: Node) -> list[Issue]:
        """Infers the types of an expression, and returns its errors."""
        self._infer(node)
        return self._errors

    def type_of(self, node: Node) -> Type:
        """The type of a node of the checked expression."""
        return self._types.resolve(self._node_types[id(node)], final=True)

    def _fail(self, at: int, message: str) -> Type:
        self._errors.append((at, message))
        return ERROR

    def _expect(self, node: Node, expected: Type) -> None:
        found = self._infer(node)
        if not self._types.is_assignable(expected, found):
            self._fail_mismatch(node, expected)

    def _fail_mismatch(self, node: Node, expected: Type) -> None:
        expected = self._types.resolve(expected, final=True)
        self._fail(node.at, f"expected type '{expected}' but found '{self.type_of(node)}'")

    def _infer(self, node: Node) -> Type:
        found = self._node_types[id(node)] = self._infer_by_kind(node)
        return found

    def _infer_by_kind(self, node: Node) -> Type:
        if isinstance(node, Constant):
            return type_of(node.value)
        if isinstance(node, Ident):
            found = self._scope.get(node.name)
            return found if found is not None else self._undeclared(node.at, node.name)
        if isinstance(node, Select):
            return self._select(node)
        if isinstance(node, Call):
            return self._call(node)
        if isinstance(node, ListNode):
            return self._list(node)
        return self._struct(node) if isinstance(node, Struct) else self._fold(node)

    def _undeclared(self, at: int, name: str) -> Type:
        return self._fail(at, f"undeclared reference to '{name}' (in container '')")

    def _select(self, node: Select) -> Type:
        name = qualified_name(node)
        if name and not node.test_only and name in self._scope:
            return self._scope[name]
        found = self.field(node.at, self._infer(node.operand), node.field)
        return BOOL if node.test_only else found

    def field(self, at: int, operand: Type, field: str) -> Type:
        """The type of a field of a value of some type."""
        operand = self._types.resolve(operand)
        if operand.name == "optional_type":
            return optional_of(self.field(at, operand.params[0], field))
        if operand in ANY or operand.name.startswith("?"):
            return DYN
        if operand.name == "map":
            return operand.params[1]
        if operand.fields is None:
            return self._fail(at, f"type '{operand}' does not support field selection")
        found = operand.fields.get(field)
        return found if found is not None else self._fail(at, f"undefined field '{field}'")

    def _call(self, node: Call) -> Type:
        if node.function == "_?._":
            operand, field = node.arguments
            assert isinstance(field, Constant), "the parser lets only names follow `.?`"
            self._infer(field)
            container = unwrap_optional(self._types.resolve(self._infer(operand)))
            return optional_of(self.field(node.at, container, field.value))
        if node.function in ("_&&_", "_||_"):
            for argument in node.arguments:
                self._expect(argument, BOOL)
            return BOOL
        name, is_member, arguments = resolve_call(node)
        types = [self._infer(argument) for argument in arguments]
        if name not in self._functions:
            return self._undeclared(node.at, name)
        return self._overload(node, name, is_member, types)

    def _overload(self, node: Call, name: str, is_member: bool, types: list[Type]) -> Type:
        result: Type | None = None
        matched = self.matched_overloads[id(node)] = []
        for overload in self._functions[name]:
            if overload.is_member != is_member:
                continue
            found = self._types.match(overload, types)
            if found is None:
                continue
            matched.append(overload)
            if result is None:
                result = self._types.resolve(found)
            elif result != DYN and self._types.resolve(found) != result:
                result = DYN
        if result is not None:
            return result
        printed = [str(self._types.resolve(one, final=True)) for one in types]
        text = f"{printed[0]}.({', '.join(printed[1:])})" if is_member else f"({', '.join(printed)})"
        return self._fail(node.at, f"found no matching overload for '{name}' applied to '{text}'")

    def _list(self, node: ListNode) -> Type:
        return list_of(self._join([self._element(one, at in node.optional) for at, one in enumerate(node.elements)]))

    def _element(self, node: Node, is_optional: bool) -> Type:
        """The type that an element adds to a literal: that of the optional's value if it is marked with `?`."""
        found = self._types.resolve(self._infer(node))
        if not is_optional or found in ANY:
            return found
        if found.name != "optional_type":
            self._fail_mismatch(node, optional_of(found))
        return unwrap_optional(found)

    def _join(self, types: list[Type]) -> Type:
        """The common type of a literal's elements. validators.py reports mixed types."""
        joined = types[0] if types else self._types.fresh()
        for found in types[1:]:
            joined = most_general(joined, found) if self._types.is_assignable(joined, found) else DYN
        return joined

    def _struct(self, node: Struct) -> Type:
        if node.name:
            return self._message(node)
        keys = [self._infer(entry.key) for entry in node.entries if not isinstance(entry.key, str)]
        values = [self._element(entry.value, entry.optional) for entry in node.entries]
        return map_of(self._join(keys), self._join(values))

    def _message(self, node: Struct) -> Type:
        type_ = self._struct_type(node.name)
        if type_ is None:
            return self._undeclared(node.at, node.name)
        for entry in node.entries:
            assert isinstance(entry.key, str), "fields of messages have names"
            expected = self.field(entry.at, type_, entry.key)
            found = self._element(entry.value, entry.optional)
            if not self._types.is_assignable(expected, found):
                printed = self._types.resolve(found, final=True)
                self._fail(
                    entry.at, f"expected type of field '{entry.key}' is '{expected}' but provided type is '{printed}'"
                )
        return type_

    def _struct_type(self, name: str) -> Type | None:
        """Looks up a struct type. Nested names such as `Object.spec.template` are types too."""
        found = self._structs.get(name)
        root = self._structs.get(name.partition(".")[0])
        if found is None and root is not None and root.name == "Object" and root.name != name:
            return Type(name, (), root.fields)
        return found

    def _range(self, node: Node) -> tuple[Type, Type]:
        """Returns the types of a comprehension's variables: the index or key, and the element."""
        found = self._types.resolve(self._infer(node))
        if found in ANY or found.name.startswith("?"):
            return DYN, DYN
        if found.name == "list":
            return INT, found.params[0]
        if found.name == "map":
            return found.params[0], found.params[1]
        if found.fields is not None and found.name.startswith("Object"):
            return STRING, DYN
        message = "cannot be range of a comprehension (must be list, map, or dynamic)"
        return DYN, self._fail(node.at, f"expression of type '{found}' {message}")

    def _fold(self, node: Fold) -> Type:
        key, element = self._range(node.range)
        range_type = self.type_of(node.range)
        start = self._infer(node.start)
        outer = self._scope
        self._scope = {**outer, node.accumulator: start, node.variable: key if range_type.name == "map" else element}
        if node.key_variable:
            self._scope.update({node.key_variable: key, node.variable: element})
        self._expect(node.condition, BOOL)
        self._expect(node.step, start)
        self._scope = {**outer, node.accumulator: start}
        result = self._infer(node.result)
        self._scope = outer
        return self._types.resolve(result)
