"""ExecSync: runs a command in a container for its exit code, for exec probes and lifecycle hooks.

The command runs in the simulated shell and sees the files that process 1 has written so far, so `cat /tmp/healthy`
works as in the Kubernetes documentation. An image's own program succeeds. A probe's command takes no virtual time to
compute. If it checks a file that an unknown program may have written, the container's behaviour decides the result.
If it has to wait for another program, the rest of it runs as virtual time passes.
"""

from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial

from kubesim.api.traffic import ANSWERED, CONNECTED, Addresses, HttpCall, Reply
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.container import Container
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.prediction import POD_DETAILS, TOKEN_FOLDER
from kubesim.containers.program import (
    ERR,
    KEPT_BYTES,
    NOTICE,
    OUT,
    PREEMPT,
    SLICES_AT_ONCE_MAX,
    SUCCEEDS,
    Control,
    Dial,
    Effect,
    Lookup,
    Program,
    Read,
    Sleep,
    Write,
    run_immediately,
)
from kubesim.containers.running_container import ExecError, RunningContainer
from kubesim.containers.sockets import Sockets
from kubesim.containers.terminal import Runner
from kubesim.runtime.cri import Deferred, ExecProbeResult, ExecResult
from kubesim.runtime.http_handler import page_for

STEPS_MAX = 10_000
SLEEPS_MAX = 500  # A probe that sleeps more often is in an endless loop, or is running out of memory.
OUTPUT_MAX = 10 << 10
NEVER_SECONDS = 1e9


async def exec_sync(
    inside: RunningContainer, words: Sequence[str], environment: ContainerEnvironment, sockets: Sockets,
    control: Callable[[Control], None],
) -> ExecResult:  # fmt: skip
    """Runs a command to completion; raises ExecError if the program does not exist."""
    result = await _run(inside.program(words, environment, tty=False, unknown=SUCCEEDS), sockets, control)
    log_notices(inside, result.stderr.decode(errors="replace"))
    return result


def log_notices(inside: RunningContainer, output: str) -> None:
    """Copies new `kubesim:` notices to the container's log, because the kubelet discards a command's output."""
    for line in output.splitlines():
        if line.startswith(NOTICE):
            inside.log_notice(line)


async def _run(program: Program, sockets: Sockets, control: Callable[[Control], None]) -> ExecResult:
    printed = {OUT: bytearray(), ERR: bytearray()}

    def keep(written: Write) -> None:
        kept = printed.get(written.stream)
        if kept is not None and len(kept) < KEPT_BYTES:  # The CRI limits the output too.
            kept += written.data

    code = await Runner(sockets, control, keep).run(program)
    return ExecResult(code, bytes(printed[OUT]), bytes(printed[ERR]))


def run_exec_probe(
    inside: RunningContainer, container: Container, words: Sequence[str], sockets: Sockets
) -> ExecProbeResult | Deferred[ExecProbeResult] | None:
    """Runs a probe's command until it ends or has to wait; None if its result cannot be computed."""
    spec = container.spec
    if spec is None or not words:
        return None
    environment = inside.environment
    if environment is None:
        if is_probed_with_volumes(spec):
            return ExecProbeResult(1, "", 0.0, is_waiting=True)
        environment = inside.bare
    if inside.log(environment).is_behind:
        return ExecProbeResult(1, "", 0.0, is_waiting=True)
    try:
        program = inside.program(words, environment, tty=False, unknown=SUCCEEDS)
    except ExecError as error:
        if error.code:
            return ExecProbeResult(error.code, error.output.decode(), 0.0)
        return ExecProbeResult(0, "", 0.0, str(error))
    misses = inside.files.misses
    known = container.main.known
    played = _played(inside, program, environment.pod_ip, sockets)
    if isinstance(played, ExecProbeResult):
        log_notices(inside, played.output)
    if (
        isinstance(played, ExecProbeResult)
        and played.code
        and inside.files.misses > misses
        and not inside.simulates_entrypoint()
    ):
        # The image's entrypoint may have written that file.
        return None if known is None or not known.is_complete else played
    return played


