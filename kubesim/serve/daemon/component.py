"""The process behind `kubesim component`: connects to the API server, runs the component and logs its work.

If the API server goes down, the component retries with backoff, like the real one. A component that crashes because of
a bug in kubesim is restarted after a backoff.
"""

import asyncio
import signal
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TextIO

from kubesim.api.errors import TransportError
from kubesim.api.wire import Transport
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.cluster_time import get_server_version, skew_warning
from kubesim.compare.real_cluster.reporting_transport import ReportingTransport, Tell
from kubesim.serve.daemon.log import Log
from kubesim.serve.daemon.supervisor import Supervisor
from kubesim.sim import Host, Simulation
from kubesim.sim.trace import Record

HOST = "this-process"
ADDRESS = "192.168.49.1"
END_SECONDS_MAX = 5.0
DECISIONS_MAX = 1000
SILENT = ("fault",)  # Trace events that are not logged.

Look = Callable[[Client], Awaitable[None]]  # Checks the cluster before anything runs; may raise.
# Puts the component's processes on a host; the last argument logs what they do.
Install = Callable[[Simulation, Host, Transport, Tell], None]


class ComponentProcess:
    """One run of a component. `install` adds its processes to the host that represents this process."""

    def __init__(
        self, name: str, access: Access, install: Install, out: TextIO, *, any_version: bool, look: Look | None = None
    ) -> None:
        self._name = name
        self._access = access
        self._install = install
        self._log = Log(out)
        self._any_version = any_version
        self._look = look

    async def run(self, sim: Simulation) -> int:
        """Runs until it receives a signal, and returns the signal."""
        ending: asyncio.Future[int] = sim.loop.create_future()
        for number in (signal.SIGTERM, signal.SIGINT):
            sim.loop.add_signal_handler(number, end, ending, number)
        sim.loop.set_exception_handler(Supervisor(sim, self._log).note)
        sim.trace.subscribe(lambda record: self._record(sim, record))
        limit_decisions(sim)
        transport = HttpTransport(self._access)
        try:
            version = await get_server_version(transport)
            warning = skew_warning(version, any_version=self._any_version)
            if self._look is not None:
                await self._look(Client(transport, self._name))
            transport.on_reachable = self._reachable
            self._begin(version.text, warning)
            host = sim.add_host(HOST, ADDRESS)
            self._install(sim, host, ReportingTransport(transport, self._log.write), self._log.write)
            host.start()
            ended_by = await ending
            self._log.write("component_ends", component=self._name, signal=signal.Signals(ended_by).name)
            with suppress(TimeoutError):
                async with asyncio.timeout(END_SECONDS_MAX):
                    await host.stop()
        finally:
            await transport.close()
        return ended_by

    def _begin(self, version: str, warning: str) -> None:
        self._log.write(
            "component_starts", component=self._name, context=self._access.context, server=self._access.server,
            version=version,
        )  # fmt: skip
        if warning:
            self._log.write("warning", message=warning)

    def _reachable(self, lost: TransportError | None) -> None:
        if lost is None:
            self._log.write("apiserver_is_reached_again", server=self._access.server)
        else:
            self._log.write("apiserver_is_lost", server=self._access.server, why=str(lost))

    def _record(self, sim: Simulation, record: Record) -> None:
        sim.trace.records.clear()  # Nothing reads them later, and this process may run for months.
        if record.event not in SILENT:
            self._log.write(record.event, **short_fields(record))


def limit_decisions(sim: Simulation) -> None:
    """Discards old decisions from now on, because `kubesim why` cannot read those of this process."""

    def forget(_: object) -> None:
        if sim.decisions.count % DECISIONS_MAX == 0:
            sim.decisions.forget_before(sim.clock.now_ns(), lambda _: False)

    sim.decisions.subscribe(forget)


def end(ending: asyncio.Future[int], number: int) -> None:
    """Ends the run with the first signal."""
    if not ending.done():
        ending.set_result(number)


def short_fields(record: Record) -> dict[str, object]:
    """The fields of a record that fit on a log line: no lists or objects."""
    return {key: value for key, value in record.fields.items() if isinstance(value, str | int | float)}
