"""Compares one run of A with one run of B, and reports every match and every difference.

`timelines` pairs the entries and measures their times from their causes; this module does so for every occurrence, not
only the first. Unpaired entries about the same subject become one difference, such as another reason or message. The
order of each object's history, Pod placement, the counters after each step and the steps are compared too.

The scheduler breaks ties randomly, so placement is compared by shape: three Pods on three nodes, or two of them on one.
Nodes with the same allocatable resources and labels are interchangeable.
"""

from collections import Counter
from collections.abc import Iterator

import msgspec

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.history.compare.findings import NOTHING, Aspect, Finding, Tolerance, Verdict
from kubesim.history.compare.object_histories import (
    change_in_words,
    family_of,
    histories_of,
    likeness,
    matched,
    object_of,
    swaps,
)
from kubesim.history.compare.recorded_run import RecordedRun
from kubesim.history.compare.timelines import (
    Moments,
    about_entry,
    order_faults,
    paired,
    silences,
    spread,
    step_starts,
    time_faults,
)
from kubesim.history.recording import Entry, Outcome
from kubesim.history.recording.outcome import without_pod_numbers
from kubesim.phrases import pluralize

# After this many steps, only changed counters are compared. Otherwise there is a finding per step and object.
STEPS_IN_FULL = 20
NOT_ACTIONS = ("say", "ask", "packet", "after", "when", "timeout")  # These do not say what a step does to the cluster.
ENDPOINT_KINDS = ("Endpoints", "EndpointSlice")
# These are in `default`, but a run on a real cluster uses a separate namespace.
APISERVERS_OWN = {"Endpoints/kubernetes", "EndpointSlice/kubernetes"}
REPLAYS_OWN = "Namespace/default"  # A replay does not record its namespace, which holds its journal.
STEP_BEGINS = "when it begins"
Pairs = list[tuple[Entry, Entry]]


class Rules(msgspec.Struct, frozen=True):
    """Options of a comparison.

    `strict` also compares what varies between two runs of one real cluster. `exact_nodes` compares nodes by name.
    """

    tolerance: Tolerance = Tolerance()
    strict: bool = False
    exact_nodes: bool = False
    follows_delay: bool = True  # Whether the tolerance for events grows on a slow cluster.
    slack_seconds: float = 30.0  # How much longer a real cluster may take to meet an expectation.
    has_fixed_slack: bool = False  # Whether it gets all of that, and not only the extra time of its containers.


class _Gap(msgspec.Struct):
    """An entry that one side has more often than the other."""

    entry: Entry
    number: int
    whole: bool  # True if the entry does not occur on the other side at all.


def compare_pair(a: RecordedRun, b: RecordedRun, rules: Rules) -> list[Finding]:
    """Returns all findings, including matches, sorted by step."""
    pairs, _ = paired(a.outcome.entries, b.outcome.entries)
    found = [
        *step_findings(a, b, rules),
        *change_findings(a.outcome, b.outcome, pairs, rules),
        *order_findings(a.outcome, b.outcome, pairs),
        *state_findings(a.outcome, b.outcome),
        *placement_findings(a, b, exact=rules.exact_nodes),
    ]
    if a.replay or b.replay:
        found = [finding for finding in found if finding.object != REPLAYS_OWN]
    return sorted(found, key=lambda finding: finding.step)


def step_findings(a: RecordedRun, b: RecordedRun, rules: Rules) -> Iterator[Finding]:
    """Compares the actions, start times and exit codes of the steps."""
    for number in range(max(len(a.steps), len(b.steps))):
        (at_a, step_a), (at_b, step_b) = (run.steps[number] if number < len(run.steps) else (0, {}) for run in (a, b))
        about = f"Step/{number}"
        if number >= min(len(a.steps), len(b.steps)):
            verdict: Verdict = "missing" if number < len(a.steps) else "extra"
            yield Finding(verdict, "step", number, about, "the step", step_words(step_a), step_words(step_b))
            continue
        verdict = "same" if step_actions(step_a) == step_actions(step_b) else "different"
        yield Finding(verdict, "step", number, about, "what is done", step_words(step_a), step_words(step_b))
        late = at_b - at_a
        if abs(late) > max(rules.tolerance.seconds, rules.tolerance.share * at_a):
            yield timed(number, about, STEP_BEGINS, at_a, at_b, late)
    for number in sorted(a.exits.keys() & b.exits.keys()):
        if a.exits[number] != b.exits[number]:
            codes = str(a.exits[number]), str(b.exits[number])
            yield Finding("different", "step", number, f"Step/{number}", "exit code", *codes)


def step_actions(step: dict[str, object]) -> str:
    """What a step does to the cluster. A recording stays comparable after its lesson has been reworded."""
    return step_words({key: value for key, value in step.items() if key not in NOT_ACTIONS})


