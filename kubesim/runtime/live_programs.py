"""Runs process 1 step by step if its exit cannot be predicted: `until nslookup db; do sleep 2; done`.

Other programs run lazily when their log is read (ADR 6). Live programs use the network, read volumes or run for
long, and their container terminates when they exit. They belong to the node and survive a kubelet crash.
A server whose start depends on its volumes or on the ports of other containers is also started here.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import Context
from functools import partial
from typing import TYPE_CHECKING

from kubesim.containers.commands import SHELLS
from kubesim.containers.daemons import NGINX, redis_config_daemonizes
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.listening import configures_nginx, listener_of, serves_files
from kubesim.containers.program import ERR
from kubesim.containers.server_notices import unread_files_notice
from kubesim.containers.sockets import Sockets
from kubesim.runtime.cluster_view import ClusterView
from kubesim.runtime.cri import Container, ContainerState, EnvironmentOf
from kubesim.runtime.exec_sync import is_probed_with_volumes
from kubesim.runtime.port_conflicts import bind_error, other_servers
from kubesim.runtime.program_runner import run_program
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.sim import Simulation
from kubesim.sim.clock import date_of
from kubesim.sim.idle import TIMER_SUBJECT

if TYPE_CHECKING:
    from kubesim.containers.program import Program
    from kubesim.containers.shell.shell import Shell


class LivePrograms:
    """Starts the live programs of `runtime`.

    `environment_of` returns a container's environment, and `refresh` updates the content of a Pod's volumes.
    """

    def __init__(
        self, sim: Simulation, runtime: RuntimeService, sockets: Sockets, environment_of: EnvironmentOf,
        refresh: Callable[[str], Awaitable[None]], cluster: ClusterView | None,
    ) -> None:  # fmt: skip
        self._sim = sim
        self._runtime = runtime
        self._sockets = sockets
        self._environment_of = environment_of
        self._refresh = refresh
        self._cluster = cluster
        self._tasks: dict[str, asyncio.Task[None]] = {}

    def changed(self, pod_uid: str, container: Container) -> None:
        """Starts or cancels a container's tasks when it starts or exits."""
        if container.state is ContainerState.EXITED:
            for key in (container.id, f"{container.id}/trap", f"{container.id}/server"):
                if (task := self._tasks.pop(key, None)) is not None:
                    task.cancel()
        elif self._needs_task(container):
            # An empty context keeps the task alive when the kubelet that started it crashes.
            work = self._run(pod_uid, container)
            task = asyncio.get_running_loop().create_task(work, name=f"process/{container.name}", context=Context())
            self._tasks[container.id] = task
            task.add_done_callback(partial(self._report_bug, container))

    def _needs_task(self, container: Container) -> bool:
        if container.is_live or container.is_operator or reads_volumes(container):
            return True
        return bool(other_servers(self._runtime, container))

    def _report_bug(self, container: Container, task: asyncio.Task[None]) -> None:
        """Reports an internal error in the container's log instead of stopping the cluster."""
        if not task.cancelled() and (error := task.exception()) is not None:
            line = f"kubesim: internal error in kubesim; the program is no longer simulated: {error!r}\n"
            log = self._runtime.running_container(container).log(ContainerEnvironment())
            log.append(self._sim.clock.unix_ns(), ERR, line.encode())

    def trap(self, container: Container) -> None:
        """Runs the SIGTERM trap of a script. `sigterm.py` has already decided when the container exits."""

        async def run() -> None:
            environment = await self._environment_of(container.pod_uid, container)
            if environment is not None and container.state is ContainerState.RUNNING:
                inside = self._runtime.running_container(container)
                await self._runtime.catch_up.wait(inside.log(environment))
                if (program := inside.trap()) is not None:
                    await run_program(self._sim.clock, self._runtime, container, program, self._sockets)

        if container.state is ContainerState.RUNNING and f"{container.id}/trap" not in self._tasks:
            task = self._sim.loop.create_task(run(), name=f"trap/{container.name}", context=Context())
            self._tasks[f"{container.id}/trap"] = task

    async def _run(self, pod_uid: str, container: Container) -> None:
        environment = await self._environment_of(pod_uid, container)
        inside = self._runtime.running_container(container)
        if environment is None:
            return
        sandbox = self._runtime.pod_status(pod_uid).sandbox()
        environment.pod_ip = (sandbox.ip if sandbox is not None else "") or environment.pod_ip
        if not container.is_live:
            await self._start_server(container, environment)
            self._check_server(container)
            if container.is_operator:
                await self._run_operator(container, environment)
            self._tasks.pop(container.id, None)
            return
        if sandbox is not None:
            TIMER_SUBJECT.set(f"the program in container {container.name} of pod/{sandbox.name}")
        inside.log(environment)
        if container.main.name in NGINX:
            await self._start_server(container, environment)
        inside.on_server_start = partial(self._on_server_start, container)
        program = inside.entrypoint(environment)
        code = await run_program(
            self._sim.clock, self._runtime, container, program, self._sockets,
            after_pause=lambda: self._refresh(pod_uid),
        )  # fmt: skip
        if code is None:
            if (loading := self._tasks.get(f"{container.id}/server")) is not None:
                await loading
            self._check_server(container)
        self._tasks.pop(container.id, None)
        if code is not None and container.state is ContainerState.RUNNING:
            container.skipped_code = inside.skipped_code
            self._runtime.exit(container, code)

    async def _run_operator(self, container: Container, environment: ContainerEnvironment) -> None:
        from kubesim.runtime.assumed_operator import run_operator  # Few clusters have one.

        async def run(work: Callable[[Shell], Program]) -> None:
            program = self._runtime.running_container(container).operator(environment, work)
            await run_program(self._sim.clock, self._runtime, container, program, self._sockets)

        await run_operator(run, environment.namespace, self._cluster)

    def _check_server(self, container: Container) -> None:
        """Terminates a container whose port is in use, or whose Redis is configured to daemonize."""
        if container.state is not ContainerState.RUNNING or not container.explains_empty_log:
            return
        inside = self._runtime.running_container(container)
        listener = listener_of(container.main)
        is_redis = listener is not None and listener.serves == "redis" and container.main.name not in SHELLS
        if is_redis and redis_config_daemonizes(container.main.words, inside.files):
            self._runtime.exit(container, 0)
        elif error := bind_error(self._runtime, container):
            inside.log(inside.bare).append(self._sim.clock.unix_ns(), ERR, f"{error}\n".encode())
            self._runtime.exit(container, 1)

    def _on_server_start(self, container: Container) -> None:
        """Reads the configuration of a server that a script has started."""
        inside = self._runtime.running_container(container)
        for line in unread_files_notice(container):
            inside.log(inside.bare).append(self._sim.clock.unix_ns(), ERR, f"{line.text}\n".encode())
        if container.spec is not None and configures_nginx(container.main, container.spec):
            work = self._start_server(container, inside.environment or inside.bare)
            task = self._sim.loop.create_task(work, name=f"server/{container.name}", context=Context())
            self._tasks[f"{container.id}/server"] = task
            task.add_done_callback(partial(self._report_bug, container))

    async def _start_server(self, container: Container, environment: ContainerEnvironment) -> None:
        """Loads a server's files. If nginx cannot start, logs the error and terminates the container."""
        inside = self._runtime.running_container(container)
        problem = inside.show(environment)
        if not problem and (nginx := inside.nginx()) is not None:
            from kubesim.containers.nginx_startup import start_nginx

            program = start_nginx(nginx, inside.files, environment)
            problem = await run_program(self._sim.clock, self._runtime, container, program, self._sockets) or ""
        if problem and container.state is ContainerState.RUNNING:
            now_ns = self._sim.clock.unix_ns()
            date = date_of(now_ns)
            line = f"{date:%Y/%m/%d %H:%M:%S} [emerg] 1#1: {problem}\nnginx: [emerg] {problem}\n"
            self._runtime.running_container(container).log(ContainerEnvironment()).append(now_ns, ERR, line.encode())
            self._runtime.exit(container, 1)


def reads_volumes(container: Container) -> bool:
    """Whether a container's responses depend on mounted files: a server's pages or an exec probe."""
    spec = container.spec
    if spec is None or container.is_assumed_healthy:
        return False
    return serves_files(container) or is_probed_with_volumes(spec)
