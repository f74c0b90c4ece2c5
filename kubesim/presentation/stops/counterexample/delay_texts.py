"""The words about a delayed message: a stop at its moment, and the first reason for the failure.

They do not call the failure a race, because a wait of the test may merely be too short.
"""

from collections.abc import Sequence

from kubesim.api.meta import controller_of, field
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED
from kubesim.history.decision_text import describe_decision, short_name
from kubesim.history.narration.latencies import format_delay
from kubesim.history.narration.words import plural_of
from kubesim.history.recording.moments import Write
from kubesim.phrases import join_names
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.figures.late_watches import REMOVED, UID, UNSET, cached_before, difference_of
from kubesim.presentation.stops.counterexample.delays import Delay, Event
from kubesim.presentation.stops.counterexample.episodes import is_by_test
from kubesim.presentation.stops.counterexample.pod_names import PodNames
from kubesim.presentation.stops.counterexample.reads import format_value
from kubesim.presentation.stops.news_text import describe_actor
from kubesim.sim import Record
from kubesim.sim.latencies import WRITES

OTHERS_MAX = 2
ACTIONS_MAX = 2  # Of one reconcile or command.
DISOWN = "remove the owner reference of"


def describe_moment(delay: Delay, first_missed: Write | None, names: PodNames) -> tuple[str, list[str], list[str]]:
    """The title, the sentences and the note of its stop. `first_missed` is the first write that a cache lacks."""
    sequel = [f"Meanwhile, {each}." for each in _describe_event(delay.meanwhile, names, is_past=False)]
    loss = "it is canceled" if delay.only == WRITES else "the watch ends"
    end = loss if delay.is_lost else "the test fails"
    late = f"is {format_delay(delay.seconds)} late" if delay.has_arrived else f"does not arrive before {end}"
    late += ", because kubesim delays it."
    if first_missed is None or delay.write is None:
        return "A slow write", [f"The {_name_request(delay, names)} is under way."], [f"It {late}", *sequel]
    staleness = _describe_staleness(delay.component, delay.write, first_missed, names, is_past=False)
    say = f"The cache of {_name(delay.component)} {staleness}."
    return "A stale cache", [say], [f"The watch event {late}", *sequel]


def describe_cause(delays: Sequence[Delay], first_missed: Write | None, names: PodNames) -> list[str]:
    """The first delay in full, and a few others briefly."""
    first, *others = delays
    if first_missed is None or first.write is None:
        sentences = [f"The {_describe_briefly(first, names)}."]
    else:
        staleness = _describe_staleness(first.component, first.write, first_missed, names, is_past=True)
        arrival = f"arrived {format_delay(first.seconds)} late" if first.has_arrived else _describe_absence(first)
        sentences = [f"The cache of {_name(first.component)} was stale: it {staleness}.", f"The watch event {arrival}."]
    sentences += [f"Meanwhile, {each}." for each in _describe_event(first.meanwhile, names, is_past=True)]
    sentences += _describe_eviction(first.meanwhile)
    if first.sequel is not None:
        sentences += [f"Shortly afterwards, {each}." for each in _describe_event(first.sequel, names, is_past=True)]
    sentences += [f"Also, the {_describe_briefly(each, names)}." for each in others[:OTHERS_MAX]]
    return [*sentences, "Further messages were late too."] if others[OTHERS_MAX:] else sentences


def name_cache(delay: Delay) -> str:
    """The cache that a late watch leaves stale."""
    return f"the stale cache of {_name(delay.component)}"


def describe_basis(delay: Delay, write: Write, names: PodNames) -> str:
    """Follows the text of a decision that a component has made before it received a write."""
    name = _name_object(write, write.change.new, names)
    return f"This was according to the cache of {_name(delay.component)}, which was out of date for {name}."


def _describe_eviction(event: Event) -> list[str]:
    """Why the API server has allowed the last eviction. It relies on a status that a controller has to keep current."""
    records = [each.origin.decision for each in event.writes if _verb_of(each) == "evict" and each.origin.decision]
    return [describe_decision(each).text.partition("\n")[0] for each in records[-1:]]


def describe_origin(delays: Sequence[Delay]) -> str:
    """Says what the numbers mean."""
    injected, needed = ("this delay", "a longer one") if len(delays) == 1 else ("these delays", "longer ones")
    return (
        f"kubesim injected {injected}. Its watches and requests normally take no time, so a real cluster may need "
        f"{needed}."
    )


def _describe_absence(delay: Delay) -> str:
    if not delay.is_lost:
        return "had not arrived when the test failed"
    return f"had not arrived when {'it was canceled' if delay.only == WRITES else 'the watch ended'}"


def _describe_briefly(delay: Delay, names: PodNames) -> str:
    absence = _describe_absence(delay)
    seconds = format_delay(delay.seconds)
    if delay.only == WRITES or delay.write is None:
        return f"{_name_request(delay, names)} {f'took {seconds}' if delay.has_arrived else absence}"
    client = _name(delay.component)
    outcome = f"reached {client} {seconds} late" if delay.has_arrived else f"to {client} {absence}"
    return f"watch event for {_name_object(delay.write, delay.write.change.new, names)} {outcome}"


def _name_object(write: Write, version: Stored, names: PodNames) -> str:
    """`version` may be of an earlier object with the name of the written one."""
    name = names.of(version)
    return short_name(key_of(write)) if name == version.name else f"Pod {name}"


