"""The `where` of a check: paths into an object, and what the values there are compared with. Pure.

    status.phase: Running
    spec.containers[web].resources.limits.memory: {atLeast: 150Mi, below: 300Mi}
    metadata.creationTimestamp: {olderThan: 5m}
    status.readyReplicas: {field: spec.replicas}
    spec.nodeName: {not: {get: pod/db, field: spec.nodeName}}
    spec.tolerations: {some: {key: gpu}}
    anyOf: [{spec.type: NodePort}, {spec.type: LoadBalancer}]

Quantities are compared by their amount: 64Mi equals 67108864.
"""

import operator
import re
from collections.abc import Callable, Mapping
from typing import Any

from kubesim.api import quantity
from kubesim.api.durations import parse_duration
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.kubectl import KubectlError
from kubesim.kubectl.command import targets, unknown
from kubesim.sim.clock import Calendar, parse_timestamp

MISSING = object()
STEP = re.compile(r"([^.\[\]]+)|\[([^\]]+)\]")
KEYS_OF_LISTS = ("type", "name", "key", "ip", "containerPort", "port")
# The API server omits these fields if they are 0 or false. For others, such as `runAsUser`, unset has another meaning.
OMITTED_ZERO = re.compile(r"status\.(\w*[rR]eplicas|\w*[nN]umber\w+|active|succeeded|failed)(\.|$)")
OMITTED_FALSE = re.compile(r"\bspec\.(unschedulable|paused|hostNetwork|hostPID|hostIPC)(\.|$)")
ANY_OF = "anyOf"
ORDERS = {"atLeast": operator.ge, "atMost": operator.le, "above": operator.gt, "below": operator.lt}
AGES = {"olderThan": operator.lt, "newerThan": operator.gt}
QUANTIFIERS = {"some": any, "every": all}
TESTS = (*ORDERS, *AGES, *QUANTIFIERS, "exists", "matches", "contains", "partOf", "oneOf", "not")
NO_TESTS = ("container", "containers", "part-of", "note")  # Usual keys that resemble the name of a test.
IN_WORDS = {"atLeast": "at least", "atMost": "at most", "matches": "like", "contains": "with", "oneOf": "one of",
            "partOf": "part of", "olderThan": "older than", "newerThan": "newer than"}  # fmt: skip

World = Mapping[str, Mapping[str, Stored]]  # kind -> "namespace/name" -> object
Test = Callable[[Any, Any, World], bool]  # Takes a value, the object that contains it, and all objects.
Operand = Callable[[Any, World], Any]


class CheckError(ValueError):
    """A check that can never be evaluated."""


