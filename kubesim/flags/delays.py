"""How much slower a cluster reacts than one with the default flags. Code that waits for a reaction adds this."""

from typing import NamedTuple

from kubesim.flags.extra_config import DEFAULTS, ExtraConfig


class Delays(NamedTuple):
    """The seconds for which components can wait without writing anything."""

    take_over: float  # From a restart until there are leaders again.
    detection: float  # From a node's failure until it is marked Ready=Unknown.
    toleration: float
    polling: float  # Until metrics-server, the HPA controller and the kubelets have checked for changes.


def extra_delays(flags: ExtraConfig) -> Delays:
    """The increase of each delay over its default; 0 if it is not longer."""
    return Delays(*(max(0, own - default) for own, default in zip(_delays(flags), _delays(DEFAULTS), strict=True)))


def detection_seconds(flags: ExtraConfig) -> float:
    """The longest time from a node's failure until it is marked Ready=Unknown."""
    nodes = flags.controller_manager.node_lifecycle
    return nodes.monitor_grace_period + 2 * nodes.monitor_period


def _delays(flags: ExtraConfig) -> Delays:
    manager = flags.controller_manager
    elections = max(manager.leader_election.take_over_seconds, flags.scheduler.take_over_seconds)
    scrapes = 2 * flags.metrics_server.resolution  # Only the second average is entirely from after a change.
    return Delays(
        take_over=elections + 2 * flags.etcd.election_seconds,
        detection=detection_seconds(flags),
        toleration=max(flags.apiserver.not_ready_toleration_seconds, flags.apiserver.unreachable_toleration_seconds),
        polling=scrapes + max(manager.hpa.sync_period, flags.kubelet.status_update_frequency),
    )