def step_words(step: dict[str, object]) -> str:
    """Describes a step without its time."""
    return ", ".join(action_words(key, value) for key, value in step.items() if key != "at") or NOTHING


def action_words(key: str, value: object) -> str:
    """`kubectl scale …`, or `fault: …`."""
    if key == "kubectl" and isinstance(value, list):
        return "; ".join(f"kubectl {line}" for line in value)
    return f"{key}: {value}"


def change_findings(a: Outcome, b: Outcome, pairs: Pairs, rules: Rules) -> Iterator[Finding]:
    """Yields findings for every entry of A, and for the entries that only B has."""
    lacking, surplus = gaps(a, b, pairs, rules)
    yield from gap_findings(lacking, surplus)
    yield from time_findings(a, b, pairs, rules)
    incomplete = {id(gap.entry) for gap in lacking}
    for entry, twin in pairs:
        if id(entry) not in incomplete and (entry.count == twin.count or is_racy(entry, twin)):
            yield finding("same", entry, times_word(entry.count), times_word(twin.count))


def gaps(a: Outcome, b: Outcome, pairs: Pairs, rules: Rules) -> tuple[list[_Gap], list[_Gap]]:
    """Returns the entries that A has more often than B, and those that B has more often than A.

    Unless `strict` is set, a racy entry counts only if its whole family is missing: the number of times that a failure
    repeats is random, but whether it happens is not.
    """
    twins = {id(entry) for pair in pairs for entry in pair}
    families = [{family_of(entry) for entry in outcome.entries} for outcome in (a, b)]
    lacking = [_Gap(entry, entry.count, True) for entry in a.entries if id(entry) not in twins]
    surplus = [_Gap(entry, entry.count, True) for entry in b.entries if id(entry) not in twins]
    lacking = [gap for gap in lacking if rules.strict or counts_as_gap(gap.entry, families[1])]
    surplus = [gap for gap in surplus if rules.strict or counts_as_gap(gap.entry, families[0])]
    for entry, twin in pairs:
        if rules.strict or not is_racy(entry, twin):
            if entry.count > twin.count:
                lacking.append(_Gap(entry, entry.count - twin.count, False))
            elif twin.count > entry.count:
                surplus.append(_Gap(twin, twin.count - entry.count, False))
    return lacking, surplus


def counts_as_gap(entry: Entry, other_side: set[tuple[object, ...]]) -> bool:
    """Whether it matters that the other side has no such entry."""
    return not entry.is_chance and (not entry.racy or family_of(entry) not in other_side)


def is_racy(entry: Entry, twin: Entry) -> bool:
    """Whether the count may vary."""
    return entry.racy or twin.racy


def gap_findings(lacking: list[_Gap], surplus: list[_Gap]) -> Iterator[Finding]:
    """Reports similar entries on both sides as different, and the rest as missing or extra."""
    places: dict[tuple[int, str, str], list[_Gap]] = {}
    for gap in surplus:
        for step in range(gap.entry.step - 1, gap.entry.step + 2):
            places.setdefault((step, gap.entry.kind, gap.entry.name), []).append(gap)
    for gap in lacking:
        while gap.number and (near := nearest(gap.entry, places.get(gap.entry.key[:3], []))) is not None:
            number = min(gap.number, near.number)
            yield beside(gap.entry, near.entry, number)
            near.number -= number
            gap.number -= number
        if gap.number:
            there = gap.entry.count - gap.number
            yield finding("missing", gap.entry, times_word(gap.entry.count), times_word(0 if gap.whole else there))
    for gap in (gap for gap in surplus if gap.number):
        there = gap.entry.count - gap.number
        yield finding("extra", gap.entry, times_word(0 if gap.whole else there), times_word(gap.entry.count))


def beside(entry: Entry, other: Entry, number: int) -> Finding:
    """Compares two entries about the same subject. If their text is equal, only their step can differ."""
    words = change_in_words(entry)
    if words != change_in_words(other):
        return finding("different", entry, counted_words(entry, number), counted_words(other, number))
    if entry.step == other.step:
        return finding("same", entry, times_word(number), times_word(number))
    # The occurrences closest to the boundary between the two steps are the ones that crossed it.
    when = entry.after_max if entry.step < other.step else entry.after_min
    then = other.time + spread(other) * (entry.step > other.step) - (entry.time - entry.after_min)
    return timed(entry.step, object_of(entry), words, when, then, then - when)


def nearest(entry: Entry, gaps: list[_Gap]) -> _Gap | None:
    """Returns the gap that is most similar to an entry, or None if none is similar."""
    near = max((gap for gap in gaps if gap.number), key=lambda gap: likeness(entry, gap.entry), default=None)
    return near if near is not None and likeness(entry, near.entry) > 0 else None


