"""Explains why a plugin rejected a node, with the numbers behind the decision.

kube-scheduler reports "Insufficient cpu"; the explanation is "it has 300m cpu left, the Pod requests 500m". There is
one function per built-in filter plugin, which reads the same Pod, node and cycle state as the plugin. For other
plugins, `explain_rejection` or the status message is used. Upstream has no equivalent.
"""

from collections.abc import Callable, Iterator, Mapping

import msgspec

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.resources import PERSISTENT_VOLUMES
from kubesim.api.scheduling import compile_term, holds, taint_text
from kubesim.api.selectors import Selector
from kubesim.api.services import SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.api.views import NodeSelectorRequirement, NodeSelectorTerm, PersistentVolume
from kubesim.client.available_volumes import reaches
from kubesim.phrases import join_names, pluralize
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins import inter_pod_affinity as affinity
from kubesim.scheduler.plugins import pod_topology_spread as spreading
from kubesim.scheduler.plugins import volume_binding as binding
from kubesim.scheduler.plugins import volume_restrictions as restrictions
from kubesim.scheduler.plugins import volume_zone as zones
from kubesim.scheduler.plugins.node_affinity import ENFORCED
from kubesim.scheduler.plugins.node_ports import ports_conflict
from kubesim.scheduler.plugins.node_resources_fit import NodeResourcesFit
from kubesim.scheduler.plugins.node_volume_limits import NodeVolumeLimits
from kubesim.scheduler.plugins.pod_volumes import disk_of
from kubesim.scheduler.plugins.registry import is_built_in
from kubesim.scheduler.plugins.spread_constraints import HOSTNAME, Constraint
from kubesim.scheduler.plugins.taints import is_hard_effect, tolerates_any
from kubesim.scheduler.pod_group import AffinityTerm, PodGroup
from kubesim.scheduler.pod_info import CPU, EPHEMERAL_STORAGE, HUGE_PAGES, MEMORY, PodInfo
from kubesim.scheduler.snapshot import Snapshot

KIB = 1024


class Rejection(msgspec.Struct, frozen=True):
    """The input for one explanation. `node` is the node as the plugin saw it, including nominated Pods."""

    plugin: FilterPlugin
    state: CycleState
    pod: PodInfo
    node: NodeInfo
    status: Status
    snapshot: Snapshot

    def other_pods(self, topology_key: str = "") -> Iterator[PodInfo]:
        """The other Pods in the node's topology domain, or without a key, on all nodes."""
        domain = self.node.known.metadata.labels.get(topology_key)
        for listed in [self.node] if topology_key == HOSTNAME else self.snapshot.nodes:
            if listed.known.metadata.labels.get(topology_key) == domain:
                node = self.node if listed.name == self.node.name else listed
                yield from (other for other in node.pods.values() if other.uid != self.pod.uid)


def explain_with_nominated_pods(framework: Framework, rejection: Rejection) -> str:
    """Explains a rejection. The Pods nominated to the node are added if the plugin's result depends on them."""
    pod = rejection.pod
    nominated = framework.nominator.competing_pods(pod, rejection.node.name)
    if (
        not nominated
        or rejection.plugin.filter(rejection.state, pod, rejection.node).reasons == rejection.status.reasons
    ):
        return explain_rejection(rejection)
    node = rejection.node.clone()
    state = rejection.state.clone()
    for other in nominated:
        node.add_pod(other)
        framework.run_pre_filter_extension_add_pod(state, pod, other, node)
    words = explain_rejection(msgspec.structs.replace(rejection, node=node, state=state))
    return f"{words}, counting {join_names(other.key for other in nominated)} (nominated to this node)"


def explain_rejection(rejection: Rejection) -> str:
    """Explains why the node was rejected, as a clause that follows the node's name."""
    plugin = rejection.plugin
    reported = f"{plugin.name} reports: {rejection.status.message}"
    if is_built_in(plugin) and plugin.name in EXPLAINERS:
        return EXPLAINERS[plugin.name](rejection) or reported
    try:
        return plugin.explain_rejection(rejection.pod, rejection.node) or reported
    except Exception as error:  # A custom plugin must not stop the scheduler.
        return f"{reported} (its explain_rejection raised {error!r})"


