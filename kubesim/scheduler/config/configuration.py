"""The scheduler's settings, named as in KubeSchedulerConfiguration v1.

`kubesim.scheduler.config.file` reads them from a file. Upstream: pkg/scheduler/apis/config.
"""

import msgspec

from kubesim.flags.configuration import LeaderElectionConfiguration
from kubesim.scheduler.extenders.config import ExtenderConfig
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME

LEASE_NAMESPACE = "kube-system"
LEASE_NAME = "kube-scheduler"


class Profile(msgspec.Struct, frozen=True):
    """A scheduling profile: a set of plugins that Pods select with `spec.schedulerName`."""

    scheduler_name: str = DEFAULT_SCHEDULER_NAME
    plugins: tuple[Registration, ...] = DEFAULT_PLUGINS
    # Plugin names by extension point. None: each plugin runs at every point that it implements.
    points: dict[str, tuple[str, ...]] | None = None
    percentage_of_nodes_to_score: int | None = None  # None: use the global value. 0: adaptive.


class SchedulerConfiguration(msgspec.Struct, frozen=True):
    """The settings of one scheduler, with kube-scheduler's defaults.

    `parallel_writes` limits concurrent bindings and status patches. `annotates` writes each attempt to the Pod's
    annotations, as kube-scheduler-simulator does. Neither can be set in a configuration file.
    """

    profiles: tuple[Profile, ...] = (Profile(),)
    percentage_of_nodes_to_score: int = 0  # 0: adapts to the size of the cluster.
    pod_initial_backoff_seconds: int = 1
    pod_max_backoff_seconds: int = 10
    leader_elect: bool = True
    releases_lease: bool = False  # Whether a graceful stop releases the leader lease. A crash never does.
    host: str = "control-plane"
    parallel_writes: int = 64
    extenders: tuple[ExtenderConfig, ...] = ()
    annotates: bool = False
    election: LeaderElectionConfiguration = LeaderElectionConfiguration()  # Its times. A cluster sets them from flags.
    lease_namespace: str = LEASE_NAMESPACE
    lease_name: str = LEASE_NAME
