"""Runs one step of a teacher's course for `kubesim course check`, and collects its errors and warnings."""

import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.cli.learn.solution_shell import shell_for
from kubesim.cli.shared.trust import consent_for
from kubesim.cli.teach.new_templates import LESSON
from kubesim.cluster import NotReachedError
from kubesim.flags.extra_config import notices_for
from kubesim.lessons.course import is_scenario
from kubesim.lessons.exercise import Exercise, load_exercise
from kubesim.lessons.exercise.trial import ALREADY_SOLVED, trial, try_repair
from kubesim.scenario import Loaded, ScenarioError, Verdict, load_scenario, run_scenario
from kubesim.scenario.experiment.outcomes import Outcome, experiment_of, load_case, run_experiment
from kubesim.scenario.experiment.settings import combinations
from kubesim.scenario.judging.expectations import TrackedExpectation
from kubesim.scenario.loading.placeholders import unfilled_placeholders
from kubesim.scenario.teaching.goal import goal_of, weakness_of
from kubesim.scenario.teaching.live_stops import LiveStops, describe_omission
from kubesim.scenario.teaching.rounds import run_all_rounds
from kubesim.serve.pinned_packages import SiteError
from kubesim.sim import SimulationError, run
from kubesim.sim.doubts import Doubt, no_verdict
from kubesim.site.builder.experiments import all_outcomes, warning_about
from kubesim.site.builder.steps import publish_step

SOLUTION_FIELDS = ("solution", "script", "files")