def resources_fit(rejection: Rejection) -> str:
    """Lists each insufficient resource."""
    plugin = rejection.plugin
    assert isinstance(plugin, NodeResourcesFit)
    node = rejection.node
    short = []
    if len(node.pods) + 1 > node.allowed_pods:
        short.append(f"it has {pluralize(len(node.pods), 'Pod')} and allows at most {node.allowed_pods}")
    for resource, request in rejection.pod.shape.requests.items():
        capacity = node.allocatable.get(resource, 0)
        left = capacity - node.requested.get(resource, 0)
        if not request or request <= left or plugin.is_ignored(resource):
            continue
        if not capacity:
            short.append(f"it has no {resource}, the Pod requests {format_amount(resource, request)}")
        elif request > capacity:
            has, wants = format_amount_pair(resource, capacity, request)
            short.append(f"it has only {has} allocatable {resource}, the Pod requests {wants}")
        else:
            has, wants = format_amount_pair(resource, max(left, 0), request)
            short.append(f"it has {has} {resource} left, the Pod requests {wants}")
    return "; ".join(short)


def format_amount_pair(resource: str, has: int, wants: int) -> tuple[str, str]:
    """Formats two amounts, rounded unless rounding would make them look equal."""
    rounded = format_amount(resource, has), format_amount(resource, wants)
    return rounded if rounded[0] != rounded[1] else (_exact(resource, has), _exact(resource, wants))


def format_amount(resource: str, amount: int) -> str:
    """Formats an amount for display, such as `300m`, `2` or `7.6Gi`."""
    if not _is_bytes(resource) or amount < KIB:
        return _exact(resource, amount)
    for unit, size in (("Ti", KIB**4), ("Gi", KIB**3), ("Mi", KIB**2), ("Ki", KIB)):
        if amount >= size:
            return f"{amount / size:.1f}".removesuffix(".0") + unit
    return str(amount)


def _exact(resource: str, amount: int) -> str:
    if resource == CPU:
        return format_quantity(amount)
    return format_quantity(amount * 1000, BINARY_SI) if _is_bytes(resource) else str(amount)


def _is_bytes(resource: str) -> bool:
    return resource in (MEMORY, EPHEMERAL_STORAGE) or resource.startswith(HUGE_PAGES)


def node_ports(rejection: Rejection) -> str:
    """Lists the host ports that are in use, and the Pods that use them."""
    taken = [port for port in rejection.pod.shape.host_ports if rejection.node.has_port_conflict(port)]
    holders = [
        pod.key
        for pod in rejection.node.pods.values()
        if any(ports_conflict(a, b) for a in pod.shape.host_ports for b in taken)
    ]
    ports = join_names(f"{number}/{protocol}" for _, protocol, number in taken)
    return f"the Pod needs host port {ports}, which is used by {join_names(holders)}"


def unschedulable(_: Rejection) -> str:
    """Explains that the node is cordoned."""
    return "it is cordoned (spec.unschedulable), and the Pod does not tolerate that"


def node_name(rejection: Rejection) -> str:
    """Explains that `spec.nodeName` names a different node."""
    return f"the Pod requires the node {rejection.pod.pod.spec.node_name} (spec.nodeName)"


def taints(rejection: Rejection) -> str:
    """Lists the taints that the Pod does not tolerate."""
    tolerations = rejection.pod.pod.spec.tolerations
    untolerated = [
        taint_text(taint)
        for taint in rejection.node.known.spec.taints
        if is_hard_effect(taint.effect) and not tolerates_any(tolerations, taint)
    ]
    noun = "the taint" if len(untolerated) == 1 else "the taints"
    return f"it has {noun} {join_names(untolerated)}, which the Pod does not tolerate"


def node_affinity(rejection: Rejection) -> str:
    """Compares the labels that the Pod requires with the node's labels."""
    node = rejection.node.known
    spec = rejection.pod.pod.spec
    problems = []
    labels = node.metadata.labels
    for key, value in sorted(spec.node_selector.items()):
        if labels.get(key) != value:
            problems.append(f"the Pod's nodeSelector requires {key}={value}, {_has(key, labels.get(key))}")
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    terms = required.node_selector_terms if required else ()
    if required and not any(compile_term(term)(node) for term in terms):
        unmet = [_unmet_requirements(term, labels, node.metadata.name) for term in terms]
        problems.append(f"the Pod's node affinity requires {', or '.join(unmet)}")
    if rejection.status.reasons == ENFORCED.reasons:
        problems.insert(0, "the scheduler's configuration (addedAffinity) requires other nodes")
    return "; ".join(problems)