class Where:
    """A parsed `where` that can be evaluated repeatedly. Raises CheckError if it is invalid.

    References to other objects default to `namespace`. Only age tests need `clock`.
    """

    def __init__(self, where: Mapping[str, Any], namespace: str = "default", clock: Calendar | None = None) -> None:
        self.wanted = where
        self.others: list[Resource] = []  # The kinds of the other objects that it reads.
        self.is_timed = False  # Whether time alone can change its verdict.
        self._namespace = "default" if namespace == "*" else namespace
        self._clock = clock
        self._fields = {path: self._field(path, wanted) for path, wanted in where.items()}

    def holds(self, obj: Any, world: World) -> bool:
        """Whether all fields pass their tests."""
        return all(test(obj, obj, world) for test in self._fields.values())

    def missed(self, obj: Any, world: World) -> list[str]:
        """The paths of the fields that fail their tests."""
        return [path for path, test in self._fields.items() if not test(obj, obj, world)]

    def _field(self, path: str, wanted: Any) -> Test:
        if path == ANY_OF:
            if not isinstance(wanted, list) or not wanted:
                raise CheckError(f"where.{path}: expected a list of mappings from paths to values")
            choices = [self._all_fields(path, each) for each in wanted]
            return lambda *seen: any(choice(*seen) for choice in choices)
        test = self._value(path, wanted)
        return lambda value, obj, world: test(value_at(value, path), obj, world)

    def _all_fields(self, path: str, where: Any) -> Test:
        if not isinstance(where, dict) or not where:
            raise CheckError(f"where.{path}: expected paths and their values, such as {{name: web}}")
        tests = [self._field(str(inner), wanted) for inner, wanted in where.items()]
        return lambda *seen: all(test(*seen) for test in tests)

    def _value(self, path: str, wanted: Any) -> Test:
        """Builds the test for an expected value, or for several tests that must all pass."""
        if wanted is None:
            return self._test(path, "exists", operand=False)
        if not isinstance(wanted, dict) or is_reference(wanted):
            other = self._operand(path, wanted)
            if is_reference(wanted) and OMITTED_ZERO.match(wanted["field"]):  # A new workload has neither count.
                return lambda value, obj, world: is_same(value, other(obj, world))
            return lambda value, obj, world: is_same(or_omitted(value, path), other(obj, world))
        if not wanted:
            raise CheckError(f"where.{path}: give a value, or one of {', '.join(TESTS)}")
        tests = [self._test(path, name, operand) for name, operand in wanted.items()]
        return lambda *seen: all(test(*seen) for test in tests)

    def _test(self, path: str, name: str, operand: Any) -> Test:
        if name not in TESTS:
            raise CheckError(f"where.{path}: {unknown(f'test {name!r}', str(name), list(TESTS))}")
        path = f"{path}.{name}"
        if name in ORDERS:
            return self._order(path, ORDERS[name], operand)
        if name in AGES:
            return self._age(path, AGES[name], operand)
        if name in QUANTIFIERS:
            inner = self._all_fields(path, operand)
            enough = QUANTIFIERS[name]
            return lambda value, *seen: isinstance(value, list) and enough(inner(each, *seen) for each in value)
        if name == "exists":
            return lambda value, *_: (value is not MISSING and value is not None) == is_true(operand)
        makers = {
            "not": self._not,
            "oneOf": self._one_of,
            "contains": self._contains,
            "partOf": self._part_of,
            "matches": matcher,
        }
        return makers[name](path, operand)

    def _not(self, path: str, operand: Any) -> Test:
        if isinstance(operand, dict) and not is_reference(operand) and not any(map(resembles_test, operand)):
            return lambda value, *_: bool(value != operand)  # For example, a map of labels.
        test = self._value(path, operand)
        return lambda *seen: not test(*seen)

    def _one_of(self, path: str, operand: Any) -> Test:
        if not isinstance(operand, list):
            raise CheckError(f"where.{path}: expected a list of values")
        choices = [self._value(path, each) for each in operand]
        return lambda *seen: any(choice(*seen) for choice in choices)

    def _contains(self, path: str, operand: Any) -> Test:
        other = self._operand(path, operand)
        is_wanted = self._value(path, operand)

        def test(value: Any, obj: Any, world: World) -> bool:
            if isinstance(value, list):
                return any(is_wanted(each, obj, world) for each in value)
            return isinstance(value, str) and str(other(obj, world)) in value

        return test

    def _part_of(self, path: str, operand: Any) -> Test:
        """Tests that every entry of a map is in another map, as when a selector matches labels."""
        other = self._operand(path, operand)

        def test(value: Any, obj: Any, world: World) -> bool:
            whole = other(obj, world)
            return isinstance(value, dict) and isinstance(whole, dict) and value.items() <= whole.items()

        return test

    def _order(self, path: str, compare: Callable[[int, int], bool], operand: Any) -> Test:
        if not is_reference(operand) and amount(operand) is None:
            raise CheckError(f"where.{path}: expected a number, or a quantity such as 500m or 64Mi")
        other = self._operand(path, operand)
        is_limit = "resources.limits" in path

        def test(value: Any, obj: Any, world: World) -> bool:
            bound = other(obj, world)
            if value in (MISSING, None) and isinstance(bound, int | float) and not is_limit:
                value = 0  # Objects omit counts of 0. An omitted quantity, such as a limit, is not 0.
            ours = amount(value)
            theirs = amount(bound)
            return ours is not None and theirs is not None and compare(ours, theirs)

        return test

    def _age(self, path: str, compare: Callable[[float, float], bool], operand: Any) -> Test:
        other = self._operand(path, operand)
        seconds = None
        if not is_reference(operand):
            self.is_timed = True
            try:
                seconds = parse_duration(operand)
            except ValueError as error:
                raise CheckError(f"where.{path}: {error}") from None

        def test(value: Any, obj: Any, world: World) -> bool:
            ours = moment(value)
            theirs = moment(other(obj, world))
            if seconds is not None and self._clock is not None:
                theirs = self._clock.unix_seconds() - seconds
            return ours is not None and theirs is not None and compare(ours, theirs)

        return test

    def _operand(self, path: str, operand: Any) -> Operand:
        """Builds the operand for a literal value, or for a field of this or another object."""
        if not is_reference(operand):
            return lambda *_: operand
        field = operand.get("field")
        if not isinstance(field, str) or set(operand) - {"get", "namespace", "field"}:
            raise CheckError(f"where.{path}: a reference to another field takes only field, get and namespace")
        if "get" not in operand:
            return lambda obj, _: or_omitted(value_at(obj, field), field)
        resource, name = target_of(str(operand["get"]), f"where.{path}.get")
        if not name:
            raise CheckError(f"where.{path}.get: name one object, as in pod/web")
        self.others.append(resource)
        key = f"{operand.get('namespace', self._namespace)}/{name}" if resource.namespaced else name

        def read(_: Any, world: World) -> Any:
            stored = world.get(resource.kind, {}).get(key)
            return MISSING if stored is None else or_omitted(value_at(stored.object, field), field)

        return read


