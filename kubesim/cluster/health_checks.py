"""The load balancer's health checks, which find an API server that runs but cannot serve requests.

A check stands for `GET /readyz`: it passes if the server responds and can read from etcd, within the interval. The
interval and the number of failures are HAProxy's defaults. Only a network fault can make one running server fail while
another passes, so there are no checks without one.
"""

import asyncio
from collections.abc import Callable

from kubesim.apiserver import ApiServer
from kubesim.sim import Network, Tasks

CHECK_SECONDS = 2.0
FAILURES_MAX = 3


class HealthCheck:
    """Checks one run of an API server from the endpoint `source`, and calls `report` with whether it is ready."""

    def __init__(self, network: Network, source: str, server: ApiServer, report: Callable[[bool], None]) -> None:
        self._network = network
        self._source = source
        self._server = server
        self._report = report

    async def run(self) -> None:
        """Runs until it is cancelled."""
        changed = asyncio.Event()
        unsubscribe = self._network.subscribe(changed.set)
        try:
            while True:
                await self._check_during_faults()
                changed.clear()
                await changed.wait()
        finally:
            unsubscribe()

    async def _check_during_faults(self) -> None:
        tasks = Tasks(self._server.name)
        failures = 0
        try:
            while self._network.has_rules or failures:
                # A late probe is not cancelled, because its timeout makes the server try another etcd member.
                probe = tasks.spawn(self._probe(), "readyz")
                await asyncio.sleep(CHECK_SECONDS)
                failures = 0 if probe.done() and probe.result() else failures + 1
                self._report(failures < FAILURES_MAX)
        finally:
            tasks.cancel()

    async def _probe(self) -> bool:
        network = self._network
        target = self._server.name
        return (
            network.connects(self._source, target)
            and await network.cross(self._source, target)
            and await self._server.check_etcd()
            and await network.cross(target, self._source)
        )
