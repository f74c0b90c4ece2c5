"""Checks: conditions on the objects of a cluster. They read objects and never call the cluster.

A check selects objects by kind, name, namespace and labels, keeps those whose fields match, and counts them.
"""

from collections.abc import Iterable

import msgspec

from kubesim.api.masking import masked_object, masked_where
from kubesim.api.resources import Resource
from kubesim.api.selectors import Selector, parse_label_selector
from kubesim.api.stored import Stored
from kubesim.history.where import ANY_OF, MISSING, CheckError, Where, World, show, target_of, value_at
from kubesim.scenario.spec.schema import Check, Count
from kubesim.sim.clock import Calendar

__all__ = ["MISSING", "CheckError", "ParsedCheck", "World", "count_of", "describe_count", "parse_check", "value_at"]


class ParsedCheck(msgspec.Struct, frozen=True):
    """A check that is parsed once and can be evaluated repeatedly."""

    text: str
    resource: Resource
    name: str
    namespace: str
    selector: Selector | None
    where: Where
    least: int
    most: int | None

    @property
    def resources(self) -> tuple[Resource, ...]:
        """All kinds that it reads."""
        return (self.resource, *self.where.others)

    @property
    def is_timed(self) -> bool:
        """Whether it tests an age, and can therefore become true without a change."""
        return self.where.is_timed

    def named(self, world: World) -> Stored | None:
        """The object that the check names; None if it names none or the object does not exist."""
        if self.name and self.namespace == "*":
            return next(filter(self._is_selected, world.get(self.resource.kind, {}).values()), None)
        key = f"{self.namespace}/{self.name}" if self.resource.namespaced else self.name
        return world.get(self.resource.kind, {}).get(key)

    def matching(self, world: World) -> list[Stored]:
        """The objects that match, sorted by key."""
        known = world.get(self.resource.kind, {})
        if self.name and self.namespace != "*":
            candidates: Iterable[Stored] = filter(None, [self.named(world)])
        else:
            candidates = (known[key] for key in sorted(known))
        return [stored for stored in candidates if self._is_selected(stored) and self.where.holds(stored.object, world)]

    def has_subject(self, world: World) -> bool:
        """Whether any object matches its kind, name, namespace and selector, regardless of `where`."""
        return any(map(self._is_selected, world.get(self.resource.kind, {}).values()))

    def holds(self, world: World) -> bool:
        """Whether the number of matching objects is within the expected range."""
        number = len(self.matching(world))
        return number >= self.least and (self.most is None or number <= self.most)

    def seen(self, world: World) -> str:
        """Describes the actual state for a report: at most three objects with the tested fields."""
        known = world.get(self.resource.kind, {})
        objects = [stored for key, stored in sorted(known.items()) if self._is_selected(stored)]
        if not objects:
            subject = f"{self.resource.kind} {self.name}".strip()
            if self.selector is not None:
                subject += " with these labels"
            if msgspec.structs.replace(self, namespace="*").has_subject(world):
                subject += f" in the namespace {self.namespace}"
            return f"there is no {subject}"
        matches = len(self.matching(world))
        if len(objects) > 3:  # Show the cause: the objects that match, or the others if too few do.
            objects.sort(key=lambda stored: self.where.holds(stored.object, world), reverse=matches >= self.least)
        parts = []
        paths = [path for path in self.where.wanted if path != ANY_OF]
        for stored in objects[:3]:
            fields = ", ".join(f"{path}={show(value_at(masked_object(stored.object), path))}" for path in paths)
            parts.append(f"{stored.name}" + (f" has {fields}" if fields else ""))
        more = f" and {len(objects) - 3} more" if len(objects) > 3 else ""
        return f"{matches} of {len(objects)} match; " + "; ".join(parts) + more

    def _is_selected(self, stored: Stored) -> bool:
        if self.name and stored.name != self.name:
            return False
        if self.resource.namespaced and self.namespace != "*" and stored.namespace != self.namespace:
            return False
        return self.selector is None or self.selector.matches(stored.object["metadata"].get("labels") or {})


def parse_check(check: Check, clock: Calendar | None = None) -> ParsedCheck:
    """Parses the kind, selector, paths and tests. Raises CheckError if they are invalid. Age tests need `clock`."""
    resource, name = target_of(check.get)
    try:
        selector = parse_label_selector(check.selector) if check.selector else None
    except ValueError as error:
        raise CheckError(f"selector: {error}") from None
    where = Where(check.where, check.namespace, clock)
    least, most = count_of(check.count)
    return ParsedCheck(describe(check), resource, name, check.namespace, selector, where, least, most)


def count_of(count: int | Count | None) -> tuple[int, int | None]:
    """The minimum and maximum number of matching objects."""
    if count is None:
        return 1, None
    return (count, count) if isinstance(count, int) else (count.min, count.max)


def describe(check: Check) -> str:
    """Describes a check for messages."""
    parts = [check.get]
    if check.selector:
        parts.append(f"with {check.selector}")
    if check.where:
        where = masked_where(check.get, check.where)
        parts.append("where " + ", ".join(f"{path} is {show(value)}" for path, value in where.items()))
    if check.count is not None:
        parts.append(f"({describe_count(*count_of(check.count))} of them)")
    return " ".join(parts)


def describe_count(least: int, most: int | None) -> str:
    """`3`, `2 to 4`, `at least 2`."""
    if most is None:
        return f"at least {least}"
    return str(least) if least == most else f"{least} to {most}"
