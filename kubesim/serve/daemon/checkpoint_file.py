"""Rewrites a profile's checkpoint while the cluster runs, and removes the files of release 0.3.0 that it replaces."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from threading import Lock

import msgspec

from kubesim.serve.checkpoint.state import Checkpoint, encode
from kubesim.serve.profiles.profile import Profile, write_atomically
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.wall_timers import WallTimers, wall_time

# In real time, because files also change while the clock is paused.
PERIOD_SECONDS_MIN = 1.0
PERIOD_SECONDS_MAX = 30.0
PERIOD_PER_DURATION = 20  # A large cluster spends at most about 5 % of its time on checkpoints.


class CheckpointWriter:
    """Stores the result of `take` whenever it has changed. A failed write is logged, and keeps the previous file."""

    def __init__(self, profile: Profile, take: Callable[[], Awaitable[Checkpoint]], log: Callable[..., None]) -> None:
        self._profile = profile
        self._take = take
        self._log = log
        self._written = Checkpoint()
        self._last_error = ""
        self._lock = Lock()  # The thread of a cancelled write may still run.
        self._saving = asyncio.Lock()  # An older state must not overwrite a newer one.
        with suppress(OSError):  # A full disk could not store a later note about a failed write.
            profile.unsaved_file.touch()

    async def run(self) -> None:
        """Saves periodically, until it is cancelled."""
        timers = WallTimers(asyncio.get_running_loop())
        period = PERIOD_SECONDS_MIN
        try:
            while True:
                await timers.sleep(period)
                began = wall_time()
                await self.save()
                period = min(max(PERIOD_SECONDS_MIN, (wall_time() - began) * PERIOD_PER_DURATION), PERIOD_SECONDS_MAX)
        finally:
            timers.stop()

    async def save(self, *, is_final: bool = False) -> None:
        """Saves the current state."""
        async with self._saving:
            await self._save(msgspec.structs.replace(await self._take(), is_final=is_final))

    async def _save(self, checkpoint: Checkpoint) -> None:
        if checkpoint == self._written:
            return
        try:
            await off_loop(lambda: self._write(checkpoint))
        except (OSError, OverflowError, UnicodeEncodeError) as error:
            if str(error) != self._last_error:
                self._log("checkpoint_failed", error=str(error))
            self._last_error = str(error)

    def _write(self, checkpoint: Checkpoint) -> None:
        profile = self._profile
        with self._lock:
            if self._written.is_final:
                return
            write_atomically(profile.checkpoint_file, encode(checkpoint), syncs=True)
            self._written = checkpoint
            if checkpoint.is_final:
                profile.unsaved_file.unlink(missing_ok=True)
            profile.volumes_file.unlink(missing_ok=True)
            profile.initial_state_file.unlink(missing_ok=True)
