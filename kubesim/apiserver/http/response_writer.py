"""Writes an `HttpResponse` to the client.

A large response is compressed and sent in chunks, at the rate at which the client reads. Other requests are handled in
between, and a client that does not read uses almost no memory.

Upstream: k8s.io/apiserver/pkg/endpoints/handlers/responsewriters/writers.go.
"""

import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import chain, islice

from aiohttp import web
from multidict import CIMultiDict

from kubesim.apiserver.http.api import HttpResponse
from kubesim.apiserver.http.encoding import CHUNK_BYTES
from kubesim.apiserver.http.response_pacer import ResponsePacer
from kubesim.apiserver.http.warning_headers import warning_headers
from kubesim.apiserver.http.watch import allow_any_length

GZIP_BYTES_MIN = 128 * 1024
# The fastest level; a 32 KiB window with a gzip header.
GZIP_LEVEL = 1
GZIP_BITS = 31


Revise = Callable[[web.BaseRequest, HttpResponse], HttpResponse]


def unchanged(_: web.BaseRequest, result: HttpResponse) -> HttpResponse:
    """The default `Revise`, which changes nothing."""
    return result


async def write_response(
    request: web.BaseRequest, result: HttpResponse, audit_id: str, pacer: ResponsePacer
) -> web.StreamResponse:
    """Builds the aiohttp response. A large one is sent here, paced together with other large responses."""
    headers: list[tuple[str, str]] = [("Audit-Id", audit_id), ("Cache-Control", "no-cache, private")]
    if result.headers:
        headers = [pair for pair in headers if pair[0] not in result.headers] + list(result.headers.items())
    headers += [("Warning", value) for value in warning_headers(result.warnings)]
    headers.append(("Content-Type", result.content_type))
    chunks = body_chunks(result)
    first_chunks = list(islice(chunks, 2))
    is_large = len(first_chunks) > 1 and request.method != "HEAD"
    body = b"" if is_large else b"".join((*first_chunks, *chunks))
    compressor = None
    if (is_large or len(body) >= GZIP_BYTES_MIN) and "gzip" in request.headers.get("Accept-Encoding", ""):
        compressor = zlib.compressobj(GZIP_LEVEL, wbits=GZIP_BITS)
        headers += [("Content-Encoding", "gzip"), ("Vary", "Accept-Encoding")]
    if is_large:
        response = web.StreamResponse(status=result.code, headers=CIMultiDict(headers))
        return await _send(request, response, chain(first_chunks, chunks), compressor, pacer)
    if compressor is not None:
        body = compressor.compress(body) + compressor.flush()
    whole = web.Response(body=body, status=result.code, headers=CIMultiDict(headers))
    if not request.content.is_eof():
        whole.force_close()
    return whole


def body_chunks(result: HttpResponse) -> Iterator[bytes]:
    """Yields the whole body in chunks."""
    for start in range(0, len(result.body), CHUNK_BYTES):
        yield result.body[start : start + CHUNK_BYTES]
    yield from result.more


async def _send(
    request: web.BaseRequest,
    response: web.StreamResponse,
    chunks: Iterable[bytes],
    compressor: zlib._Compress | None,
    pacer: ResponsePacer,
) -> web.StreamResponse:
    """Sends a response chunk by chunk."""
    allow_any_length(response, request)
    if not request.content.is_eof():
        response.force_close()
    await response.prepare(request)
    with suppress(ConnectionResetError):  # The client has disconnected.
        for chunk in chunks:
            await pacer.wait_for_turn()
            if data := chunk if compressor is None else compressor.compress(chunk):
                await response.write(data)
        if compressor is not None:
            await response.write(compressor.flush())
    return response