def _unmet_requirements(term: NodeSelectorTerm, labels: dict[str, str], name: str) -> str:
    """Lists the requirements of one term that the node does not meet."""
    missed = [
        f"{_requirement(one)} ({_has(one.key, labels.get(one.key))})"
        for one in term.match_expressions
        if not holds(one, labels.get(one.key))
    ]
    missed += [_requirement(one) for one in term.match_fields if (name in one.values) != (one.operator == "In")]
    return " and ".join(missed) or "an empty term, which matches no node"


def _requirement(one: NodeSelectorRequirement) -> str:
    values = ", ".join(one.values)
    if one.operator == "In" and len(one.values) == 1:
        return f"{one.key}={values}"
    if one.operator in ("Exists", "DoesNotExist"):
        return f"{'a' if one.operator == 'Exists' else 'no'} label {one.key}"
    return f"{one.key} {OPERATOR_PHRASES.get(one.operator, one.operator)} {values}"


OPERATOR_PHRASES = {"In": "one of", "NotIn": "none of", "Gt": "above", "Lt": "below"}


def _has(key: str, value: str | None) -> str:
    return f"it has no label {key}" if value is None else f"it has {key}={value}"


def volume_binding(rejection: Rejection) -> str:
    """Lists the volumes that the node cannot access, and the PVCs that cannot be bound there."""
    data: binding.PreFilterState = rejection.state.read(binding.VolumeBinding.name)
    volumes = rejection.plugin.handle.informer(PERSISTENT_VOLUMES)
    problems = []
    for claim in data.bound:
        name = claim.object["spec"]["volumeName"]
        volume = volumes.get(name)
        if volume is None:
            problems.append(f"the PVC {claim.name} is bound to the volume {name}, which does not exist")
        elif not reaches(volume, rejection.node.known):
            is_reachable = any(reaches(volume, node.known) for node in rejection.snapshot.nodes)
            problems.append(
                f"the PVC {claim.name} is bound to the volume {name}, which is accessible only from nodes with "
                f"{_volume_node_affinity(volume)}{'' if is_reachable else ', and the cluster has no such node'}"
            )
    for claim, _ in data.waiting:
        selected = claim.metadata.annotations.get(SELECTED_NODE)
        if selected and selected != rejection.node.name:
            waits = f"the PVC {claim.name} waits for a volume on the node {selected} (annotation {SELECTED_NODE})"
            return "; ".join([*problems, waits])
    noun = "the PVC" if len(data.waiting) == 1 else "at least one of the PVCs"
    unbound = f"{noun} {join_names(claim.name for claim, _ in data.waiting)}"
    if binding.BIND_CONFLICT in rejection.status.reasons:
        problems.append(f"no volume for {unbound} is available or can be provisioned on this node")
    if binding.NOT_ENOUGH_SPACE in rejection.status.reasons:
        problems.append(f"no CSIStorageCapacity for this node has room for {unbound}")
    return "; ".join(problems)


def _volume_node_affinity(volume: Stored) -> str:
    affinity = volume.view(PersistentVolume).spec.node_affinity
    required = affinity.required if affinity else None
    terms = required.node_selector_terms if required else ()
    phrases = [" and ".join(map(_requirement, term.match_expressions)) for term in terms]
    return ", or ".join(text for text in phrases if text) or "a match for its nodeAffinity"


def volume_restrictions(rejection: Rejection) -> str:
    """Names the Pod that already uses an exclusive disk or a ReadWriteOncePod PVC."""
    pod = rejection.pod
    node = rejection.node
    for volume in pod.pod.spec.volumes:
        if not disk_of(volume):
            continue
        for other in node.pods.values():
            if any(restrictions.conflict(volume, theirs) for theirs in other.pod.spec.volumes):
                return (
                    f"{other.key} on this node uses the disk of the volume {volume.name}, which two Pods cannot share"
                )
    data: restrictions.PreFilterState = rejection.state.read(restrictions.VolumeRestrictions.name)
    for claim in sorted(data.claims):
        for other in rejection.other_pods():
            if restrictions.uses(other, pod.namespace, frozenset([claim])):
                return f"the PVC {claim} allows only one Pod (ReadWriteOncePod), and {other.key} uses it"
    return ""


