"""Compares several runs of A with several runs of B.

Even two runs of one real cluster differ randomly. A difference therefore counts only if every run of A shows it against
every run of B: something always happens on one side and never on the other, or the two ranges of times are further
apart than the tolerance. Differences in only some pairs are reported as varying.
"""

from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from statistics import median
from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE, Row
from kubesim.history.compare.findings import Finding, KnownDifference, Tolerance, known_for
from kubesim.history.compare.object_histories import change_in_words, object_of
from kubesim.history.compare.pair import Rules, compare_pair
from kubesim.history.compare.recorded_run import AGAINST_KUBESIM, IMITATED, RecordedRun, RecordingError
from kubesim.history.recording import Outcome
from kubesim.history.recording.moments import scenario_name
from kubesim.phrases import join_names, pluralize

DELAYS_TOLERATED = 20  # This matches the default tolerance of 2 s for an API server with a latency of 0.1 s.
WIDENED_SECONDS_MAX = 10.0  # The shortest back-off must still show as a difference.
REAL = "real"  # The labels of runs whose files are not kept, and the directories of those that are.
SIMULATED = "simulated"
VERDICTS = ("later", "earlier", "different", "missing", "extra")
HEADLINES = {"agrees": "agree", "explained": "agree, apart from a known difference", "differs": "differ"}
BEHAVIOUR_ADVICE = (
    "A real cluster ignores the container behaviors that the scenario describes. To compare what depends on them, add "
    "an image that behaves that way to `replay.standIns`."
)
Times = tuple[float, ...]
Identity = tuple[object, ...]  # A finding's identity, plus its number among equal findings.
Place = tuple[int, str, str]  # Step, object and description of the change.


class Item(msgspec.Struct, frozen=True):
    """A finding aggregated over all runs.

    `known` is its explanation from docs/fidelity.md. Times are in seconds after the step, one for each run.
    """

    finding: Finding
    pairs: int  # How many pairs of runs show it.
    known: KnownDifference | None = None
    times_a: Times = ()
    times_b: Times = ()


