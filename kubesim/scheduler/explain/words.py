"""Explains a rejected node in numbers: what the node has, what the Pod requests.

kube-scheduler says "Insufficient cpu"; here it is "it has 300m cpu left, the Pod asks for 500m". The plugins' verdicts
stay as they are: each function here reads the same Pod and node again and describes what the plugin of its name saw.
Any other plugin has its `explain_rejection`, or its reasons are quoted. Upstream has no such thing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence

import msgspec

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.resources import PERSISTENT_VOLUMES
from kubesim.api.scheduling import compile_term, holds
from kubesim.api.stored import Object, Stored
from kubesim.api.views import NodeSelectorRequirement, NodeSelectorTerm, PersistentVolume
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Plugin
from kubesim.scheduler.framework.status import Status
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins import inter_pod_affinity as affinity
from kubesim.scheduler.plugins import pod_topology_spread as spreading
from kubesim.scheduler.plugins import volume_binding as binding
from kubesim.scheduler.plugins import volume_restrictions as restrictions
from kubesim.scheduler.plugins import volume_zone as zones
from kubesim.scheduler.plugins.node_volume_limits import NodeVolumeLimits
from kubesim.scheduler.plugins.pod_topology_spread import DO_NOT_SCHEDULE, HOSTNAME, Constraint, constraints_of
from kubesim.scheduler.plugins.pod_volumes import disk_of
from kubesim.scheduler.plugins.taints import keeps_out, tolerates_any
from kubesim.scheduler.pod_group import AffinityTerm, PodGroup
from kubesim.scheduler.pod_info import ANY_IP, CPU, EPHEMERAL_STORAGE, HUGE_PAGES, MEMORY, HostPort, PodInfo
from kubesim.scheduler.preemption.candidates import Candidate, DryRun, rounds
from kubesim.scheduler.snapshot import Snapshot

# Why the Pod's volumes rule a node out: unreachable, in use by another Pod, or too many.


def volume_binding(seen: Seen) -> str:
    """Volumes that cannot be reached from the node, and claims that cannot be bound there."""
    notes: binding.Notes = seen.state.read(binding.VolumeBinding.name)
    volumes = seen.plugin.handle.informer(PERSISTENT_VOLUMES)
    problems = []
    for claim in notes.bound:
        name = claim.object["spec"]["volumeName"]
        volume = volumes.get(name)
        if volume is None:
            problems.append(f"the claim {claim.name} is bound to the volume {name}, which does not exist")
        elif not binding.reaches(volume, seen.node.known):
            problems.append(
                f"the claim {claim.name} is bound to the volume {name}, which can be reached only from nodes with "
                f"{_reach(volume)}"
            )
    if binding.BIND_CONFLICT in seen.status.reasons:
        names = listed(claim.name for claim, _ in notes.waiting)
        noun = "claim" if len(notes.waiting) == 1 else "claims"
        problems.append(f"no volume for the {noun} {names} is free there, and none can be made there")
    return "; ".join(problems)


def _reach(volume: Stored) -> str:
    affinity = volume.view(PersistentVolume).spec.node_affinity
    required = affinity.required if affinity else None
    terms = required.node_selector_terms if required else ()
    told = [" and ".join(_expression(one.key, one.operator, one.values) for one in t.match_expressions) for t in terms]
    return ", or ".join(text for text in told if text) or "what its nodeAffinity says"


def _expression(key: str, operator: str, values: tuple[str, ...]) -> str:
    if operator == "In" and len(values) == 1:
        return f"{key}={values[0]}"
    return f"{key} {operator} {', '.join(values)}".rstrip()


def volume_restrictions(seen: Seen) -> str:
    """The Pod that uses the disk or claim that only one Pod may use."""
    pod = seen.pod
    node = seen.node
    for volume in pod.pod.spec.volumes:
        for other in node.pods.values() if disk_of(volume) else ():
            if any(restrictions.conflict(volume, theirs) for theirs in other.pod.spec.volumes):
                return f"{other.key} there uses the disk of the volume {volume.name}, which two Pods cannot share"
    notes: restrictions.Notes = seen.state.read(restrictions.VolumeRestrictions.name)
    users = [
        other.key
        for anywhere in seen.snapshot.nodes
        for other in anywhere.pods.values()
        if restrictions.uses(other, pod.namespace, notes.claims)
    ]
    claims = listed(sorted(notes.claims))
    return f"the claim {claims} is for one Pod in the whole cluster (ReadWriteOncePod), and {listed(users)} uses it"


def volume_limits(seen: Seen) -> str:
    """Which driver has too many volumes there."""
    plugin = seen.plugin
    assert isinstance(plugin, NodeVolumeLimits)
    over = [
        f"it may attach {counted(limit, 'volume')} of {driver} and has {attached}, the Pod brings {more} more"
        for driver, limit, attached, more in plugin.counts(seen.pod, seen.node)
        if more and attached + more > limit
    ]
    return "; ".join(over)


def volume_zone(seen: Seen) -> str:
    """Where the volumes are, and where the node is."""
    places: zones.Places = seen.state.read(zones.VolumeZone.name)
    labels = {zones.LABELS.get(key, key): value for key, value in seen.node.known.metadata.labels.items()}
    for key, values in places:
        if labels.get(key) not in values:
            what = key.rpartition("/")[2]
            here = f"it is in {what} {labels[key]}" if key in labels else f"it does not say in which {what} it is"
            return f"the Pod's volume is in {what} {listed(sorted(values), word='or')}, {here}"
    return ""


# Why other Pods rule a node out: topology spread, and inter-Pod affinity.


def topology_spread(seen: Seen) -> str:
    """The constraint that would be violated, with its counts."""
    notes: spreading.Notes = seen.state.read(spreading.PodTopologySpread.name)
    labels = seen.node.known.metadata.labels
    for number, constraint in enumerate(constraints_of(seen.pod, DO_NOT_SCHEDULE)):
        domain = labels.get(constraint.topology_key)
        if domain is None:
            return f"the Pod is to be spread over {constraint.topology_key}, and it has no such label"
        count = notes.counts[number].get(domain, 0)
        fewest = notes.fewest(number, constraint)
        itself = constraint.selector.matches(seen.pod.group.labels)
        if count + itself - fewest > constraint.max_skew:
            return _skew(constraint, domain, count, fewest, itself=itself, domains=len(notes.counts[number]))
    return ""


def _skew(constraint: Constraint, domain: str, count: int, fewest: int, *, itself: bool, domains: int) -> str:
    where = _place(constraint.topology_key, domain)
    text = f"{where} has {counted(count, 'Pod')} with {constraint.selector}, the emptiest {fewest}"
    if domains < constraint.min_domains:
        text = (
            f"{where} has {counted(count, 'Pod')} with {constraint.selector}, and with {domains} of at least "
            f"{constraint.min_domains} domains the emptiest counts as 0"
        )
    skew = count + itself - fewest
    more = "one more makes" if itself else "that is"
    return f"{text}: {more} a difference of {skew}, and maxSkew allows {constraint.max_skew}"


def inter_pod_affinity(seen: Seen) -> str:
    """The affinity that is violated: the Pod's own, or that of Pods already placed."""
    plugin = seen.plugin
    assert isinstance(plugin, affinity.InterPodAffinity)
    notes: affinity.Notes = seen.state.read(plugin.name)
    labels = seen.node.known.metadata.labels
    terms = seen.pod.group.terms
    if seen.status.reasons == affinity.AFFINITY_RULES.reasons:
        return _no_company(notes, terms.required, labels)
    if seen.status.reasons == affinity.ANTI_AFFINITY_RULES.reasons:
        for term in terms.anti_required:
            count = notes.anti.get((term.topology_key, labels.get(term.topology_key, "")), 0)
            if count > 0:
                near = _place(term.topology_key, labels[term.topology_key])
                return f"the Pod may not be near Pods with {term.selector}, and {near} has {counted(count, 'such Pod')}"
        return ""
    return _kept_away(seen, plugin, labels)