def volume_limits(rejection: Rejection) -> str:
    """Names the CSI drivers that are missing, or whose attach limit would be exceeded."""
    plugin = rejection.plugin
    assert isinstance(plugin, NodeVolumeLimits)
    if missing := plugin.missing_driver(rejection.pod, rejection.node):
        return f"its CSINode does not list {missing}, whose CSIDriver sets preventPodSchedulingIfMissing"
    over = [
        f"it can attach {pluralize(limit, 'volume')} of {driver} and has {attached}, the Pod needs {more} more"
        for driver, limit, attached, more in plugin.counts(rejection.pod, rejection.node)
        if more and attached + more > limit
    ]
    return "; ".join(over)


def volume_zone(rejection: Rejection) -> str:
    """Compares the zone or region of the Pod's volumes with the node's."""
    places: zones.Topologies = rejection.state.read(zones.VolumeZone.name) or []
    for key, values in places:
        value = zones.node_topology(rejection.node.known.metadata.labels, key)
        if value not in values:
            what = key.rpartition("/")[2]
            here = f"it is in {what} {value}" if value is not None else f"it has no {what} label"
            return f"the Pod's volume is in {what} {join_names(sorted(values), word='or')}, {here}"
    return ""


def topology_spread(rejection: Rejection) -> str:
    """Describes the violated topology spread constraint, with its Pod counts."""
    plugin = rejection.plugin
    assert isinstance(plugin, spreading.PodTopologySpread)
    data: spreading.PreFilterState = rejection.state.read(spreading.PodTopologySpread.name)
    labels = rejection.node.known.metadata.labels
    for number, constraint in enumerate(plugin.hard_constraints(rejection.pod)):
        domain = labels.get(constraint.topology_key)
        if domain is None:
            return f"the Pod has a spread constraint on {constraint.topology_key}, and the node has no such label"
        count = data.counts[number].get(domain, 0)
        fewest = data.fewest(number, constraint)
        itself = constraint.selector.matches(rejection.pod.group.labels)
        if count + itself - fewest > constraint.max_skew:
            return _skew(constraint, domain, count, fewest, itself=itself, domains=len(data.counts[number]))
    return ""


def _skew(constraint: Constraint, domain: str, count: int, fewest: int, *, itself: bool, domains: int) -> str:
    where = _domain_name(constraint.topology_key, domain)
    text = f"{where} has {pluralize(count, 'Pod')} with {constraint.selector}, and the minimum is {fewest}"
    if domains < constraint.min_domains:
        text = (
            f"{where} has {pluralize(count, 'Pod')} with {constraint.selector}, and with {domains} of at least "
            f"{constraint.min_domains} domains the minimum counts as 0"
        )
    skew = count + itself - fewest
    subject = "with this Pod the skew" if itself else "the skew"
    return f"{text}: {subject} is {skew}, and maxSkew is {constraint.max_skew}"


def inter_pod_affinity(rejection: Rejection) -> str:
    """Describes the violated rule: one of the incoming Pod's, or the anti-affinity of existing Pods."""
    plugin = rejection.plugin
    assert isinstance(plugin, affinity.InterPodAffinity)
    data: affinity.PreFilterState = rejection.state.read(plugin.name)
    labels = rejection.node.known.metadata.labels
    terms = rejection.pod.group.terms
    if rejection.status.reasons == affinity.AFFINITY_RULES.reasons:
        return _unmet_affinity(rejection, data)
    if rejection.status.reasons == affinity.ANTI_AFFINITY_RULES.reasons:
        for term in terms.anti_required:
            count = data.anti.get((term.topology_key, labels.get(term.topology_key, "")), 0)
            if count and len(terms.anti_required) > 1:  # The plugin's count combines all terms with this topologyKey.
                others = rejection.other_pods(term.topology_key)
                count = sum(term.matches(other.group, plugin.namespace_labels) for other in others)
            if count > 0 and term.topology_key in labels:
                near = _domain_name(term.topology_key, labels[term.topology_key])
                pods = pluralize(count, "such Pod")
                return f"the Pod has anti-affinity to {_selected_pods(term.selector)}, and {near} has {pods}"
        return ""
    return _existing_anti_affinity(rejection, plugin, labels)


