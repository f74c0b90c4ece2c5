"""Programs are generators that yield effects (write, sleep, read), which a runner performs.

The same program can therefore run in two ways. `exec` runs it as virtual time passes. Process 1 of most containers
runs lazily, when its log is read.
"""

from collections.abc import Awaitable, Callable, Generator, Sequence
from typing import NamedTuple, NoReturn

import msgspec

from kubesim.api.session import STDERR, STDOUT
from kubesim.api.traffic import TCP, UDP, Addresses, HttpCall, Reply
from kubesim.containers.http_message import HttpAnswer, HttpRequest


class Write(NamedTuple):
    """Bytes on standard output (1) or standard error (2)."""

    stream: int
    data: bytes


class Sleep(NamedTuple):
    """Waits for some seconds; with None, until the program is stopped."""

    seconds: float | None


class LineEditing(NamedTuple):
    """The prompt, history and completion that an interactive shell offers."""

    prompt: str
    history: Sequence[str]
    complete: Callable[[str], list[str]]  # Maps the line up to the cursor to the completions of its last word.


class Read(NamedTuple):
    """Reads a line of standard input, including its newline. The result is empty at the end of input."""

    whole: bool = False  # Accept all available data, not only a line.
    editing: LineEditing | None = None  # Set for a line that is typed at a prompt.


class Signal(NamedTuple):
    """Sends a signal to process 1 of a visible container."""

    number: int
    pid: int = 1  # 0 means process 1 of the sender's container, whatever its PID.


class ResourceUse(NamedTuple):
    """Reports CPU time and the current memory usage; None leaves the memory usage unchanged."""

    cpu_seconds: float
    memory_bytes: int | None = None


class Lookup(msgspec.Struct):
    """A DNS query. The runner sets `found`."""

    name: str
    source: str
    namespace: str
    seconds: float = 0.0  # The timeout; 0 means the resolver's default.
    found: Addresses | None = None
    type: str = "A"
    asks_cluster: bool = True  # Whether the resolver queries kube-dns.
    server: str = ""  # Overrides the servers in /etc/resolv.conf.
    searches: tuple[str, ...] | None = None  # The search path; None: that of the Pod's namespace.
    dots: int = 5
    is_query: bool = False  # Whether a DNS tool has sent it, so that no connection follows.


class Dial(msgspec.Struct):
    """Opens a connection. The runner sets `reply`, or leaves it empty if there is no network."""

    source: str
    address: str
    port: int
    protocol: str = TCP
    data: HttpCall | bytes | None = None
    seconds: float = 0.0  # The timeout; 0 means the kernel's default.
    reply: Reply | None = None
    loopback: bool = False  # Whether the program connects to 127.0.0.1. `address` is still that of its Pod.


class Await(msgspec.Struct):
    """Waits for a coroutine, for programs that run as a task, such as kubectl in `kubesim shell`."""

    begin: Callable[[], Awaitable[object]]


class WaitAny(msgspec.Struct):
    """Waits for the first of several effects.

    The runner sets `answers` by index. If it leaves them empty, the effects are yielded one at a time.
    """

    effects: tuple[Effect, ...]
    answers: dict[int, bytes | None] = {}


class ServeHttp(msgspec.Struct, frozen=True):
    """Starts serving HTTP on a port; `answer` returns a program for each request."""

    port: int
    answer: Callable[[HttpRequest], HttpHandling]
    tls: bool = False
    certificates: str = ""  # Its certificates as PEM, if they are known.
    host: str = ""  # The address that it binds to; "" for all.


class ServeBytes(msgspec.Struct, frozen=True):
    """Starts serving raw TCP or UDP on a port; `answer` receives the data and the client's address."""

    port: int
    answer: Callable[[bytes, str], Generator[Effect, bytes | None, bytes]]
    protocol: str = UDP
    host: str = ""  # The address that it binds to; "" for all.


class Exit(NamedTuple):
    """Terminates the container: a server was asked to exit, or the kernel killed it."""

    code: int
    reason: str = ""


class Until(msgspec.Struct, frozen=True):
    """Waits for a condition that another process of the session fulfils (`shell/processes.py`)."""

    holds: Callable[[], bool]
    answer: Callable[[], bytes | None] = lambda: None


Control = Signal | ResourceUse | Exit | ServeHttp | ServeBytes  # Effects on the container itself.
Effect = Write | Sleep | Read | Lookup | Dial | Await | WaitAny | Until | Control
Program = Generator[Effect, bytes | None, int]  # Returns its exit code.
HttpHandling = Generator[Effect, bytes | None, HttpAnswer]

OUT = STDOUT
ERR = STDERR
NOTICE = "kubesim: "  # Begins a line that is not the program's output, but says what is not simulated.
KEPT_BYTES = 8 << 20  # Beyond this, only the size of a program's data is tracked.
FILL_BYTES = 64 << 20
FILL_SECONDS = 0.5
PREEMPT = Sleep(0.0)  # A time slice is over, and the event loop must run. Compare with `is`: `sleep 0` is equal.
SLICES_AT_ONCE_MAX = 20  # For a runner that cannot return to the event loop.


class Interrupted(Exception):  # noqa: N818 - Ctrl-C is not an error
    """SIGINT, raised in a program at the effect that it is waiting for."""


def exhaust_memory() -> Generator[Effect, bytes | None, NoReturn]:
    """Allocates memory until the container is OOMKilled."""
    held = 0
    while True:
        yield Sleep(FILL_SECONDS)
        held += FILL_BYTES
        yield ResourceUse(FILL_SECONDS, held)


def run_immediately[Result](program: Generator[Effect, bytes | None, Result]) -> Result:
    """Runs a program without performing its effects, and returns its result."""
    try:
        while True:
            program.send(None)
    except StopIteration as end:
        result: Result = end.value
        return result


FOR_EVER = ResourceUse(float("inf"))  # The effect of a busy loop in a program that is evaluated ahead of time.

# What a program that is not simulated is assumed to do.
ENDS = "ends"  # It exits after MOMENT_SECONDS.
SERVES = "serves"  # It keeps running.
SUCCEEDS = "succeeds"  # It exits at once.
MOMENT_SECONDS = 1.0
