"""Holds back the response to a user's write until a power failure can no longer lose that write.

The write itself is applied at once, so the simulation never waits for the disk. The components' writes trigger no
sync, but they are in the same log, so a user's write makes all earlier ones durable too. See docs/adr/0012.
"""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

from kubesim.api import json_codec
from kubesim.api.errors import InternalError
from kubesim.api.session import ERROR, Frame, Session
from kubesim.api.stored import Object
from kubesim.api.wire import Request, Response
from kubesim.apiserver.http.api import SendRequest
from kubesim.etcd.errors import StoppedError
from kubesim.etcd.storage import Storage
from kubesim.serve.daemon.control_api import Command
from kubesim.sim.blocking_work import off_loop
from kubesim.system.disk import sync_directory, sync_file

READS = ("get", "list", "watch")
# The control commands that write objects. A step is not among them: only components write during it.
WRITING_COMMANDS = (
    "POST nodes", "POST nodes/*/*", "DELETE nodes/*", "POST components/*/start", "POST components/*/stop",
    "POST fault", "POST addons/*/enable", "POST addons/*/disable", "POST images", "POST registry", "POST scale",
    "POST act",
)  # fmt: skip
PROFILE_FILES = (".crt", ".key", ".json")


class Durability:
    """Syncs the data of a profile's cluster. Without a `storage`, nothing is synced."""

    def __init__(self, storage: Storage | None) -> None:
        self._storage = storage
        self._lock = asyncio.Lock()
        self._is_profile_synced = False
        self._save_checkpoint: Callable[[], Awaitable[None]] | None = None  # None until the cluster is ready.

    async def sync(self) -> None:
        """Waits until all writes so far are on disk. Concurrent callers share one sync. Raises StoppedError."""
        storage = self._storage
        if storage is None:
            return
        index = storage.index
        async with self._lock:
            if not self._is_profile_synced:
                await off_loop(partial(sync_profile, storage.folder.parent))
                self._is_profile_synced = True
            if storage.synced_index < index:
                await off_loop(storage.sync)

    async def sync_boot(self) -> None:
        """Syncs what the start has written. A failure is reported to the first user who writes."""
        with suppress(StoppedError):
            await self.sync()

    async def send(self, ask: SendRequest, request: Request) -> Response:
        """Sends a request to the API server, and returns the response to a write once that is on disk."""
        response = await ask(request)
        if request.verb not in READS and not request.options.dry_run:
            await self._sync_or_fail()
        return response

    def protect(self, commands: dict[str, Command], save_checkpoint: Callable[[], Awaitable[None]]) -> None:
        """Makes the control commands that write wait for the disk."""
        if self._storage is None:
            return
        self._save_checkpoint = save_checkpoint
        for name in WRITING_COMMANDS:
            commands[name] = followed_by(commands[name], self._sync_or_fail)
        # Loaded images and the files of the dashboard's editor are in the checkpoint.
        commands["POST images"] = followed_by(commands["POST images"], save_checkpoint)
        commands["POST terminal/*"] = partial(self._serve_editor, commands["POST terminal/*"], save_checkpoint)
        commands["POST terminal"] = partial(self._exchange, commands["POST terminal"])

    def wrap_session(self, session: Session) -> Session:
        """The client's end of an ssh or exec session, whose output waits for the disk."""
        return HeldSession(session, self._release)

    async def _release(self, frame: Frame) -> Frame:
        """Output acknowledges a program's writes to etcd. The exit status also acknowledges its files."""
        if frame.channel == ERROR and self._save_checkpoint is not None:
            await self._save_checkpoint()
        try:
            await self._sync_or_fail()
        except InternalError as error:
            if frame.channel == ERROR:
                return Frame(ERROR, json_codec.dumps(error.status()))
        return frame

    async def _exchange(self, command: Command, body: Object) -> Object:
        """A terminal acknowledges a write by printing. A poll that finds no output needs no sync."""
        answer = await answer_of(command, body)
        if answer["text"]:
            with suppress(StoppedError):  # The next write reports it. An error here would hide all further output.
                await self.sync()
        return answer

    async def _serve_editor(
        self, command: Command, save_checkpoint: Callable[[], Awaitable[None]], body: Object, request: str
    ) -> Object:
        answer = await answer_of(command, body, request)
        if request in ("write", "edited"):
            await save_checkpoint()
        return answer

    async def _sync_or_fail(self) -> None:
        try:
            await self.sync()
        except StoppedError as error:
            raise InternalError(
                f"the write cannot be synced to disk ({error.__cause__ or error}); check the disk, "
                "then run `kubesim stop` and `kubesim start`"
            ) from None


class HeldSession(Session):
    """An end of a session that receives each frame only after `release` has returned it."""

    def __init__(self, session: Session, release: Callable[[Frame], Awaitable[Frame]]) -> None:
        super().__init__(session.incoming, session.outgoing, session.head)
        self._release = release

    async def receive(self) -> Frame | None:
        """The next frame; None once the other end has closed the session."""
        frame = await super().receive()
        return None if frame is None else await self._release(frame)


def followed_by(command: Command, finish: Callable[[], Awaitable[None]]) -> Command:
    """A command that responds only after `finish`."""

    async def run(*arguments: object) -> Object:
        answer = await answer_of(command, *arguments)
        await finish()
        return answer

    return run


async def answer_of(command: Command, *arguments: object) -> Object:
    """Calls a command, which may be async."""
    answer = command(*arguments)
    return await answer if inspect.isawaitable(answer) else answer


def sync_profile(folder: Path) -> None:
    """Syncs what a restart needs besides the log: the keys, the settings, and the directories that lead to them."""
    try:
        for path in folder.iterdir():
            if path.suffix in PROFILE_FILES:
                with suppress(FileNotFoundError, PermissionError):  # It was just removed, or is not kubesim's.
                    sync_file(path)
        sync_directory(folder)
    except OSError as error:
        raise StoppedError from error
    for directory in folder.resolve().parents:
        with suppress(OSError):  # It may be on another file system, which kubesim has not changed.
            sync_directory(directory)