def _no_company(notes: affinity.Notes, required: tuple[AffinityTerm, ...], labels: Mapping[str, str]) -> str:
    missed = []
    for term in required:
        value = labels.get(term.topology_key)
        if value is None:
            missed.append(f"the Pod must be near Pods by {term.topology_key}, and it has no such label")
        elif notes.affinity.get((term.topology_key, value), 0) <= 0:
            where = _place(term.topology_key, value)
            missed.append(f"the Pod must be near Pods with {term.selector}, and {where} has none")
    return "; ".join(missed)


def _kept_away(seen: Seen, plugin: affinity.InterPodAffinity, labels: Mapping[str, str]) -> str:
    """Names the first placed Pods whose anti-affinity keeps the new Pod away."""
    found: list[str] = []
    why: AffinityTerm | None = None
    for node in seen.snapshot.affine_nodes():
        for group in node.affine_groups:
            term = _refusing(plugin, group, seen.pod.group, node.known.metadata.labels, labels)
            if term is not None:
                why = why or term
                found += [pod.key for pod in node.pods.values() if pod.group == group]
    if why is None:
        return ""
    where = _place(why.topology_key, labels[why.topology_key])
    wants = "does" if len(found) == 1 else "do"
    return f"{listed(sorted(found))} in {where} {wants} not want Pods with {why.selector} near (anti-affinity)"


