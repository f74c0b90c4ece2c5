"""Pure functions that set the eviction rate of each zone.

When many nodes fail at once, the cause is more likely a network partition than the nodes, and evicting their Pods would
make the outage worse. So the rate depends on the state of the zone. With the default flags:

- Normal: one node is tainted every 10 s.
- Partial disruption (more than two nodes and at least 55% are not ready): one node every 100 s, or none in a zone of up
  to 50 nodes.
- Full disruption (no node is ready): the normal rate, because other zones can run the Pods. If all zones are fully
  disrupted, the control plane itself is probably cut off, and nothing is evicted.

Upstream: ComputeZoneState and handleDisruption in pkg/controller/nodelifecycle.
"""

from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

import msgspec

from kubesim.api.views import Node
from kubesim.controllers.node_lifecycle import rules
from kubesim.flags.configuration import NodeLifecycleConfiguration
from kubesim.sim import Decision

NOT_READY_NODES_MIN = 2  # Up to this many not-ready nodes never cause a partial disruption.

# If a node has both labels, the deprecated one decides.
REGION_LABELS = ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region")
ZONE_LABELS = ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone")
EXCLUDED_LABEL = "node.kubernetes.io/exclude-disruption"


class ZoneState(Enum):
    """The state of a zone."""

    INITIAL = "Initial"
    NORMAL = "Normal"
    PARTIAL_DISRUPTION = "PartialDisruption"
    FULL_DISRUPTION = "FullDisruption"


class ZoneCount(NamedTuple):
    """The number of ready and not-ready nodes in a zone."""

    ready: int = 0
    not_ready: int = 0


class DisruptionPlan(msgspec.Struct, frozen=True):
    """The new zone states, and the actions that follow from them."""

    states: dict[str, ZoneState]
    rates: dict[str, float]  # Nodes per second that may be tainted NoExecute. Only zones whose rate changes.
    enters_full_disruption: bool = False  # No node is ready any more: remove all NoExecute taints.
    leaves_full_disruption: bool = False  # A node is ready again: restart the grace period of every node.


def get_zone_key(node: Node) -> str:
    """Returns a key for the node's region and zone, or "" if it has neither label."""
    labels = node.metadata.labels
    region = next((labels[name] for name in REGION_LABELS if name in labels), "")
    zone = next((labels[name] for name in ZONE_LABELS if name in labels), "")
    return f"{region}:\x00:{zone}" if region or zone else ""


def compute_zone_state(count: ZoneCount, config: NodeLifecycleConfiguration) -> ZoneState:
    """Returns the state of a zone with these node counts."""
    if count.ready == 0 and count.not_ready > 0:
        return ZoneState.FULL_DISRUPTION
    share = count.not_ready / max(1, count.ready + count.not_ready)
    if count.not_ready > NOT_READY_NODES_MIN and share >= config.unhealthy_zone_threshold:
        return ZoneState.PARTIAL_DISRUPTION
    return ZoneState.NORMAL


def eviction_rate(state: ZoneState, size: int, config: NodeLifecycleConfiguration) -> float:
    """Returns how many nodes per second may be tainted NoExecute in a zone of `size` nodes."""
    if state is ZoneState.PARTIAL_DISRUPTION:
        return config.secondary_eviction_rate if size > config.large_cluster_size_threshold else 0.0
    return config.eviction_rate


def plan_disruption(
    zones: Mapping[str, ZoneCount], before: Mapping[str, ZoneState], config: NodeLifecycleConfiguration
) -> DisruptionPlan:
    """Compares the current zone states with those of the previous check."""
    old_states = {zone: before.get(zone, ZoneState.INITIAL) for zone in zones}
    new_states = {zone: compute_zone_state(count, config) for zone, count in zones.items()}
    all_disrupted = all(state is ZoneState.FULL_DISRUPTION for state in new_states.values())
    all_were_disrupted = all(state is ZoneState.FULL_DISRUPTION for state in old_states.values())
    if all_disrupted and all_were_disrupted:
        return DisruptionPlan(old_states, {})
    if all_disrupted:
        return DisruptionPlan(new_states, dict.fromkeys(new_states, 0.0), enters_full_disruption=True)
    rates = {
        zone: eviction_rate(state, zones[zone].ready + zones[zone].not_ready, config)
        for zone, state in new_states.items()
        if all_were_disrupted or state is not old_states[zone]
    }
    return DisruptionPlan(new_states, rates, leaves_full_disruption=all_were_disrupted)


def decide_paused(zone: str, zones: Mapping[str, ZoneCount], config: NodeLifecycleConfiguration) -> Decision:
    """Returns the reason why the eviction rate of a zone is 0."""
    if not any(count.ready for count in zones.values()):
        return rules.ALL_NODES_NOT_READY()
    ready, not_ready = zones.get(zone, ZoneCount())
    is_unhealthy = compute_zone_state(ZoneCount(ready, not_ready), config) is ZoneState.PARTIAL_DISRUPTION
    if not is_unhealthy and config.eviction_rate == 0:
        return rules.RATE_IS_ZERO(flag="--node-eviction-rate")
    if is_unhealthy and ready + not_ready > config.large_cluster_size_threshold:
        return rules.RATE_IS_ZERO(flag="--secondary-node-eviction-rate")
    return rules.ZONE_DISRUPTED(
        not_ready=not_ready,
        nodes=ready + not_ready,
        threshold=config.unhealthy_zone_threshold,
        large_size=config.large_cluster_size_threshold,
    )