def counted_words(entry: Entry, number: int) -> str:
    """Describes a change, with its count if that is more than 1."""
    return change_in_words(entry) + (f" ({times_word(number)})" if number > 1 else "")


def times_word(count: int) -> str:
    """`once`, `3 times`, `nothing`."""
    return {0: NOTHING, 1: "once"}.get(count, f"{count} times")


def finding(verdict: Verdict, entry: Entry, expected: str, found: str) -> Finding:
    """Builds the finding for an entry."""
    aspect: Aspect = "event" if entry.kind == "Event" else "change"
    return Finding(verdict, aspect, entry.step, object_of(entry), change_in_words(entry), expected, found)


def time_findings(a: Outcome, b: Outcome, pairs: Pairs, rules: Rules) -> Iterator[Finding]:
    """Checks the time of each occurrence against its causes, and reports the largest deviation of each entry."""
    times_a = occurrences(a)
    times_b = occurrences(b)
    single: list[tuple[Entry, Entry]] = []
    origin: dict[int, tuple[Entry, Entry]] = {}
    for entry, twin in pairs:
        times = list(zip(times_a[id(entry)], times_b[id(twin)], strict=False))
        for when, then in times if len(times_a[id(entry)]) == len(times_b[id(twin)]) else times[:1]:
            one = at_time(entry, when)
            other = at_time(twin, then)
            single.append((one, other))
            origin[id(one)] = entry, other
    single.sort(key=lambda pair: (pair[0].time, pair[1].time))
    starts: dict[int | str, Moments] = {-1: (0.0, 0.0), **step_starts(a, b)}
    worst: dict[int, Finding] = {}
    causes = [*starts.items(), *silences(a, b)]
    for _, one in time_faults(single, causes, a.controllers, rules.tolerance.seconds, rules.tolerance.share):
        entry, other = origin[id(one)]
        began, began_there = starts.get(entry.step, (0.0, 0.0))
        after = one.time - began
        after_there = other.time - began_there
        found = timed(entry.step, object_of(entry), change_in_words(entry), after, after_there, after_there - after)
        if id(entry) not in worst or abs(found.seconds) > abs(worst[id(entry)].seconds):
            worst[id(entry)] = found
    yield from worst.values()


def occurrences(outcome: Outcome) -> dict[int, list[float]]:
    """Maps the id of each entry to the times of its occurrences."""
    found: dict[int, list[float]] = {id(entry): [] for entry in outcome.entries}
    for moment in outcome.moments:
        found[id(moment.entry)] += [moment.time] * moment.count
    return {key: sorted(times) for key, times in found.items()}


def at_time(entry: Entry, time: float) -> Entry:
    """Returns one occurrence of an entry as a separate entry."""
    after = entry.after_min + time - entry.time
    return msgspec.structs.replace(entry, count=1, time=time, after_min=after, after_max=after)


def timed(step: int, about: str, what: str, when: float, then: float, late: float) -> Finding:
    """Builds a `later` or `earlier` finding."""
    verdict: Verdict = "later" if late > 0 else "earlier"
    return Finding(verdict, "time", step, about, what, f"{when:.3f} s", f"{then:.3f} s", round(late, 3))


def order_findings(a: Outcome, b: Outcome, pairs: Pairs) -> Iterator[Finding]:
    """Compares the order within each object's history, and across objects for changes more than 2 s apart."""
    histories_a = histories_of(a)
    histories_b = histories_of(b)
    for name, twin in matched(histories_a, histories_b):
        if not name or not twin:
            continue
        for first, second in swaps(histories_a[name], histories_b[twin]):
            words = change_in_words(first.entry), change_in_words(second.entry)
            about = object_of(second.entry)
            yield swapped(second.entry.step, about, words[1], f"after {words[0]}", f"before {words[0]}")
    for before, entry in order_faults(pairs):
        first_words = about_entry(before)
        yield swapped(entry.step, object_of(entry), change_in_words(entry), f"after {first_words}", "before it")


def swapped(step: int, about: str, what: str, expected: str, found: str) -> Finding:
    """Builds the finding for two changes that are in the opposite order."""
    return Finding("different", "order", step, about, what, expected, found)


