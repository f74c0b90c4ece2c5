"""The scenario file's model of the kubelet configuration, and its conversion to the kubelet's types."""

from pathlib import Path, PurePosixPath
from typing import Any, Self

from pydantic import Field, model_validator

from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.kubelet import KubeletConfiguration, PriorityGrace
from kubesim.kubelet.eviction.thresholds import RESOURCES, amount_is_valid
from kubesim.kubelet.static_manifest import MANIFEST_ERRORS, decode_pod
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.values import Quantity, Seconds

DEFAULTS = KubeletConfiguration()


class PriorityShutdown(Model):
    """The grace period for Pods of one priority range during a graceful node shutdown."""

    priority: int = Field(description="Applies from this priority up to the next entry.")
    grace: Seconds = Field(description="The grace period.")


class KubeletSettings(Model):
    """A kubelet's configuration. Signals are `memory.available`, `nodefs.available`, `pid.available` and so on."""

    eviction_hard: dict[str, str] | None = Field(
        None, description="Hard eviction thresholds: `{memory.available: 100Mi}`; default: the kubelet's."
    )
    eviction_soft: dict[str, str] = Field(default={}, description="Soft eviction thresholds, with a grace period.")
    eviction_soft_grace_period: dict[str, Seconds] = Field(
        default={}, description="Grace periods by signal; every soft threshold needs one."
    )
    eviction_minimum_reclaim: dict[str, str] = Field(
        default={}, description="How much beyond the threshold an eviction reclaims."
    )
    eviction_pressure_transition_period: Seconds = Field(
        300, description="Delay before a pressure condition clears; 0 means the default."
    )
    eviction_max_pod_grace_period: int = Field(0, ge=0, description="Maximum grace period in a soft eviction.")
    kube_reserved: dict[str, Quantity] = Field(default={}, description="Reserved for Kubernetes daemons.")
    system_reserved: dict[str, Quantity] = Field(default={}, description="Reserved for system daemons.")
    shutdown_grace_period: Seconds = Field(0, description="How long a node that shuts down waits for its Pods.")
    shutdown_grace_period_critical_pods: Seconds = Field(0, description="The part reserved for critical Pods.")
    shutdown_by_priority: list[PriorityShutdown] = Field(
        default=[], description="Grace periods by Pod priority; replaces the two fields above."
    )
    static_pods: list[str] = Field(
        default=[], description="Manifests in the scenario's directory to put in the node's staticPodPath."
    )
    pid_max: int = Field(32768, ge=200, description="The maximum number of processes on the node.")
    allowed_unsafe_sysctls: list[str] = Field(default=[], description="Sysctls that Pods may set: `net.*`.")

    @model_validator(mode="after")
    def _thresholds(self) -> Self:
        for thresholds in (self.eviction_hard or {}, self.eviction_soft, self.eviction_minimum_reclaim):
            for signal, amount in thresholds.items():
                if signal not in RESOURCES:
                    raise ValueError(
                        f'there is no eviction signal "{signal}"; available: {", ".join(sorted(RESOURCES))}'
                    )
                if not amount_is_valid(amount):
                    raise ValueError(f'a threshold is a quantity or a percentage, not "{amount}"')
        for signal in self.eviction_soft:
            if signal not in self.eviction_soft_grace_period:
                raise ValueError(f"grace period must be specified for the soft eviction threshold {signal}")
        if self.shutdown_grace_period_critical_pods > self.shutdown_grace_period:
            raise ValueError(
                "shutdownGracePeriodCriticalPods is longer than shutdownGracePeriod, of which it is a part"
            )
        if any(".." in PurePosixPath(path).parts for path in self.static_pods):
            raise ValueError("static Pods must be files in the scenario's directory")
        return self


def configuration(
    settings: KubeletSettings | None, folder: Path | None = None, consent: Consent = TRUSTED
) -> KubeletConfiguration:
    """Converts the settings to a `KubeletConfiguration`. `folder` contains the static Pod manifests."""
    if settings is None:
        return DEFAULTS
    hard = DEFAULTS.eviction_hard if settings.eviction_hard is None else settings.eviction_hard
    return KubeletConfiguration(
        eviction_hard=hard,
        eviction_soft=settings.eviction_soft,
        eviction_soft_grace_period=settings.eviction_soft_grace_period,
        eviction_minimum_reclaim=settings.eviction_minimum_reclaim,
        eviction_pressure_transition_period=settings.eviction_pressure_transition_period,
        eviction_max_pod_grace_period=settings.eviction_max_pod_grace_period,
        kube_reserved={name: str(amount) for name, amount in settings.kube_reserved.items()},
        system_reserved={name: str(amount) for name, amount in settings.system_reserved.items()},
        shutdown_grace_period=settings.shutdown_grace_period,
        shutdown_grace_period_critical_pods=settings.shutdown_grace_period_critical_pods,
        shutdown_grace_period_by_pod_priority=tuple(
            PriorityGrace(each.priority, each.grace) for each in settings.shutdown_by_priority
        ),
        static_pods=() if folder is None else tuple(manifest(folder / path, consent) for path in settings.static_pods),
        pid_max=settings.pid_max,
        allowed_unsafe_sysctls=tuple(settings.allowed_unsafe_sysctls),
    )


def manifest(path: Path, consent: Consent) -> dict[str, Any]:
    """Reads a static Pod from a file. Raises ValueError if it has no valid Pod."""
    from kubesim.kubectl import ManifestError, read_manifests  # Few scenarios have static Pods.

    try:
        with lenient_syntax(consent.warn):
            found = read_manifests(path, consent)[0].object
    except ManifestError as error:
        raise ValueError(f"static Pod {path.name}: {error}") from None
    if found["kind"] != "Pod" or "name" not in found["metadata"]:
        raise ValueError(f"static Pod {path.name}: expected a Pod with a name")
    if not isinstance(found.get("spec"), dict) or not found["spec"].get("containers"):
        raise ValueError(f"static Pod {path.name}: it has no containers")
    try:
        return decode_pod(found)
    except MANIFEST_ERRORS as error:
        raise ValueError(f"static Pod {path.name}: {error}") from None