class StepCheck:
    """The check of one step. Its `errors` and `warnings` begin with the file and the line, if these are known."""

    def __init__(self, step: str, file: Path, progress: Callable[[str], None]) -> None:
        self.errors: list[str] = []
        self.warnings: list[str] = []
        self._step = step
        self._file = file
        self._progress = progress
        self._is_publishable = True

    def run(self, *, untrusted: bool) -> None:
        """Loads and runs the step."""
        try:
            consent = consent_for(self._file, refuses=untrusted)._replace(warn=self.warnings.append)
            if not is_scenario(self._step):
                self._check_exercise(load_exercise(self._file, consent))
            elif (loaded := load_scenario(self._file, consent=consent)).experiment:
                self._check_experiment(loaded)
            elif loaded.scenario.spec.levels:
                self._check_drill(loaded)
            else:
                self._check_lesson(loaded)
        except (ScenarioError, NotReachedError, SimulationError) as error:
            # Each problem begins with its file. Any other line continues the previous one.
            self.errors += re.split(rf"\n(?={re.escape(str(self._file.parent))})", str(error))

    def _check_for_site(self) -> None:
        with TemporaryDirectory() as directory:
            try:
                publish_step(self._step, self._file, Path(directory), self.warnings.append)
            except SiteError as error:
                self.warnings.append(f"{error} (`kubesim site` refuses this step)")
                self._is_publishable = False

    def _check_flags(self, loaded: Loaded) -> None:
        cluster = loaded.scenario.spec.cluster
        where = loaded.locate("spec", "cluster", "extraConfig")
        self.warnings += [f"{where}: {each}" for each in notices_for(cluster.extra_config, cluster.etcd_members)]

    def _check_lesson(self, loaded: Loaded) -> None:
        self._check_for_site()
        self._check_flags(loaded)
        self.errors += unfilled_placeholders(loaded)
        self.errors += _errors_of_run(loaded)
        self.warnings += _unedited_notes(loaded)

    def _check_drill(self, loaded: Loaded) -> None:
        self._check_for_site()
        self._check_flags(loaded)
        self.errors += unfilled_placeholders(loaded)
        for number, rounds in enumerate(run_all_rounds(loaded)):
            level = loaded.scenario.spec.levels[number]
            for (path, _), played in zip(level.runs(), rounds, strict=True):
                field = ("levels", number, *path)
                where = f"{loaded.locate('spec', *field)}: {'.'.join(map(str, field))}"
                self.warnings += [f"{where}: {each}" for each in played.warnings]
            asked = rounds[-len(level.rounds) :]
            if problem := weakness_of(goal_of(level, asked), asked):
                self.warnings.append(f"{loaded.locate('spec', 'levels', number)}: levels.{number}: {problem}")

    def _check_experiment(self, loaded: Loaded) -> None:
        self._check_for_site()
        self._check_flags(loaded)
        for name in experiment_of(loaded).cases or [""]:
            case = load_case(loaded, name)
            self.errors += unfilled_placeholders(case)
            if case.scenario.spec.has_stops:
                self.errors += _errors_of_run(case)
        outcomes = self._outcomes_of(loaded)
        where = loaded.locate("spec", "experiment", "measurements")
        self.warnings += [f"{where}: {doubt}" for each in outcomes.values() for doubt in each.doubts]
        rejections = [each.rejection for each in outcomes.values()]
        problem = warning_about(loaded, outcomes)
        if all(rejections):
            self.errors.append(f"{loaded.locate('spec', 'steps')}: every combination is rejected: {rejections[0]}")
        elif not any(each.is_solution for each in outcomes.values()):
            self.errors.append(f"{where}: {problem}")
        elif problem:
            self.warnings.append(f"{where}: {problem}")

    def _outcomes_of(self, loaded: Loaded) -> dict[str, Outcome]:
        """The cache and its workers take only an experiment that can be published."""
        if self._is_publishable:
            return all_outcomes(self._file, self._progress)
        return {key: run_experiment(loaded, settings) for key, settings in combinations(loaded.parameters).items()}

    def _check_exercise(self, exercise: Exercise) -> None:
        self._check_for_site()
        self._check_flags(exercise.start)
        self.errors += unfilled_placeholders(exercise.start)
        spec = exercise.spec
        locate = partial(exercise.start.locate, "spec")
        shell = shell_for(exercise)
        solution = "question" if spec.guided else next(field for field in SOLUTION_FIELDS if getattr(spec, field))
        doubts: list[Doubt] = []
        for problem in run(partial(trial, exercise, doubts=doubts, shell=shell)):
            field = "expect" if problem == ALREADY_SOLVED else solution
            if any(problem.startswith(f'"kubectl {line}" failed') for line in spec.solution):
                field = "solution"
            is_located = problem.startswith(f"{exercise.start.document.source}, line ")
            self.errors.append(problem if is_located else f"{locate(field)}: {field}: {problem}")
        if spec.needs:
            self.warnings.append(f"{locate('needs')}: the solutions need {', '.join(spec.needs)}, and are not tested")
        others = (("otherSolutions", spec.other_solutions), ("mistakes", spec.mistakes))
        for field, repairs in () if spec.needs else others:
            for index, repair in enumerate(repairs):
                problems = run(partial(try_repair, exercise, repair, doubts=doubts, shell=shell))
                self.errors += [f"{locate(field, index)}: {field}.{index}: {each}" for each in problems]
        if doubts and not self.errors:
            self.errors.append(f"{locate('expect')}: {no_verdict(doubts)}")


def _unedited_notes(loaded: Loaded) -> Iterator[str]:
    """Warns if a lesson has a new title, but its lesson.md is still that of `kubesim new`."""
    notes = loaded.folder / "lesson.md"
    heading = LESSON.partition("\n")[0]
    has_new_title = heading != f"# {loaded.scenario.spec.title}"
    if has_new_title and notes.is_file() and heading.encode() in notes.read_bytes():
        yield f"{notes}, line 1: this is still the example's text; rewrite or delete the file"


def _errors_of_run(loaded: Loaded) -> Iterator[str]:
    """What fails `kubesim run --strict`: omitted stops, unmet expectations and doubts."""
    stops = LiveStops(loaded)
    result = run(partial(run_scenario, loaded, lambda _: None, viewer=stops))
    stops.storyboard.take(is_complete=True)
    for omission in stops.storyboard.omissions:
        yield describe_omission(loaded, omission)
    if result.is_undecided:
        yield f"{loaded.locate('spec', 'expect')}: {no_verdict(result.doubts)}"
    for entry in result.judged:
        if entry.verdict is Verdict.MET:
            continue
        field = ("expect", str(entry.index)) if isinstance(entry, TrackedExpectation) else ("traffic",)
        where = f"{loaded.locate('spec', *field)}: {'.'.join(field)}"
        yield f"{where}: expected: {entry.wanted}, {entry.limits}; seen: {entry.seen}"
