"""Restarts failed components, so that a bug in one of them does not stop a served cluster.

In a real cluster, the control plane components are static Pods. The kubelet restarts a crashed one with a backoff that
starts at 10 seconds, doubles up to five minutes, and resets after ten minutes without a crash. (systemd restarts the
kubelet itself.) Tests and scenarios have no supervisor: the first failure ends the run.
"""

import asyncio
import traceback
from contextvars import Context
from typing import Any

from kubesim.serve.daemon.log import Log
from kubesim.sim import Process, Simulation
from kubesim.sim.network import LIFE

BACK_OFF_SECONDS = 10.0
BACK_OFF_SECONDS_MAX = 300.0
RESET_SECONDS = 600.0


class Supervisor:
    """The loop's exception handler: logs every failure and restarts the component."""

    def __init__(self, sim: Simulation, log: Log) -> None:
        self._sim = sim
        self._log = log
        self._back_offs: dict[str, tuple[float, float]] = {}  # Process -> (last back-off, when it was restarted).

    def note(self, _: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Handles a failed task or connection: logs it, and restarts the component that it belongs to."""
        error = context.get("exception")
        story = "".join(traceback.format_exception(error)) if isinstance(error, BaseException) else ""
        process = self._failed()
        if process is None:
            self._log.write("failure", message=context.get("message", ""), traceback=story)
            return
        seconds = self._next_back_off(process.name)
        fields = {"component": process.name, "message": context.get("message", ""), "traceback": story}
        self._log.write("component_failed", **fields, restarts_in_seconds=seconds)
        process.crash()
        loop = self._sim.loop
        loop.call_later(seconds, self._restart, process, context=Context())

    def _failed(self) -> Process | None:
        """The process that owns the failed task, unless it has stopped or restarted since."""
        life = LIFE.get()
        hosts = self._sim.faults.hosts.values()
        processes = (process for host in hosts for process in host.processes.values())
        return next((process for process in processes if process.is_running and process.life is life), None)

    def _next_back_off(self, name: str) -> float:
        now = self._sim.clock.now()
        last, restarted = self._back_offs.get(name, (0.0, now))
        if not last or now - restarted >= RESET_SECONDS:
            seconds = BACK_OFF_SECONDS
        else:
            seconds = min(2 * last, BACK_OFF_SECONDS_MAX)
        self._back_offs[name] = (seconds, now + seconds)
        return seconds

    def _restart(self, process: Process) -> None:
        if not process.is_running:
            self._log.write("component_restarts", component=process.name)
            process.start()