def target_of(text: str, path: str = "get") -> tuple[Resource, str]:
    """The kind and the name of KIND/NAME; the name may be left out."""
    try:
        found = targets((text,))
    except KubectlError as error:
        raise CheckError(f"{path}: {error}") from None
    if len(found) != 1:
        raise CheckError(f"{path}: a check can select only one kind")
    return found[0]


def matcher(path: str, operand: Any) -> Test:
    """Builds the test that matches a string against a regular expression."""
    try:
        pattern = re.compile(str(operand))
    except re.error as error:
        raise CheckError(f"where.{path}: not a regular expression: {error}") from None
    return lambda value, *_: isinstance(value, str) and pattern.search(value) is not None


def is_reference(operand: Any) -> bool:
    """Whether this names another field instead of giving a value."""
    return isinstance(operand, dict) and ("field" in operand or "get" in operand)


def is_tests(wanted: Any) -> bool:
    """Whether this is a mapping of tests instead of a value."""
    return isinstance(wanted, dict) and bool(wanted) and all(name in TESTS for name in wanted)


def resembles_test(name: Any) -> bool:
    """Whether a key is the name of a test, perhaps misspelt. Otherwise it may be a key of a map, such as a label."""
    if name in TESTS:
        return True
    import difflib

    tests = [each.lower() for each in TESTS]
    return name not in NO_TESTS and bool(difflib.get_close_matches(str(name).lower(), tests, cutoff=0.8))


def is_true(operand: Any) -> bool:
    """Reads a Boolean that may be quoted."""
    return bool(operand) and operand not in ("false", "False")


def or_omitted(value: Any, path: str) -> Any:
    """The value at a path, or the 0 or false that its absence means."""
    if value is MISSING and OMITTED_ZERO.match(path):
        return 0
    if value is MISSING and OMITTED_FALSE.search(path):
        return False
    return value


def is_same(value: Any, wanted: Any) -> bool:
    """Whether two values are equal or the same quantity. Strings without a unit must be equal: 1.10 is not 1.1."""
    if value == wanted:
        return value is not MISSING
    if isinstance(value, str) and isinstance(wanted, str) and value[-1:].isdigit() and wanted[-1:].isdigit():
        return False
    return (theirs := amount(wanted)) is not None and amount(value) == theirs


def amount(value: Any) -> int | None:
    """A number or a quantity in nano units; None for anything else."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return None
    if isinstance(value, str) and not any(map(str.isdigit, value)):
        return None  # Kubernetes parses a suffix alone, such as M, as 0.
    try:
        return quantity.parse(value).nano
    except ValueError:
        return None


def moment(value: Any) -> float | None:
    """A timestamp in seconds since 1970; None for anything else."""
    try:
        return parse_timestamp(value) if isinstance(value, str) else None
    except ValueError:
        return None


def value_at(obj: Any, path: str) -> Any:
    """The value at a path such as `status.conditions[Ready].status`; MISSING when there is none."""
    value: Any = obj
    for plain, bracket in STEP.findall(path):
        value = (
            element(value, bracket) if bracket else value.get(plain, MISSING) if isinstance(value, dict) else MISSING
        )
        if value is MISSING:
            return MISSING
    return value


def element(value: Any, wanted: str) -> Any:
    """The element of a list by index, or by its type, name, key or port; or the entry of a map with dots in its key."""
    if isinstance(value, dict):
        return value.get(wanted, MISSING)
    if not isinstance(value, list):
        return MISSING
    if wanted.isdecimal() and int(wanted) < len(value):
        return value[int(wanted)]
    for entry in value:
        if isinstance(entry, dict) and any(str(entry.get(key)) == wanted for key in KEYS_OF_LISTS):
            return entry
    return MISSING


def show(value: Any) -> str:
    """Describes a value or its tests for messages."""
    if value is MISSING or value is None:
        return "nothing"
    if is_reference(value):
        return f"{value.get('field')} of {value['get']}" if "get" in value else f"its {value['field']}"
    if not is_tests(value):
        return str(value)
    presence = "present" if is_true(value.get("exists")) else "absent"
    return " and ".join(
        presence if name == "exists" else f"{IN_WORDS.get(name, name)} {show(operand)}"
        for name, operand in value.items()
    )
