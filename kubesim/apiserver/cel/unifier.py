"""Type unification: infers the type parameters of generic functions from their arguments.

Upstream: cel-go checker/types.go (isAssignable, substitute).
"""

from collections.abc import Sequence

from kubesim.apiserver.cel.functions import Overload
from kubesim.apiserver.cel.types import ANY, DYN, NULL, Type

_NOT_NULL = ("bool", "int", "uint", "double", "string", "bytes", "list", "map", "type")


class Unifier:
    """The current substitutions of type variables."""

    def __init__(self) -> None:
        self._known: dict[str, Type] = {}
        self._count = 0

    def fresh(self) -> Type:
        """Returns a new, unbound type variable."""
        self._count += 1
        return Type(f"?{self._count}")

    def resolve(self, type_: Type, *, final: bool = False) -> Type:
        """Substitutes bound type variables. With `final`, unbound ones become dyn."""
        if type_.name.startswith("?"):
            known = self._known.get(type_.name)
            if known is not None:
                return self.resolve(known, final=final)
            return DYN if final else type_
        if not type_.params:
            return type_
        return Type(type_.name, tuple(self.resolve(param, final=final) for param in type_.params), type_.fields)

    def is_assignable(self, expected: Type, given: Type) -> bool:
        """Whether `given` is assignable to `expected`. If so, the type variables stay bound."""
        before = dict(self._known)
        if self._unify(expected, given):
            return True
        self._known = before
        return False

    def match(self, overload: Overload, arguments: Sequence[Type]) -> Type | None:
        """The result's type if the overload takes these arguments."""
        if len(arguments) != len(overload.params):
            return None
        names: dict[str, Type] = {}
        before = dict(self._known)
        for param, argument in zip(overload.params, arguments, strict=True):
            if not self._unify(self._instantiate(param, names), argument):
                self._known = before
                return None
        return self._instantiate(overload.result, names)

    def _instantiate(self, type_: Type, names: dict[str, Type]) -> Type:
        if type_.is_variable:
            if type_.name not in names:
                names[type_.name] = self.fresh()
            return names[type_.name]
        if not type_.params:
            return type_
        return Type(type_.name, tuple(self._instantiate(param, names) for param in type_.params))

    def _unify(self, expected: Type, given: Type) -> bool:
        if expected == given:
            return True
        if expected.name.startswith("?"):
            return self._bind(expected, given)
        if given.name.startswith("?"):
            return self._bind(given, expected)
        if expected in ANY or given in ANY:
            return True
        if NULL in (expected, given):
            other = given if expected == NULL else expected
            return other.name not in _NOT_NULL
        return expected.name == given.name == "type" or (
            expected.name == given.name
            and len(expected.params) == len(given.params)
            and all(map(self._unify, expected.params, given.params, strict=True))
        )

    def _bind(self, variable: Type, type_: Type) -> bool:
        """Binds a type variable, or widens its binding: `test ? 'a' : dyn(b)` has the type dyn."""
        known = self._known.get(variable.name)
        if known is not None:
            if not self._unify(known, type_):
                return False
            type_ = most_general(self.resolve(known), self.resolve(type_))
        resolved = self.resolve(type_)
        if _contains(resolved, variable):
            return resolved == variable
        self._known[variable.name] = type_
        return True


def most_general(one: Type, other: Type) -> Type:
    """Returns the less specific of two compatible types."""
    return one if _is_as_general(one, other) else other


def _is_as_general(one: Type, other: Type) -> bool:
    if one == DYN or other == NULL or one.name.startswith("?"):
        return True
    return one.name == other.name and all(map(_is_as_general, one.params, other.params, strict=False))


def _contains(type_: Type, variable: Type) -> bool:
    return type_ == variable or any(_contains(param, variable) for param in type_.params)
