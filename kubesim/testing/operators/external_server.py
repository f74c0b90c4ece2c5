"""Serves a cluster over HTTPS to external programs in any language, with time advancing by itself.

The cluster runs on a loop in a separate thread. A test uses the API like any other client, or runs a coroutine on that
loop with `run`.
"""

import asyncio
import os
import threading
from collections.abc import Coroutine, Sequence
from concurrent.futures import Future
from pathlib import Path
from typing import Any

from kubesim.cluster import SimCluster
from kubesim.scenario.setup.boot_addons import boot_addons
from kubesim.serve.daemon.temporary_endpoint import served
from kubesim.sim import SimLoop, run
from kubesim.sim.clock import wall_now
from kubesim.testing.test_run.cluster import check_options

SPEED = 10.0


class Server:
    """A served cluster. `kubeconfig` is its kubeconfig file, and `environment` has KUBECONFIG set to it.

    `speed` is the number of virtual seconds per real second. `options` are passed to SimCluster.
    """

    def __init__(self, folder: Path, speed: float = SPEED, *, addons: Sequence[str] = (), **options: Any) -> None:
        check_options(addons, options)
        self._addons = addons
        self.kubeconfig = folder / "kubeconfig"
        self.environment = {**os.environ, "KUBECONFIG": str(self.kubeconfig)}
        self.cluster: SimCluster  # To be used on its loop only: see `run`.
        self._folder = folder
        self._speed = speed
        self._options = {"epoch": wall_now().replace(microsecond=0), **options}
        self._failure: BaseException | None = None
        self._ready: Future[asyncio.Event] = Future()
        self._thread = threading.Thread(target=self._live, name="kubesim-server", daemon=True)

    def start(self) -> None:
        """Returns when the cluster has booted and can be reached."""
        self._thread.start()
        self._ready.result()

    def run[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Runs a coroutine on the cluster's loop: `server.run(server.cluster.run_for(60))`."""
        return asyncio.run_coroutine_threadsafe(work, self.cluster.sim.loop).result()

    def stop(self) -> None:
        """Stops the cluster. Raises the error of any component that has failed."""
        if self._thread.is_alive():
            self.cluster.sim.loop.call_soon_threadsafe(self._ready.result().set)
            self._thread.join()
        if self._failure is not None:
            raise self._failure

    def _live(self) -> None:
        try:
            run(self._serve)
        except BaseException as error:
            if self._ready.done():
                self._failure = error
            else:
                self._ready.set_exception(error)

    async def _serve(self) -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "sim.run makes one"
        async with SimCluster(**self._options) as self.cluster:
            await boot_addons(self.cluster, self._addons)
            loop.pace(self._speed)
            async with served(self.cluster, self._folder, self.kubeconfig, "default"):
                over = asyncio.Event()
                self._ready.set_result(over)
                await over.wait()
            loop.virtual()
