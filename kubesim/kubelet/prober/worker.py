"""The loop of one probe: wait for a period, probe, count the result, and act when a threshold is reached.

Upstream runs one goroutine per probe. Here a worker is a timer, and has a task only while a run waits for its result.

Upstream: pkg/kubelet/prober/worker.go.
"""

import asyncio
from collections.abc import Callable

from kubesim.api.node_records import REPEATED_PROBES
from kubesim.kubelet.prober.container_probe import STARTUP, ContainerProbe
from kubesim.kubelet.prober.explainer import ProbeExplainer
from kubesim.kubelet.prober.prober import Prober
from kubesim.kubelet.prober.results import ProbeRun, ResultCounter
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation, because


class ProbeWorker:
    """Runs one probe periodically. Calls `act` with each result that has reached its threshold."""

    def __init__(
        self,
        sim: Simulation,
        probe: ContainerProbe,
        prober: Prober,
        explainer: ProbeExplainer,
        act: Callable[[ContainerProbe, bool], None],
    ) -> None:
        self.probe = probe
        self._sim = sim
        self._prober = prober
        self._explainer = explainer
        self._act = act
        self._counter = ResultCounter(probe)
        self._timer: asyncio.TimerHandle | None = None
        self._task: asyncio.Task[None] | None = None  # Waits for the result of a deferred run.
        self._is_overdue = False  # Whether a period has ended during that run. Go's ticker keeps one such tick.
        self._is_postponed = False  # Whether the probe is waiting for the container's simulated process to catch up.
        self._was_deferred = False  # Whether the last run had to wait for a program or for another Pod.
        self._is_stopped = False

    def tick(self) -> None:
        """Runs once per period: sets the timer for the next one, and probes unless the previous run is unfinished."""
        self.wait_until(self._sim.clock.now_ns() + self.probe.period_ns)
        if self._task is not None:
            self._is_overdue = True
        elif not self._is_postponed:
            self._do_probe()

    def _do_probe(self) -> None:
        if not self._is_due():
            return
        run = self._probe_once()
        if run is not None:
            self._count_and_act(run)

    def _count_and_act(self, run: ProbeRun) -> None:
        with because(f"timer kubelet/{self.probe.kind}-probe {self.probe.pod.stored.key}"):
            result = self._counter.count(succeeded=run.succeeded)
            self._report(run, reaches_threshold=result is not None)
            if result is not None:
                self._act(self.probe, result)

    def stop(self) -> None:
        """Cancels the next run and the current one."""
        self._is_stopped = True
        if self._timer is not None:
            self._timer.cancel()
        if self._task is not None:
            self._task.cancel()

    # -- waiting ---------------------------------------------------------------------------------------

    def wait_until(self, when_ns: int) -> None:
        """Sets the time of the next `tick`."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._sim.loop.call_periodic(
            when_ns, self.probe.period_ns, self.tick, is_idle=self._keeps_passing, subject=self.probe
        )

    def _is_due(self) -> bool:
        """Whether the startup probe and `initialDelaySeconds` let this probe run."""
        probe = self.probe
        started = probe.pod.started.get(probe.container.name, True)
        if started == (probe.kind == STARTUP):
            return False  # Until the startup probe succeeds, only it runs. After that, only the others do.
        age_ns = self._sim.clock.now_ns() - probe.container.started_ns
        if (early_ns := probe.spec.initial_delay_seconds * NANOSECONDS_PER_SECOND - age_ns) > 0:
            self._explainer.explain_delay(early_ns)
            return False
        return True

    def _keeps_passing(self) -> bool:
        """Whether the probe passes, and will until something else changes. Only then can idle time be skipped."""
        probe = self.probe
        if self._counter.successes < probe.success_threshold or self._explainer.is_explained or self._is_postponed:
            return False
        if self._was_deferred or not self._sim.loop.idle.is_quiet_for(probe.period_seconds):
            return False
        if REPEATED_PROBES in self._sim.trace.details:  # A skipped run would not be published.
            return False
        return self._prober.has_constant_result(probe, self._sim.clock.now_ns() - probe.period_ns)

    # -- probing ---------------------------------------------------------------------------------------

    def would_pass(self) -> bool:
        """Runs the probe without counting the result. The run is real, so a command has its side effects."""
        run = self._prober.probe(self.probe)
        return run.succeeded and not run.error

    def _probe_once(self) -> ProbeRun | None:
        """Runs the probe once. Returns None if it could not be run, or if its result comes later."""
        if error := self._prober.runtime_error(self.probe):
            self._report_error(error)
            return None
        run = self._prober.probe(self.probe)
        self._was_deferred = run.deferred is not None
        self._is_postponed = self._prober.postpone(self.probe, self._retry)
        if run.is_waiting or self._is_postponed:
            return None
        if run.error:
            self._report_error(run.error)
            return None
        if run.deferred is not None and not run.timed_out:
            name = f"{self.probe.kind}-probe/{self.probe.container.name}"
            self._task = self._sim.loop.create_task(self._finish_deferred(run), name=name)
            return None
        return run

    async def _finish_deferred(self, run: ProbeRun) -> None:
        await self._prober.wait_for_result(self.probe, run)
        self._task = None
        self._count_and_act(run)
        if self._is_overdue:
            self._is_overdue = False
            self._retry()

    def _retry(self) -> None:
        self._is_postponed = False
        if not self._is_stopped:
            self._do_probe()

    # -- events and decisions --------------------------------------------------------------------------

    def _report(self, run: ProbeRun, *, reaches_threshold: bool) -> None:
        self._explainer.publish_result(self._counter, reaches_threshold=reaches_threshold)
        if not run.succeeded:
            self._explainer.explain_failure(self._counter, self._prober.record_unhealthy(self.probe, run).strip())
        elif self._explainer.is_explained or not reaches_threshold:
            self._explainer.explain_success(self._counter)

    def _report_error(self, error: str) -> None:
        """Reports that the probe could not be run. This counts as neither a success nor a failure."""
        self._prober.record_errored(self.probe, error)
        self._explainer.explain_error(error)
