"""Container behaviours: frozen structs that scenarios and annotations specify as JSON."""

from typing import Literal

import msgspec

from kubesim.containers.call_targets import parse_call

MINIMUM_PERIOD_SECONDS = 0.1  # Every line up to the current time is computed when the log is read.
DESCRIBED_CPU_MILLI = 10  # The default of a behaviour that a user writes.
IDLE_CPU_MILLI = 1  # For all other programs. Real idle servers use less, which the metrics API rounds up to 1m.


class LogLine(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """A line that a container logs once or periodically. If `dated`, its strftime directives are expanded."""

    text: str
    after_seconds: float = 0.0
    every_seconds: float | None = None
    stream: int = 1  # 2: standard error.
    dated: bool = False

    def __post_init__(self) -> None:
        if self.every_seconds is not None and self.every_seconds < MINIMUM_PERIOD_SECONDS:
            raise ValueError(f"everySeconds must be at least {MINIMUM_PERIOD_SECONDS:g}")


class Usage(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """Resource usage from a point in time. With `ramp`, usage changes linearly since the previous point."""

    after_seconds: float
    cpu_milli: int
    memory_bytes: int | None = None  # None: the behaviour's value.
    ramp: bool = False


class Answer(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The HTTP response to requests whose path starts with `path`; the longest prefix wins."""

    path: str = "/"
    code: int = 200
    body: str = ""
    content_type: str = "text/plain; charset=utf-8"
    after_seconds: float = 0.0  # Since the start of the container.
    until_seconds: float | None = None
    port: int | None = None  # None: on every port of the container.
    every: int = 1  # Applies to every nth request, for intermittent errors.
    from_request: int = 1  # Applies from this request on.
    delay_seconds: float = 0.0  # How long the server takes to send it, also to a probe.
    calls: tuple[str, ...] | None = None  # None: those of the behaviour.

    def __post_init__(self) -> None:
        for entry in self.calls or ():
            parse_call(entry)


class Dependency(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """A Service that a program needs (`db`, `db.namespace` or `db:5432`), and its reaction while it cannot connect."""

    service: str
    otherwise: Literal["unready", "exit"] = "unready"
    patience_seconds: float = 0.0  # For "exit": how long the program retries before it exits.
    exit_code: int = 1


class ImageConfig(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True, omit_defaults=True):
    """The configuration of a custom image, with the same fields as a row in `known_images.py`."""

    like: str = ""  # The base image.
    base: Literal["", "alpine", "busybox", "debian", "redhat"] | None = None
    programs: tuple[str, ...] = ()
    entrypoint: tuple[str, ...] | None = None
    cmd: tuple[str, ...] | None = None
    user: str | None = None
    working_dir: str | None = None
    ports: tuple[int, ...] | None = None
    port_from: str | None = None
    needs: tuple[str, ...] | None = None


class Behaviour(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """What one container does. Times are seconds since its start unless stated otherwise."""

    start_seconds: float = 0.2  # The delay between StartContainer and the start of the process.
    start_jitter_seconds: float = 0.0  # The maximum random delay that is added.
    start_error: str = ""  # Why the program cannot be started at all: `exec: "x": executable file not found …`.
    run_seconds: float | None = None  # When it exits by itself; None: it runs until it is stopped.
    exit_after_requests: int | None = None  # It exits after serving this many requests.
    exit_code: int = 0
    reason: str = ""  # The termination reason; "" means Completed for exit code 0 and Error otherwise.
    message: str = ""  # The termination message.
    failures: int | None = None  # Only this many instances exit by themselves; None: all do.
    ready_after_seconds: float = 0.0  # Startup and readiness probes fail until then.
    ready_for_seconds: float | None = None  # Readiness probes fail again from here on; None: never.
    live_for_seconds: float | None = None  # Liveness probes fail from here on; None: never.
    answer_seconds: float = 0.0  # The response latency. A probe fails if it exceeds the probe's timeout.
    stop_seconds: float | None = 0.1  # The time from SIGTERM to exit; None: it ignores SIGTERM until SIGKILL.
    stop_jitter_seconds: float = 0.0  # The maximum random delay that is added.
    stop_exit_code: int = 0
    cpu_milli: int = DESCRIBED_CPU_MILLI
    memory_bytes: int = 20 << 20
    usage: tuple[Usage, ...] = ()  # Changes of the usage over time, in order.
    leak_bytes_per_second: int = 0  # Memory that is never freed.
    request_cpu_milliseconds: float = 0.0  # The CPU time of one request, which sets the capacity.
    typical_request_cpu_milliseconds: float = 0.0  # Without that, a request adds this to the usage, and takes no time.
    request_leak_bytes: int = 0
    disk_bytes: int = 0  # Written at the start, to the writable layer or to the emptyDir `disk_volume`.
    disk_bytes_per_second: int = 0  # Written continuously.
    disk_volume: str = ""
    processes: int = 1
    processes_per_second: float = 0.0  # Simulates a fork bomb.
    http: tuple[Answer, ...] = ()  # HTTP responses; if empty, those of the image.
    calls: tuple[str, ...] | None = None  # What it calls before each HTTP response; see `calls.py`.
    depends_on: tuple[Dependency, ...] = ()
    log: tuple[LogLine, ...] = ()
    has_trap: bool = False  # Its script has a SIGTERM trap that must be run.
    image: ImageConfig | None = None  # If set, the fields above apply unless the Pod overrides the command.

    def __post_init__(self) -> None:
        for name in ("start_seconds", "start_jitter_seconds", "run_seconds", "ready_after_seconds", "memory_bytes"):
            if (getattr(self, name) or 0) < 0:
                camel = name.split("_")[0] + "".join(word.capitalize() for word in name.split("_")[1:])
                raise ValueError(f"{camel} must not be negative")
        if not (0 <= self.exit_code <= 255 and 0 <= self.stop_exit_code <= 255):
            raise ValueError("an exit code must be between 0 and 255")
        for entry in self.calls or ():
            parse_call(entry)

    @property
    def has_only_calls(self) -> bool:
        """Whether it sets nothing but `calls`, so that the container is otherwise what it would be without it."""
        return self.calls is not None and self == Behaviour(calls=self.calls)

    def exits_by_itself(self, attempt: int) -> bool:
        """Whether instance number `attempt` (from 0) exits without being stopped."""
        return self.run_seconds is not None and (self.failures is None or attempt < self.failures)

    def usage_at(self, seconds: float) -> tuple[int, int]:
        """Millicores and bytes of memory at a time after the start, excluding the cost of requests."""
        before = Usage(0.0, self.cpu_milli, self.memory_bytes)
        cpu = float(self.cpu_milli)
        memory = float(self.memory_bytes)
        for point in self.usage:
            wanted = self.memory_bytes if point.memory_bytes is None else point.memory_bytes
            at = msgspec.structs.replace(point, memory_bytes=wanted)
            if point.after_seconds <= seconds:
                before = at
                cpu = float(at.cpu_milli)
                memory = float(wanted)
            elif at.ramp:
                share = (seconds - before.after_seconds) / (at.after_seconds - before.after_seconds)
                cpu += (at.cpu_milli - before.cpu_milli) * share
                memory += (wanted - (before.memory_bytes or 0)) * share
                break
            else:
                break
        return round(cpu), round(memory + self.leak_bytes_per_second * max(0.0, seconds))

    def seconds_until(self, memory_bytes: int, since_seconds: float = 0.0) -> float | None:
        """When memory usage first exceeds `memory_bytes`, searching from `since_seconds`; None if never."""
        later = (point.after_seconds for point in self.usage if point.after_seconds > since_seconds)
        points = [since_seconds, *later]
        for begin, end in zip(points, [*points[1:], None], strict=True):
            low = self.usage_at(begin)[1]
            if low > memory_bytes:
                return begin
            nearly = end - 1e-6 if end is not None else begin + 1e6
            high = self.usage_at(nearly)[1]
            if high > memory_bytes:
                return begin + (nearly - begin) * (memory_bytes - low) / (high - low)
        return None
