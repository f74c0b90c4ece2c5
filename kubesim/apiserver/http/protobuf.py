"""Request and response bodies in protobuf, the default of Go clients, encoded by `kubesim.api.protobuf`.

The message of a revision is made once and kept beside it, as its JSON is. Upstream: k8s.io/apiserver/pkg/endpoints.
"""

from __future__ import annotations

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
from kubesim.apiserver.http import answers

STREAM_TYPE = f"{MEDIA_TYPE};stream=watch"
SHOWN_BYTES_MAX = 30


def decode(body: bytes, expected: Resource | None = None) -> Object:
    """The object in a body; one that does not say what it is counts as what is expected."""
    wanted = expected.kind if expected is not None else "DeleteOptions"
    try:
        api_version, kind, raw = opened(body)
    except DecodeError as error:
        words = f"the object provided is unrecognized (must be of type {wanted}): {error} ({_beginning(body)})"
        raise BadRequestError(words) from None
    api_version = api_version or (expected.api_version if expected is not None else "v1")
    kind = kind or wanted
    try:
        return decode_envelope(Envelope(api_version, kind, raw))
    except DecodeError as error:
        advice = "; send application/json" if isinstance(error, NoMessageError) else ""
        version = api_version.rpartition("/")[2]
        words = f'{kind} in version "{version}" cannot be handled as a {wanted}: {error}{advice}'
        raise BadRequestError(words) from None


def _beginning(body: bytes) -> str:
    return body[:SHOWN_BYTES_MAX].hex() + (" ..." if len(body) > SHOWN_BYTES_MAX else "")


def has_message(resource: Resource) -> bool:
    """Whether answers about a resource can be in protobuf as they are; custom ones are only spoken of in JSON."""
    return not resource.custom and is_known(resource.api_version, resource.kind)


def one(response: Response, *, partial: bool = False) -> bytes:
    """The answer to anything but list and watch."""
    if response.stored is None:
        return encode(response.status or {})
    return _body(response.stored, partial)


def list_of(resource: Resource, response: Response, *, partial: bool = False) -> Iterator[bytes]:
    """A list of whole objects, or of what all kinds have; a long one in pieces."""
    kind, api_version = answers.PARTIAL_LIST if partial else (resource.list_kind, resource.api_version)
    head, make = answers.list_head(kind, api_version, response), _partial_message if partial else _message
    if len(response.items) <= answers.PIECE_ITEMS:
        yield encode_list(head, resource.kind, (stored.derived(make) for stored in response.items))
        return

    def pieces() -> Iterator[bytes]:
        for batch in answers.batches(response.items):
            yield b"".join([list_item(stored.derived(make)) for stored in batch])

    size = 0
    for piece in pieces():  # The length comes first, so all is encoded before anything is sent; others get their turn.
        size += len(piece)
        yield b""
    yield list_beginning(head, resource.kind, size)
    yield from pieces()
    yield END


def watch_frames(events: Sequence[WatchEvent], *, partial: bool = False) -> bytes:
    """Watch events as they go over the wire, each with its length before it."""
    return b"".join(watch_frame(event.type, _body(event.stored, partial)) for event in events)


def error_frame(error: ApiError) -> bytes:
    """The event that ends a watch badly."""
    return watch_frame("ERROR", encode(error.status()))


def _body(stored: Stored, partial: bool) -> bytes:
    if partial:
        return encode(answers.partial(stored))
    return envelope(stored.object["apiVersion"], stored.object["kind"], stored.derived(_message))


def _message(stored: Stored) -> bytes:
    return encode_message(stored.object)


def _partial_message(stored: Stored) -> bytes:
    return encode_message(answers.partial(stored))
