"""Decodes protobuf request bodies and encodes protobuf responses, which Go clients use by default.

Like its JSON, the protobuf encoding of a revision is computed once and cached.

Left out: the body of a subresource, such as an Eviction, must name its kind. The error for an empty body is shorter.
Upstream: k8s.io/apiserver/pkg/endpoints.
"""

from collections.abc import Iterator, Sequence

from kubesim.api.errors import ApiError, BadRequestError
from kubesim.api.protobuf import (
    END,
    MEDIA_TYPE,
    DecodeError,
    Envelope,
    NoMessageError,
    decode_envelope,
    encode,
    encode_list,
    encode_message,
    envelope,
    list_beginning,
    list_item,
    opened,
    watch_frame,
)
from kubesim.api.protobuf import has_message as is_known
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Response, WatchEvent
from kubesim.apiserver.decoding import unrecognized_object
from kubesim.apiserver.http import encoding

STREAM_TYPE = f"{MEDIA_TYPE};stream=watch"


def decode(body: bytes, expected: Resource | None = None) -> Object:
    """Decodes a body. If it does not name its kind, `expected` is assumed."""
    wanted = expected.kind if expected is not None else "DeleteOptions"
    try:
        api_version, kind, raw = opened(body)
    except DecodeError as error:
        raise unrecognized_object(wanted, str(error), body) from None
    api_version = api_version or (expected.api_version if expected is not None else "v1")
    kind = kind or wanted
    if kind == "DeleteOptions":
        api_version = "v1"  # The message is the same in every group, including those of custom resources.
    try:
        return decode_envelope(Envelope(api_version, kind, raw))
    except DecodeError as error:
        advice = "; send application/json" if isinstance(error, NoMessageError) else ""
        version = api_version.rpartition("/")[2]
        message = f'{kind} in version "{version}" cannot be handled as a {wanted}: {error}{advice}'
        raise BadRequestError(message) from None


def has_message(resource: Resource) -> bool:
    """Whether a resource has a protobuf encoding. Custom resources do not."""
    return not resource.custom and is_known(resource.api_version, resource.kind)


def encode_object(response: Response, *, partial: bool = False) -> bytes:
    """Encodes the response to any verb except list and watch."""
    if response.stored is None:
        return encode(response.status or {})
    return _body(response.stored, partial)


def encode_list_chunks(resource: Resource, response: Response, *, partial: bool = False) -> Iterator[bytes]:
    """Encodes a list of full objects or their metadata; a long list in chunks."""
    kind, api_version = encoding.PARTIAL_LIST if partial else (resource.list_kind, resource.api_version)
    head = encoding.list_head(kind, api_version, response)
    make = _partial_message if partial else _message
    if len(response.items) <= encoding.CHUNK_ITEMS:
        yield encode_list(head, resource.kind, (stored.derived(make) for stored in response.items))
        return

    def chunks() -> Iterator[bytes]:
        for batch in encoding.batches(response.items):
            yield b"".join([list_item(stored.derived(make)) for stored in batch])

    size = 0
    for chunk in chunks():  # The length comes first, so encode everything once. Empty chunks let other requests run.
        size += len(chunk)
        yield b""
    yield list_beginning(head, resource.kind, size)
    yield from chunks()
    yield END


def watch_frames(events: Sequence[WatchEvent], *, partial: bool = False) -> bytes:
    """Encodes watch events, each prefixed with its length."""
    return b"".join(watch_frame(event.type, _body(event.stored, partial)) for event in events)


def error_frame(error: ApiError) -> bytes:
    """Encodes the ERROR event that ends a watch."""
    return watch_frame("ERROR", encode(error.status()))


def _body(stored: Stored, partial: bool) -> bytes:
    if partial:
        return encode(encoding.partial_metadata(stored))
    return envelope(stored.object["apiVersion"], stored.object["kind"], stored.derived(_message))


def _message(stored: Stored) -> bytes:
    return encode_message(stored.object)


def _partial_message(stored: Stored) -> bytes:
    return encode_message(encoding.partial_metadata(stored))
