"""The flags that have an effect. docs/reference/flags.md is generated from this table."""

from collections.abc import Callable

import msgspec

from kubesim.api.durations import go_duration
from kubesim.flags.configuration import (
    RESOLUTION_SECONDS_MAX,
    ApiServerConfiguration,
    EtcdConfiguration,
    HeartbeatConfiguration,
    HpaConfiguration,
    LeaderElectionConfiguration,
    MetricsServerConfiguration,
    NodeLifecycleConfiguration,
)
from kubesim.flags.values import boolean, duration, integer, milliseconds, number

ADDONS = ("metrics-server",)  # minikube's `--extra-config` does not accept these.
# As minikube names them.
COMPONENTS = ("apiserver", "controller-manager", "scheduler", "etcd", "kubeadm", "kube-proxy", "kubelet", *ADDONS)
METRIC_RESOLUTION = "metrics-server.metric-resolution"
PERIOD_SECONDS_MIN = 0.1  # Upstream accepts a period of 0, but such a loop would stop the virtual clock.
VALUE_MAX = 2**31 - 1


class Flag(msgspec.Struct, frozen=True):
    """One flag, and the field of a configuration that it sets."""

    key: str  # COMPONENT.NAME
    configuration: type[msgspec.Struct]
    field: str
    parse: Callable[[str], float]
    meaning: str
    minimum: float = 0  # The smallest value that is simulated.
    maximum: float = VALUE_MAX
    is_file_only: bool = False  # Upstream has it only in a configuration file, so minikube cannot set it.

    @property
    def component(self) -> str:
        """The component, as minikube names it."""
        return self.key.partition(".")[0]

    @property
    def name(self) -> str:
        """The name without dashes in front."""
        return self.key.partition(".")[2]

    @property
    def default(self) -> float:
        """Upstream's default."""
        value: float = getattr(self.configuration(), self.field)
        return value

    def format(self, value: float) -> str:
        """A value as it is written on the command line."""
        return go_duration(value) if self.parse is duration else str(value).lower()


# fmt: off
def _leader_election(component: str) -> tuple[Flag, ...]:
    return (
        Flag(f"{component}.leader-elect", LeaderElectionConfiguration, "leader_elect", boolean,
             "Whether the component works only while it holds its Lease."),
        Flag(f"{component}.leader-elect-lease-duration", LeaderElectionConfiguration, "lease_duration", duration,
             "How long a candidate waits for a Lease that is no longer renewed.", minimum=1),
        Flag(f"{component}.leader-elect-renew-deadline", LeaderElectionConfiguration, "renew_deadline", duration,
             "How long the leader tries to renew its Lease before it stops. Less than the Lease's duration, and more "
             "than 1.2 retry periods."),
        Flag(f"{component}.leader-elect-retry-period", LeaderElectionConfiguration, "retry_period", duration,
             "The time between attempts to acquire or renew the Lease.", minimum=PERIOD_SECONDS_MIN),
    )


_HPA = "controller-manager.horizontal-pod-autoscaler"
_ROWS = (
    Flag("apiserver.default-not-ready-toleration-seconds", ApiServerConfiguration, "not_ready_toleration_seconds",
         integer, "How long a new Pod without its own toleration stays on a node that is `Ready=False`."),
    Flag("apiserver.default-unreachable-toleration-seconds", ApiServerConfiguration, "unreachable_toleration_seconds",
         integer, "How long a new Pod without its own toleration stays on a node that is `Ready=Unknown`."),

    Flag("controller-manager.node-monitor-period", NodeLifecycleConfiguration, "monitor_period", duration,
         "How often the node controller checks the heartbeats.", minimum=PERIOD_SECONDS_MIN),
    Flag("controller-manager.node-monitor-grace-period", NodeLifecycleConfiguration, "monitor_grace_period", duration,
         "The time without a heartbeat after which a node is marked `Ready=Unknown`.", minimum=PERIOD_SECONDS_MIN),
    Flag("controller-manager.node-startup-grace-period", NodeLifecycleConfiguration, "startup_grace_period", duration,
         "The grace period of a node that has never posted a status."),
    Flag("controller-manager.node-eviction-rate", NodeLifecycleConfiguration, "eviction_rate", number,
         "How many failed nodes of a zone get the NoExecute taint per second. With 0, none does."),
    Flag("controller-manager.secondary-node-eviction-rate", NodeLifecycleConfiguration, "secondary_eviction_rate",
         number, "The eviction rate in a large zone that is unhealthy."),
    Flag("controller-manager.unhealthy-zone-threshold", NodeLifecycleConfiguration, "unhealthy_zone_threshold", number,
         "A zone is unhealthy if this share of its nodes, and at least three, are not ready."),
    Flag("controller-manager.large-cluster-size-threshold", NodeLifecycleConfiguration, "large_cluster_size_threshold",
         integer, "Evictions stop in an unhealthy zone of up to this many nodes."),

    Flag(f"{_HPA}-sync-period", HpaConfiguration, "sync_period", duration,
         "How often each HorizontalPodAutoscaler (HPA) is evaluated.", minimum=PERIOD_SECONDS_MIN),
    Flag(f"{_HPA}-tolerance", HpaConfiguration, "tolerance", number,
         "The share by which a metric may differ from its target without any scaling."),
    Flag(f"{_HPA}-downscale-stabilization", HpaConfiguration, "downscale_stabilization", duration,
         "An HPA does not scale down below its highest recommendation within this time."),
    Flag(f"{_HPA}-cpu-initialization-period", HpaConfiguration, "cpu_initialization_period", duration,
         "For this time after its start, a Pod's CPU usage counts only while the Pod is ready."),
    Flag(f"{_HPA}-initial-readiness-delay", HpaConfiguration, "initial_readiness_delay", duration,
         "A Pod that became unready within this time after its start is treated as if it had never been ready."),

    *_leader_election("controller-manager"),
    *_leader_election("scheduler"),

    Flag("etcd.heartbeat-interval", EtcdConfiguration, "heartbeat_ms", milliseconds,
         "The milliseconds between the leader's heartbeats."),
    Flag("etcd.election-timeout", EtcdConfiguration, "election_ms", milliseconds,
         "A follower starts an election after one to two times this many milliseconds without a heartbeat. At least "
         "five heartbeat intervals, and at most 50000."),

    Flag("kubelet.node-status-update-frequency", HeartbeatConfiguration, "status_update_frequency", duration,
         "How often a kubelet checks whether its node's status has changed.", minimum=PERIOD_SECONDS_MIN),
    Flag("kubelet.nodeStatusReportFrequency", HeartbeatConfiguration, "status_report_frequency", duration,
         "How often a kubelet posts a status that has not changed.", minimum=PERIOD_SECONDS_MIN, is_file_only=True),
    Flag("kubelet.nodeLeaseDurationSeconds", HeartbeatConfiguration, "lease_duration_seconds", integer,
         "The duration of a node's Lease. The kubelet renews it after a quarter of this time.",
         minimum=1, is_file_only=True),

    Flag(METRIC_RESOLUTION, MetricsServerConfiguration, "resolution", duration,
         "How often metrics-server scrapes the kubelets. CPU usage is an average over this time.",
         minimum=10, maximum=RESOLUTION_SECONDS_MAX),
)
# fmt: on
FLAGS = {flag.key: flag for flag in _ROWS}
