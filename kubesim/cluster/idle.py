"""When a cluster's idle time must not be skipped: a heartbeat has side effects, or a polled metric changes."""

from collections.abc import Callable, Mapping
from contextlib import ExitStack

from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.cluster.apiservers import ApiServers
from kubesim.flags.configuration import RESOLUTION_SECONDS_MAX
from kubesim.flags.history import flags_at
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.processes import next_usage_change_ns
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

HEARTBEAT_RESOURCES = frozenset({"leases", "nodes/status", "nodes/*", "*/status", "*", "*/*"})
SCRAPE_LAG_SECONDS = RESOLUTION_SECONDS_MAX + 5  # Until a scrape has seen a change.


def restrict_skips(
    sim: Simulation, apiservers: ApiServers, runtimes: Mapping[str, ContainerRuntime]
) -> Callable[[], None]:
    """Registers these conditions with the loop. Returns a function that withdraws them."""
    idle = sim.loop.idle
    withdrawals = ExitStack()
    conditions: dict[str, Callable[[], bool]] = {
        "a network fault": lambda: sim.network.has_rules,
        "a wrapper around the transport of a component": lambda: bool(apiservers.between),
        "an admission webhook that matches Leases or the status of Nodes": lambda: has_heartbeat_webhook(apiservers),
    }
    for subject, condition in conditions.items():
        withdrawals.callback(idle.prevent_skips(condition, subject=subject))
    withdrawals.callback(idle.limit_skips(lambda: next_metrics_change_ns(sim, apiservers, runtimes)))
    return withdrawals.close


def next_metrics_change_ns(
    sim: Simulation, apiservers: ApiServers, runtimes: Mapping[str, ContainerRuntime]
) -> int | None:
    """The first change of a container's usage that a HorizontalPodAutoscaler may not have seen yet."""
    if not any(server.all_latest(HORIZONTAL_POD_AUTOSCALERS) for server in apiservers.servers()):
        return None
    hpa = flags_at(sim.trace.flag_changes, sim.loop.now_ns).controller_manager.hpa
    seen_ns = sim.loop.now_ns - round((SCRAPE_LAG_SECONDS + hpa.sync_period) * NANOSECONDS_PER_SECOND)
    pods = (runtime.pod_status(uid) for runtime in runtimes.values() for uid in runtime.pods())
    changes = (next_usage_change_ns(each, seen_ns) for pod in pods for each in pod.running())
    return min((change_ns for change_ns in changes if change_ns is not None), default=None)


def has_heartbeat_webhook(apiservers: ApiServers) -> bool:
    """Whether heartbeats may pass an admission webhook."""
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
