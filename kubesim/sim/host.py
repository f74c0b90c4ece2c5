"""Simulated hosts and the processes that run on them.

A process is one component, such as the scheduler or a kubelet. A crash first takes its network endpoint down and then
cancels its tasks, so nothing that its cleanup code sends is delivered.
"""

from collections.abc import Awaitable, Callable, Coroutine, Mapping
from enum import Enum
from typing import Any, Protocol

from kubesim.sim.clock import Clock
from kubesim.sim.network import LIFE, Life, Network
from kubesim.sim.outages import RunState
from kubesim.sim.tasks import Tasks

Main = Callable[[], Coroutine[Any, Any, None]]
Report = Callable[[Mapping[str, RunState]], None]


class State(Enum):
    """What a process is doing."""

    RUNNING = "running"
    STOPPED = "stopped"  # Shut down gracefully.
    CRASHED = "crashed"


class Disk(Protocol):
    """The fault injection interface of a host's persistent storage."""

    def corrupt(self) -> None:
        """Makes part of the disk unreadable, so that a process that needs it fails to start."""
        ...

    def wipe(self) -> None:
        """Replaces the disk by an empty one."""
        ...

    def fill(self) -> None:
        """Fills the disk: further writes fail."""
        ...

    def free(self) -> None:
        """Frees the disk."""
        ...


class Process:
    """One component on a host. `name` is also its network endpoint, and `main` is called at every start."""

    def __init__(
        self,
        name: str,
        host: Host,
        main: Main,
        *,
        shutdown: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        self.name = name
        self.host = host
        self.state = State.STOPPED
        self._main = main
        self._shutdown = shutdown
        self._tasks = Tasks(name)
        self.life = Life()  # Identifies the current or last run.

    @property
    def is_running(self) -> bool:
        """Whether it was started and neither crashed nor stopped since."""
        return self.state is State.RUNNING

    @property
    def run_state(self) -> RunState:
        """Its state in the log of outages."""
        return "running" if self.is_running else "stopped"

    def start(self) -> None:
        """Starts the process. Does nothing if it is already running or its host is powered off."""
        if self.state is State.RUNNING or self.host.network.is_down(self.host.name):
            return
        self.host.network.attach(self.name, self.host.name)
        self.host.network.bring_up(self.name)
        self.state = State.RUNNING
        self.host.report_process(self.name, "running")
        self.life = Life(self.name)
        with LIFE.set(self.life):  # The task, and all that it starts, keep a copy of this context.
            self._tasks = Tasks(self.name)  # A group belongs to the run that creates it.
            self._tasks.spawn(self._main(), "main")

    def crash(self) -> None:
        """Kills the process. Nothing that it sends afterwards is delivered."""
        self.life.is_over = True
        self.host.network.take_down(self.name)
        self._tasks.cancel()
        self.state = State.CRASHED
        self.host.report_process(self.name, "stopped")

    async def stop(self) -> None:
        """SIGTERM: runs its `shutdown`, then ends its tasks; its endpoint refuses connections from then on."""
        self.host.report_process(self.name, "stopped")
        life = self.life
        try:
            if self.state is State.RUNNING and self._shutdown is not None:
                await self._shutdown()
            if self.life is life:  # Otherwise it has crashed and restarted in the meantime.
                await self._tasks.stop()
        finally:
            if self.life is life:
                self._tasks.cancel()  # The caller may have been cancelled.
                self.host.network.take_down(self.name)
                self.state = State.STOPPED
            self.host.report_process(self.name, self.run_state)


class Host:
    """A machine with a name, an address, its own clock, and its processes in start order."""

    def __init__(
        self, name: str, address: str, network: Network, clock: Clock, report: Report = lambda _: None
    ) -> None:
        self.name = name
        self.address = address
        self.clock = clock
        self.network = network
        self.processes: dict[str, Process] = {}
        self.disk: Disk | None = None  # None if this host does not support disk faults.
        self.on_shutdown: list[Callable[[], Awaitable[None]]] = []  # Hooks that delay a graceful shutdown.
        self.delays_shutdown = False  # Whether those hooks are configured to take time.
        self.on_power_on: list[Callable[[], None]] = []
        self.on_power_off: list[Callable[[], None]] = []  # Stops things that are not processes, at power-off.
        self._report = report
        self._run_state: RunState = "running"
        self._power_offs = 0  # How often the host was powered off.
        network.attach(name, name)

    def add(
        self,
        name: str,
        main: Main,
        *,
        shutdown: Callable[[], Awaitable[None]] | None = None,
    ) -> Process:
        """Installs a process; it is not started yet."""
        process = Process(name, self, main, shutdown=shutdown)
        self.processes[name] = process
        return process

    @property
    def is_on(self) -> bool:
        """Whether the host is powered on."""
        return not self.network.is_down(self.name)

    @property
    def run_state(self) -> RunState:
        """Its state in the log of outages. Unlike `is_on`, it changes when a shutdown begins."""
        return self._run_state

    def start(self) -> None:
        """Boots the host and starts its processes in order."""
        self.network.bring_up(self.name)
        for process in self.processes.values():
            process.start()
        self.report_power()
        for begin in self.on_power_on:
            begin()

    def crash(self) -> None:
        """Cuts the power: the host becomes unreachable, then all its processes crash."""
        self.network.take_down(self.name)
        self.report_power()
        for process in self.processes.values():
            process.crash()
        self._power_off()

    async def stop(self) -> None:
        """Shuts down gracefully: waits for the `on_shutdown` hooks, then stops the processes in reverse order."""
        self._set_run_state("stopping" if self.delays_shutdown and self.is_on else "stopped")
        power_offs = self._power_offs
        try:
            for step in (*self.on_shutdown, *(process.stop for process in reversed(self.processes.values()))):
                await step()
                if self._power_offs != power_offs:
                    return  # A crash has ended this shutdown, and the host may have booted again.
            self.network.take_down(self.name)
        finally:
            self.report_power()
        self._power_off()

    def report_power(self) -> None:
        """Reports whether the host is on to the log of outages."""
        self._set_run_state("running" if self.is_on else "stopped")

    def report_process(self, name: str, state: RunState) -> None:
        """Reports the state of a process, unless that of the host implies it."""
        if self._run_state == "running":
            self._report({name: state})

    def _set_run_state(self, state: RunState) -> None:
        self._run_state = state
        states = {self.name: state}
        if state == "running":
            states |= {name: process.run_state for name, process in self.processes.items()}
        self._report(states)

    def _power_off(self) -> None:
        self._power_offs += 1
        for end in self.on_power_off:
            end()
