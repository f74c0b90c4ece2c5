"""The configuration of each component, with upstream's defaults and validation. Durations are in seconds.

Upstream: k8s.io/kube-controller-manager/config, k8s.io/component-base/config, k8s.io/kubelet/config and etcd's
server/embed/config.go.
"""

import msgspec

JITTER_FACTOR = 1.2  # A candidate for leader adds up to this many retry periods to its wait.
RENEW_FRACTION = 0.25  # A kubelet renews its Lease after this part of the Lease's duration.
OVERDUE_INTERVALS = 1.2  # A heartbeat is overdue after this many renewal intervals, which allows for jitter.
ELECTION_MS_MAX = 50_000
RESOLUTION_SECONDS_MAX = 60  # A container runtime keeps the CPU time of its containers for this long.


class LeaderElectionConfiguration(msgspec.Struct, frozen=True):
    """The leader election of the controller manager or the scheduler."""

    leader_elect: bool = True
    lease_duration: float = 15
    renew_deadline: float = 10
    retry_period: float = 2

    def __post_init__(self) -> None:
        if not self.leader_elect:
            return
        if self.lease_duration <= self.renew_deadline:
            raise ValueError("leaseDuration must be greater than renewDeadline")
        if self.renew_deadline <= round(JITTER_FACTOR * self.retry_period, 9):
            raise ValueError("renewDeadline must be greater than retryPeriod*JitterFactor")

    @property
    def take_over_seconds(self) -> float:
        """The longest time from the restart of a crashed leader until it leads again."""
        if not self.leader_elect:
            return 0
        return self.lease_duration + self.retry_period * (1 + JITTER_FACTOR)


class NodeLifecycleConfiguration(msgspec.Struct, frozen=True):
    """When the node lifecycle controller marks a node Ready=Unknown, and how fast it taints such nodes."""

    monitor_period: float = 5.0
    monitor_grace_period: float = 50
    startup_grace_period: float = 60
    eviction_rate: float = 0.1
    secondary_eviction_rate: float = 0.01
    unhealthy_zone_threshold: float = 0.55
    large_cluster_size_threshold: int = 50


class HpaConfiguration(msgspec.Struct, frozen=True):
    """The settings that apply to all HorizontalPodAutoscalers."""

    sync_period: float = 15.0
    tolerance: float = 0.1
    downscale_stabilization: float = 300.0
    cpu_initialization_period: float = 300.0
    initial_readiness_delay: float = 30.0


class ControllerManagerConfiguration(msgspec.Struct, frozen=True):
    """The configuration of kube-controller-manager."""

    leader_election: LeaderElectionConfiguration = LeaderElectionConfiguration()
    node_lifecycle: NodeLifecycleConfiguration = NodeLifecycleConfiguration()
    hpa: HpaConfiguration = HpaConfiguration()


class ApiServerConfiguration(msgspec.Struct, frozen=True):
    """The configuration of kube-apiserver."""

    not_ready_toleration_seconds: int = 300
    unreachable_toleration_seconds: int = 300


class HeartbeatConfiguration(msgspec.Struct, frozen=True):
    """How often the kubelets report their nodes."""

    status_update_frequency: float = 10
    status_report_frequency: float = 300
    lease_duration_seconds: int = 40

    @property
    def renew_seconds(self) -> float:
        """The time between two renewals of a node's Lease, without jitter."""
        return self.lease_duration_seconds * RENEW_FRACTION

    @property
    def overdue_seconds(self) -> float:
        """The time within which a healthy kubelet has certainly renewed its Lease."""
        return self.renew_seconds * OVERDUE_INTERVALS


class MetricsServerConfiguration(msgspec.Struct, frozen=True):
    """The arguments of the addon metrics-server. The default is that of the upstream manifest."""

    resolution: float = 15


class EtcdConfiguration(msgspec.Struct, frozen=True):
    """The timing of Raft, which is the same for all members."""

    heartbeat_ms: int = 100
    election_ms: int = 1000

    def __post_init__(self) -> None:
        election = f"--election-timeout[{self.election_ms}ms]"
        if self.heartbeat_ms == 0:
            raise ValueError("--heartbeat-interval must be >0 (set to 0ms)")
        if self.election_ms == 0:
            raise ValueError("--election-timeout must be >0 (set to 0ms)")
        if 5 * self.heartbeat_ms > self.election_ms:
            raise ValueError(f"{election} should be at least as 5 times as --heartbeat-interval[{self.heartbeat_ms}ms]")
        if self.election_ms > ELECTION_MS_MAX:
            raise ValueError(f"{election} is too long, and should be set less than {ELECTION_MS_MAX}ms")

    @property
    def tick_seconds(self) -> float:
        """The unit of Raft's clock: one heartbeat interval."""
        return self.heartbeat_ms / 1000

    @property
    def election_ticks(self) -> int:
        """The election timeout in whole ticks."""
        return self.election_ms // self.heartbeat_ms

    @property
    def election_seconds(self) -> float:
        """The election timeout, rounded down to whole ticks."""
        return self.election_ticks * self.heartbeat_ms / 1000
