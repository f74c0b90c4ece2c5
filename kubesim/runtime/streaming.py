"""Exec and Attach: runs a command in a container, or connects a client to process 1.

Input and output travel over a `Session`, and the exit status is sent on its error channel.
Upstream: k8s.io/kubelet/pkg/cri/streaming, which containerd and CRI-O use.
"""

from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.session import ERROR, STDOUT, SUCCESS, Session
from kubesim.containers.entrypoint import interactive_command
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import ResourceUse
from kubesim.containers.running_container import ExecError
from kubesim.containers.sigint import sigint_handling
from kubesim.containers.sockets import Sockets
from kubesim.containers.terminal import Terminal
from kubesim.runtime.container_tty import ContainerTty
from kubesim.runtime.cri import Container, ContainerState
from kubesim.runtime.log_reader import LogReader
from kubesim.runtime.processes import EXIT_CODE_KILLED
from kubesim.runtime.program_runner import run_program
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import Clock, Tasks

SERVER_ERROR = 500
SIGINT = 2


class StreamingServer:
    """Serves the sessions of one runtime's containers."""

    def __init__(self, clock: Clock, runtime: RuntimeService, sockets: Sockets) -> None:
        self._clock = clock
        self._runtime = runtime
        self._sockets = sockets

    async def exec(
        self, container: Container, words: Sequence[str], environment: ContainerEnvironment, session: Session, *,
        stdin: bool, tty: bool,
    ) -> None:  # fmt: skip
        """Runs a program until it, its container or the session ends."""
        inside = self._runtime.running_container(container)
        await self._runtime.catch_up.wait(inside.log(environment), is_abandoned=lambda: session.outgoing.is_closed)
        if session.outgoing.is_closed or container.finished_at:
            end(session, exit_status(EXIT_CODE_KILLED))
            return
        if tty:
            environment = replace(environment, variables=environment.variables | {"TERM": "xterm"})
        try:
            program = inside.program(words, environment, tty=tty)
        except ExecError as error:
            if error.code:
                session.send(STDOUT, error.output)
                end(session, exit_status(error.code))
            else:
                end(session, internal_error(f"error executing command in container: {error}"))
            return
        terminal = Terminal(
            session, stdin=stdin, tty=tty, sockets=self._sockets,
            control=lambda effect: self._runtime.control(container, effect),
        )  # fmt: skip
        unsubscribe = self._runtime.on_exit(container, terminal.hang_up)
        held_bytes = container.held_bytes
        try:
            code = await terminal.run(program)
        finally:
            if container.held_bytes > held_bytes:  # Free the memory that the command allocated.
                self._runtime.control(container, ResourceUse(0, held_bytes))
            unsubscribe()
        if container.state is not ContainerState.RUNNING:
            code = EXIT_CODE_KILLED  # When process 1 exits, the kernel kills the other processes.
        end(session, exit_status(code))

    async def attach(
        self,
        container: Container,
        environment: ContainerEnvironment,
        session: Session,
        *,
        stdin: bool,
        tty: bool = False,
    ) -> None:
        """Streams new output of process 1. An interactive shell also receives input, and other programs only Ctrl-C."""
        spec = container.spec
        assert spec is not None, "a started container has a specification"
        if stdin and spec.stdin and interactive_command(container.main):
            await self._type_into(container, environment, session)
            return
        inside = self._runtime.running_container(container)
        reader = LogReader(self._clock, self._runtime, container, lambda: inside.log(environment), {"tailLines": 0})
        async with Tasks("attach") as tasks:

            def interrupt() -> None:
                tasks.spawn(self._interrupt(container, environment), "sigint")

            output = ContainerTty(session, interrupt, stdin=stdin and spec.stdin, tty=tty) if spec.tty else session
            await reader.send(output, follow=True)
        end(session, SUCCESS)

    async def _interrupt(self, container: Container, environment: ContainerEnvironment) -> None:
        """Delivers the SIGINT of a Ctrl-C to the container's main process."""
        inside = self._runtime.running_container(container)
        handling = sigint_handling(container, is_process_1=self._runtime.first_processes(container).get(1) is inside)
        code: int | None = handling.code
        if handling.has_trap:
            await self._runtime.catch_up.wait(inside.log(environment))
            if (trap := inside.trap("INT", SIGINT)) is not None:
                code = await run_program(self._clock, self._runtime, container, trap, self._sockets)
        if handling.exits and code is not None:
            self._runtime.exit(container, code)

    async def _type_into(self, container: Container, environment: ContainerEnvironment, session: Session) -> None:
        """Runs the shell that is process 1 while a client is attached. The container exits when the shell does."""
        inside = self._runtime.running_container(container)
        spec = container.spec
        assert spec is not None, "a started container has a specification"
        terminal = Terminal(
            session, stdin=True, tty=spec.tty, log=inside.log(environment), unix_ns=self._clock.unix_ns,
            sockets=self._sockets, control=lambda effect: self._runtime.control(container, effect),
        )  # fmt: skip
        unsubscribe = self._runtime.on_exit(container, terminal.hang_up)
        try:
            code = await terminal.run(inside.main_shell(environment))
        finally:
            unsubscribe()
        if container.state is ContainerState.RUNNING and (spec.stdin_once or not terminal.is_hung_up):
            self._runtime.exit(container, code)
        end(session, SUCCESS)


def end(session: Session, status: dict[str, Any]) -> None:
    """Sends the exit status and closes the session."""
    session.send(ERROR, json_codec.dumps(status))
    session.finish()


def exit_status(code: int) -> dict[str, Any]:
    """The Status that the error channel carries for an exit code."""
    if not code:
        return SUCCESS
    return {
        "metadata": {},
        "status": "Failure",
        "message": f"command terminated with non-zero exit code: exit status {code}",
        "reason": "NonZeroExitCode",
        "details": {"causes": [{"reason": "ExitCode", "message": str(code)}]},
    }


def internal_error(words: str) -> dict[str, Any]:
    """The Status for an error that occurred before the program started."""
    return {
        "metadata": {},
        "status": "Failure",
        "message": f"Internal error occurred: {words}",
        "reason": "InternalError",
        "details": {"causes": [{"message": words}]},
        "code": SERVER_ERROR,
    }
