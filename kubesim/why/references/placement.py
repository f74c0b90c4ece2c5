"""What a Pod requires of its node: labels, topology keys, other Pods, and taints that it tolerates."""

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.scheduling import tolerates
from kubesim.api.selectors import equality_selector, expression_selector, label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import Node, PodSpec, Taint
from kubesim.api.views.base import read
from kubesim.kubelet.admission import matches_node_affinity
from kubesim.phrases import join_names
from kubesim.why.past.history import History
from kubesim.why.references.network import SELECTS
from kubesim.why.references.reference import POD_SPECS, Field, Unresolved, cite, pod_fields, title
from kubesim.why.references.search import find_unmatched, near_names, similarity, there_are
from kubesim.why.root_cause import NODES, RootCause

BUILT_IN_TAINTS = "node.kubernetes.io/"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
NO_EFFECT = "That rule therefore does not spread the Pods."
NO_ELIGIBLE_NODE = "daemonset.nodes.none-eligible"
UNSCHEDULABLE = ("scheduler.", NO_ELIGIBLE_NODE)


def node_references(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Checks the nodeSelector and the node affinity against the labels of the nodes."""
    for selector in pod_fields(stored, "nodeSelector"):
        if finding := find_unmatched(past, "Node", "", equality_selector(selector.value)):
            root = RootCause(NODES, f"metadata.labels[{equality_selector(selector.value)}]", selector.path)
            yield Unresolved(cite(finding, stored, selector.path, SELECTS), UNSCHEDULABLE, root=root)
    terms = list(pod_fields(stored, f"affinity.nodeAffinity.{REQUIRED}.nodeSelectorTerms[]"))
    findings = [_unmatched_term(past, each) for each in terms]
    if findings and all(findings):  # One matching term is enough.
        root = RootCause(NODES, f"metadata.labels[{expression_selector(terms[0].value.get('matchExpressions') or ())}]")
        yield Unresolved(cite(findings[0], stored, _affinity_path(terms[0]), "requires that"), UNSCHEDULABLE, root=root)
    for term in pod_fields(stored, f"affinity.nodeAffinity.{PREFERRED}[].preference"):
        if finding := _unmatched_term(past, term):
            yield Unresolved(cite(finding, stored, _affinity_path(term), "prefers that"))


def _unmatched_term(past: History, term: Field) -> str:
    return find_unmatched(past, "Node", "", expression_selector(term.value.get("matchExpressions") or ()))


def _affinity_path(term: Field) -> str:
    return term.path.partition(f".{REQUIRED}")[0].partition(f".{PREFERRED}")[0]


def topology_references(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Checks the topology keys and the Pod selectors of Pod affinity and of topology spread constraints."""
    for term in pod_fields(stored, f"affinity.podAffinity.{REQUIRED}[]"):
        yield from _check_term(past, stored, term, ("scheduler.pod-affinity",), ("scheduler.pod-affinity",))
    for term in pod_fields(stored, "topologySpreadConstraints[]"):
        is_required = term.value.get("whenUnsatisfiable") == "DoNotSchedule"
        yield from _check_term(past, stored, term, ("scheduler.topology-spread",) if is_required else (), ())
    for term in pod_fields(stored, f"affinity.podAntiAffinity.{REQUIRED}[]"):
        yield from _check_term(past, stored, term, (), ())


def _check_term(
    past: History, stored: Stored, term: Field, key_explains: tuple[str, ...], selector_explains: tuple[str, ...]
) -> Iterator[Unresolved]:
    key = term.value.get("topologyKey", "")
    path = _affinity_path(term)
    keys = {each for node in past.living("Node") for each in node.metadata.labels}
    if keys and key not in keys and past.knows("Node", ""):
        near = near_names(key, sorted(keys))[:2]
        finding = "; ".join([f"No Node has the label {key}", *([there_are(near)] if near else [])])
        text = cite(f"{finding}.", stored, path, "has that topologyKey")
        yield Unresolved(text, key_explains) if key_explains else Unresolved(f"{text} {NO_EFFECT}", is_notable=True)
    is_local = not term.value.get("namespaces") and "namespaceSelector" not in term.value
    selector = label_selector(term.value.get("labelSelector"))
    own_labels = field(stored.object, f"{POD_SPECS[stored.object['kind']].removesuffix('spec')}metadata.labels")
    if (
        is_local
        and not selector.matches(own_labels)
        and (finding := find_unmatched(past, "Pod", stored.namespace, selector))
    ):
        text = cite(finding, stored, path, SELECTS)
        is_spread = "maxSkew" in term.value
        yield Unresolved(f"{text} {NO_EFFECT}", is_notable=True) if is_spread else Unresolved(text, selector_explains)


def toleration_references(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Compares the tolerations that the user wrote with the closest taint, if taints exclude every suitable node."""
    path = POD_SPECS[stored.object["kind"]]
    if all(each.value.startswith(BUILT_IN_TAINTS) for each in pod_fields(stored, "tolerations[].key")):
        return
    spec = read(field(stored.object, path), PodSpec)
    own = [each for each in spec.tolerations if not each.key.startswith(BUILT_IN_TAINTS)]
    written = [_format_taint(each.key, each.value, each.effect) for each in own]
    untolerated: list[tuple[str, str]] = []
    for node in (each.view(Node) for each in past.living("Node")):
        if matches_node_affinity(spec, node) and not spec.node_name:
            taints = [each for each in node.spec.taints if _excludes(each, spec)]
            if not taints:
                return
            custom = [each for each in taints if not each.key.startswith(BUILT_IN_TAINTS)]
            untolerated += [(_format_taint(each.key, each.value, each.effect), node.metadata.name) for each in custom]
            if not custom:
                return  # The condition of that node is the cause.
    if untolerated:
        taint, name = max(untolerated, key=lambda each: max(similarity(each[0], other) for other in written))
        yield Unresolved(
            f"{title(stored)} tolerates {join_names(written)} in {path}.tolerations, but Node {name} has the taint "
            f"{taint}.",
            ("scheduler.taint", NO_ELIGIBLE_NODE),
        )


def _excludes(taint: Taint, spec: PodSpec) -> bool:
    return taint.effect != "PreferNoSchedule" and not any(tolerates(each, taint) for each in spec.tolerations)


def _format_taint(key: str, value: str, effect: str) -> str:
    return f"{key or 'every key'}{'=' * bool(value)}{value}{':' * bool(effect)}{effect}"
