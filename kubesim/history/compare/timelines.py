"""The comparison engine: pairs the entries of two outcomes, and checks their times and order.

`pair` presents the results for `kubesim compare`; `compare_timelines` counts them for `kubesim fidelity`. There, each
entry of the recording *agrees*, *differs* (in count, time or order) or is *missing*; an entry that only the simulated
run has is *extra*. The counters after each step are compared too.

Times are measured from their cause, because one delay in a real control plane shifts everything after it. A time agrees
if its distance from its step, or from an earlier entry that agreed, is within 2 s or 5 % of the recorded one. A node
failure is measured from the last renewal of its Lease. A success after retries is measured from the last failure, since
the number of failures, and thus the back-off, is random. Polling loops get one extra period (`period_of`).
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable, Iterator
from itertools import chain
from math import inf
from typing import Literal

import msgspec

from kubesim.flags.configuration import ControllerManagerConfiguration
from kubesim.history.compare.findings import NOTHING
from kubesim.history.recording import Entry, Outcome, Settled

TOLERANCE_SECONDS = 2.0
TOLERANCE_SHARE = 0.05
POD_GC_SECONDS = 20.0
NAMESPACE_SECONDS = 15.0
NODE_LOOP_REASONS = {"RemovingNode", "RegisteredNode", "NodeNotReady", "DeletingNode"}
RETRIED = {"FailedCreate", "FailedScheduling"}
ORDER_TOLERANCE_SECONDS = 2.0

Standing = Literal["agrees", "differs", "missing", "extra"]
Moments = tuple[float, float]  # The times of one moment in the recording and in the simulated run.


class Difference(msgspec.Struct, frozen=True):
    """One difference. `what` is missing, extra, count, order, time or settled."""

    what: str
    step: int
    about: str
    expected: str
    found: str

    def __str__(self) -> str:
        return f"{self.what} (step {self.step}) {self.about}: expected {self.expected}, found {self.found}"


class Verdict(msgspec.Struct, frozen=True):
    """The comparison result for one entry."""

    standing: Standing
    step: int
    about: str
    differences: tuple[Difference, ...] = ()


class Comparison(msgspec.Struct, frozen=True):
    """The result for one recording: verdicts for its entries, then for extra entries, and differing counters."""

    verdicts: tuple[Verdict, ...]
    settled: tuple[Difference, ...]

    def count(self, standing: Standing) -> int:
        """The number of entries with this standing."""
        return sum(verdict.standing == standing for verdict in self.verdicts)

    @property
    def entries(self) -> int:
        """The number of entries in the recording."""
        return len(self.verdicts) - self.count("extra")

    @property
    def agrees(self) -> bool:
        """Whether nothing differs."""
        return not self.settled and all(verdict.standing == "agrees" for verdict in self.verdicts)


def compare_timelines(expected: Outcome, found: Outcome) -> Comparison:
    """Compares the outcome of a simulated run (`found`) with that of the recording (`expected`)."""
    pairs, extra = paired(expected.entries, found.entries)
    faults: dict[int, list[Difference]] = {}
    for entry, twin in pairs:
        if entry.count != twin.count and not (entry.racy or twin.racy):
            fault = Difference("count", entry.step, about_entry(entry), str(entry.count), str(twin.count))
            faults.setdefault(id(entry), []).append(fault)
    causes = [*step_starts(expected, found).items(), *silences(expected, found)]
    for fault, entry in time_faults(pairs, causes, expected.controllers):
        faults.setdefault(id(entry), []).append(fault)
    for first, entry in order_faults(pairs):
        about = f"{about_entry(first)} before {about_entry(entry)}"
        fault = Difference("order", entry.step, about, "in this order", "the other way round")
        faults.setdefault(id(entry), []).append(fault)
    there = {id(entry) for entry, _ in pairs}
    verdicts = [verdict_on(entry, there, faults) for entry in expected.entries]
    verdicts += [Verdict("extra", entry.step, about_entry(entry), (surplus(entry),)) for entry in extra]
    settled = settled_differences(expected.settled, found.settled)
    return Comparison(tuple(verdicts), tuple(settled))


def verdict_on(entry: Entry, there: set[int], faults: dict[int, list[Difference]]) -> Verdict:
    """Returns the verdict on a recorded entry. A racy entry is never reported as missing."""
    about = about_entry(entry)
    if id(entry) not in there and not entry.racy:
        lack = Difference("missing", entry.step, about, f"{entry.count} times", NOTHING)
        return Verdict("missing", entry.step, about, (lack,))
    found = tuple(faults.get(id(entry), ()))
    return Verdict("differs" if found else "agrees", entry.step, about, found)


def surplus(entry: Entry) -> Difference:
    """Builds the difference for an entry that only the simulated run has."""
    return Difference("extra", entry.step, about_entry(entry), NOTHING, f"{entry.count} times")


def paired(wanted: list[Entry], got: list[Entry]) -> tuple[list[tuple[Entry, Entry]], list[Entry]]:
    """Returns the pairs of matching entries, and the entries that only the simulated run has.

    A change near the end of a step may fall into an adjacent step window. It is paired there if it has no other match.
    """
    unpaired = {entry.key: entry for entry in got}
    pairs = [(entry, unpaired.pop(entry.key)) for entry in wanted if entry.key in unpaired]
    there = {entry.key for entry, _ in pairs}
    missing = [entry for entry in wanted if entry.key not in there and not entry.racy]
    for entry in missing:
        for key in ((entry.step - 1, *entry.key[1:]), (entry.step + 1, *entry.key[1:])):
            if key in unpaired and not unpaired[key].racy and unpaired[key].count == entry.count:
                pairs.append((entry, unpaired.pop(key)))
                break
    return sorted(pairs, key=lambda pair: (pair[0].time, pair[1].time)), [
        each for each in unpaired.values() if not each.racy
    ]


def step_starts(expected: Outcome, found: Outcome) -> dict[int | str, Moments]:
    """Maps each step to its start time, which is the end of the previous step window."""
    windows = zip(expected.settled, found.settled, strict=False)
    return {wanted.step + 1: (wanted.time, got.time) for wanted, got in windows if wanted.step == got.step}


def silences(expected: Outcome, found: Outcome) -> Iterator[tuple[int | str, Moments]]:
    """Yields the node and its last Lease renewal for each failure. Failures are paired from the last one backwards."""
    renewals_by_node: dict[str, list[float]] = {}
    for each in found.silences:
        renewals_by_node.setdefault(each["node"], []).append(each["renewed_t"])
    for each in reversed(expected.silences):
        if renewals := renewals_by_node.get(each["node"]):
            yield each["node"], (each["renewed_t"], renewals.pop())


def time_faults(
    pairs: Iterable[tuple[Entry, Entry]],
    causes: Iterable[tuple[int | str, Moments]],
    controllers: ControllerManagerConfiguration,
    seconds: float = TOLERANCE_SECONDS,
    share: float = TOLERANCE_SHARE,
) -> Iterator[tuple[Difference, Entry]]:
    """Yields the entries whose delay matches no possible cause, within `seconds` or a `share` of the delay."""
    known: dict[int | str, list[Moments]] = {}  # By step or node.
    for key, moments in causes:
        known.setdefault(key, []).append(moments)
    # The entries that agreed, sorted by their lag in the simulated run. Only one with a similar lag can be a cause.
    agreed: list[tuple[float, Moments]] = []
    for entry, twin in pairs:
        lag = twin.time - entry.time
        period = period_of(entry, controllers)
        reach = max(seconds, share * entry.time) + period + 1e-6
        near = range(bisect_left(agreed, (lag - reach,)), bisect_left(agreed, (lag + reach,)))
        possible = chain(known.get(entry.step, ()), known.get(entry.name, ()), (agreed[at][1] for at in near))
        last = entry.time + spread(entry), twin.time + spread(twin)
        if any(
            is_as_far(entry.time - a, twin.time - b, max(seconds, share * (entry.time - a)) + period)
            for a, b in possible
        ):
            insort(agreed, (lag, (entry.time, twin.time)))
            if entry.count > 1:
                insort(agreed, (last[1] - last[0], last))
        elif entry.racy and entry.change.get("reason") in RETRIED:
            insort(agreed, (last[1] - last[0], last))
        elif not entry.racy:
            expected = f"{entry.after_min:.3f} s"
            found = f"{twin.after_min:.3f} s"
            yield Difference("time", entry.step, about_entry(entry), expected, found), entry


def spread(entry: Entry) -> float:
    """Seconds from the first to the last occurrence."""
    return entry.after_max - entry.after_min


def is_as_far(recorded: float, played: float, limit: float) -> bool:
    """Whether two delays are equal within `limit`, for a cause that precedes its effect."""
    return recorded >= 0 and abs(recorded - played) <= limit


def period_of(entry: Entry, controllers: ControllerManagerConfiguration) -> float:
    """The period of the polling loop that a change waits for; 0 if there is none."""
    change = entry.change
    reason = str(entry.change.get("reason", ""))
    if entry.kind == "Namespace":
        return NAMESPACE_SECONDS
    if entry.kind == "Node" and ("condition" in change or str(change.get("taint", "")).endswith(":NoExecute")):
        return controllers.node_lifecycle.monitor_period
    if reason in NODE_LOOP_REASONS:
        return controllers.node_lifecycle.monitor_period
    if str(change.get("to", "")).endswith("/DeletionByPodGC"):
        return POD_GC_SECONDS
    if "HorizontalPodAutoscaler" in (entry.kind, entry.name.partition("/")[0]):
        return controllers.hpa.sync_period
    return 0.0


def order_faults(pairs: list[tuple[Entry, Entry]]) -> Iterator[tuple[Entry, Entry]]:
    """Yields pairs of entries that are clearly in this order in the recording, and reversed in the simulated run."""
    # The earlier entries of each step, and of each object in it, sorted by their times in the simulated run.
    lanes: dict[object, list[tuple[float, int]]] = {}
    found = set()
    for place, (second, twin) in enumerate(pairs):
        if second.racy:
            continue
        step = lanes.setdefault(second.step, [])
        own = lanes.setdefault(second.key[:3], [])
        for lane, clear in ((step, ORDER_TOLERANCE_SECONDS), (own, 0.0)):
            for _, before in lane[bisect_right(lane, (twin.time + clear, inf)) :]:
                first = pairs[before][0]
                is_free = first.key[:3] == second.key[:3] and is_single(first) and order_is_free(first, second)
                if second.time - first.time > clear and not is_free:
                    found.add((before, place))
        for lane in (step, own) if is_single(second) else (step,):
            insort(lane, (twin.time, place))
    return ((pairs[first][0], pairs[second][0]) for first, second in sorted(found))


def is_single(entry: Entry) -> bool:
    """Whether the entry is about one object and occurred once. The order can differ from replica to replica."""
    return "<" not in entry.name and entry.count == 1 and entry.kind != "Event"


def settled_differences(wanted: list[Settled], got: list[Settled]) -> Iterator[Difference]:
    """The counters that are not the same at the end of a step window."""
    for wanted_end, got_end in zip(wanted, got, strict=False):
        for name in sorted({*wanted_end.state, *got_end.state}):
            if wanted_end.state.get(name) != got_end.state.get(name):
                expected = str(wanted_end.state.get(name))
                found = str(got_end.state.get(name))
                yield Difference("settled", wanted_end.step, name, expected, found)
    if len(wanted) != len(got):
        yield Difference("settled", -1, "number of step windows", str(len(wanted)), str(len(got)))


def order_is_free(first: Entry, second: Entry) -> bool:
    """Whether both entries are taints with the same key, whose order is random.

    Two separate workers add them, and the one for NoExecute runs every 100 ms.
    """
    keys = [str(entry.change.get("taint", "")).rpartition(":")[0] for entry in (first, second)]
    return bool(keys[0]) and keys[0] == keys[1]


def about_entry(entry: Entry) -> str:
    """Describes an entry briefly."""
    changes = ", ".join(f"{key}={value}" for key, value in entry.change.items())
    return f"{entry.kind} {entry.name} [{changes}]"