def _refusing(
    plugin: affinity.InterPodAffinity, group: PodGroup, new: PodGroup, there: Mapping[str, str], here: Mapping[str, str]
) -> AffinityTerm | None:
    """The term by which Pods of `group` keep the new one away from this node."""
    for term in group.terms.anti_required:
        key = term.topology_key
        if key in here and there.get(key) == here[key] and term.matches(new, plugin.namespace_labels):
            return term
    return None


def _place(key: str, value: str) -> str:
    return "it" if key == HOSTNAME else f"{key.rpartition('/')[2]} {value}"


KIB = 1024


def in_words(seen: Seen) -> str:
    """Why the node is out, to follow "NODE is out: "."""
    tell = WORDS.get(seen.plugin.name)
    words = tell(seen) if tell is not None else seen.plugin.explain_rejection(seen.pod, seen.node)
    return words or f"{seen.plugin.name} says: {seen.status.message}"


# -- room -----------------------------------------------------------------------------------------------


def resources_fit(seen: Seen) -> str:
    """Every resource that is short."""
    node = seen.node
    short = []
    if len(node.pods) + 1 > node.allowed_pods:
        short.append(f"it has {counted(len(node.pods), 'Pod')} and may have no more than {node.allowed_pods}")
    for resource, asked in seen.pod.shape.requests.items():
        capacity = node.allocatable.get(resource, 0)
        left = capacity - node.requested.get(resource, 0)
        if not asked or asked <= left:
            continue
        if not capacity:
            short.append(f"it has no {resource}, the Pod asks for {shown(resource, asked)}")
        elif asked > capacity:
            has, wants = distinguishable(resource, capacity, asked)
            short.append(f"it has {has} {resource} even when empty, the Pod asks for {wants}")
        else:
            has, wants = distinguishable(resource, max(left, 0), asked)
            short.append(f"it has {has} {resource} left, the Pod asks for {wants}")
    return "; ".join(short)


def distinguishable(resource: str, has: int, wants: int) -> tuple[str, str]:
    """Both amounts, rounded for reading unless they would then look equal."""
    rounded = shown(resource, has), shown(resource, wants)
    return rounded if rounded[0] != rounded[1] else (_exact(resource, has), _exact(resource, wants))


def shown(resource: str, amount: int) -> str:
    """`300m`, `2`, `7.6Gi`."""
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


def node_ports(seen: Seen) -> str:
    """The host ports that are taken, and the Pods that use them."""
    taken = [port for port in seen.pod.shape.host_ports if seen.node.has_port_conflict(port)]
    holders = [
        pod.key for pod in seen.node.pods.values() if any(clash(a, b) for a in pod.shape.host_ports for b in taken)
    ]
    ports = listed(f"{number}/{protocol}" for _, protocol, number in taken)
    return f"the Pod wants host port {ports}, which {listed(holders)} {'has' if len(holders) == 1 else 'have'}"