class Report(msgspec.Struct, frozen=True, dict=True):
    """The comparison of all runs of A with all runs of B. Only `differences` decide whether they differ.

    The comparison of a lesson has `expectations`, and the differences between its events are only `notes`.
    """

    name: str
    a: tuple[RecordedRun, ...]
    b: tuple[RecordedRun, ...]
    differences: tuple[Item, ...]
    varying: tuple[Item, ...]
    same: tuple[Item, ...]
    widened: float = 0.0  # The tolerance in seconds, if it was raised because of a slow API server.
    notes: tuple[Item, ...] = ()
    expectations: tuple[Row, ...] | None = None
    names: tuple[str, str] = ("A", "B")
    allowance: str = ""  # A sentence on how far the times of the expectations may differ.
    is_repeated: bool = False  # Whether the lesson ran a second time, because the first run differed.
    changes: tuple[str, ...] = ()  # What `--set` has changed in the lesson.
    by_chance: tuple[str, ...] = ()  # Sentences on the states that only some runs of a side have.
    depends_on_seed: bool = False  # Whether the simulated runs have different results.
    looping: tuple[str, ...] = ()  # The objects whose state keeps changing on both sides.
    # For each workload with affinity rules or spread constraints, the steps in which its placement was compared.
    placements: dict[str, tuple[int, ...]] = {}
    compares_events: bool = False  # Whether single events decide the verdict of a lesson too.
    not_comparable: tuple[Item, ...] = ()  # The differences that depend on a behavior which the real side lacks.

    @property
    def status(self) -> Literal["agrees", "explained", "differs", "not comparable"]:
        """A lesson is `explained` if a time or the kind of a failure differs only as far as a stated reason allows."""
        if self.differences:
            return "differs"
        if self.not_comparable:
            return NOT_COMPARABLE
        return "explained" if any(row.status == "explained" for row in self.expectations or ()) else "agrees"

    @property
    def other_differences(self) -> list[Item]:
        """The differences that the table of expectations does not show."""
        return [item for item in self.differences if item.finding.aspect != "expectation"]

    @property
    def unchecked(self) -> list[str]:
        """The expectations about which the verdict says nothing."""
        return [row.text for row in self.expectations or () if row.status == "not recorded"]

    @property
    def is_inconclusive(self) -> bool:
        """Whether nothing differs, but something is not comparable, or a counterexample could not be checked."""
        is_unchecked = any(row.is_counterexample and row.status == "not recorded" for row in self.expectations or ())
        return not self.differences and (is_unchecked or bool(self.not_comparable))

    @property
    def is_against_kubesim(self) -> bool:
        """Whether a side that stands for a real cluster was a kubesim."""
        return any(run.is_served_kubesim for run in (*self.a, *self.b))

    @property
    def headline(self) -> str:
        """The verdict, and how many expectations it leaves out."""
        if self.expectations is None:
            count = pluralize(len(self.differences), "detail")
            return f"The two runs differ in {count}." if self.differences else "The two runs match."
        both = " and ".join(self.names)
        if self.status == NOT_COMPARABLE:
            return f"{both} are not comparable in {count_in_words(self.not_comparable)}. Nothing else differs."
        if self.is_inconclusive:
            return f"The counterexample could not be checked. Otherwise, {both} {HEADLINES[self.status]}."
        return f"{both} {HEADLINES[self.status]}.{unchecked_note(len(self.unchecked))}"

    @property
    def basis(self) -> str:
        """The summary and the tolerance, as sentences."""
        summary = f"There are {self.summary}." if self.differences else f"Compared: {self.summary}."
        if self.is_against_kubesim:
            summary = f"{AGAINST_KUBESIM} {summary}"
        if imitated := [image for run in (*self.a, *self.b) for image in run.replay.get(IMITATED, ())]:
            images = join_names(list(dict.fromkeys(imitated)))
            summary += f" A stand-in has replaced {images}, so this checks Kubernetes, and not your program."
        if self.changes:
            summary += (
                f" Both runs have {' and '.join(self.changes)}, so they are compared only with each other, and each "
                "expectation is checked until the end."
            )
        if self.looping:
            summary += f" Not compared at one instant, because of a loop on both sides: {', '.join(self.looping)}."
        if self.not_comparable:
            summary += f" {BEHAVIOUR_ADVICE}"
        if self.by_chance:
            summary += f" The state depends on chance. {' '.join(self.by_chance)}"
        if self.differences and sum(run.is_simulated for run in (*self.a, *self.b)) == 1:
            summary += " kubesim ran with only one seed; if chance may decide, add recordings with other seeds."
        return f"{summary} {self.allowance}"

    @property
    def summary(self) -> str:
        """What a lesson's verdict rests on."""
        rows = [row for row in self.expectations or () if row.status not in ("not recorded", NOT_COMPARABLE)]
        others = self.other_differences
        parts = []
        if differing := len(self.differences) - len(others):
            parts.append(f"{differing} of {pluralize(len(rows), 'expectation')}")
        if others:
            parts.append(f"{pluralize(len(others), 'detail')} of the steps")
        if parts:
            told = f"differences in {' and '.join(parts)}"
        else:
            states = f"the state after {pluralize(len(self.a[0].steps), 'step')}"
            placed = [f"{name} in {steps_in_words(steps)}" for name, steps in self.placements.items() if steps]
            outages = sum(row.is_outage for row in rows)
            told = pluralize(len(rows) - outages, "expectation")
            told += f", {pluralize(outages, 'outage')}" if outages else ""
            told += f", {states}, and the placement of {'; '.join(placed)}" if placed else f" and {states}"
        if self.is_repeated:
            told += "; repeated once, because the first run differed"
        if self.not_comparable:
            told += ". Not comparable: " + "; ".join(dict.fromkeys(map(subject_of, self.not_comparable)))
        if self.unchecked:
            told += ". Not checked: " + "; ".join(self.unchecked)
        return told

    @property
    def not_compared(self) -> str:
        """The sentence on what the verdict of a lesson leaves out; "" if single events count too."""
        return not_compared([self])

    @property
    def adaptations(self) -> list[str]:
        """How the scenario was changed for a real cluster."""
        found = (text for run in (*self.a, *self.b) for text in run.replay.get("adaptations") or ())
        return list(dict.fromkeys(map(str, found)))

    @property
    def pairs(self) -> int:
        """How many pairs of runs were compared."""
        return len(self.a) * len(self.b)

    @cached_property
    def known(self) -> list[KnownDifference]:
        """The distinct known reasons for its differences."""
        varying = self.varying if self.expectations is None else ()
        return list(dict.fromkeys(item.known for item in (*self.differences, *varying) if item.known is not None))

    def count(self, verdict: str) -> int:
        """How many items have this verdict."""
        items = self.same if verdict == "same" else self.differences
        return sum(item.finding.verdict == verdict for item in items)


