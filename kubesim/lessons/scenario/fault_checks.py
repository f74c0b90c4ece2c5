"""Checks the faults of a scenario before its cluster exists, with the rules of `cluster.faults`."""

from __future__ import annotations

from collections.abc import Callable, Collection

from kubesim.api.resources import SERVED
from kubesim.defaults import SHARED_STORAGE, STORAGE_CLASS, STORAGE_PROVISIONER
from kubesim.lessons.scenario.faults import is_zero
from kubesim.lessons.scenario.nodes import node_names
from kubesim.lessons.scenario.schema import ClusterSpec, Fault, Scenario
from kubesim.sim.fault_effects import check_effect, check_only
from kubesim.sim.fault_targets import KUBE_PROXY, POLICY_AGENT, Targets

COMPONENTS = ("apiserver", "controller-manager", "scheduler")
STARTED_BY_OBJECTS = (STORAGE_PROVISIONER, "metrics-server")  # These addons need not be listed.
WATCHERS_ON_NODES = ("kubelet/", f"{KUBE_PROXY}/", f"{POLICY_AGENT}/")


def check_fault(scenario: Scenario, fault: Fault, custom_plurals: Callable[[], Collection[str]]) -> None:
    """Raises UnknownTargetError for an invalid fault, or its subclass NoEffectError."""
    known = targets(scenario)
    verb = fault.verbs[0]
    may_add_nodes = "cluster-autoscaler" in scenario.spec.cluster.addons
    for name in fault.names:
        if not (fault.only and may_add_nodes and name.startswith(WATCHERS_ON_NODES)):
            known.check(verb, name)
    if not is_zero(fault):
        check_effect(known, verb, fault.names)
    if fault.only:
        plurals = {each.plural for each in SERVED}
        if fault.only not in plurals:
            plurals.update(custom_plurals())
        check_only(known, fault.names[0], fault.only, plurals)


def targets(scenario: Scenario) -> Targets:
    """The fault targets that the scenario's cluster will have."""
    cluster = scenario.spec.cluster
    nodes = node_names(scenario)
    members = _hosts_of("etcd", cluster.etcd_members)
    servers = _hosts_of("apiserver", cluster.apiservers)
    on_machines = (
        (("kubelet", "kube-proxy", "runtime"), nodes),
        (("etcd", "disk"), members),
        (("apiserver",), servers),
    )
    processes = [f"{kind}/{machine}" for kinds, machines in on_machines for kind in kinds for machine in machines]
    processes += COMPONENTS[1:] if servers else COMPONENTS
    hosts = [*nodes, *control_plane_hosts(cluster)]
    addons = {*cluster.addons, *STARTED_BY_OBJECTS} - {STORAGE_CLASS, SHARED_STORAGE}  # These two have no process.
    single_etcd = "" if members else "etcd-0"
    return Targets(hosts, processes, members, single_etcd, has_etcd_leader=bool(members), late_addons=addons)


def control_plane_hosts(cluster: ClusterSpec) -> list[str]:
    """The hosts that are not nodes."""
    return ["control-plane", *_hosts_of("etcd", cluster.etcd_members), *_hosts_of("apiserver", cluster.apiservers)]


def _hosts_of(component: str, replicas: int) -> list[str]:
    """A single replica has no separate host."""
    return [f"{component}-{number}" for number in range(replicas)] if replicas > 1 else []
