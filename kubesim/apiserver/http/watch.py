"""Serves watches over HTTP: a chunked response with one event per line, or a WebSocket with one event per message.

`timeoutSeconds` counts real seconds, so that it does not depend on the speed of the simulated clock.
Upstream: k8s.io/apiserver/pkg/endpoints/handlers/watch.go.
"""

from contextlib import suppress

import msgspec
from aiohttp import HttpVersion11, web

from kubesim.api.errors import ApiError
from kubesim.api.wire import WatchStream
from kubesim.apiserver.http import encoding, protobuf
from kubesim.apiserver.http.api import ResourceCall, ResourceHandler, deprecations, to_storage_version
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.negotiation import PROTOBUF_TYPE
from kubesim.apiserver.http.response_pacer import ResponsePacer
from kubesim.apiserver.http.timeouts import RequestTimeouts
from kubesim.apiserver.http.warning_headers import warning_headers
from kubesim.apiserver.http.watch_encoder import WatchEncoder
from kubesim.apiserver.http.websocket import discard_messages, offered_protocols, upgrade, wants_websocket
from kubesim.apiserver.server import ApiServer
from kubesim.sim import Tasks
from kubesim.sim.wall_timers import WallTimers, wall_time

FRAME_HEAD_BYTES = 4  # The length prefix of a protobuf event, which WebSocket messages omit.
EVENTS_PER_WRITE_MAX = 100  # Limits the encoded bytes that are held for a slow client.
BATCH_SECONDS = 0.005  # In real time.
TIMEOUT_SECONDS_MIN = 1800  # The default for a watch without timeoutSeconds.


class WatchHandler:
    """Serves the watches of one HTTP server."""

    def __init__(
        self,
        server: ApiServer,
        timers: WallTimers,
        metrics: Metrics,
        api: ResourceHandler,
        timeouts: RequestTimeouts,
        pacer: ResponsePacer,
    ) -> None:
        self._pacer = pacer
        self._timeouts = timeouts
        self._server = server
        self._api = api
        self._timers = timers
        self._metrics = metrics
        self._open: dict[WatchStream, None] = {}
        self._tasks = Tasks("watches")

    def end(self) -> None:
        """Ends all watches, when the server stops."""
        for stream in list(self._open):
            stream.close()

    async def watch(self, http: web.BaseRequest, call: ResourceCall, audit_id: str) -> web.StreamResponse:
        """Sends events until the timeout expires, the client disconnects or the server ends the watch."""
        request = call.request
        seconds = request.options.timeout_seconds or TIMEOUT_SECONDS_MIN
        asked = to_storage_version(request) if request.resource.stored_as else request
        options = msgspec.structs.replace(asked.options, timeout_seconds=None)
        with self._timeouts.handling():
            stream = await self._server.watch(msgspec.structs.replace(asked, options=options))
        self._open[stream] = None
        end = self._timers.call_later(seconds, stream.close)
        self._metrics.record_request(request, 200)
        try:
            return await self._send(http, call, stream, audit_id)
        finally:
            end.cancel()
            self._open.pop(stream, None)
            stream.close()

    async def _send(
        self, http: web.BaseRequest, call: ResourceCall, stream: WatchStream, audit_id: str
    ) -> web.StreamResponse:
        if wants_websocket(http):
            return await self._send_messages(http, call, stream)
        response = web.StreamResponse()
        in_protobuf = call.form.media == PROTOBUF_TYPE
        response.headers["Content-Type"] = protobuf.STREAM_TYPE if in_protobuf else "application/json"
        response.headers["Audit-Id"] = audit_id
        response.headers["Cache-Control"] = "no-cache, private"
        for warning in warning_headers(deprecations(self._server, call.request)):
            response.headers.add("Warning", warning)
        allow_any_length(response, http)
        await response.prepare(http)
        encoder = WatchEncoder(self._server, call, self._api.printer(call.request.resource))
        try:
            await self._write_all(response, stream, encoder)
        except ConnectionResetError:
            return response  # The client has disconnected, and aiohttp has not noticed yet.
        except ApiError as error:
            await response.write(protobuf.error_frame(error) if in_protobuf else encoding.error_line(error))
        await response.write_eof()
        return response

    async def _write_all(self, response: web.StreamResponse, stream: WatchStream, encoder: WatchEncoder) -> None:
        """Writes events as they arrive. A burst is batched first, because a write costs more than an event."""
        while True:
            asked = wall_time()
            if not (events := await stream.next()):
                return
            is_busy = wall_time() - asked < BATCH_SECONDS
            for start in range(0, len(events), EVENTS_PER_WRITE_MAX):
                if len(events) > EVENTS_PER_WRITE_MAX:
                    await self._pacer.wait_for_turn()
                await response.write(encoder.encode_events(events[start : start + EVENTS_PER_WRITE_MAX]))
            if is_busy and self._server.sim.loop.is_real_time:  # At any other speed, the delay would change the run.
                await self._timers.sleep(BATCH_SECONDS)

    async def _send_messages(
        self, http: web.BaseRequest, call: ResourceCall, stream: WatchStream
    ) -> web.StreamResponse:
        """Sends one WebSocket message per event: text for JSON, binary for protobuf."""
        socket = await upgrade(http, tuple(offered_protocols(http)[:1]))
        reading = self._tasks.spawn(discard_messages(socket, stream.close), "websocket")
        encoder = WatchEncoder(self._server, call, self._api.printer(call.request.resource))
        in_protobuf = call.form.media == PROTOBUF_TYPE

        async def send(data: bytes) -> None:
            await (socket.send_bytes(data[FRAME_HEAD_BYTES:]) if in_protobuf else socket.send_str(data.decode()))

        with suppress(ConnectionError):  # The client has disconnected.
            try:
                while events := await stream.next():
                    for event in events:
                        await send(encoder.encode_events([event]))
            except ApiError as error:
                await send(protobuf.error_frame(error) if in_protobuf else encoding.error_line(error))
            await socket.close()
        reading.cancel()
        return socket


def allow_any_length(response: web.StreamResponse, http: web.BaseRequest) -> None:
    """Enables chunked encoding. For HTTP/1.0, which lacks it, closing the connection ends the response."""
    if http.version >= HttpVersion11:
        response.enable_chunked_encoding()
    else:
        response.force_close()
