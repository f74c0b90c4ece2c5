"""The indexes of an informer's cache, which find objects by a value without scanning the cache.

Upstream: k8s.io/client-go/tools/cache/thread_safe_store.go.
"""

from collections.abc import Callable, Iterable, Sequence

from kubesim.api.meta import controller_of
from kubesim.api.stored import Stored

IndexFunction = Callable[[Stored], Iterable[str]]


class Index:
    """Groups objects by the values that an index function returns. Each group is in arrival order."""

    __slots__ = ("_groups", "_values_of_key", "function")

    def __init__(self, function: IndexFunction) -> None:
        self.function = function
        self._groups: dict[str, dict[str, Stored]] = {}
        self._values_of_key: dict[str, tuple[str, ...]] = {}

    def put(self, stored: Stored) -> None:
        """Indexes a new or updated object."""
        key = stored.key
        values = tuple(self.function(stored))
        old_values = self._values_of_key.get(key, ())
        if values != old_values:
            for value in old_values:
                if value not in values:
                    self._remove_from_group(key, value)
            self._values_of_key[key] = values
        groups = self._groups
        for value in values:
            group = groups.get(value)
            if group is None:
                groups[value] = {key: stored}
            else:
                group[key] = stored

    def remove(self, key: str) -> None:
        """Removes an object from the index."""
        for value in self._values_of_key.pop(key, ()):
            self._remove_from_group(key, value)

    def get(self, value: str) -> Sequence[Stored]:
        """All objects with this value."""
        group = self._groups.get(value)
        return tuple(group.values()) if group else ()

    def values(self) -> Sequence[str]:
        """All values that at least one object has."""
        return tuple(self._groups)

    def _remove_from_group(self, key: str, value: str) -> None:
        group = self._groups.get(value)
        if group is not None:
            group.pop(key, None)
            if not group:
                del self._groups[value]


def by_namespace(stored: Stored) -> tuple[str, ...]:
    """The built-in index "namespace"."""
    return (stored.namespace,)


def by_controller(stored: Stored) -> tuple[str, ...]:
    """The built-in index "controller": the UID of the object's controlling owner."""
    if "ownerReferences" not in stored.object["metadata"]:
        return ()
    owner = controller_of(stored.object)
    return (owner["uid"],) if owner else ()


def by_label(stored: Stored) -> Iterable[str]:
    """The built-in index "label": each label, with the namespace."""
    return label_keys(stored.namespace, (stored.object["metadata"].get("labels") or {}).items())


def by_selector(service: Stored) -> Iterable[str]:
    """The built-in index "selector": one label of a Service's selector. One is enough, as a Pod must match all."""
    return label_keys(service.namespace, sorted((service.object["spec"].get("selector") or {}).items())[:1])


def by_claim_ref(volume: Stored) -> tuple[str, ...]:
    """The built-in index "claimRef": the key of the PVC that a PersistentVolume refers to."""
    claim = volume.object["spec"].get("claimRef")
    return (f"{claim.get('namespace', '')}/{claim.get('name', '')}",) if claim else ()


def label_keys(namespace: str, labels: Iterable[tuple[str, str]]) -> list[str]:
    """The index values for labels in a namespace."""
    return [f"{namespace}/{name}={value}" for name, value in labels]


BUILT_IN_INDICES: dict[str, IndexFunction] = {
    "namespace": by_namespace, "controller": by_controller, "label": by_label, "selector": by_selector,
    "claimRef": by_claim_ref,
}  # fmt: skip
