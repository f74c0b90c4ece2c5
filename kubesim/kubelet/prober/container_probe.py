"""One probe of one running container, with the defaults of its settings.

Upstream keeps these fields in `worker`, in pkg/kubelet/prober/worker.go.
"""

import msgspec

from kubesim.api.views import Probe
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime.cri import Container
from kubesim.sim import NANOSECONDS_PER_SECOND

STARTUP = "startup"
READINESS = "readiness"
LIVENESS = "liveness"


class ContainerProbe(msgspec.Struct, frozen=True, eq=False):
    """The startup, readiness or liveness probe of a container."""

    pod: PodState
    container: Container
    kind: str
    spec: Probe

    def __str__(self) -> str:
        kind = self.kind if self.spec.exec is None else f"exec {self.kind}"
        return f"the {kind} probe of pod/{self.pod.stored.name}"

    @property
    def success_threshold(self) -> int:
        """`successThreshold`, with its default."""
        return self.spec.success_threshold or 1

    @property
    def failure_threshold(self) -> int:
        """`failureThreshold`, with its default."""
        return self.spec.failure_threshold or 3

    @property
    def timeout_seconds(self) -> int:
        """`timeoutSeconds`, with its default."""
        return self.spec.timeout_seconds or 1

    @property
    def period_seconds(self) -> int:
        """`periodSeconds`, with its default."""
        return self.spec.period_seconds or 10

    @property
    def period_ns(self) -> int:
        """`periodSeconds` in nanoseconds."""
        return self.period_seconds * NANOSECONDS_PER_SECOND


def probes_of(pod: PodState, container: Container) -> list[ContainerProbe]:
    """The probes in the container's spec. The startup probe comes first, because the others depend on its result."""
    everything = (*pod.spec.init_containers, *pod.spec.containers, *pod.spec.ephemeral_containers)
    spec = next(each for each in everything if each.name == container.name)
    probes = {STARTUP: spec.startup_probe, READINESS: spec.readiness_probe, LIVENESS: spec.liveness_probe}
    return [ContainerProbe(pod, container, kind, probe) for kind, probe in probes.items() if probe is not None]
