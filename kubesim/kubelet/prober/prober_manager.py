"""Starts and stops the probe workers of a kubelet's containers, and applies their results to the Pod.

A probe's period starts when the Pod is admitted, or at a random offset after a kubelet restart. A readiness probe also
runs as soon as its container starts, and its period starts then. An unchanged result causes no API request.

Upstream: pkg/kubelet/prober/prober_manager.go. Left out: the extra readiness probe that each sync of a Pod triggers for
a container that is not ready.
"""

from collections.abc import Callable
from random import Random

from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState, Stage
from kubesim.kubelet.prober.container_probe import READINESS, STARTUP, ContainerProbe, probes_of
from kubesim.kubelet.prober.explainer import ProbeExplainer
from kubesim.kubelet.prober.prober import Prober
from kubesim.kubelet.prober.results import set_initial_result
from kubesim.kubelet.prober.worker import ProbeWorker
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Simulation

OnChange = Callable[[PodState], None]


class ProbeManager:
    """Runs the probes of all containers of one kubelet.

    `on_readiness` is called when a container's readiness changes. `on_sync_needed` is called when a container must be
    restarted, or has passed its startup probe.
    """

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        events: PodEvents,
        decisions: KubeletDecisions,
        random: Random,
        *,
        on_readiness: OnChange,
        on_sync_needed: OnChange,
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._prober = Prober(runtime, events)
        self._decisions = decisions
        self._random = random
        self._on_readiness = on_readiness
        self._on_sync_needed = on_sync_needed
        self._workers: dict[str, list[ProbeWorker]] = {}  # By Pod UID.
        self._began_ns = sim.clock.now_ns()

    def container_started(self, pod: PodState, container: Container) -> None:
        """Starts the container's probes, if it has any. During a postStart hook, only resets their results."""
        if pod.uid in self._workers and any(each.probe.container is container for each in self._workers[pod.uid]):
            return  # A restarted runtime reports its containers again.
        for probe in probes_of(pod, container):
            set_initial_result(probe, is_inherited=self._is_inherited(container))
            if _needs_worker(probe):
                self._start_worker(probe)

    def _apply_result(self, probe: ContainerProbe, succeeded: bool) -> None:
        """Acts on a probe's result after its threshold was reached."""
        pod = probe.pod
        container = probe.container
        if probe.kind == READINESS:
            if pod.ready.get(container.name) != succeeded:
                pod.ready[container.name] = succeeded
                self._on_readiness(pod)
        elif not succeeded:
            pod.failed_probes[container.id] = probe.kind  # The next sync of the Pod kills the container.
            self._remove_workers(pod, lambda other: other.container is container and other.kind != READINESS)
            self._on_sync_needed(pod)
        elif probe.kind == STARTUP:
            pod.started[container.name] = True
            for worker in self._workers.get(pod.uid, ()):
                if worker.probe.container is container and worker.probe.kind == READINESS:
                    worker.wait_until(self._sim.clock.now_ns())
            self._remove_workers(pod, lambda other: other is probe)
            self._on_readiness(pod)
            self._on_sync_needed(pod)

    # -- starting workers ------------------------------------------------------------------------------

    def _start_worker(self, probe: ContainerProbe) -> None:
        explainer = ProbeExplainer(self._sim, self._runtime, self._decisions, probe)
        worker = ProbeWorker(self._sim, probe, self._prober, explainer, self._apply_result)
        self._workers.setdefault(probe.pod.uid, []).append(worker)
        explainer.explain_start()
        if self._may_be_ready_at_once(probe) and worker.would_pass():
            worker.tick()  # The container is ready in the same status update that shows it running.
        else:
            worker.wait_until(self._first_probe_ns(probe))

    def _may_be_ready_at_once(self, probe: ContainerProbe) -> bool:
        if probe.kind != READINESS or probe.spec.initial_delay_seconds:
            return False
        # After a kubelet restart, no status may be published until the results of all containers are restored.
        return not self._is_inherited(probe.container) and probe.pod.started.get(probe.container.name, True)

    def _first_probe_ns(self, probe: ContainerProbe) -> int:
        """The time of the first probe: readiness at once, others at the next tick since the Pod was admitted."""
        now_ns = self._sim.clock.now_ns()
        if probe.kind == READINESS:
            return now_ns
        origin_ns = probe.pod.admitted_ns
        if self._is_inherited(probe.container) and origin_ns - self._began_ns < probe.period_ns:
            return now_ns + int(self._random.random() * probe.period_ns)
        return now_ns + (origin_ns - now_ns) % probe.period_ns

    def _is_inherited(self, container: Container) -> bool:
        """Whether the container was started before the kubelet restarted."""
        return container.started_ns < self._began_ns

    # -- stopping workers ------------------------------------------------------------------------------

    def container_ended(self, pod: PodState, container: Container) -> None:
        """Stops the container's probes. In a terminating Pod, readiness probes other than exec keep running."""
        if pod.stage is Stage.TERMINATING and not self._runtime.is_hollow:
            self._remove_workers(pod, lambda probe: probe.container is container and probe.spec.exec is not None)
            return
        for worker in self._remove_workers(pod, lambda probe: probe.container is container):
            if worker.probe.kind == READINESS:
                pod.ready[container.name] = False
            elif worker.probe.kind == STARTUP:
                pod.started[container.name] = False
        pod.failed_probes.pop(container.id, None)

    def stop_liveness_and_startup(self, pod: PodState) -> None:
        """Stops the liveness and startup probes of a terminating Pod. Its readiness probes continue."""
        self._remove_workers(pod, lambda probe: probe.kind != READINESS)

    def remove(self, pod: PodState) -> None:
        """Stops all probes of a terminated Pod."""
        self._remove_workers(pod, lambda _: True)

    def stop(self) -> None:
        """Stops all probes."""
        for workers in self._workers.values():
            for worker in workers:
                worker.stop()
        self._workers.clear()

    def _remove_workers(self, pod: PodState, matches: Callable[[ContainerProbe], bool]) -> list[ProbeWorker]:
        """Removes and returns the workers of the Pod's matching probes."""
        workers = self._workers.get(pod.uid)
        if not workers:
            return []
        taken = [worker for worker in workers if matches(worker.probe)]
        for worker in taken:
            worker.stop()
        kept = [worker for worker in workers if worker not in taken]
        if kept:
            self._workers[pod.uid] = kept
        else:
            del self._workers[pod.uid]
        return taken


def _needs_worker(probe: ContainerProbe) -> bool:
    """No probe runs during a postStart hook, and a startup probe that has passed does not run again."""
    name = probe.container.name
    return name not in probe.pod.starting and not (probe.kind == STARTUP and probe.pod.started[name])
