"""The earlier frames of a live figure, in bounded memory."""

import zlib
from bisect import bisect_right
from collections.abc import Collection
from operator import attrgetter

import msgspec

from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import View
from kubesim.presentation.past.sampling import Position

FRAMES_MAX = 2000  # Each takes about a kilobyte.
ROUTINE_WEIGHT = 0.001  # How much a second of a routine frame is worth when frames are dropped.


class StoredFrame(msgspec.Struct, gc=False):
    """A state of the figure. It is true from `position` until the next frame, unless `outdated` is earlier."""

    position: Position
    content: bytes  # The state and its description, as compressed JSON.
    is_routine: bool
    outdated: Position | None = None  # The first later change that has no frame.

    def answer(self, wanted: Position) -> tuple[Position, Object]:
        """Returns the position at which it is shown for a wanted one, and its frame and description."""
        shown = wanted if self.outdated is None or wanted < self.outdated else self.position
        state, description = msgspec.json.decode(zlib.decompress(self.content))
        frame = {"now": shown.seconds, "revision": self.position.revision, "state": state}
        return shown, {"frame": frame, "description": description}


class FrameHistory:
    """Keeps frames in the order of time. When it is full, it drops those that were shown for the shortest time."""

    def __init__(self) -> None:
        self.frames: list[StoredFrame] = []

    def add(self, position: Position, state: View, description: str, *, is_routine: bool) -> None:
        """Adds the latest frame. It replaces one at the same position."""
        if self.frames and self.frames[-1].position == position:
            is_routine &= self.frames.pop().is_routine
        content = zlib.compress(msgspec.json.encode((state, description)), 1)
        self.frames.append(StoredFrame(position, content, is_routine))

    @property
    def is_current(self) -> bool:
        """Whether the latest frame is known to be still true."""
        return bool(self.frames) and self.frames[-1].outdated is None

    def leave_out(self, position: Position) -> None:
        """Notes a change that gets no frame."""
        if self.is_current:
            self.frames[-1].outdated = position

    def at(self, position: Position) -> StoredFrame | None:
        """Returns the last frame up to a position; None if there is none."""
        end = bisect_right(self.frames, position.seconds, key=attrgetter("position.seconds"))
        earlier = (self.frames[index] for index in reversed(range(end)))  # Revisions repeat after an etcd restore.
        return next((each for each in earlier if each.position <= position), None)

    def trim(self, marked: Collection[Position]) -> None:
        """Drops frames if there are too many: never the first, the newest quarter, or that of a marked position."""
        while len(self.frames) > FRAMES_MAX:
            protected = {id(self.at(position)) for position in marked}
            older = range(1, len(self.frames) - FRAMES_MAX // 4)
            candidates = sorted((each for each in older if id(self.frames[each]) not in protected), key=self._worth)
            dropped: set[int] = set()
            for index in candidates[: FRAMES_MAX // 4]:
                if dropped.isdisjoint((index - 1, index + 1)):  # Its worth has grown if a neighbour is gone.
                    dropped.add(index)
                    before = self.frames[index - 1]
                    before.outdated = before.outdated or self.frames[index].position
            assert dropped, "there are far fewer marks than frames"
            self.frames = [frame for index, frame in enumerate(self.frames) if index not in dropped]

    def _worth(self, index: int) -> float:
        frame = self.frames[index]
        seconds = self.frames[index + 1].position.seconds - frame.position.seconds
        return seconds * ROUTINE_WEIGHT if frame.is_routine else seconds