def not_compared(reports: Sequence[Report]) -> str:
    """What these verdicts leave out. It names the workloads with rules whose placement was never compared."""
    if all(report.expectations is None or report.compares_events for report in reports):
        return ""
    placements = [each for report in reports for each in report.placements.items()]
    if not any(steps for _, steps in placements):
        return "Not compared: the placement and the order of Pods."
    left_out = [name for name, steps in placements if not steps] if len(reports) == 1 else []
    including = f", including that of {' and '.join(left_out)}" if left_out else ""
    return f"Not compared: other placement{including}, and the order of Pods."


def subject_of(item: Item) -> str:
    """The text of an expectation, or `Deployment/web in step 1`."""
    finding = item.finding
    return finding.what if finding.aspect == "expectation" else f"{finding.object} in step {finding.step}"


def count_in_words(items: Sequence[Item]) -> str:
    """`2 expectations and 1 detail of the steps`."""
    expectations = sum(item.finding.aspect == "expectation" for item in items)
    parts = [pluralize(expectations, "expectation")] if expectations else []
    if details := len(items) - expectations:
        parts.append(f"{pluralize(details, 'detail')} of the steps")
    return " and ".join(parts)


def steps_in_words(steps: Sequence[int]) -> str:
    """`step 1`, or `steps 0, 1 and 3`."""
    return f"{'step' if len(steps) == 1 else 'steps'} {join_names(steps, limit=None)}"


def unchecked_note(count: int) -> str:
    """The sentence to append to a verdict that leaves out this many expectations."""
    return f" {pluralize(count, 'expectation')} could not be checked." if count else ""


def side_description(runs: Sequence[RecordedRun]) -> str:
    """The files and the cluster of one side."""
    first = runs[0]
    server = first.replay.get("recordedOn") or first.meta.get("server") or first.meta.get("serverVersion") or ""
    if first.label in (REAL, SIMULATED):
        return str(server) + (f", {len(runs)} runs" if len(runs) > 1 else "")
    files = f"{first.label} and {len(runs) - 1} more" if len(runs) > 1 else first.label
    return f"{files} ({server})" if server else files


def compare_runs(a: Sequence[RecordedRun], b: Sequence[RecordedRun], rules: Rules) -> Report:
    """Compares every run of A with every run of B."""
    name = one_scenario([*a, *b])
    given = circumstances(a[0], b[0])
    widened = min(round(DELAYS_TOLERATED * max(run.delay for run in (*a, *b)), 1), WIDENED_SECONDS_MAX)
    widened = widened if rules.follows_delay and widened > rules.tolerance.seconds else 0.0
    if widened:
        rules = msgspec.structs.replace(rules, tolerance=Tolerance(widened, rules.tolerance.share))
    pairs = [compare_pair(left, right, rules) for left in a for right in b]
    seen: dict[Identity, list[Finding]] = {}
    for findings in pairs:
        counts: Counter[Identity] = Counter()
        for finding in findings:
            counts[finding.identity] += 1
            seen.setdefault((*finding.identity, counts[finding.identity]), []).append(finding)
    times = times_of(a), times_of(b)
    differences = list[Item]()
    varying = list[Item]()
    same = list[Item]()
    for item in (item_of(found, times, name, given) for found in seen.values()):
        if item.finding.verdict != "same":
            (differences if item.pairs == len(pairs) else varying).append(item)
        elif item.pairs == len(pairs) or not is_elsewhere(item.finding, seen):
            same.append(item)
    for group in (differences, varying, same):
        group.sort(key=lambda item: item.finding.step)
    return Report(name, tuple(a), tuple(b), tuple(differences), tuple(varying), tuple(same), widened)


def circumstances(a: RecordedRun, b: RecordedRun) -> list[str]:
    """Lists the properties of the two clusters that can explain differences."""
    releases = {tuple(str(run.meta["server"]).split(".")[:2]) for run in (a, b) if run.meta.get("server")}
    found = {
        "hollow": a.has_hollow_nodes or b.has_hollow_nodes,
        "containers in A": a.has_real_containers,
        "containers in B": b.has_real_containers,
        "releases": len(releases) > 1,
        "sizes": len(a.nodes) != len(b.nodes),
    }
    return [name for name, holds in found.items() if holds]


