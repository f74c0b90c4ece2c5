"""ExecSync: runs a command in a container for its exit code, for exec probes and lifecycle hooks.

The command runs in the simulated shell and sees the files that process 1 has written so far, so `cat /tmp/healthy`
works as in the Kubernetes documentation. An image's own program succeeds. A probe's command takes no virtual time to
compute. If it checks a file that an unknown program may have written, or has to wait for another Pod, the
container's behaviour decides the result.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from kubesim.api.traffic import ANSWERED, CONNECTED, REFUSED, Addresses, HttpCall, Reply
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.container import Container
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.http_message import HttpRequest
from kubesim.containers.prediction import TOKEN_FOLDER
from kubesim.containers.program import (
    ERR,
    KEPT_BYTES,
    OUT,
    PREEMPT,
    SLICES_AT_ONCE_MAX,
    SUCCEEDS,
    Control,
    Dial,
    Lookup,
    Program,
    Read,
    Sleep,
    Write,
    run_immediately,
)
from kubesim.containers.running_container import ExecError, RunningContainer, bare_environment
from kubesim.containers.sockets import Sockets
from kubesim.containers.terminal import Runner
from kubesim.runtime.cri import ExecProbeResult, ExecResult, Sandbox

STEPS_MAX = 10_000
OUTPUT_MAX = 10 << 10
NEVER_SECONDS = 1e9


async def exec_sync(
    inside: RunningContainer, words: Sequence[str], environment: ContainerEnvironment, sockets: Sockets,
    control: Callable[[Control], None],
) -> ExecResult:  # fmt: skip
    """Runs a command to completion; raises ExecError if the program does not exist."""
    program = inside.program(words, environment, tty=False, unknown=SUCCEEDS)
    printed = {OUT: bytearray(), ERR: bytearray()}

    def keep(written: Write) -> None:
        kept = printed.get(written.stream)
        if kept is not None and len(kept) < KEPT_BYTES:  # The CRI limits the output too.
            kept += written.data

    code = await Runner(sockets, control, keep).run(program)
    return ExecResult(code, bytes(printed[OUT]), bytes(printed[ERR]))


def run_exec_probe(
    inside: RunningContainer, container: Container, sandbox: Sandbox, words: Sequence[str]
) -> ExecProbeResult | None:
    """Runs a probe's command to completion immediately; None if its result cannot be computed now."""
    spec = container.spec
    if spec is None or not words:
        return None
    environment = inside.environment
    if environment is None:
        if is_probed_with_volumes(spec):
            return ExecProbeResult(1, "", 0.0, is_waiting=True)
        environment = environment_in(container, sandbox)
    if inside.log(environment).is_behind:
        return ExecProbeResult(1, "", 0.0, is_waiting=True)
    try:
        program = inside.program(words, environment, tty=False, unknown=SUCCEEDS)
    except ExecError as error:
        return ExecProbeResult(0, "", 0.0, str(error))
    misses = inside.files.misses
    known = container.main.known
    played = _played(inside, program, environment.pod_ip)
    if played is not None and played.code and inside.files.misses > misses and not inside.simulates_entrypoint():
        # The image's entrypoint may have written that file.
        return None if known is None or not known.is_complete else played
    return played


def is_probed_with_volumes(spec: ContainerSpec) -> bool:
    """Whether a probe runs a program in a container that mounts volumes."""
    probes = (spec.startup_probe, spec.readiness_probe, spec.liveness_probe)
    return any(probe is not None and probe.exec is not None for probe in probes) and any(
        mount.mount_path != TOKEN_FOLDER for mount in spec.volume_mounts
    )


def environment_in(container: Container, sandbox: Sandbox) -> ContainerEnvironment:
    """The environment of a process in a container, without volumes and Service variables."""
    return replace(bare_environment(container), hostname=sandbox.name, pod_ip=sandbox.ip, namespace=sandbox.namespace)


def _played(inside: RunningContainer, program: Program, address: str) -> ExecProbeResult | None:
    printed = ""
    seconds = 0.0
    slices = 0
    try:
        for _ in range(STEPS_MAX):
            effect = program.send(None)
            slices += effect is PREEMPT
            if slices > SLICES_AT_ONCE_MAX:
                return ExecProbeResult(1, printed, NEVER_SECONDS)  # It computes for too long, so it times out.
            if isinstance(effect, Write):
                printed = (printed + effect.data.decode(errors="replace"))[:OUTPUT_MAX]
            elif isinstance(effect, Sleep):
                seconds += effect.seconds if effect.seconds is not None else NEVER_SECONDS
            elif isinstance(effect, Lookup) and effect.name == "localhost":
                effect.found = Addresses(("127.0.0.1",))
            elif isinstance(effect, Dial) and effect.address in ("127.0.0.1", address):
                effect.reply = _own_reply(inside, effect)
            elif isinstance(effect, Lookup | Dial | Read):
                return None  # It would have to wait for another program.
    except StopIteration as end:
        return ExecProbeResult(int(end.value), printed, seconds)
    finally:
        program.close()  # Its processes count towards the limit of the container.
    return None


def _own_reply(inside: RunningContainer, dial: Dial) -> Reply:
    """The container's reply to a connection from one of its own processes."""
    if isinstance(dial.data, bytes) and (server := inside.bytes_server(dial.port, dial.protocol)) is not None:
        return Reply(ANSWERED, body=run_immediately(server.answer(dial.data, dial.source)))
    page = inside.page(dial.port)
    if page is not None and isinstance(dial.data, HttpCall):
        call = dial.data
        answer = page.answer(HttpRequest(call.method, call.path, call.headers), "")
        return Reply(ANSWERED, code=answer.code, headers=answer.headers, body=answer.body)
    outcome = CONNECTED if inside.listens(dial.port) else REFUSED
    return Reply(outcome, address=dial.address, port=dial.port)
