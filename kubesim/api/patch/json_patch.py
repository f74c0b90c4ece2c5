"""JSON patch (RFC 6902), an atomic list of operations, and JSON merge patch (RFC 7386).

Each operation copies only the containers on its path. The real server does not say which operation failed or why
(`REFUSED`); here the reason is the error's cause. Upstream's library deviates from the RFC: negative list indexes
count from the end, and a missing member of an object can be replaced, copied or tested, where it counts as null.

Left out: upstream accepts the body `null` as an empty patch, and has another error for an empty body.
Upstream: gopkg.in/evanphx/json-patch and k8s.io/apiserver/pkg/endpoints/handlers/patch.go.
"""

import re
from collections.abc import Callable
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError, InvalidError, RequestEntityTooLargeError
from kubesim.api.go_json import nests_too_deep
from kubesim.api.go_text import json_type
from kubesim.api.stored import Object

OPERATIONS_MAX = 10_000
# The limit for all copy operations of a patch together, since each could double the document.
COPIED_BYTES_MAX = 3 * 1024 * 1024
REFUSED = "the server rejected our request due to an error in our request"
OPERATIONS_TYPE = "[]handlers.jsonPatchOp"

INDEX = re.compile("[+-]?[0-9]+")

Edit = Callable[[Any, str], Any]  # (container, last name of the path) → changed copy of the container


def apply_json_patch(obj: Object, operations: Any) -> Object:
    """The patched object. Raises InvalidError if an operation fails, and BadRequestError for a malformed patch."""
    _check_types(operations)
    if len(operations) > OPERATIONS_MAX:
        raise RequestEntityTooLargeError(
            f"The allowed maximum operations in a JSON patch is {OPERATIONS_MAX}, got {len(operations)}"
        )
    result: Any = obj
    copied_bytes = 0
    try:
        for operation in operations:
            if operation["op"] == "copy":
                copied_bytes += len(json_codec.dumps(_get(result, _tokens(operation["from"]))))
                if copied_bytes > COPIED_BYTES_MAX:
                    raise ValueError("the copies are too large")
            result = _apply(result, operation)
        if nests_too_deep(result):
            raise ValueError("the result is nested too deeply")
    except (LookupError, TypeError, ValueError, AttributeError, RecursionError) as error:
        raise InvalidError(REFUSED) from error
    if not isinstance(result, dict):
        raise InvalidError(REFUSED)
    return result


def _check_types(operations: Any) -> None:
    """Raises BadRequestError if the patch cannot be decoded into a list of operations."""
    if not isinstance(operations, list):
        raise _undecodable(operations, f"value of type {OPERATIONS_TYPE}")
    for operation in operations:
        if operation is None:
            continue
        if not isinstance(operation, dict):
            raise _undecodable(operation, f"value of type {OPERATIONS_TYPE[2:]}")
        for name, value in operation.items():
            if name in ("op", "path", "from") and not isinstance(value, str | None):
                raise _undecodable(value, f"struct field jsonPatchOp.{name} of type string")


def _undecodable(value: Any, target: str) -> BadRequestError:
    return BadRequestError(f"error decoding patch: json: cannot unmarshal {json_type(value)} into Go {target}")


def _apply(document: Any, operation: Any) -> Any:
    """Applies one operation."""
    name = operation["op"]
    path = _tokens(operation["path"])
    if not path and name not in ("replace", "test"):
        raise LookupError(f"{name} needs a path")
    if name == "add":
        return _edit(document, path, _adder(operation.get("value")))
    if name == "remove":
        return _edit(document, path, _remove)
    if name == "replace":
        return _edit(document, path, _replacer(operation.get("value")))
    if name == "test":
        return _test(document, path, operation.get("value"))
    source = _tokens(operation["from"])
    if not source:
        raise LookupError(f"{name} needs a source")
    if name == "copy":
        return _edit(document, path, _adder(_get(document, source)))
    if name == "move":
        value = _get(document, source)
        return _edit(_edit(document, source, _remove), path, _adder(value))
    raise ValueError(f"unexpected kind: {name}")


