"""Encodes responses as JSON. Each object's encoding is cached, so a list is a concatenation of those bytes.

The real server omits kind and apiVersion from the items of a built-in list. Here that prefix is cut off each item.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import batched
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Response, WatchEvent

CHUNK_BYTES = 128 * 1024  # A larger response is sent in chunks.
CHUNK_ITEMS = 100  # Items per chunk when they have to be converted, which takes a few milliseconds.
PARTIAL_LIST = ("PartialObjectMetadataList", "meta.k8s.io/v1")
# Converts an object to the form that the client requested.
Render = Callable[[Stored], Object]


def encode(obj: Any) -> bytes:
    """Encodes JSON with a trailing newline, as the real server does."""
    return json_codec.dumps(obj) + b"\n"


def encode_object(response: Response) -> bytes:
    """Encodes the response to any verb except list and watch."""
    if response.stored is None:
        return encode(response.status)
    return response.stored.encoded + b"\n"


def encode_list(resource: Resource, response: Response) -> Iterator[bytes]:
    """Encodes a list of full objects in chunks, so that a long list is never in memory at once."""
    begin = item_prefix(resource)
    length = len(begin)
    head = json_codec.dumps(list_head(resource.list_kind, resource.api_version, response, custom=resource.custom))
    prefix = head[:-1] + b',"items":['
    items = []
    size = 0
    for stored in response.items:
        encoded = stored.encoded
        items.append(b"{" + encoded[length:] if encoded.startswith(begin) else encoded)
        size += len(encoded)
        if size >= CHUNK_BYTES:
            yield prefix + b",".join(items)
            prefix = b","
            items = []
            size = 0
    yield (prefix if items or prefix != b"," else b"") + b",".join(items) + b"]}\n"


def encode_rendered_list(
    empty: Object, items: Sequence[Stored], render: Callable[[Sequence[Stored]], Any]
) -> Iterator[bytes]:
    """Encodes `empty`, whose last field is an empty list, with the rendered items in that list, in chunks."""
    chunk = json_codec.dumps(empty).removesuffix(b"]}")
    for index, batch in enumerate(batches(items)):
        if index:
            yield chunk
            chunk = b","
        chunk += json_codec.dumps(render(batch))[1:-1]
    yield chunk + b"]}\n"


def batches(items: Sequence[Stored]) -> Iterator[Sequence[Stored]]:
    """Splits the items into one batch per chunk."""
    return batched(items, CHUNK_ITEMS, strict=False)


def indent(first: bytes, more: Iterable[bytes] = ()) -> Iterator[bytes]:
    """Pretty-prints JSON. The chunks of a list are indented one by one, so that other requests can run in between."""
    end = b"\n  ]\n}"
    if first.endswith(b"\n"):
        yield msgspec.json.format(first)
        return
    yield msgspec.json.format(first + b"]}").removesuffix(end)
    for chunk in more:
        if items := chunk.removesuffix(b"]}\n").removeprefix(b","):
            yield b"," + msgspec.json.format(b'{"":[%b]}' % items).partition(b"[")[2].removesuffix(end)
    yield end


def list_head(kind: str, api_version: str, response: Response, *, custom: bool = False) -> Object:
    """A list without its items. A list of custom resources has `continue` even if it is empty."""
    metadata: Object = {"resourceVersion": str(response.revision)} if response.revision else {}
    if response.continue_ or custom:
        metadata["continue"] = response.continue_
    if response.remaining_item_count is not None:
        metadata["remainingItemCount"] = response.remaining_item_count
    return {"kind": kind, "apiVersion": api_version, "metadata": metadata}


def item_prefix(resource: Resource) -> bytes:
    """The start of an encoded object that a list replaces with `{`. Custom resources keep their kind and apiVersion."""
    if resource.custom:
        return b"{"
    return b'{"kind":"%b","apiVersion":"%b",' % (resource.kind.encode(), resource.api_version.encode())


def watch_lines(events: Sequence[WatchEvent], render: Render | None = None) -> bytes:
    """Encodes watch events, one per line."""
    lines = []
    for event in events:
        encoded = event.stored.encoded if render is None else json_codec.dumps(render(event.stored))
        lines.append(b'{"type":"%b","object":%b}\n' % (event.type.encode(), encoded))
    return b"".join(lines)


def error_line(error: ApiError) -> bytes:
    """Encodes the ERROR event that ends a watch."""
    return b'{"type":"ERROR","object":%b}\n' % json_codec.dumps(error.status())


def partial_metadata(stored: Stored) -> Object:
    """Converts an object to PartialObjectMetadata."""
    return {
        "kind": "PartialObjectMetadata",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": stored.object["metadata"],
    }
