"""Changes an object at random places of its schema, and turns the change into the body of each write verb."""

import copy
from random import Random
from typing import Any

from kubesim.api.schema import Node
from kubesim.api.schema import node as kinds
from kubesim.api.stored import Object

REMOVE = object()
ANYTHING: list[Any] = [
    None, None, None, "", "a", "7", 0, -1, 1.5, 2**31, 2**63, True, [], {}, [None], [{}], [[]], ["a"], {"a": None},
    {"a": {}}, {"a": "b"}, {"$patch": "replace"}, [{"$patch": "delete"}],
]  # fmt: skip
SCALARS: dict[str, list[Any]] = {
    kinds.STRING: ["", "it", "default", "a/b", "a/b/c", "*", "é\n", "a" * 300, "192.0.2.0/24", "::1", "None", ".a["],
    kinds.BOOL: [True, False],
    kinds.INT32: [0, 1, 80, -1, 2**31 - 1],
    kinds.INT64: [0, 1, -1, 2**63 - 1, -(2**63)],
    kinds.FLOAT: [0, 1.5, -1e308],
    kinds.BYTES: ["", "YWJj", "!"],
    kinds.TIME: ["2020-01-02T03:04:05Z", "2020-13-45T03:04:05Z", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z"],
    kinds.MICRO_TIME: ["2020-01-02T03:04:05.000000Z", "2020-02-30T03:04:05.000000Z"],
    kinds.QUANTITY: ["0", "1", "-1", "9Ei", "1e99", "1n", 0.5],
    kinds.INT_OR_STRING: [0, -1, 80, "", "50%", "%", "-5%", "http"],
}  # fmt: skip
Path = list[str | int]


def mutate(random: Random, node: Node | None, obj: Object) -> tuple[Object, list[Object]]:
    """Returns a copy with one to three changes, and the JSON patch that makes the same changes."""
    result = copy.deepcopy(obj)
    operations: list[Object] = []
    for _ in range(random.choice([1, 1, 2, 3])):
        path, value = _mutate_once(random, node, result)
        pointer = "".join("/" + str(step).replace("/", "~1") for step in path)
        if value is REMOVE:
            operations.append({"op": "remove", "path": pointer})
        else:
            operations.append({"op": random.choice(["add", "replace"]), "path": pointer, "value": copy.deepcopy(value)})
    return result, operations


def merge_patch(old: Any, new: Any) -> Any:
    """The merge patch from `old` to `new`."""
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    changed = [name for name in old | new if old.get(name, REMOVE) != new.get(name, REMOVE)]
    return {name: merge_patch(old.get(name), new.get(name)) for name in changed}


def _mutate_once(random: Random, node: Node | None, parent: Any) -> tuple[Path, Any]:
    """Walks down to one place, which need not exist yet, and changes it."""
    path: Path = []
    while True:
        step = _step(random, node, parent)
        path.append(step)
        node = node and (node.item if isinstance(step, int) else node.child(step))
        exists = step < len(parent) if isinstance(step, int) else step in parent
        if not exists or not isinstance(parent[step], dict | list) or random.random() < 0.15:
            break
        parent = parent[step]
    if exists and random.random() < 0.25:
        del parent[step]
        return path, REMOVE
    value = copy.deepcopy(random.choice(ANYTHING)) if random.random() < 0.3 else _value(random, node, 0)
    if isinstance(parent, list) and not exists:
        parent.append(value)
    else:
        parent[step] = value
    return path, value


def _step(random: Random, node: Node | None, parent: Any) -> str | int:
    if isinstance(parent, list):
        return random.randint(0, len(parent))
    present = [name for name in parent if name not in ("apiVersion", "kind") or random.random() < 0.1]
    if present and random.random() < 0.6:
        return str(random.choice(present))
    return random.choice(list(node.fields) if node and node.fields else ["a", "", "a/b", "cpu", "$retainKeys"])


def _value(random: Random, node: Node | None, depth: int) -> Any:
    """A value of the right type. Structs lack most of their fields, including required ones."""
    if node is None or node.kind == kinds.ANY:
        return copy.deepcopy(random.choice(ANYTHING))
    if node.kind in SCALARS:
        return random.choice(SCALARS[node.kind])
    size = random.randint(0, 3 if depth < 4 else 0)
    if node.kind == kinds.LIST:
        return [_value(random, node.item, depth + 1) for _ in range(min(size, 2))]
    names = list(node.fields) or ["a", "", "cpu", "storage", "hugepages-2Mi"]
    chosen = [random.choice(names) for _ in range(size)]
    return {name: _value(random, node.child(name), depth + 1) for name in chosen}
