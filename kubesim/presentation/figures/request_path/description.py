"""The text alternative of the figure."""

from collections.abc import Iterator, Sequence

from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import kind_of
from kubesim.presentation.figures.request_path.views import Entry, Flow, PathState, ServiceCard, Tag
from kubesim.presentation.picture.entries import short

VERDICTS = {None: "", True: " (matches)", False: " (does not match)"}
PLACES = {
    "dns": "DNS", "egress": "an egress policy", "network": "the network", "node": "a node",
    "ingress": "the ingress controller", "service": "the Service", "policy": "a NetworkPolicy", "pod": "a Pod",
}  # fmt: skip


def sentences_of(state: PathState) -> Iterator[str]:
    """Describes the hops in their order, and then the requests."""
    letters = {each.pod.key: each.pod.letter for group in state.groups for each in group.backends}
    yield from (f"The client {each.name} has {_tags(each.tags)}." for each in state.clients if each.tags)
    if state.dns and state.dns.name:
        yield f"DNS returns {state.dns.address or 'no address'} for {state.dns.name}."
    if state.entry:
        yield from _of_entry(state.entry)
    yield from (_of_service(each, [letters[key] for key in each.endpoints]) for each in state.services)
    for policy in state.policies:
        allowed = f"{policy.verb} {_tags(policy.allows)}" if policy.allows else "allows nothing"
        yield f"NetworkPolicy {policy.name} selects {policy.selects.text} and {allowed}."
    for group in state.groups:
        pods = ", ".join(f"{each.pod.letter} ({each.pod.caption})" for each in group.backends) or "no Pods"
        facts = [f"{pods} and {group.hidden} more" if group.hidden else pods, _tags(group.tags), group.listens]
        yield f"{kind_of(group.workload)} {short(group.workload)}: {'; '.join(filter(None, facts))}."
    yield from map(_of_flow, state.flows)


def _of_entry(entry: Entry) -> Iterator[str]:
    if entry.balancer:
        yield f"The external IP is {entry.balancer}."
    if entry.kind == "ingress":
        yield f"Pod {entry.controller.letter} is the ingress controller." if entry.controller else "No controller runs."
    for each in entry.entrances:
        target = f" leads to Service {short(each.service)}" if each.service else ""
        yield f"{each.title} {each.text}{target}."


def _of_service(card: ServiceCard, endpoints: Sequence[str]) -> str:
    if card.is_missing:
        return f"Service {card.name} does not exist."
    facts = [
        card.address,
        f"port {card.ports.text}" if card.ports else "",
        f"selector {_tags(card.selector)}" if card.selector else "",
        f"endpoints {', '.join(endpoints)}" if endpoints else "",
        "no endpoints" if card.has_no_endpoints else "",
    ]
    return f"Service {card.name}: {'; '.join(filter(None, facts))}."


def _of_flow(flow: Flow) -> str:
    failed = sum(bool(each.failure) for each in flow.results)
    trail = flow.trail
    where = f", at {PLACES[trail.end]} ({trail.reason})" if trail and trail.reason else ""
    noun = "sampled request" if flow.is_sample else "request"
    return f"{flow.title}: {failed} of {pluralize(len(flow.results), noun)} failed{where}."


def _tags(tags: Sequence[Tag]) -> str:
    return ", ".join(f"{each.text}{VERDICTS[each.matches]}" for each in tags)
