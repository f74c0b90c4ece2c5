"""Kubernetes' protobuf encoding, in both directions, for every built-in kind.

A body is four magic bytes and an envelope (`runtime.Unknown`) with apiVersion, kind and the encoded object:

    k8s\\0  {typeMeta: {apiVersion: v1, kind: Pod}, raw: <core.v1.Pod>}

A watch is a sequence of frames, each preceded by its length in four bytes. Custom resources and Tables exist in JSON
only. On the Python side objects have the form of their JSON.
Upstream: k8s.io/apimachinery/pkg/runtime/serializer/protobuf.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kubesim.api.protobuf.message import Object, block, fields, key, message, octets, varint
from kubesim.api.types import struct_of

MEDIA_TYPE = "application/vnd.kubernetes.protobuf"
MAGIC = b"k8s\0"
# The fields after the message: content encoding and content type, which are empty for protobuf.
END = block(3, b"") + block(4, b"")
NO_PREFIX = "provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]"


class DecodeError(ValueError):
    """The bytes are not a valid protobuf object."""


class NoMessageError(DecodeError):
    """The kind has no protobuf message, because it is a custom resource or unknown."""


class Envelope(NamedTuple):
    """The type information of a body, and the encoded message."""

    api_version: str
    kind: str
    raw: bytes


def has_message(api_version: str, kind: str) -> bool:
    """Whether objects of a kind can be sent in protobuf."""
    return bool(struct_of(api_version, kind))


def opened(body: bytes) -> Envelope:
    """Parses the envelope of a body. Raises DecodeError if it is invalid."""
    if not body.startswith(MAGIC):
        raise DecodeError(NO_PREFIX)
    if body == MAGIC:
        raise DecodeError("empty body")
    try:
        parts = dict(fields(body[len(MAGIC) :]))
        type_meta = dict(fields(octets(parts.get(1, b""))))
        api_version, kind = (octets(type_meta.get(number, b"")).decode() for number in (1, 2))
        return Envelope(api_version, kind, octets(parts.get(2, b"")))
    except ValueError as error:
        raise DecodeError(str(error)) from None


def decode(body: bytes) -> Object:
    """The object in a body."""
    return decode_envelope(opened(body))


def decode_envelope(envelope: Envelope) -> Object:
    """The object in an envelope."""
    api_version, kind, raw = envelope
    name = struct_of(api_version, kind)
    if not name:
        raise NoMessageError(f"there is no protobuf message of {kind} in {api_version}")
    try:
        type_meta = {"kind": kind, "apiVersion": api_version} if api_version else {"kind": kind}
        return {**type_meta, **message(name).decode(raw)}
    except RecursionError:
        raise DecodeError("exceeded max depth") from None
    except (ValueError, OverflowError) as error:
        raise DecodeError(str(error)) from None


def encode(obj: Object) -> bytes:
    """Encodes an object as a body. Raises KeyError if its kind has no protobuf message."""
    api_version = obj.get("apiVersion", "")
    kind = obj["kind"]
    return envelope(api_version, kind, message(struct_of(api_version, kind)).encode(obj))


def encode_list(head: Object, item_kind: str, items: Iterable[bytes]) -> bytes:
    """Encodes a list as a body, from the list without its items and the encoded items."""
    raw = b"".join(map(list_item, items))
    return list_beginning(head, item_kind, len(raw)) + raw + END


def list_item(raw: bytes) -> bytes:
    """Encodes a message as an item of a list."""
    return block(2, raw)


def list_beginning(head: Object, item_kind: str, items_bytes: int) -> bytes:
    """The bytes before the items of a list, which include their length. END follows the items."""
    api_version = head["apiVersion"]
    name = struct_of(api_version, head["kind"]) or struct_of(api_version, item_kind) + "List"
    begin = message(name).encode({"metadata": head["metadata"]})
    return _type_meta(api_version, head["kind"]) + key(2) + varint(len(begin) + items_bytes) + begin


def encode_message(obj: Object) -> bytes:
    """Encodes an object without an envelope, as needed for an item of a list."""
    return message(struct_of(obj["apiVersion"], obj["kind"])).encode(obj)


def envelope(api_version: str, kind: str, raw: bytes) -> bytes:
    """Wraps a message in an envelope with its apiVersion and kind."""
    return _type_meta(api_version, kind) + block(2, raw) + END


def _type_meta(api_version: str, kind: str) -> bytes:
    return MAGIC + block(1, block(1, api_version.encode()) + block(2, kind.encode()))


def watch_frame(type_: str, body: bytes) -> bytes:
    """Encodes a watch event as `meta.v1.WatchEvent`. The object has an envelope, but the event does not."""
    event = block(1, type_.encode()) + block(2, block(1, body))
    return len(event).to_bytes(4, "big") + event


__all__ = [
    "END", "MAGIC", "MEDIA_TYPE", "DecodeError", "Envelope", "NoMessageError", "decode", "decode_envelope", "encode",
    "encode_list", "encode_message", "envelope", "has_message", "list_beginning", "list_item", "opened", "watch_frame",
]  # fmt: skip