def state_findings(a: Outcome, b: Outcome) -> Iterator[Finding]:
    """Compares the counters of workloads, EndpointSlices, ResourceQuotas and PDBs at the end of each step."""
    for place, (settled_a, settled_b) in enumerate(zip(a.settled, b.settled, strict=False)):
        old_a, old_b = (run.settled[place - 1].state if place > STEPS_IN_FULL else {} for run in (a, b))
        names = {
            name
            for now, old in ((settled_a.state, old_a), (settled_b.state, old_b))
            for name, counted in now.items()
            if old.get(name) is not counted
        }
        for name in sorted((names | (settled_a.state.keys() ^ settled_b.state.keys())) - APISERVERS_OWN):
            aspect: Aspect = "endpoints" if name.partition("/")[0] in ENDPOINT_KINDS else "state"
            wanted = settled_a.state.get(name)
            got = settled_b.state.get(name)
            if wanted is None or got is None:
                verdict: Verdict = "extra" if wanted is None else "missing"
                yield Finding(
                    verdict, aspect, settled_a.step, name, "at the end of the step", numbers(wanted), numbers(got)
                )
                continue
            for key in dict.fromkeys([*wanted, *got]):
                values = str(wanted.get(key, 0)), str(got.get(key, 0))
                verdict = "same" if values[0] == values[1] else "different"
                yield Finding(verdict, aspect, settled_a.step, name, f"{key} at the end of the step", *values)


def numbers(state: dict[str, object] | None) -> str:
    """Formats the counters of an object."""
    return NOTHING if state is None else ", ".join(f"{key}={value}" for key, value in state.items())


OWN_LABELS = {"kubernetes.io/hostname", "kubernetes.io/arch", "kubernetes.io/os", "beta.kubernetes.io/arch",
              "beta.kubernetes.io/os", "minikube.k8s.io/name", "minikube.k8s.io/commit", "minikube.k8s.io/primary",
              "minikube.k8s.io/updated_at", "minikube.k8s.io/version"}  # fmt: skip
ROOM = ("cpu", "memory", "pods")
Shape = dict[str, list[int]]  # Class of nodes -> the number of Pods on each of its nodes, in descending order.


def placement_findings(a: RecordedRun, b: RecordedRun, *, exact: bool = False) -> Iterator[Finding]:
    """Compares Pod placement by role and step. With `exact`, equivalent nodes are not interchangeable."""
    classes = None if exact else (classes_of(a.nodes), classes_of(b.nodes))
    if classes is not None and set(classes[0].values()) != set(classes[1].values()):
        # The nodes differ, so only the shape is compared.
        classes = dict.fromkeys(a.nodes, "node"), dict.fromkeys(b.nodes, "node")
    shapes_a = spread_of(a, classes[0] if classes else {})
    shapes_b = spread_of(b, classes[1] if classes else {})
    for step, role in shapes_a:
        wanted = shapes_a[step, role]
        got = shapes_b.get((step, role))
        if got is None or sum(map(sum, wanted.values())) != sum(map(sum, got.values())):
            continue  # Missing Pods are reported as entries.
        verdict: Verdict = "same" if wanted == got else "different"
        yield Finding(verdict, "placement", step, f"Pod/{role}", "nodes", shape_in_words(wanted), shape_in_words(got))


def spread_of(run: RecordedRun, classes: dict[str, str]) -> dict[tuple[int, str], Shape]:
    """Counts the Pods bound to the nodes of each class, by step and role."""
    counts: dict[tuple[int, str], Counter[str]] = {}
    for placed in run.outcome.placements:
        counts.setdefault((placed.step, without_pod_numbers(placed.pod)), Counter())[placed.node] += 1
    shapes: dict[tuple[int, str], Shape] = {}
    for key, nodes in counts.items():
        shape: Shape = {}
        for node, number in sorted(nodes.items()):
            shape.setdefault(classes.get(node, node), []).append(number)
        shapes[key] = {name: sorted(numbers, reverse=True) for name, numbers in sorted(shape.items())}
    return shapes


def classes_of(nodes: dict[str, Object]) -> dict[str, str]:
    """Maps each node to the name of the first equivalent node."""
    known: dict[bytes, str] = {}
    return {name: known.setdefault(as_scheduled(nodes[name]), name) for name in sorted(nodes)}


def as_scheduled(node: Object) -> bytes:
    """Encodes a new node's allocatable resources and labels, without the labels that identify the machine."""
    status = node.get("status") or {}
    labels = node["metadata"].get("labels") or {}
    room = {name: (status.get("allocatable") or {}).get(name) for name in ROOM}
    own = {key: value for key, value in labels.items() if key not in OWN_LABELS}
    return json_codec.dumps([room, own], sort_keys=True)


def shape_in_words(shape: Shape) -> str:
    """`2 on one node, 1 on another (like node-1)`."""
    parts = []
    for name, numbers in shape.items():
        amounts = " + ".join(str(number) for number in numbers)
        parts.append(f"{amounts} on {pluralize(len(numbers), 'node')} like {name}")
    return ", ".join(parts)