def one_scenario(runs: Sequence[RecordedRun]) -> str:
    """Returns the name of the runs' scenario. Raises RecordingError if they ran different scenarios."""
    names = {run.label: scenario_name(run.meta) for run in runs}
    told = {label: name for label, name in names.items() if name}
    if len(set(told.values())) > 1:
        first, *rest = told
        other = next(label for label in rest if told[label] != told[first])
        raise RecordingError(
            f"these are runs of different scenarios: {first} of {told[first]}, {other} of {told[other]}"
        )
    return next(iter(told.values()), "")


def item_of(
    found: list[Finding], times: tuple[dict[Place, Times], dict[Place, Times]], scenario: str, given: list[str]
) -> Item:
    """Merges the same finding from several pairs of runs into one item."""
    first = found[0]
    place = first.step, first.object, first.what
    if len(found) > 1 and first.seconds:
        first = msgspec.structs.replace(first, seconds=round(median(each.seconds for each in found), 3))
    known = None if first.verdict == "same" else known_for(first, scenario, given)
    return Item(first, len(found), known, times[0].get(place, ()), times[1].get(place, ()))


def is_elsewhere(finding: Finding, seen: dict[Identity, list[Finding]]) -> bool:
    """Whether other pairs of runs show a difference in the same detail."""
    aspect, step, about, what, _ = finding.identity
    return any((aspect, step, about, what, verdict, 1) in seen for verdict in VERDICTS)


def times_of(runs: Sequence[RecordedRun]) -> dict[Place, Times]:
    """Maps step, object and change to the seconds after the step, one value for each run that has the change."""
    found: dict[Place, Times] = {}
    for run in runs:
        for place, after in first_times(run.outcome).items():
            found[place] = (*found.get(place, ()), after)
    return found


def first_times(outcome: Outcome) -> dict[Place, float]:
    """The time of each change's first occurrence in one run, in seconds after its step."""
    return {
        (entry.step, object_of(entry), change_in_words(entry)): entry.after_min for entry in reversed(outcome.entries)
    }


API_VERSION = "kubesim.dev/comparison/v1"


def as_object(report: Report, *, everything: bool = True) -> Object:
    """Returns the report as plain data. Without `everything`, matches are only counted."""
    found: Object = {
        "apiVersion": API_VERSION,
        "scenario": report.name,
        "a": [run.label for run in report.a],
        "b": [run.label for run in report.b],
        "differs": bool(report.differences),
        "counts": {verdict: report.count(verdict) for verdict in ("same", *VERDICTS)}
        | {"varying": len(report.varying)},
        "differences": [item_object(item) for item in report.differences],
        "varying": [item_object(item) for item in report.varying],
    }
    if report.expectations is not None:
        found["status"] = report.status
        found["sides"] = dict(zip("ab", report.names, strict=True))
        found["expectations"] = [row.as_object() for row in report.expectations]
        found["unchecked"] = report.unchecked
        found["repeated"] = report.is_repeated
    if report.is_against_kubesim:
        found["againstKubesim"] = True
    if report.not_comparable:
        found["notComparable"] = [item_object(item) for item in report.not_comparable]
    if report.by_chance:
        found["byChance"] = list(report.by_chance)
    if report.looping:
        found["looping"] = list(report.looping)
    if report.placements:
        found["placements"] = {workload: list(steps) for workload, steps in report.placements.items()}
    if report.changes:
        found["changes"] = list(report.changes)
    if report.widened:
        found["toleranceSeconds"] = report.widened
    if report.notes:
        found["notes"] = [item_object(item) for item in report.notes]
    if report.adaptations:
        found["adaptations"] = report.adaptations
    if everything:
        found["same"] = [item_object(item) for item in report.same]
    return found


def item_object(item: Item) -> Object:
    """One item of the report as plain data."""
    finding = item.finding
    found: Object = {
        "verdict": finding.verdict,
        "aspect": finding.aspect,
        "step": finding.step,
        "object": finding.object,
        "what": finding.what,
        "a": finding.expected,
        "b": finding.found,
        "pairs": item.pairs,
    }
    if finding.seconds:
        found["seconds"] = finding.seconds
    if item.times_a or item.times_b:
        found["times"] = {"a": list(item.times_a), "b": list(item.times_b)}
    if item.known is not None:
        found["known"] = {"why": item.known.why, "link": item.known.link}
    return found