def clash(one: HostPort, other: HostPort) -> bool:
    """Whether two ports of one node cannot both be had."""
    return one[1:] == other[1:] and (one[0] == other[0] or ANY_IP in (one[0], other[0]))


# -- the node itself ------------------------------------------------------------------------------------


def unschedulable(_: Seen) -> str:
    """Explains that the node is cordoned."""
    return "it is cordoned (spec.unschedulable), and the Pod does not tolerate that"


def node_name(seen: Seen) -> str:
    """Another one is asked for."""
    return f"the Pod asks for {seen.pod.pod.spec.node_name} by name (spec.nodeName)"


def taints(seen: Seen) -> str:
    """Every taint that keeps the Pod out."""
    tolerations = seen.pod.pod.spec.tolerations
    kept_out = [
        f"{taint.key}{'=' if taint.value else ''}{taint.value}:{taint.effect}"
        for taint in seen.node.known.spec.taints
        if keeps_out(taint.effect) and not tolerates_any(tolerations, taint)
    ]
    noun = "the taint" if len(kept_out) == 1 else "the taints"
    return f"it has {noun} {listed(kept_out)}, which the Pod does not tolerate"


def node_affinity(seen: Seen) -> str:
    """The labels that the Pod asks for, and those that the node has."""
    node = seen.node.known
    spec = seen.pod.pod.spec
    problems = []
    labels = node.metadata.labels
    for key, value in sorted(spec.node_selector.items()):
        if labels.get(key) != value:
            problems.append(f"the Pod's nodeSelector wants {key}={value}, {_has(key, labels.get(key))}")
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    terms = required.node_selector_terms if required else ()
    if required and not any(compile_term(term)(node) for term in terms):
        wishes = [_missed(term, labels, node.metadata.name) for term in terms]
        problems.append(f"the Pod's node affinity wants {', or '.join(wishes)}")
    if not problems and "scheduler-enforced" in seen.status.message:
        return "the scheduler's configuration (addedAffinity) wants other nodes"
    return "; ".join(problems)


def _missed(term: NodeSelectorTerm, labels: dict[str, str], name: str) -> str:
    """What one term asks for and the node does not have."""
    missed = [
        f"{_requirement(one)} ({_has(one.key, labels.get(one.key))})"
        for one in term.match_expressions
        if not holds(one, labels.get(one.key))
    ]
    missed += [_requirement(one) for one in term.match_fields if (name in one.values) != (one.operator == "In")]
    return " and ".join(missed) or "nothing that a node could have (the term is empty)"


def _requirement(one: NodeSelectorRequirement) -> str:
    values = ", ".join(one.values)
    if one.operator == "In" and len(one.values) == 1:
        return f"{one.key}={values}"
    if one.operator in ("Exists", "DoesNotExist"):
        return f"{'a' if one.operator == 'Exists' else 'no'} label {one.key}"
    return f"{one.key} {WORDS_OF_OPERATORS.get(one.operator, one.operator)} {values}"


WORDS_OF_OPERATORS = {"In": "one of", "NotIn": "none of", "Gt": "above", "Lt": "below"}


def _has(key: str, value: str | None) -> str:
    return f"it has no label {key}" if value is None else f"it has {key}={value}"


