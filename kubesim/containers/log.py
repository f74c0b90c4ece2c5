"""A container's log, computed lazily and rotated as on a real node.

A log has a source that yields timestamped output: the lines of a behaviour, or the program of process 1
(`program.py`). The source runs only when the log is read, and only up to the current time. One read computes a fixed
number of steps; `runtime/catch_up.py` computes the rest of a longer backlog. The log is rotated at 10 MiB, and
`kubectl logs` shows only the current file.
Upstream: pkg/kubelet/logs/container_log_manager.go, staging/src/k8s.io/cri-client/pkg/logs/logs.go.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence

from kubesim.api.session import STDOUT
from kubesim.containers.behaviour import LogLine
from kubesim.containers.log_file import Entry, LogFile
from kubesim.containers.program import PREEMPT, Interrupted, Program, Read, Sleep, Write
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.clock import date_of

FILE_BYTES_MAX = 10 << 20
FOR_EVER_NS = 1 << 62
STEPS_PER_READ = 256  # Enough for a typical script, and about 20 ms of a shell loop.
STEPS_PER_TURN = 16  # For a backlog: about a millisecond, or one time slice. An HTTPS request needs about 20 turns.
PENDING_MAX = 100_000  # Older appended lines are dropped, as log rotation would drop them.
ENTRY_BYTES_MAX = 16 << 10  # containerd also splits a longer line that arrives in pieces.

# Yields output as (nanoseconds since the start, stream, bytes). Empty bytes only advance the time.
Source = Iterator[tuple[int, int, bytes]]


class ContainerLog:
    """The log of one container instance, which started at `started_unix_ns`."""

    def __init__(self, source: Source, started_unix_ns: int) -> None:
        self.entries = LogFile()
        self.dropped = 0  # The number of lines lost to log rotation.
        self.listeners: dict[Callable[[], None], None] = {}  # Followers, notified of appended output.
        self.requested_ns = started_unix_ns  # The latest time up to which it was read.
        self.is_behind = False  # Whether `entries`, and the files of process 1, have not reached that time yet.
        self._pending: deque[Entry] = deque(maxlen=PENDING_MAX)  # Appended output that is ahead of the source.
        self._added_once: deque[bytes] = deque(maxlen=PENDING_MAX)
        self._source = source
        self._started_ns = started_unix_ns
        self._ahead: tuple[int, int, bytes] | None = None

    def read_to(self, unix_ns: int) -> None:
        """Adds the output up to `unix_ns` to `entries`, or sets `is_behind` if that takes too many steps."""
        self.requested_ns = max(self.requested_ns, unix_ns)
        if not self.is_behind:
            self.advance(unix_ns, STEPS_PER_READ)

    def advance(self, unix_ns: int, steps: int) -> bool:
        """Computes at most `steps` steps towards a time; returns whether the log is complete up to that time."""
        while steps and self._step(unix_ns):
            steps -= 1
        self.is_behind = not steps
        return not self.is_behind

    def _step(self, unix_ns: int) -> bool:
        """Adds the next output of the source, or the next appended output; False if there is none until then."""
        until_ns = self._pending[0].time_ns if self._pending else unix_ns
        ahead = self._look()
        if ahead is not None and self._started_ns + ahead[0] <= until_ns:
            self._ahead = None
            if ahead[2]:
                self._add(Entry(self._started_ns + ahead[0], ahead[1], ahead[2]))
            return True
        if not self._pending:
            return False
        time_ns, stream, data = self._pending.popleft()
        for line in data.splitlines(keepends=True):
            self._add(Entry(time_ns, stream, line))
        return True

    def append(self, unix_ns: int, stream: int, data: bytes) -> None:
        """Adds output that does not come from the source, such as an access log line or an attached shell."""
        self._pending.append(Entry(unix_ns, stream, data))
        self.read_to(unix_ns)
        for listener in list(self.listeners):
            listener()

    def append_once(self, unix_ns: int, stream: int, line: bytes) -> None:
        """Adds a line, unless an earlier call has added it."""
        if line not in self._added_once:
            self._added_once.append(line)
            self.append(unix_ns, stream, line)

    def next_unix_ns(self) -> int | None:
        """The time of the next output; None if the source is exhausted."""
        ahead = self._look()
        return None if ahead is None or ahead[0] >= FOR_EVER_NS else self._started_ns + ahead[0]

    def _look(self) -> tuple[int, int, bytes] | None:
        if self._ahead is None:
            self._ahead = next(self._source, None)
        return self._ahead

    def _add(self, entry: Entry) -> None:
        last = self.entries.unfinished_line()
        if last is not None and len(last.data) < ENTRY_BYTES_MAX and last.stream == entry.stream:
            self.entries.extend_last(entry.data)
            return
        if self.entries.size_bytes + len(entry.data) > FILE_BYTES_MAX:
            self.dropped += len(self.entries)
            self.entries = LogFile()
        self.entries.append(entry)


def program_output(program: Program) -> Source:
    """The output of a program that runs in isolation with empty standard input."""
    now_ns = 0
    answer: bytes | None = None
    while True:
        try:
            effect = program.send(answer)
        except StopIteration, Interrupted:
            return
        answer = b"" if isinstance(effect, Read) else None
        if isinstance(effect, Write):
            for line in effect.data.splitlines(keepends=True):
                yield now_ns, effect.stream, line
        elif isinstance(effect, Sleep):
            if effect.seconds is None:
                return
            if effect is PREEMPT:
                yield from [(now_ns, STDOUT, b"")] * STEPS_PER_TURN
            now_ns += round(effect.seconds * NANOSECONDS_PER_SECOND)
            yield now_ns, STDOUT, b""
        else:
            yield now_ns, STDOUT, b""  # Every effect counts as a step.


def behaviour_output(lines: Sequence[LogLine], started_unix_ns: int) -> Source:
    """The log lines of a behaviour in order, including periodic lines."""
    queue = [(round(line.after_seconds * NANOSECONDS_PER_SECOND), index) for index, line in enumerate(lines)]
    while queue:
        queue.sort()
        when_ns, index = queue.pop(0)
        line = lines[index]
        yield when_ns, line.stream, f"{_text(line, started_unix_ns + when_ns)}\n".encode()
        if line.every_seconds:
            queue.append((when_ns + round(line.every_seconds * NANOSECONDS_PER_SECOND), index))


def _text(line: LogLine, unix_ns: int) -> str:
    if not line.dated:
        return line.text
    moment = date_of(unix_ns)
    return moment.strftime(line.text.replace("%f", f"{unix_ns % NANOSECONDS_PER_SECOND // 1_000_000:03d}"))


def no_output() -> Source:
    """The source of an empty log."""
    return iter(())


class ReplayClock:
    """The clock of a lazily computed program, which shows the time at which each effect happened."""

    def __init__(self, started_unix_ns: int) -> None:
        self._now_ns = self._started_ns = started_unix_ns

    def unix_ns(self) -> int:
        """The time of the latest entry."""
        return self._now_ns

    def follow(self, source: Source) -> Source:
        """Yields the entries of `source`, and advances the clock to each."""
        for entry in source:
            self._now_ns = self._started_ns + entry[0]
            yield entry