def _tokens(path: str) -> list[str]:
    """The parts of a JSON pointer."""
    if path == "":
        return []
    if "/" not in path:
        raise ValueError(f"{path} is not a JSON pointer")
    return [token.replace("~1", "/").replace("~0", "~") for token in path.split("/")[1:]]


def _get(document: Any, path: list[str]) -> Any:
    """The value at a path, or None for a missing member of an object. LookupError if its parent is missing."""
    value = document
    for token in path:
        if isinstance(value, dict):
            value = value.get(token)
        elif isinstance(value, list):
            value = value[_index(token, len(value))]
        else:
            raise LookupError(f"no value at {token}")
    return value


def _edit(document: Any, path: list[str], edit: Edit) -> Any:
    """A copy of the document in which the container of the last token is edited."""
    if not path:
        holder = edit({"": document}, "")
        return holder[""]
    token = path[0]
    if len(path) == 1:
        return edit(document, token)
    if isinstance(document, dict):
        return {**document, token: _edit(document[token], path[1:], edit)}
    if isinstance(document, list):
        index = _index(token, len(document))
        return [*document[:index], _edit(document[index], path[1:], edit), *document[index + 1 :]]
    raise LookupError(f"no value at {token}")


def _adder(value: Any) -> Edit:
    def add(container: Any, token: str) -> Any:
        if isinstance(container, dict):
            return {**container, token: value}
        if not isinstance(container, list):
            raise LookupError(f"cannot add {token} to a scalar")
        index = len(container) if token == "-" else _index(token, len(container) + 1)
        return [*container[:index], value, *container[index:]]

    return add


def _replacer(value: Any) -> Edit:
    def replace(container: Any, token: str) -> Any:
        if isinstance(container, dict):
            return {**container, token: value}
        if not isinstance(container, list):
            raise LookupError(f"cannot replace {token} in a scalar")
        index = _index(token, len(container))
        return [*container[:index], value, *container[index + 1 :]]

    return replace


def _remove(container: Any, token: str) -> Any:
    if isinstance(container, dict):
        if token not in container:
            raise LookupError(f"nothing to remove at {token}")
        return {name: value for name, value in container.items() if name != token}
    if not isinstance(container, list):
        raise LookupError(f"cannot remove {token} from a scalar")
    index = _index(token, len(container))
    return [*container[:index], *container[index + 1 :]]


def _test(document: Any, path: list[str], wanted: Any) -> Any:
    """Returns the document unchanged if the value at the path is the expected one. A missing value equals null."""
    found = json_codec.dumps(_get(document, path), sort_keys=True)
    if found != json_codec.dumps(wanted, sort_keys=True):  # As text, since Python has 1 == True.
        raise ValueError(f"testing path {'/'.join(path)} failed")
    return document


def _index(token: str, length: int) -> int:
    """A list index within bounds; a negative one counts from the end."""
    if not INDEX.fullmatch(token):
        raise LookupError(f"{token} is not an index")
    index = int(token)
    if not -length <= index < length:
        raise LookupError(f"index {index} is out of bounds")
    return index + length if index < 0 else index


def apply_merge_patch(obj: Object, patch: Any) -> Object:
    """The patched object, which shares its unchanged parts with `obj`."""
    if not isinstance(patch, dict):
        raise _undecodable(patch, "value of type map[string]interface {}")
    return _merge(obj, patch)


def _merge(target: Any, patch: Object) -> Object:
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        elif isinstance(value, dict):
            result[name] = _merge(result.get(name), value)
        elif isinstance(value, list) and not isinstance(result.get(name), dict):
            result[name] = without_null_members(value)
        else:
            result[name] = value
    return result


def without_null_members(value: Any) -> Any:
    """Removes the null members of all objects in a value. Unlike RFC 7386, upstream also does so within lists."""
    if isinstance(value, dict):
        return {name: without_null_members(part) for name, part in value.items() if part is not None}
    return [without_null_members(item) for item in value] if isinstance(value, list) else value
