"""The settings of a cluster under which a heartbeat has side effects, so that idle time must not be skipped."""

from __future__ import annotations

from kubesim.api.resources import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.cluster.apiservers import ApiServers
from kubesim.sim import Network

HEARTBEAT_RESOURCES = frozenset({"leases", "nodes/status", "nodes/*", "*/status", "*", "*/*"})


def heartbeats_have_effects(network: Network, apiservers: ApiServers) -> bool:
    """Whether heartbeats may pass a faulty link, a user's transport wrapper or an admission webhook."""
    if network.has_rules or apiservers.between:
        return True
    return any(
        intercepts_heartbeats(configuration.object)
        for server in apiservers.servers()
        for resource in (MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS)
        for configuration in server.all_latest(resource)
    )


def intercepts_heartbeats(configuration: Object) -> bool:
    """Whether a webhook configuration has a rule that may match a Lease or the status of a Node."""
    rules = (rule for webhook in configuration.get("webhooks") or () for rule in webhook.get("rules") or ())
    return any(HEARTBEAT_RESOURCES.intersection(rule.get("resources") or ()) for rule in rules)