def is_probed_with_volumes(spec: ContainerSpec) -> bool:
    """Whether a probe runs a program in a container that mounts volumes, or reads `POD_DETAILS`."""
    probes = (spec.startup_probe, spec.readiness_probe, spec.liveness_probe)
    words = [word for probe in probes if probe is not None and probe.exec is not None for word in probe.exec.command]
    if not words:
        return False
    has_volumes = any(mount.mount_path != TOKEN_FOLDER for mount in spec.volume_mounts)
    return has_volumes or any(map(POD_DETAILS.search, words))


def _played(
    inside: RunningContainer, program: Program, address: str, sockets: Sockets
) -> ExecProbeResult | Deferred[ExecProbeResult] | None:
    printed = ""
    seconds = 0.0
    slices = 0
    sleeps = 0
    deferred = None
    answer: bytes | None = None
    try:
        for _ in range(STEPS_MAX):
            effect = program.send(answer)
            answer = b"" if isinstance(effect, Read) else None
            slices += effect is PREEMPT
            sleeps += isinstance(effect, Sleep)
            if slices > SLICES_AT_ONCE_MAX or sleeps > SLEEPS_MAX:
                return ExecProbeResult(1, printed, NEVER_SECONDS)  # It runs for too long, so it times out.
            if isinstance(effect, Write):
                printed = (printed + effect.data.decode(errors="replace"))[:OUTPUT_MAX]
            elif isinstance(effect, Sleep):
                seconds += effect.seconds if effect.seconds is not None else NEVER_SECONDS
            elif isinstance(effect, Lookup) and effect.name == "localhost":
                effect.found = Addresses(("127.0.0.1",))
            elif isinstance(effect, Lookup | Dial):
                if isinstance(effect, Dial) and _connect_locally(inside, effect, address):
                    continue
                before = ExecProbeResult(0, printed, seconds)
                deferred = partial(_finish_probe, inside, program, effect, before, sockets)
                return deferred
    except StopIteration as end:
        return ExecProbeResult(int(end.value), printed, seconds)
    finally:
        if deferred is None:
            program.close()  # Its processes count towards the limit of the container.
    return None


async def _finish_probe(
    inside: RunningContainer, program: Program, pending: Effect, before: ExecProbeResult, sockets: Sockets
) -> ExecProbeResult:
    """Continues a command that is waiting for the network."""
    with closing(program):
        await Runner(sockets).perform(pending)
        code, output, errors = await _run(program, sockets, lambda _: None)
    printed = before.output + (output + errors).decode(errors="replace")
    log_notices(inside, printed)
    return before._replace(code=code, output=printed[:OUTPUT_MAX])


def _connect_locally(inside: RunningContainer, dial: Dial, address: str) -> bool:
    """Sets the reply to a connection if the container's own server gives it at once. Returns whether it does."""
    if dial.address not in ("127.0.0.1", address) or not inside.listens(dial.port, dial.protocol):
        return False
    if not dial.loopback and inside.binds_to_loopback(dial.port, dial.protocol):
        return False
    call = dial.data
    if call is None:
        dial.reply = Reply(CONNECTED, address=dial.address, port=dial.port)
    elif not isinstance(call, HttpCall):
        if (server := inside.bytes_server(dial.port, dial.protocol)) is not None:
            dial.reply = Reply(ANSWERED, body=run_immediately(server.answer(call, dial.source)))
    elif not call.tls and (page := inside.page(dial.port)) is not None and (page := page_for(page, tls=False)):
        request = HttpRequest(call.method, call.path, call.headers, body=call.body)
        if isinstance(answer := page.answer(request, (inside.environment or inside.bare).hostname), HttpAnswer):
            dial.reply = Reply(ANSWERED, code=answer.code, headers=answer.headers, body=answer.body)
    return dial.reply is not None
