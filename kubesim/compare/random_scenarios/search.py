"""Compares cases as ordinary scenarios, and shrinks one that differs.

Hypothesis's own shrinker tries hundreds of candidates, and each real run takes about a minute. This one tries only
the few simplifications that `smaller_cases` lists.
"""

from collections.abc import Callable, Mapping, Sequence
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.compare.random_scenarios.case import Case, smaller_cases
from kubesim.compare.random_scenarios.moments import Moment
from kubesim.compare.random_scenarios.scenario_files import Evidence, write_case, write_difference
from kubesim.compare.random_scenarios.trials import Plan, plan_case
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.recordings import SUFFIX, compared
from kubesim.history.compare.findings import Finding
from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import checked_lines
from kubesim.history.compare.runs import REAL, SIMULATED, Report
from kubesim.scenario import Loaded, ScenarioError, load_scenario

FIRST_RUN = f"1{SUFFIX}"

# Compares scenarios as `LessonComparison` does, and leaves the recordings of each in its directory.
CompareScenarios = Callable[[dict[str, Loaded]], Sequence[LessonResult]]


class Verdict(StrEnum):
    """The result of comparing one case."""

    SAME = "same"
    RACE = "race"  # One run differed, but the difference did not repeat.
    DIFFERENT = "different"


class Difference(NamedTuple):
    """A moment, an output or a part of the state after a step that differs between the clusters."""

    step: int
    subject: str  # Without the number of the step, which changes when a case is shrunk.
    real: str
    simulated: str
    remark: str = ""

    @property
    def text(self) -> str:
        """`step 2: Deployment/web: readyReplicas at the end of the step: 3 on the real cluster, 2 in kubesim`."""
        values = self.remark or f"{self.real} on the real cluster, {self.simulated} in kubesim"
        return f"step {self.step}: {self.subject}: {values}"


class Comparison(NamedTuple):
    """The result of a case. For a race, the report is that of the first real run."""

    plan: Plan
    folder: Path  # Has the scenario and the recordings.
    verdict: Verdict
    report: Report

    @property
    def differences(self) -> list[Difference]:
        """The differences, in the order of their steps."""
        remarks = {row.text: row.remark for row in self.report.expectations or ()}
        moments = {moment.text: moment for moment in self.plan.moments}
        found = (_difference_of(item.finding, moments, remarks) for item in self.report.differences)
        return sorted(found, key=lambda difference: difference.step)

    def shares_a_difference(self, other: Comparison) -> bool:
        """Whether both differ, and in the same subject."""
        subjects = {each.subject for each in self.differences}
        are_different = self.verdict is other.verdict is Verdict.DIFFERENT
        return are_different and any(each.subject in subjects for each in other.differences)


def _difference_of(finding: Finding, moments: Mapping[str, Moment], remarks: Mapping[str, str]) -> Difference:
    if finding.aspect != "expectation":
        return Difference(finding.step, f"{finding.object}: {finding.what}", finding.expected, finding.found)
    moment = moments.get(finding.what)  # The other expectations are about a command's output.
    step, subject = (moment.step, moment.subject) if moment else (finding.step, finding.what)
    return Difference(step, subject, finding.expected, finding.found, remarks.get(finding.what, ""))


class Search:
    """Compares cases on `nodes`, which are given as in a scenario file. Each gets a subdirectory of `workspace`."""

    def __init__(
        self, nodes: Sequence[Object], compare_scenarios: CompareScenarios, rules: Rules, workspace: Path,
        progress: Callable[[str], None],
    ) -> None:  # fmt: skip
        self._nodes = nodes
        self._compare_scenarios = compare_scenarios
        self._rules = rules
        self._workspace = workspace
        self._progress = progress

    def compare(self, cases: Mapping[str, Case]) -> list[Comparison]:
        """Compares cases, each under a name that has not been used yet."""
        plans = {}
        scenarios = {}
        for name, case in cases.items():
            plans[name] = plan_case(case, self._load(name, Plan(case, [1] * len(case.steps))))
            scenarios[name] = self._load(name, plans[name])
        return [self._comparison_of(plans[result.name], result) for result in self._compare_scenarios(scenarios)]

    def shrink(self, different: Comparison) -> Comparison:
        """Returns the smallest case that it finds with one of the same differences."""
        smallest = different
        failed: set[str] = set()  # A simplification that lost the difference is not tried again.
        attempts = 0
        while remaining := [each for each in _simplifications(smallest) if each[0] not in failed]:
            simplification, candidate = remaining[0]
            self._progress(f"shrinking: {simplification}")
            attempts += 1
            (attempt,) = self.compare({f"{different.folder.name}-{attempts}": candidate})
            if attempt.shares_a_difference(smallest):
                smallest = attempt
            else:
                failed.add(simplification)
        return smallest

    def save(self, comparison: Comparison, folder: Path) -> Path:
        """Writes a scenario that reproduces the differences, and returns its path."""
        real, simulated = (list(checked_lines(comparison.folder / side / FIRST_RUN)) for side in (REAL, SIMULATED))
        rows = [row for row in comparison.report.expectations or () if row.status == "differs"]
        texts = [difference.text for difference in comparison.differences]
        return write_difference(comparison.plan, self._nodes, folder, Evidence(real, simulated, rows, texts))

    def _load(self, name: str, plan: Plan) -> Loaded:
        try:
            return load_scenario(write_case(plan, self._nodes, self._workspace / name))
        except ScenarioError as error:
            raise ComparisonError(f"the nodes of this cluster cannot be simulated: {error}") from None

    def _comparison_of(self, plan: Plan, result: LessonResult) -> Comparison:
        folder = self._workspace / result.name
        if result.report is None:
            raise ComparisonError(f"{result.name}: {result.summary}")
        if result.report.differences:
            return Comparison(plan, folder, Verdict.DIFFERENT, result.report)
        if not result.report.is_repeated:
            return Comparison(plan, folder, Verdict.SAME, result.report)
        first = compared((str(folder / REAL / FIRST_RUN),), (str(folder / SIMULATED),), self._rules)
        return Comparison(plan, folder, Verdict.RACE, first)


def _simplifications(comparison: Comparison) -> list[tuple[str, Case]]:
    case = comparison.plan.case
    shorter = case.first_steps(comparison.differences[0].step + 1)
    shortened = [] if shorter == case else [("without the steps after the first difference", shorter)]
    return [*shortened, *smaller_cases(case)]
