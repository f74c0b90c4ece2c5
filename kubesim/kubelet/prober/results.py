"""The results of a probe: that of one run, the count of consecutive ones, and the one that a container starts with.

Upstream: pkg/kubelet/prober/results, and `resultRun` in pkg/kubelet/prober/worker.go. Here the results that have
reached their threshold are kept in `PodState`: `started`, `ready` and `failed_probes`.
"""

import msgspec

from kubesim.kubelet.prober.container_probe import LIVENESS, READINESS, STARTUP, ContainerProbe
from kubesim.kubelet.prober.http_probe import HttpProbeResult
from kubesim.kubelet.status.status_manager import readiness
from kubesim.runtime.cri import Deferred, ExecProbeResult

Result = ExecProbeResult | HttpProbeResult | bool  # A TCP or gRPC probe only reports whether it has connected.


class ProbeRun(msgspec.Struct):
    """What one run of a probe has found."""

    failed: bool = False  # A deferred run counts as failed until its result arrives.
    is_up: bool = False  # Whether the container listened.
    timed_out: bool = False
    output: str = ""
    error: str = ""  # Why the probe could not be run.
    is_waiting: bool = False  # Whether the run has no result yet.
    deferred: Deferred[Result] | None = None  # Set if the run has to wait for a program or for another Pod.

    @property
    def succeeded(self) -> bool:
        """Whether the probe passed in time."""
        return not (self.failed or self.timed_out)


class ResultCounter(msgspec.Struct):
    """Counts the consecutive successes and failures of a probe."""

    probe: ContainerProbe
    successes: int = 0
    failures: int = 0
    has_passed: bool = False  # Whether any run has succeeded.

    def count(self, *, succeeded: bool) -> bool | None:
        """Counts a result; returns it once the success or failure threshold is reached, else None."""
        if succeeded:
            self.has_passed = True
            self.successes += 1
            self.failures = 0
            return True if self.successes >= self.probe.success_threshold else None
        self.successes = 0
        self.failures += 1
        return False if self.failures >= self.probe.failure_threshold else None


def set_initial_result(probe: ContainerProbe, *, is_inherited: bool) -> None:
    """A new container is neither started nor ready. One from before a kubelet restart keeps its results."""
    if probe.kind != LIVENESS:
        results = probe.pod.started if probe.kind == STARTUP else probe.pod.ready
        results[probe.container.name] = is_inherited and _result_in_status(probe)


def _result_in_status(probe: ContainerProbe) -> bool:
    """The result that the kubelet wrote to the Pod's status before it restarted."""
    status = probe.pod.status
    if probe.kind == READINESS and readiness(status) == "False":
        return False
    containers = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    field = "started" if probe.kind == STARTUP else "ready"
    return any(each["name"] == probe.container.name and each.get(field, False) for each in containers)
