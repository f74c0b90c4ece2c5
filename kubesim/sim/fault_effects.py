"""Refuses a fault whose target exists, but which could not affect it.

A call that ends a fault is never refused for this reason. A link between two hosts always counts as used.
"""

import math
from collections.abc import Collection, Sequence

from kubesim.sim.fault_targets import (
    KUBE_PROXY,
    LEADER_NAMES,
    NETWORK_VERBS,
    POLICY_AGENT,
    Targets,
    UnknownTargetError,
    describe_names,
)
from kubesim.sim.latencies import WRITES
from kubesim.sim.network import ANY

WATCHED_KINDS = {
    KUBE_PROXY: ("endpointslices", "nodes", "services"),
    POLICY_AGENT: ("namespaces", "networkpolicies", "pods"),
}
API_CLIENTS = ("controller-manager", "scheduler", KUBE_PROXY)  # They connect to nothing but the API server.
CONTROL_PLANE = "control-plane"


class NoEffectError(UnknownTargetError):
    """The fault could not affect this target. The message says what it can affect."""

    def __init__(self, name: str, reason: str, remedy: str = "") -> None:
        LookupError.__init__(self, f"{reason}; {remedy}." if remedy else reason)
        self.name = name
        self.reason = reason
        self.remedy = remedy


def check_effect(targets: Targets, verb: str, names: Sequence[str]) -> None:
    """Raises NoEffectError if a fault that begins could not affect the existing targets `names`."""
    for name in names:
        if name in targets.unaffected_by(verb):
            why = "watches nothing" if verb == "late_events" else "does not use the network"
            valid = describe_names(targets.offered(verb))
            raise NoEffectError(name, f'this fault has no effect on "{name}", which {why}', f"valid targets: {valid}")
    if verb in NETWORK_VERBS and len(names) == 2 and not set(names) & {ANY, *LEADER_NAMES}:
        for one, other in (names, names[::-1]):
            if (peers := _peers(targets, one)) is not None and other not in peers:
                valid = describe_names([*peers.difference(targets.unlisted), ANY])
                raise NoEffectError(
                    other, f'"{one}" exchanges no messages with "{other}"', f"valid other ends: {valid}"
                )


def check_seconds(seconds: float) -> None:
    """Raises ValueError unless `late_events` can delay events by that much."""
    if not 0 <= seconds < math.inf:
        raise ValueError(f"the delay must be a finite number of seconds from 0, not {seconds}")


def check_only(targets: Targets, name: str, only: str, kinds: Collection[str] | None) -> None:
    """Raises NoEffectError unless `late_events` can delay `only` for `name`. `kinds` has the plurals, if known."""
    if name in targets.hosts:
        valid = describe_names([each for each in targets.offered("late_events") if each not in targets.hosts])
        raise NoEffectError(name, f'`only` needs a component, but "{name}" is a host; valid targets: {valid}.')
    if only == "leases":
        raise NoEffectError(name, "`only` never delays heartbeats or Leases; leave it out to delay all watch events.")
    if (watched := WATCHED_KINDS.get(name.partition("/")[0])) and only not in watched:
        raise NoEffectError(name, f'"{name}" has no watch of "{only}"; valid kinds: {", ".join(watched)}.')
    if kinds is not None and only != WRITES and only not in kinds:
        from difflib import get_close_matches

        message = f'`only` must be "{WRITES}" or the plural of a kind of this cluster, such as "pods", not "{only}".'
        similar = get_close_matches(only.lower(), [WRITES, *kinds], n=1)
        raise NoEffectError(name, " ".join([message, *(f'Did you mean "{each}"?' for each in similar)]))


def _peers(targets: Targets, name: str) -> set[str] | None:
    """The hosts and processes with which a built-in process exchanges messages; None if that can be any."""
    program, _, host = name.partition("/")
    servers = {each for each in targets.processes if each.partition("/")[0] == "apiserver"}
    servers |= {each.partition("/")[2] or CONTROL_PLANE for each in servers}
    if name in targets.hosts or not servers:
        return None
    if program in API_CLIENTS:
        return servers
    if program == "kubelet" and host:
        return {*servers, CONTROL_PLANE, host, *targets.unlisted}  # Addons read its metrics.
    if program == "disk" and host:
        return {host, f"etcd/{host}"}
    if program == "etcd" and host:
        return {*servers, *targets.disks, *(f"etcd/{each}" for each in targets.disks), f"disk/{host}"} - {name}
    return None