def _unmet_affinity(rejection: Rejection, data: affinity.PreFilterState) -> str:
    required = rejection.pod.group.terms.required
    labels = rejection.node.known.metadata.labels
    for term in required:
        if term.topology_key not in labels:
            return f"the Pod's affinity has the topologyKey {term.topology_key}, and the node has no such label"
        if term.selector.nothing:
            return "the Pod's affinity has a term with no labelSelector, which matches no Pod"
    selected = " and ".join(_selected_pods(term.selector) for term in required)
    for term in required:
        value = labels[term.topology_key]
        if data.affinity.get((term.topology_key, value), 0) > 0:
            continue
        missing = f"{_domain_name(term.topology_key, value)} has none"
        if len(required) > 1:
            return f"the Pod's affinity needs one Pod that matches all its terms ({selected}), and {missing}"
        if any(term.selector.matches(other.group.labels) for other in rejection.other_pods(term.topology_key)):
            missing += f" in {_selected_namespaces(term)}"
        return f"the Pod has affinity to {selected}, and {missing}"
    return ""


def _selected_pods(selector: Selector) -> str:
    return f"Pods with {str(selector) or 'any labels'}"


def _selected_namespaces(term: AffinityTerm) -> str:
    if not term.namespace_selector.nothing:
        return "the namespaces that the term selects"
    return f"namespace {join_names(sorted(term.namespaces), word='or')}"


def _existing_anti_affinity(rejection: Rejection, plugin: affinity.InterPodAffinity, labels: Mapping[str, str]) -> str:
    """Names the existing Pods that share the first anti-affinity term that rejects the incoming Pod."""
    found: list[str] = []
    why: AffinityTerm | None = None
    other_nodes = (node for node in rejection.snapshot.affine_nodes() if node.name != rejection.node.name)
    for node in (rejection.node, *other_nodes):
        for group in node.affine_groups:
            term = _blocking_term(plugin, group, rejection.pod.group, node.known.metadata.labels, labels)
            if term is not None and why in (None, term):
                why = term
                found += [pod.key for pod in node.pods.values() if pod.group == group]
    if why is None:
        return ""
    key = why.topology_key
    where = "on this node" if key == HOSTNAME else f"in {_domain_name(key, labels[key])}"
    noun, verb = ("Pod", "has") if len(found) == 1 else ("Pods", "have")
    own_namespace = rejection.pod.key.partition("/")[0]
    names = sorted(each.removeprefix(f"{own_namespace}/") for each in found)
    return f"{noun} {join_names(names)} {where} {verb} anti-affinity to {_selected_pods(why.selector)}"


def _blocking_term(
    plugin: affinity.InterPodAffinity, group: PodGroup, new: PodGroup, there: Mapping[str, str], here: Mapping[str, str]
) -> AffinityTerm | None:
    """The anti-affinity term of `group` that rejects the incoming Pod on this node, if any."""
    for term in group.terms.anti_required:
        key = term.topology_key
        if key in here and there.get(key) == here[key] and term.matches(new, plugin.namespace_labels):
            return term
    return None


def _domain_name(key: str, value: str) -> str:
    return "it" if key == HOSTNAME else f"{key.rpartition('/')[2]} {value}"


EXPLAINERS: dict[str, Callable[[Rejection], str]] = {
    "NodeUnschedulable": unschedulable,
    "NodeName": node_name,
    "TaintToleration": taints,
    "NodeAffinity": node_affinity,
    "NodePorts": node_ports,
    "NodeResourcesFit": resources_fit,
    "VolumeRestrictions": volume_restrictions,
    "NodeVolumeLimits": volume_limits,
    "VolumeBinding": volume_binding,
    "VolumeZone": volume_zone,
    "PodTopologySpread": topology_spread,
    "InterPodAffinity": inter_pod_affinity,
}
