"""Accounts for the CPU time and memory of one shell session, so that no script can stall the simulator (ADR 25).

Code whose work depends on its input reports steps, each about a microsecond: `yield from work.spend(steps)`. After a
time slice that yields `PREEMPT`, and `processes.py` lets the event loop run. The first seconds of work take no virtual
time. After them every slice is followed by a pause that counts as CPU usage and grows as long as the work continues.
"""

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from typing import NoReturn

from kubesim.containers.program import PREEMPT, Effect, exhaust_memory
from kubesim.containers.shell.errors import ScriptError
from kubesim.sim import NANOSECONDS_PER_SECOND

SLICE_STEPS = 3000
FREE_STEPS = 2_000_000  # The work that takes no virtual time.
RECOVERED_STEPS_PER_SECOND = 20_000  # While the session is idle.
SECONDS_PER_STEP = 1e-6
DOUBLING_STEPS = 1_500_000  # Beyond the free steps, the pause after a slice doubles every this many steps,
DOUBLINGS_MAX = 9  # up to 1.5 seconds. So a process that never ends costs the simulator little.
BYTES_PER_STEP = 1024  # For copying.
SCANNED_BYTES_PER_STEP = 32  # For splitting, translating and the like.
BATCH_LENGTH = 256
MEMORY_BYTES_MAX = 96 << 20
ITEM_BYTES = 64  # The overhead of a string in a list or a dictionary.

type Working[Result] = Generator[Effect, bytes | None, Result]


class OutOfMemoryError(ScriptError):
    """A session needs more memory than the simulator gives it, and no kernel kills it."""

    def __init__(self) -> None:
        super().__init__("out of memory")


class Work:
    """The CPU and memory usage of one session. `has_oom_killer`: it runs in a container that can be OOMKilled."""

    def __init__(self, unix_ns: Callable[[], int], *, has_oom_killer: bool) -> None:
        self.has_oom_killer = has_oom_killer
        self._unix_ns = unix_ns
        self._steps = 0  # The steps of the current slice.
        self._used_steps = 0.0  # The steps of earlier slices, minus those recovered while idle.
        self._busy_until_ns = 0
        self._holders: list[Callable[[], int]] = []

    def spend(self, steps: int) -> tuple[Effect, ...]:
        """Counts steps. Yield the result: it preempts the process if the time slice is over."""
        self._steps += steps
        return (PREEMPT,) if self._steps >= SLICE_STEPS else ()

    def add(self, steps: int) -> None:
        """Counts steps in code that cannot yield; the next `spend` preempts."""
        self._steps += steps

    def map[Item, Result](
        self, function: Callable[[Item], Result], items: Sequence[Item], steps: int = 1
    ) -> Working[list[Result]]:
        """Applies a function that takes `steps` to every item."""
        results: list[Result] = []
        length = max(1, BATCH_LENGTH // steps)
        for start in range(0, len(items), length):
            batch = items[start : start + length]
            results += map(function, batch)
            yield from self.spend(steps * len(batch))
        return results

    def end_slice(self) -> float:
        """Starts the next time slice; returns the virtual seconds that the previous one took."""
        now_ns = self._unix_ns()
        idle_seconds = max(0, now_ns - self._busy_until_ns) / NANOSECONDS_PER_SECOND
        used_steps = max(0.0, self._used_steps - idle_seconds * RECOVERED_STEPS_PER_SECOND) + self._steps
        self._used_steps = min(used_steps, FREE_STEPS + DOUBLINGS_MAX * DOUBLING_STEPS)
        doublings, rest = divmod(max(0.0, self._used_steps - FREE_STEPS) / DOUBLING_STEPS, 1)
        seconds = self._steps * SECONDS_PER_STEP * ((1 << int(doublings)) * (1 + rest) - 1)
        self._busy_until_ns = max(now_ns, self._busy_until_ns) + round(seconds * NANOSECONDS_PER_SECOND)
        self._steps = 0
        return seconds

    def reset(self) -> None:
        """Restores all free steps when a user enters a command, even if the clock is paused."""
        self._used_steps = 0.0

    @contextmanager
    def holding(self, held_bytes: Callable[[], int]) -> Iterator[None]:
        """Counts memory towards the limit of the session while the block runs."""
        self._holders.append(held_bytes)
        try:
            yield
        finally:
            self._holders.remove(held_bytes)

    def held_bytes(self) -> int:
        """The memory of all holders."""
        return sum(held_bytes() for held_bytes in self._holders)

    def run_out_of_memory(self) -> Working[NoReturn]:
        """Ends a program that needs more memory than the simulator gives it: as OOMKilled, or with an error."""
        if self.has_oom_killer:
            yield from exhaust_memory()
        raise OutOfMemoryError
