"""Checks the faults of a scenario before its cluster exists, with the rules of `cluster.faults`."""

from collections.abc import Callable, Iterator, Sequence

from kubesim.api.extension import METRICS_SERVER, is_metrics_server
from kubesim.api.meta import field
from kubesim.api.resources import SERVED
from kubesim.api.stored import Object
from kubesim.defaults import SHARED_STORAGE, STORAGE_CLASS, STORAGE_PROVISIONER
from kubesim.scenario.setup.faults import is_zero
from kubesim.scenario.setup.nodes import node_names
from kubesim.scenario.setup.pod_nodes import on_node, pod_reference
from kubesim.scenario.spec.defaults import settings_of
from kubesim.scenario.spec.schema import ClusterSpec, Fault, Scenario
from kubesim.sim.fault_effects import check_effect, check_only
from kubesim.sim.fault_targets import NETWORK_AGENTS, Targets

COMPONENTS = ("apiserver", "controller-manager", "scheduler")
WATCHERS_ON_NODES = tuple(f"{program}/" for program in ("kubelet", *NETWORK_AGENTS))


def check_fault(scenario: Scenario, fault: Fault, applied: Callable[[], Sequence[Object]]) -> None:
    """Raises UnknownTargetError for an invalid fault, its subclass NoEffectError, or PodNodeError.

    `applied` returns the objects that the steps apply. They can add a kind, or install metrics-server.
    """
    known = targets(scenario)
    if METRICS_SERVER in fault.names and any(map(is_metrics_server, _images_in(applied()))):
        known = known._replace(late_addons={*known.late_addons, METRICS_SERVER})
    verb = fault.verbs[0]
    may_add_nodes = "cluster-autoscaler" in scenario.spec.cluster.addons
    any_node = next(iter(node_names(scenario)), "")
    names = tuple(on_node(name, any_node) if pod_reference(name) else name for name in fault.names)
    for name in names:
        if not (fault.only and may_add_nodes and name.startswith(WATCHERS_ON_NODES)):
            known.check(verb, name)
    if not is_zero(fault) and names == fault.names:
        check_effect(known, verb, fault.names)
    if fault.only:
        plurals = {each.plural for each in SERVED}
        if fault.only not in plurals:
            plurals.update(name for each in applied() if isinstance(name := field(each, "spec.names.plural"), str))
        check_only(known, names[0], fault.only, plurals)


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
    addons = set(cluster.addons) - {STORAGE_CLASS, SHARED_STORAGE}  # These two have no process.
    if settings_of(scenario.spec).default_storage:
        addons.add(STORAGE_PROVISIONER)
    single_etcd = "" if members else "etcd-0"
    return Targets(hosts, processes, members, single_etcd, has_etcd_leader=bool(members), late_addons=addons)


def control_plane_hosts(cluster: ClusterSpec) -> list[str]:
    """The hosts that are not nodes."""
    return ["control-plane", *_hosts_of("etcd", cluster.etcd_members), *_hosts_of("apiserver", cluster.apiservers)]


def _hosts_of(component: str, replicas: int) -> list[str]:
    """A single replica has no separate host."""
    return [f"{component}-{number}" for number in range(replicas)] if replicas > 1 else []


def _images_in(value: object) -> Iterator[str]:
    """The images at any depth of some manifests, which have not been validated."""
    if isinstance(value, dict):
        if isinstance(image := value.get("image"), str):
            yield image
        value = list(value.values())
    for each in value if isinstance(value, list) else ():
        yield from _images_in(each)