WORDS: dict[str, Callable[[Seen], str]] = {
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


# The input for explaining one rejected node: the plugin that rejected it, and the state that it read.

NAMES_MAX = 3


class Seen(msgspec.Struct, frozen=True):
    """One rejection. `node` is as the plugin saw it: with the Pods nominated to it."""

    plugin: Plugin
    state: CycleState
    pod: PodInfo
    node: NodeInfo
    status: Status
    snapshot: Snapshot


def listed(names: Iterable[str], *, word: str = "and") -> str:
    """`a, b and c`; of many the first three and how many more."""
    all_names: Sequence[str] = list(names)
    if len(all_names) > NAMES_MAX + 1:
        return f"{', '.join(all_names[:NAMES_MAX])} {word} {len(all_names) - NAMES_MAX} more"
    if len(all_names) < 2:
        return "".join(all_names)
    return f"{', '.join(all_names[:-1])} {word} {all_names[-1]}"


def counted(number: int, noun: str) -> str:
    """`1 Pod`, `3 Pods`."""
    return f"{number} {noun}{'' if number == 1 else 's'}"


# -- preemption words ----------------------------------------------------------------------------------
# Explains preemption: the candidate nodes, the victims on each, the Pods spared, and why one node was chosen.


def preemption_as_data(search: DryRun, chosen: str) -> Object:
    """The dry run as plain data: `candidates` could be cleared, of the `hopeless` it is said why not."""
    hopeless: dict[str, list[str]] = {}
    for node, status in search.statuses.items():
        hopeless.setdefault(status.message, []).append(node)
    found: Object = {"considered": len(search.candidates) + len(search.statuses), "helpable": search.helpable}
    if search.candidates:
        found["candidates"] = [_candidate(candidate) for candidate in search.candidates]
    if hopeless:
        found["hopeless"] = [{"nodes": nodes, "reason": reason} for reason, nodes in hopeless.items()]
    if chosen:
        found |= {"node": chosen, "because": why_chosen(search.candidates, chosen)}
    return found


def _candidate(candidate: Candidate) -> Object:
    protected = {pod.uid for pod in candidate.protected}
    victims = [
        _pod(victim) | ({"budget": "overdrawn"} if victim.uid in protected else {}) for victim in candidate.victims
    ]
    found: Object = {"node": candidate.node, "victims": victims}
    if candidate.spared:
        found["spared"] = [_pod(pod) | {"because": _why_spared(pod.uid in protected)} for pod in candidate.spared]
    return found


def _pod(pod: PodInfo) -> Object:
    return {"pod": pod.key, "priority": pod.priority}


def _why_spared(is_protected: bool) -> str:
    if is_protected:
        return "it was asked to stay first, since a PodDisruptionBudget would be overdrawn; there is room for both"
    return "there is room for both"


def why_chosen(candidates: Sequence[Candidate], chosen: str) -> str:
    """The criteria that decided between the candidates, in order, until one was left."""
    if len(candidates) == 1:
        return "no other node can be cleared"
    decided = []
    for criterion, left, beaten in rounds(candidates):
        names = listed(candidate.node for candidate in left)
        decided.append(f"{criterion}: {names} before {listed(candidate.node for candidate in beaten)}")
    alike = [candidate.node for candidate in _last_left(candidates)]
    if len(alike) > 1:
        decided.append(f"{listed(alike)} are alike then, and {chosen} was found first")
    return "; ".join(decided)


def _last_left(candidates: Sequence[Candidate]) -> Sequence[Candidate]:
    left = candidates
    for _, remaining, _ in rounds(candidates):
        left = remaining
    return left


def in_sentences(found: Object) -> list[str]:
    """The dry run, a sentence a line."""
    considered = found["considered"]
    lines = [f"Preemption: {counted(considered, 'node')} looked at where Pods of lower priority might make room."]
    if not found.get("helpable"):
        lines = ["Preemption: no node could be helped by Pods leaving it."]
    for candidate in found.get("candidates", ()):
        victims = listed(f"{one['pod']} (priority {one['priority']}{_of_budget(one)})" for one in candidate["victims"])
        lines.append(f"  {candidate['node']}: {victims} would have to leave")
        lines += [
            f"    {one['pod']} (priority {one['priority']}) is spared: {one['because']}"
            for one in candidate.get("spared", ())
        ]
    for group in found.get("hopeless", ()):
        lines.append(f"  {listed(group['nodes'])}: {group['reason']}")
    if found.get("node"):
        lines.append(f"  {found['node']} is chosen: {found['because']}.")
    return lines


def _of_budget(victim: Object) -> str:
    return ", although its PodDisruptionBudget is overdrawn" if victim.get("budget") else ""
