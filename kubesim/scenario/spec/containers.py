"""The scenario file's model of container behaviour, and its conversion to the runtime's types."""

from typing import Annotated, Literal

import msgspec
from pydantic import Field, field_validator, model_validator

from kubesim.containers.behaviour_fields import translate_fields
from kubesim.containers.known_images import known_image
from kubesim.runtime import Behaviour
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.values import Quantity, Seconds


class UsagePoint(Model):
    """A container's resource usage from a given time on."""

    after: Seconds = Field(description="Time since the container started.")
    cpu: Quantity = Field("10m", description="CPU, as a quantity.")
    memory: Quantity | None = Field(None, description="Memory, as a quantity; default: the container's `memory`.")
    ramp: bool = Field(False, description="Change linearly from the previous point instead of in one step.")


class HttpAnswer(Model):
    """A container's response to HTTP requests."""

    path: str = Field("/", description="Path prefix; the longest match wins.")
    code: int = Field(200, ge=100, le=599, description="The status code.")
    body: str = Field("", description="The body.")
    content_type: str = Field("text/plain; charset=utf-8", description="The Content-Type header.")
    after: Seconds = Field(0, description="Applies from this long after the container started.")
    until: Seconds | None = Field(None, description="Applies until this time; default: indefinitely.")
    port: int | None = Field(None, description="The port; default: all ports.")
    every: int = Field(1, ge=1, description="Applies only to every Nth request, for intermittent errors.")
    delay: Seconds = Field(0, description="The response takes this long, also for a probe. `1h` simulates a hang.")
    calls: list[str] | None = Field(None, description="What it calls before this response; default: the container's.")


class OutputLine(Model):
    """A line that a container prints."""

    text: str = Field(description="The line.")
    after: Seconds = Field(0, description="Time since the container started.")
    every: Seconds | None = Field(None, description="Repeat at this interval; default: print once.")
    stderr: bool = Field(False, description="Print to standard error.")
    dated: bool = Field(False, description="Replace strftime directives in the text with the virtual time.")


class Needs(Model):
    """A Service that a container depends on."""

    service: str = Field(
        description="`NAME`, `NAME.NAMESPACE` or either with a port, as in `db:5432`. The container connects to that "
        "port; by default to 80 if the Service has it, and otherwise to its first TCP port."
    )
    otherwise: Literal["unready", "exit"] = Field("unready", description="Behaviour while it cannot connect.")
    patience: Seconds = Field(0, description="For `exit`: how long the container retries.")
    exit_code: int = Field(1, ge=0, le=255, description="For `exit`.")


class ImageRow(Model):
    """The contents of an image, as its Dockerfile would define them."""

    like: str = Field("", description="The well-known image to build on; it supplies the omitted fields.")
    base: Literal["", "alpine", "busybox", "debian", "redhat"] | None = Field(
        None, description='The distribution that supplies the shell and tools; "": none.'
    )
    programs: list[str] = Field(default=[], description="Additional programs, such as bash.")
    entrypoint: list[str] | None = Field(None, description="ENTRYPOINT.")
    cmd: list[str] | None = Field(None, description="CMD.")
    user: str | None = Field(None, description="USER.")
    working_dir: str | None = Field(None, pattern="^/", description="WORKDIR.")
    ports: list[Annotated[int, Field(ge=1, le=65535)]] | None = Field(None, description="Ports to listen on.")
    port_from: str | None = Field(
        None, description="The flag or environment variable that sets the first port: `PORT`."
    )
    needs: list[str] | None = Field(
        None, description="The program exits with code 1 unless one of these variables is set."
    )

    @field_validator("like")
    @classmethod
    def _is_known(cls, like: str) -> str:
        if like and known_image(like) is None:
            raise ValueError(f'"{like}" is not a well-known image; set `base` and `ports` instead')
        return like


class ContainerBehavior(Model):
    """The behaviour of the containers of one image."""

    start_delay: Seconds = Field(0.2, description="Time from created to running.")
    start_jitter: Seconds = Field(0, description="Maximum random addition to `startDelay`.")
    start_error: str = Field("", description="If set, the container fails to start with this error.")
    runs_for: Seconds | None = Field(None, description="Exit after this long; default: never.")
    exit_after_requests: int | None = Field(None, ge=1, description="Exit after serving this many requests.")
    exit_code: int = Field(0, ge=0, le=255, description="The exit code when it exits by itself.")
    fails: int | None = Field(None, ge=0, description="Only the first N starts exit; default: all of them.")
    message: str = Field("", description="The termination message when it exits by itself.")
    ready_after: Seconds = Field(0, description="A slow start: until then, connections and readiness probes fail.")
    ready_for: Seconds | None = Field(None, description="Readiness probes fail after this time; default: never.")
    healthy_for: Seconds | None = Field(None, description="Liveness probes fail after this long; default: never.")
    answer_time: Seconds = Field(0, description="Response time; with `requestCpu`, the minimum.")
    stop_time: Seconds = Field(0.1, description="Time from SIGTERM to exit, during which it still serves requests.")
    stop_exit_code: int = Field(0, ge=0, le=255, description="The exit code after SIGTERM.")
    ignores_sigterm: bool = Field(False, description="Keep running until SIGKILL.")
    cpu: Quantity = Field("10m", description="CPU usage.")
    memory: Quantity = Field("20Mi", description="Memory usage; above its limit the container is OOMKilled.")
    usage: list[UsagePoint] = Field(default=[], description="How usage changes over time.")
    leak: Quantity = Field(0, description="Memory leaked per second.")
    request_cpu: Seconds = Field(0, description="CPU time per request; with the CPU limit, it sets the capacity.")
    request_leak: Quantity = Field(0, description="Memory leaked per request.")
    disk: Quantity = Field(0, description="Bytes written to the node's disk at startup.")
    disk_growth: Quantity = Field(0, description="Bytes written per second.")
    disk_volume: str = Field("", description="The emptyDir volume to write to; default: the writable layer.")
    forks: float = Field(0, ge=0, description="Processes started per second; they never exit.")
    http: list[HttpAnswer] = Field(default=[], description="HTTP responses; default: those of the image.")
    calls: list[str] | None = Field(
        None,
        description="What it calls before each HTTP response, in order: URLs or `NAME:PORT`. If a call fails, the "
        "response is an error. Probes make no calls.",
    )
    log: list[OutputLine] = Field(default=[], description="Log output; default: that of the image.")
    needs: list[Needs] = Field(default=[], description="Services that it depends on.")
    image: ImageRow | None = Field(
        None, description="Defines a full image like the well-known ones, so a Pod's `command` and `args` take effect."
    )

    @model_validator(mode="after")
    def _is_valid(self) -> ContainerBehavior:
        times = [point.after for point in self.usage]
        if times != sorted(set(times)):
            raise ValueError("usage points must be in strictly increasing time order")
        try:
            behaviour(self)
        except msgspec.ValidationError as error:
            raise ValueError(str(error)) from None
        return self


def behaviour(found: ContainerBehavior) -> Behaviour:
    """Converts a scenario's container behaviour to the runtime's `Behaviour`."""
    return msgspec.convert(translate_fields(found.model_dump(by_alias=True)), Behaviour)
