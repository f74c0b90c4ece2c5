"""The Watch service: many watches on one stream, identified by their watch IDs.

Each watch has a task that reads its events and sends them. A slow client blocks only that task: the watcher becomes
unsynced and later catches up from the history.

Upstream: server/etcdserver/api/v3rpc/watch.go.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

from kubesim.etcd.cluster import wait_forever
from kubesim.etcd.errors import CompactedError, EtcdError, StoppedError
from kubesim.etcd.grpc import convert
from kubesim.etcd.grpc.errors import MEMBER_WITHOUT_LEADER
from kubesim.etcd.grpc.grpc_protocol import CALLER, Send, code_name
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.etcd.member import MemberWatch
from kubesim.etcd.messages import WatchResponse
from kubesim.etcd.tree_index import FROM_KEY
from kubesim.etcd.txn import REQUEST_BYTES_MAX
from kubesim.sim import SimLoop, Tasks

NO_WATCH = -1
EMPTY_RANGE = "mvcc: watcher range is empty"
DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream"


class Watch:
    """The Watch service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def watch(self, requests: AsyncIterator[Any], send: Send) -> None:
        """Serves one stream until the client ends it."""
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "etcd runs on a SimLoop"
        async with Tasks("watch-stream") as tasks:
            stream = WatchStream(self._served, send, tasks)
            allow_skips = loop.idle.prevent_skips(subject="a client's watch on etcd")  # It may see heartbeats.
            try:
                async with stream.deadline:
                    async for request in requests:
                        await stream.handle(request)
                    await wait_forever()  # The watches continue after the client's last request.
            except TimeoutError:
                if CALLER.get().requires_leader and not self._served.leader_id:
                    raise MEMBER_WITHOUT_LEADER from None
                raise StoppedError from None  # After this error, clients resume their watches on a new stream.
            finally:
                allow_skips()
                stream.close()


class WatchStream:
    """The watches of one stream."""

    def __init__(self, served: ServedMember, send: Send, tasks: Tasks) -> None:
        self._served = served
        self._send = send
        self._tasks = tasks
        self._sending = asyncio.Lock()  # Messages are sent in chunks, which must not interleave.
        self._watches: dict[int, MemberWatch] = {}
        self._next_id = 0
        self._is_progress_requested = False
        self.deadline = asyncio.timeout(None)  # Expires when the member cancels a watch, which ends the stream.

    async def handle(self, request: Any) -> None:
        """Handles a create, cancel or progress request."""
        kind = request.WhichOneof("union")
        if kind == "create_request":
            await self._create(request.create_request)
        elif kind == "cancel_request":
            await self._cancel(request.cancel_request.watch_id)
        elif kind == "progress_request":
            self._is_progress_requested = True
        await self._send_progress_if_synced()

    def close(self) -> None:
        """Cancels all watches of the stream."""
        for watch in self._watches.values():
            watch.cancel()

    async def _create(self, request: Any) -> None:
        header = self._served.header()
        if reason := self._rejection_reason(request):
            response = pb.WatchResponse(
                header=header, watch_id=NO_WATCH, created=True, canceled=True, cancel_reason=reason
            )
            await self._respond(response)
            return
        watch_id = request.watch_id or self._free_id()
        watch = self._watches[watch_id] = self._served.member.watch(convert.watch_request(request))
        watch.requires_leader = CALLER.get().requires_leader
        await self._respond(pb.WatchResponse(header=header, watch_id=watch_id, created=True))
        self._tasks.spawn(self._send_responses(watch, watch_id, request.fragment), str(watch_id))

    def _rejection_reason(self, request: Any) -> str:
        """The reason to reject a watch, or "" if it is valid."""
        if request.start_revision < 0:
            return CompactedError.message
        try:
            self._served.access.check_read(request.key or FROM_KEY, request.range_end)
        except EtcdError as error:
            return f"rpc error: code = {code_name(error)} desc = {error.message}"
        if request.range_end not in (b"", FROM_KEY) and request.range_end <= request.key:
            return EMPTY_RANGE
        return DUPLICATE_ID if request.watch_id and request.watch_id in self._watches else ""

    async def _cancel(self, watch_id: int) -> None:
        watch = self._watches.pop(watch_id, None)
        if watch is not None:
            watch.cancel()
            await self._respond(pb.WatchResponse(header=self._served.header(), watch_id=watch_id, canceled=True))

    def _free_id(self) -> int:
        while self._next_id in self._watches:
            self._next_id += 1
        self._next_id += 1
        return self._next_id - 1

    async def _send_responses(self, watch: MemberWatch, watch_id: int, is_fragmented: bool) -> None:
        """Sends a watch's responses until it ends."""
        while self._watches.get(watch_id) is watch:
            response = await watch.next()
            if self._watches.get(watch_id) is not watch:
                return  # The client has canceled the watch, and the confirmation was already sent.
            if response.canceled and not response.compact_revision:
                with suppress(RuntimeError):  # The stream is already ending.
                    self.deadline.reschedule(0)
                return
            if response.canceled:
                del self._watches[watch_id]
            message = self._message(response, watch_id)
            parts = fragments(message) if is_fragmented else [message]
            await self._respond(*parts)
            await self._send_progress_if_synced()

    async def _send_progress_if_synced(self) -> None:
        """Responds to a progress request once all events are sent. A client resumes after the reported revision."""
        if not (self._is_progress_requested and self._served.is_running):
            return
        if all(watch.is_caught_up for watch in self._watches.values()):
            self._is_progress_requested = False
            await self._respond(pb.WatchResponse(header=self._served.header(), watch_id=NO_WATCH))

    def _message(self, response: WatchResponse, watch_id: int) -> Any:
        return pb.WatchResponse(
            header=self._served.header(response.revision),
            watch_id=watch_id,
            canceled=response.canceled,
            compact_revision=response.compact_revision,
            events=[convert.event(event) for event in response.events],
        )

    async def _respond(self, *messages: Any) -> None:
        async with self._sending:
            for message in messages:
                await self._send(message)


def fragments(message: Any, bytes_max: int = REQUEST_BYTES_MAX) -> list[Any]:
    """Splits a large response between events. All parts except the last are marked as fragments."""
    if len(message.events) < 2 or message.ByteSize() < bytes_max:
        return [message]
    parts: list[Any] = []
    size = bytes_max
    for event in message.events:
        size += event.ByteSize()
        if size >= bytes_max:
            part = pb.WatchResponse(header=message.header, watch_id=message.watch_id, fragment=True)
            parts.append(part)
            size = event.ByteSize()
        parts[-1].events.append(event)
    parts[-1].fragment = False
    return parts
