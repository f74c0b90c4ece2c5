"""A program as a generator: it yields what it wants to do (write, sleep, read), and its runner does that.

So the same program serves two ends. `exec` runs it at once, on virtual time. What process 1 of a container would
have printed until now is found by running its program when the log is read, and not before.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, NoReturn, TypeVar

from kubesim.api.session import STDERR, STDOUT
from kubesim.api.traffic import TCP, UDP, Addresses, HttpCall, Reply
from kubesim.containers.http_message import HttpAnswer, HttpRequest


class Write(NamedTuple):
    """Bytes on standard output (1) or standard error (2)."""

    stream: int
    data: bytes


class Sleep(NamedTuple):
    """Nothing for some seconds; None: until it is stopped."""

    seconds: float | None


class Editing(NamedTuple):
    """What a shell offers to who types at its prompt."""

    prompt: str
    history: Sequence[str]
    complete: Callable[[str], list[str]]  # From a line up to the cursor to what its last word may become.


class Read(NamedTuple):
    """Wants a line of standard input: it is answered with one, with its newline, or with nothing at the end."""

    whole: bool = False  # All that is there is welcome, not only a line.
    editing: Editing | None = None  # Of a line that is typed at a prompt.


class Signal(NamedTuple):
    """A signal for the first process of a container, from one that sees it."""

    number: int
    pid: int = 1  # 0: that of its own container, whatever its number.


class Use(NamedTuple):
    """It has computed for so long, and holds so much memory from now on; None: as much as before."""

    cpu_seconds: float
    memory_bytes: int | None = None


@dataclass(slots=True)
class Lookup:
    """Wants the addresses or other records of a name; its runner fills in `found`."""

    name: str
    source: str
    namespace: str
    seconds: float = 0.0  # At most so long; 0: as long as a resolver tries.
    found: Addresses | None = None
    type: str = "A"
    asks_cluster: bool = True  # Whether its resolver asks kube-dns.
    server: str = ""  # Asked instead of those in /etc/resolv.conf.
    searches: tuple[str, ...] | None = None  # The search path; None: that of the Pod's namespace.
    dots: int = 5


@dataclass(slots=True)
class Dial:
    """Wants a connection; its runner fills in `reply`. Left empty: there is no network."""

    source: str
    address: str
    port: int
    protocol: str = TCP
    data: HttpCall | bytes | None = None
    seconds: float = 0.0  # At most so long; 0: as long as the kernel tries.
    reply: Reply | None = None


@dataclass(slots=True)
class Await:
    """Wants nothing until a coroutine has ended: of a program that is a task, as kubectl in the student's shell."""

    begin: Callable[[], Awaitable[object]]


@dataclass(slots=True)
class Either:
    """Wants several things at once, and goes on when one has come.

    Its runner fills in the answers by place. Who leaves them empty is asked for one thing after the other.
    """

    wishes: tuple[Effect, ...]
    answers: dict[int, bytes | None] = field(default_factory=dict)


@dataclass(slots=True, frozen=True)
class ServeHttp:
    """Answers the requests that come to a port from now on; `answer` is a program for each."""

    port: int
    answer: Callable[[HttpRequest], Answering]
    tls: bool = False
    certificates: str = ""  # As PEM, if it is known which it has.


@dataclass(slots=True, frozen=True)
class ServeBytes:
    """Answers what else comes to a port from now on: a datagram, or what is sent on a connection, and by whom."""

    port: int
    answer: Callable[[bytes, str], Generator[Effect, bytes | None, bytes]]
    protocol: str = UDP


class Exit(NamedTuple):
    """The container ends now: a server was asked to, or the kernel has killed it."""

    code: int
    reason: str = ""


@dataclass(slots=True, frozen=True)
class Until:
    """Wants nothing until something is so that another program does; its session answers it (`processes.py`)."""

    holds: Callable[[], bool]
    answer: Callable[[], bytes | None] = lambda: None


Control = Signal | Use | Exit | ServeHttp | ServeBytes  # What a program wants of the container that it is in.
Effect = Write | Sleep | Read | Lookup | Dial | Await | Either | Until | Control
Program = Generator[Effect, bytes | None, int]  # Returns its exit code.
Answering = Generator[Effect, bytes | None, HttpAnswer]

Result = TypeVar("Result")
OUT = STDOUT
ERR = STDERR
KEPT_BYTES = 8 << 20  # Of what a program holds beyond this, only the count is real.
FILL_BYTES = 64 << 20
FILL_SECONDS = 0.5
PREEMPT = Sleep(0.0)  # A time slice is over, and the event loop must run. Compare with `is`: `sleep 0` is equal.
SLICES_AT_ONCE_MAX = 20  # For a runner that cannot return to the event loop.


class Interrupted(Exception):  # noqa: N818 - it is no error: the user pressed ^C
    """Thrown into a program at what it waits for: SIGINT."""


def filling() -> Generator[Effect, bytes | None, NoReturn]:
    """Takes ever more memory, until the kernel ends that."""
    held = 0
    while True:
        yield Sleep(FILL_SECONDS)
        held += FILL_BYTES
        yield Use(FILL_SECONDS, held)


def at_once(program: Generator[Effect, bytes | None, Result]) -> Result:
    """What a program returns if no time passes and it is alone."""
    try:
        while True:
            program.send(None)
    except StopIteration as end:
        result: Result = end.value
        return result


FOR_EVER = Use(float("inf"))  # The effect of a busy loop in a program that is evaluated ahead of time.

# What a program that is not simulated is assumed to do.
ENDS = "ends"  # It exits after MOMENT_SECONDS.
SERVES = "serves"  # It keeps running.
SUCCEEDS = "succeeds"  # It exits at once.
MOMENT_SECONDS = 1.0