def _name_request(delay: Delay, names: PodNames) -> str:
    if delay.write is None:
        return f"request {_code(delay.request)} of {_name(delay.component)}"
    return f"request of {_writer(delay.write)} to {_describe_writes([delay.write], names)}"


def _describe_staleness(client: str, write: Write, first_missed: Write, names: PodNames, *, is_past: bool) -> str:
    """What a cache shows of an object, beside what `write` has stored."""
    name = _name_object(write, first_missed.change.new, names)
    has, shows, does = ("had", "showed", "did") if is_past else ("has", "shows", "does")
    if (old := cached_before(client, first_missed)) is None:
        creator = "that component" if first_missed.origin.by == client else _writer(first_missed)
        origin = "bound to that node" if first_missed.change.old else "created"
        return f"{does} not have {name} yet, which {creator} {has} {origin}"
    if write.change.verb == DELETED:
        return f"still {has} {name}, which the API server {has} removed"
    difference = difference_of(write.change.object, old)
    if difference is None:
        return f"still {has} an earlier version of {name}"
    if difference.name == UID:
        return f"still {has} {name}, while the API server {has} a new {write.change.kind} with the same name"
    if difference.name == "deletionTimestamp":
        return f"{does} not show yet that {_writer(write)} {has} deleted {name}"
    if difference.stored == REMOVED:
        item = f"{_code(format_value(difference.cached))} in {_code(difference.name)}"
        return f"still {shows} {name} with {item}, although that item {has} been removed"
    if difference.cached == UNSET:
        return f"still {shows} {name} without {_name_value(difference.name, difference.stored)}"
    stored = "no such field" if difference.stored == UNSET else _code(format_value(difference.stored))
    cached = _name_value(difference.name, difference.cached)
    return f"still {shows} {name} with {cached}, while the API server {has} {stored}"


def _name_value(name: str, value: str) -> str:
    """`spec.replicas: 2` as code, or the label `app: web`."""
    kind, _, key = name.partition(" ")
    if kind in ("label", "annotation", "condition"):
        return f"the {kind} {_code(f'{key}: {format_value(value)}')}"
    return _code(f"{name}: {format_value(value)}")


def _describe_event(event: Event, names: PodNames, *, is_past: bool) -> list[str]:
    """A clause, unless nothing has happened."""
    if event.request is not None:
        return [_describe_request(event.request, event.place, names, is_past=is_past)]
    if (read := event.read) is not None:
        return [f"the kubelet {'used' if is_past else 'uses'} that copy for {read.purpose} in Pod {names.of(read.pod)}"]
    if not event.writes:
        return []
    alike: dict[tuple[str, str], list[Write]] = {}
    for write in event.writes:
        alike.setdefault((_verb_of(write), write.change.kind), []).append(write)
    actions = [_conjugate(_describe_writes(each, names), is_past=is_past) for each in alike.values()]
    return [f"{_writer(event.writes[0])} {' and '.join(actions[:ACTIONS_MAX])}"]


def _conjugate(action: str, *, is_past: bool) -> str:
    verb, _, rest = action.partition(" ")
    past = "bound" if verb == "bind" else f"{verb.removesuffix('e')}ed"
    return f"{past if is_past else f'{verb}s'} {rest}"


def _describe_request(record: Record, place: int, names: PodNames, *, is_past: bool) -> str:
    path = record.fields["hops"]
    request = f"a request from {path['node']} to {_code(path.get('host', ''))}"
    pod = f"Pod {names.at(path['pod'], place)}" if path.get("pod") else ""
    if not path.get("has_failed"):
        return f"{request} {'reached' if is_past else 'reaches'} {pod or 'its target'}"
    target = f" at {_code(path['target'])}" if path.get("target", path.get("host")) != path.get("host") else ""
    where = f" at {pod}" if pod else target
    return f"{request} {'failed' if is_past else 'fails'}{where} ({path.get('status')})"


def _describe_writes(writes: Sequence[Write], names: PodNames) -> str:
    """`delete Pods a and b`, for writes with the same verb and kind."""
    first = writes[0]
    written = list(dict.fromkeys(names.of(each.change.new) for each in writes))
    objects = f"{first.change.kind if len(written) == 1 else plural_of(first.change.kind)} {join_names(written)}"
    if _verb_of(first) == "bind":
        nodes = dict.fromkeys(field(each.change.object, "spec.nodeName") for each in writes)
        return f"bind {objects} to {join_names(nodes)}"
    return f"{_verb_of(first)} {'the status of ' if first.origin.request.endswith('/status') else ''}{objects}"


def _verb_of(write: Write) -> str:
    request = write.origin.request
    if request.endswith("/binding"):
        return "bind"
    if request.endswith("/eviction") and write.change.kind == "Pod":  # It also updates the PodDisruptionBudget.
        return "evict"
    if write.change.verb == DELETED or request.startswith("delete"):
        return "delete"
    old = write.change.old
    if old and controller_of(old.object) and not field(write.change.object, "metadata.ownerReferences"):
        return DISOWN
    return "create" if write.change.verb == ADDED else "update"


def _writer(write: Write) -> str:
    return "the test" if is_by_test(write) else _name(write.origin.by)


def _name(actor: str) -> str:
    """A component that kubesim does not know can have any name, such as `workers`."""
    name = describe_actor(actor)
    return f"the component {name}" if name == actor else name


def _code(text: str) -> str:
    return f"`{text.replace('`', '')}`"
