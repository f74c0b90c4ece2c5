"""Reads a request body and decodes it from JSON, YAML or protobuf, within limits on size and nesting.

Unlike upstream, it accepts two more media types for YAML, and DeleteOptions of any kind. The errors differ for
malformed YAML, invalid UTF-8, an empty body and a body that is not an object.

Upstream: k8s.io/apimachinery/pkg/runtime/serializer; the limits are in k8s.io/apiserver/pkg/endpoints/handlers/rest.go.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Any

import yaml

from kubesim.api import go_yaml, json_codec, yaml_nodes
from kubesim.api.errors import BadRequestError, RequestEntityTooLargeError, UnsupportedMediaTypeError
from kubesim.api.go_json import NESTING_MAX, may_nest_too_deep, nests_too_deep, syntax_error
from kubesim.api.protobuf import MEDIA_TYPE as PROTOBUF
from kubesim.api.resources import Resource
from kubesim.api.wire import (
    APPLY_PATCH,
)
from kubesim.apiserver.decoding import unrecognized_object
from kubesim.apiserver.http import protobuf
from kubesim.apiserver.registry.patch import check_patch_type

if TYPE_CHECKING:
    from aiohttp import web

READ_BYTES_MAX = 32 * 1024 * 1024  # The connection is closed if a client sends more than this.


async def read_body(http: web.BaseRequest) -> bytes:
    """Reads the body. One that is too large is still drained, so that the client receives the 413 error."""
    content = http.content
    if content.is_eof() and content.total_bytes <= BODY_BYTES_MAX:
        return content.read_nowait()
    if not content.total_bytes and http.headers.get("Expect", "").lower() == "100-continue":
        await http.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
    chunks = []
    size = 0
    async for chunk in content.iter_any():
        size += len(chunk)
        if size <= BODY_BYTES_MAX:
            chunks.append(chunk)
        elif size > READ_BYTES_MAX:
            break
        else:
            chunks.clear()
    if size > BODY_BYTES_MAX:
        raise RequestEntityTooLargeError(f"Request entity too large: limit is {BODY_BYTES_MAX}")
    return b"".join(chunks)


def content_type_of(http: web.BaseRequest) -> str:
    """The media type of the body without parameters, "" if none is given."""
    return http.content_type if http.headers.get("Content-Type") else ""


BODY_BYTES_MAX = 3 * 1024 * 1024
JSON = "application/json"
YAML = "application/yaml"
YAML_TYPES = (YAML, "application/x-yaml", "text/yaml", APPLY_PATCH)
TOO_DEEP = "exceeded max depth"
NOT_YAML = "error converting YAML to JSON: "
UNKNOWN_FORMAT = "the body of the request was in an unknown format - accepted media types include: "


def decode_body(body: bytes, content_type: str, *, patch: bool = False, expected: Resource | None = None) -> Any:
    """Decodes a body, or returns None if it is empty. `expected` is the URL's resource, or None for DeleteOptions."""
    if len(body) > BODY_BYTES_MAX:
        raise RequestEntityTooLargeError(f"Request entity too large: limit is {BODY_BYTES_MAX}")
    if patch:
        check_patch_type(content_type, custom=expected is not None and expected.custom)
    elif content_type not in ("", JSON, PROTOBUF, *YAML_TYPES):
        raise UnsupportedMediaTypeError(f"{UNKNOWN_FORMAT}{JSON}, {YAML}, {PROTOBUF}")
    if not body.strip() and (not patch or content_type in YAML_TYPES):
        return None
    if content_type == PROTOBUF:
        data = protobuf.decode(body, expected)
        if nests_too_deep(data):
            raise BadRequestError(f"unable to decode the protobuf message: {TOO_DEEP}")
        return data
    if content_type in YAML_TYPES:
        return _read_yaml(body, _patch_error_prefix(body) if patch else NOT_YAML)
    try:
        decoded = json_codec.loads(body)
        if may_nest_too_deep(body) and nests_too_deep(decoded):
            raise BadRequestError(f"couldn't get version/kind; json parse error: {TOO_DEEP}")
        return decoded
    except json_codec.JSONDecodeError as error:
        if patch:
            raise BadRequestError("invalid JSON patch") from None
        problem = syntax_error(body.decode(errors="replace")) or str(error)
        message = f"couldn't get version/kind; json parse error: {problem}"
        if expected is not None:
            raise unrecognized_object(expected.kind, message, body) from None
        raise BadRequestError(message) from None


def check_type_meta(resource: Resource, obj: Any, body: bytes) -> None:
    """Rejects a custom resource without kind or apiVersion. Only a built-in kind takes them from the URL."""
    if not isinstance(obj, dict):
        return  # The registry reports this error.
    if not obj.get("kind"):
        raise unrecognized_object(resource.kind, f"Object 'Kind' is missing in '{body.decode(errors='replace')}'", body)
    if not obj.get("apiVersion"):
        message = "the API version in the data () does not match the expected API version"
        raise BadRequestError(f"{message} ({resource.api_version})")


def _patch_error_prefix(body: bytes) -> str:
    """Upstream first converts an applied configuration for the audit log, unless it looks like JSON."""
    return f"error decoding patch: {NOT_YAML}" if body.lstrip().startswith(b"{") else "error encoding patch: "


def _read_yaml(body: bytes, prefix: str = NOT_YAML) -> Any:
    if body.startswith(b"{") and not may_nest_too_deep(body):  # Most clients send JSON for apply, which parses faster.
        with suppress(json_codec.JSONDecodeError):
            return json_codec.loads(body)
    try:
        _check_yaml(body)
        return go_yaml.load(body)
    except (yaml.YAMLError, UnicodeError, ValueError, TypeError) as error:
        message = TOO_DEEP if _nests_too_deep(body, error) else error
        raise BadRequestError(f"{prefix}yaml: {message}") from None


def _nests_too_deep(body: bytes, error: Exception) -> bool:
    """Whether the parser failed inside too many brackets. It reads ahead, and may hit its own limit first."""
    mark = getattr(error, "problem_mark", None)
    before = body[: mark.index] if mark is not None else b""
    return before.count(b"[") + before.count(b"{") - before.count(b"]") - before.count(b"}") > NESTING_MAX


def _check_yaml(body: bytes) -> None:
    """Rejects YAML that could exhaust time or memory: aliases, and excessive nesting."""
    depth = 0
    for event in yaml_nodes.events(body):
        if isinstance(event, yaml.AliasEvent):
            raise BadRequestError("error converting YAML to JSON: yaml: aliases are not supported")
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
            if depth > NESTING_MAX:
                raise BadRequestError(f"error converting YAML to JSON: yaml: {TOO_DEEP}")
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
