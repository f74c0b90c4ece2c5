"""Records what a probe's results mean for its container, for `kubesim why`, the narration and the figures.

Upstream has no counterpart. The rules are in `probe_rules.py`.
"""

from typing import Any

from kubesim.api.node_records import CONTAINER_PROBED, REPEATED_PROBES
from kubesim.kubelet.container.restart_reasons import PROBE_FAILED
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.pod_state import Stage
from kubesim.kubelet.prober import probe_rules
from kubesim.kubelet.prober.container_probe import LIVENESS, READINESS, STARTUP, ContainerProbe
from kubesim.kubelet.prober.results import ResultCounter
from kubesim.runtime import ContainerRuntime
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Simulation


class ProbeExplainer:
    """Records the decisions about one probe."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, decisions: KubeletDecisions, probe: ContainerProbe
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._decisions = decisions
        self._probe = probe
        self.is_explained = False  # Whether a decision about this probe must be replaced when it passes.

    def explain_start(self) -> None:
        """Records that a new container waits for its startup probe."""
        probe = self._probe
        if probe.kind == STARTUP:
            name = probe.container.name
            delay = probe.spec.initial_delay_seconds
            self._record(probe_rules.STARTUP_PENDING(part=name, delay=delay, period=probe.period_seconds))

    def explain_delay(self, early_ns: int) -> None:
        """Records that the container cannot become ready before `initialDelaySeconds` have passed."""
        probe = self._probe
        if probe.kind == READINESS and not self._runtime.always_ready:
            wait_seconds = (early_ns + -early_ns % probe.period_ns) / NANOSECONDS_PER_SECOND  # Whole periods.
            delay = probe.spec.initial_delay_seconds
            self._record(probe_rules.INITIAL_DELAY(part=probe.container.name, delay=delay, wait_seconds=wait_seconds))

    def explain_failure(self, counter: ResultCounter, error: str) -> None:
        """Records a failure that has been counted. If the container will be killed, also stores that as the cause."""
        probe = self._probe
        facts: dict[str, Any] = {}
        if "connection refused" in error or "failed to connect service" in error:
            facts["listens"] = self._runtime.open_ports(probe.pod.uid)
        age_seconds = (self._sim.clock.now_ns() - probe.container.started_ns) / NANOSECONDS_PER_SECOND
        decision = failure_decision(counter, error or "the command exited with an error", age_seconds, **facts)
        self._record(decision)
        if decision.rule is probe_rules.PROBE_KILL:
            cause = f"was killed because its {probe.kind} {PROBE_FAILED} ({decision.values['error']})"
            probe.pod.kills[probe.container.name] = (probe.container.id, cause)

    def explain_success(self, counter: ResultCounter) -> None:
        """Records that more successes are needed, or replaces the previous decision."""
        probe = self._probe
        name = probe.container.name
        threshold = probe.success_threshold
        if counter.successes < threshold and not probe.pod.ready.get(name):
            self._record(probe_rules.TOO_FEW_SUCCESSES(part=name, successes=counter.successes, threshold=threshold))
        elif self.is_explained:
            rule = probe_rules.LIVENESS_RECOVERED if probe.kind == LIVENESS else probe_rules.PROBE_PASSED
            self._record(rule(part=name, probe=probe.kind))
            self.is_explained = False

    def explain_error(self, error: str) -> None:
        """Records that the probe could not be run."""
        probe = self._probe
        name = probe.container.name
        if probe.kind == LIVENESS:
            if not self.is_explained:
                self._record(probe_rules.LIVENESS_ERRORED(part=name, error=error))
        elif probe.kind == STARTUP or not probe.pod.ready.get(name):
            self._record(probe_rules.CANNOT_PROBE(part=name, probe=probe.kind, error=error))

    def publish_result(self, counter: ResultCounter, *, reaches_threshold: bool) -> None:
        """Publishes a result for the figures. That of a readiness probe that keeps passing needs `REPEATED_PROBES`."""
        details = self._sim.trace.details
        if CONTAINER_PROBED not in details:
            return
        probe = self._probe
        is_repeated = probe.kind == READINESS and counter.successes > probe.success_threshold
        if (is_repeated and REPEATED_PROBES not in details) or probe.pod.stored.namespace == "kube-system":
            return
        self._sim.trace.publish(
            CONTAINER_PROBED,
            pod_uid=probe.pod.uid,
            container=probe.container.name,
            probe=probe.kind,
            passed=not counter.failures,
            reaches_threshold=reaches_threshold,
        )

    def _record(self, decision: Decision) -> None:
        """Records a decision, unless the container is being stopped: then that is what it waits for."""
        pod = self._probe.pod
        if pod.stage is Stage.SYNC and not pod.kill_cause(self._probe.container):
            self.is_explained = True
            self._decisions.record(pod, decision)


def failure_decision(counter: ResultCounter, error: str, age_seconds: float = 0.0, **facts: Any) -> Decision:
    """What a failed probe means for its container, after the failure has been counted."""
    probe = counter.probe
    name = probe.container.name
    threshold = probe.failure_threshold
    period = probe.period_seconds
    is_below_threshold = counter.failures < threshold
    facts["error"] = error
    if probe.kind == READINESS:
        if is_below_threshold and probe.pod.ready.get(name):
            return probe_rules.STILL_READY(part=name, failures=counter.failures, threshold=threshold, **facts)
        return probe_rules.NOT_READY(part=name, period=period, successes=probe.success_threshold, **facts)
    if is_below_threshold:
        rule = probe_rules.STARTUP_FAILING if probe.kind == STARTUP else probe_rules.LIVENESS_FAILED
        return rule(part=name, failures=counter.failures, threshold=threshold, period=period, **facts)
    return probe_rules.PROBE_KILL(
        part=name,
        probe=probe.kind,
        threshold=threshold,
        delay=probe.spec.initial_delay_seconds,
        period=period,
        timeout=probe.timeout_seconds,
        age=round(age_seconds),
        has_passed=counter.has_passed,
        **facts,
    )
