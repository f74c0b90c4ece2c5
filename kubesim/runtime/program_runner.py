"""Runs a container's program step by step as virtual time passes: process 1, or a server's request handler.

Its output goes to the container's log. Commands started from outside are run by `exec_sync.py` and
`containers/terminal.py`.
"""

from collections.abc import Awaitable, Callable, Generator

from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import PREEMPT, Effect, Sleep, WaitAny
from kubesim.containers.sockets import Sockets
from kubesim.containers.terminal import Runner
from kubesim.runtime.cri import Container, ContainerState
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import Clock, next_turn

STEPS_PER_TURN = 200


async def _nothing() -> None:
    pass


async def run_program[Result](
    clock: Clock, runtime: RuntimeService, container: Container, program: Generator[Effect, bytes | None, Result],
    sockets: Sockets, *, after_pause: Callable[[], Awaitable[None]] = _nothing,
) -> Result | None:  # fmt: skip
    """Returns the program's result; None if the container terminates first or the program only keeps serving."""
    log = runtime.running_container(container).log(ContainerEnvironment())
    runner = Runner(
        sockets,
        lambda effect: runtime.control(container, effect),
        lambda written: log.append(clock.unix_ns(), written.stream, written.data),
    )
    answer: bytes | None = None
    steps = 0
    try:
        while container.state is ContainerState.RUNNING:
            try:
                effect = program.send(answer)
            except StopIteration as end:
                result: Result = end.value
                return result
            if isinstance(effect, Sleep) and effect.seconds is None:
                return None
            answer = await runner.perform(effect)
            if isinstance(effect, Sleep | WaitAny) and effect is not PREEMPT:
                await after_pause()
            steps += 1
            if not steps % STEPS_PER_TURN:
                await next_turn()
    finally:
        runner.drop()
    return None
