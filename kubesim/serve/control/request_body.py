"""Reads and writes the JSON bodies of the control API and the dashboard in chunks."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from aiohttp import web

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError
from kubesim.api.stored import Object
from kubesim.apiserver.http.body import read_body

CHANGES_AT_ONCE = 200


async def body_of(request: web.BaseRequest, bytes_max: int) -> object:
    """The parsed body; None if it is empty."""
    content = await read_body(request)
    if len(content) > bytes_max:
        raise BadRequestError("the body is too long")
    if not content:
        return None
    try:
        return json_codec.loads(content)
    except json_codec.JSONDecodeError as error:
        raise BadRequestError(f"the body is not JSON: {error}") from None


async def send_in_chunks(request: web.BaseRequest, news: Object, headers: Mapping[str, str]) -> web.StreamResponse:
    """Streams the dashboard's updates. For 10,000 Pods these are about 40 MB, so other tasks run between chunks."""
    response = web.StreamResponse(headers={**headers, "Content-Type": "application/json"})
    # Copied: the feed removes `shows` from the rows that it evicts.
    changes = [dict(change) for change in news["changes"]]
    rest = json_codec.dumps({key: value for key, value in news.items() if key != "changes"})
    await response.prepare(request)
    with suppress(ConnectionError):  # The client has disconnected.
        await response.write(rest[:-1] + b',"changes":[')
        for begin in range(0, len(changes), CHANGES_AT_ONCE):
            await response.write(b"," * bool(begin) + json_codec.dumps(changes[begin : begin + CHANGES_AT_ONCE])[1:-1])
            await asyncio.sleep(0)
        await response.write(b"]}")
    return response
