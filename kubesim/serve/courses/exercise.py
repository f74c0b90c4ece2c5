"""Runs an exercise in a served cluster: sets up the broken state and checks the goals.

The scripts of a task in another tool's format run in the command line's process; this module only reports their
results.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.consent import RUNS_PYTHON, TRUSTED, Consent
from kubesim.api.errors import BadRequestError
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.kubectl.shell import StudentShell
from kubesim.lessons.exercise import Exercise, Progress, Result, Task, load_exercise, read_task
from kubesim.lessons.exercise.durability import DurabilityCheck
from kubesim.lessons.exercise.files import Workspace
from kubesim.lessons.exercise.initial_state import InitialState
from kubesim.lessons.exercise.parts import Part
from kubesim.lessons.exercise.progress import GoalHistory
from kubesim.lessons.exercise.trial import play_start
from kubesim.lessons.exercise.undecided.tasks import TaskDoubts
from kubesim.lessons.exercise.undecided.tracking import UnknownResult
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.judging.check import parse_check
from kubesim.serve.checkpoint.state import Position, SavedExercise
from kubesim.serve.courses.hints import give_hint, hints_given
from kubesim.serve.courses.profile_flag import with_profile_flag
from kubesim.serve.courses.progress import mark_loaded_step_done
from kubesim.serve.courses.task_run import TaskProgress
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.serve.shell_commands import PAGE_COMMANDS
from kubesim.web.markdown import render, render_inline, render_question

CODE_BLOCK = re.compile(r"^(```.*?^```)$", re.MULTILINE | re.DOTALL)
WRAPPED = re.compile(r"(?<=\S) *\n(?!\s|[-*|] |\d+\. )")


def read_exercise(path: Path, consent: Consent = TRUSTED) -> Exercise | Task:
    """Loads an exercise in any format. Raises ServiceError if it is invalid."""
    try:
        return read_task(path) or load_exercise(path, consent)
    except ScenarioError as error:
        raise ServiceError(str(error)) from None


def stored_consent(settings: Settings) -> Consent:
    """The consent for the exercise of a cluster, whose files may have got Python since it was started."""
    if settings.course or settings.exercise_may_run_python:  # `step_files.checked_settings` checks a course's step.
        return TRUSTED
    file = Path(settings.exercise)

    def ask(action: str, subject: str) -> None:
        if action == RUNS_PYTHON:
            advice = "if you trust it, start it again with `kubesim exercise start`"
            raise ScenarioError(f"{file} now {action} ({subject}), which you have not allowed; {advice}")

    return Consent(file.parent, ask)


class ServedExercise:
    """The exercise that a profile's cluster runs."""

    def __init__(self, file: Path, profile: Profile, consent: Consent = TRUSTED) -> None:
        self._exercise = read_exercise(file, consent)
        self._profile = profile
        self._progress: Progress | None = None
        self._durability: DurabilityCheck | None = None
        self._task_doubts: TaskDoubts | None = None
        self._initial_state = b""
        self._position = Position()
        self._shell: StudentShell | None = None
        self._began = ""
        self._is_ticked = False
        self._is_solved = False
        self._handed_in: dict[str, str] = {}  # Files submitted by shells in other processes.

    @property
    def start(self) -> Loaded | None:
        """The scenario that describes the cluster; None for a plain one."""
        return None if isinstance(self._exercise, Task) else self._exercise.start

    @property
    def age(self) -> timedelta:
        """The cluster's age when the student gets it."""
        return timedelta(seconds=0 if isinstance(self._exercise, Task) else self._exercise.seconds)

    def given_files(self) -> dict[str, str]:
        """The files that the exercise provides to the student."""
        return {} if isinstance(self._exercise, Task) else self._exercise.spec.gives

    def needs(self) -> Sequence[str]:
        """The programs and packages that it needs, and that the browser version lacks."""
        if isinstance(self._exercise, Task):
            return ()
        spec = self._exercise.spec
        checks = [parse_check(goal.check) for goal in spec.expect if goal.check is not None]
        has_csr = any(each.kind == "CertificateSigningRequest" for check in checks for each in check.resources)
        return [*spec.needs, "the package cryptography"] if has_csr else spec.needs

    async def play_start(self, cluster: SimCluster) -> None:
        """Sets up the exercise's broken initial state."""
        if isinstance(self._exercise, Task):
            return
        try:
            await play_start(cluster, self._exercise)
        except (ScenarioError, NotReachedError) as error:
            raise ServiceError(f"the exercise cannot be started: {error}") from None

    async def begin(
        self, cluster: SimCluster, files: Workspace | None = None, saved: SavedExercise | None = None
    ) -> None:
        """Starts evaluating the goals. `files` are the student's, by default those in the profile's settings.

        After a restart, it continues from `saved`, and lets virtual time pass until the cluster has recovered.
        """
        saved = saved or SavedExercise()
        self._began = cluster.sim.clock.timestamp()
        self._position = saved.position
        self._is_solved = saved.is_solved
        self._handed_in = dict(saved.handed_in)
        unknown = msgspec.convert(saved.unknown_results, dict[str, tuple[UnknownResult, ...]])
        if isinstance(self._exercise, Task):
            self._task_doubts = TaskDoubts(cluster, self._exercise, unknown)
        else:
            files = files or Path(self._profile.settings().exercise_files)
            self._progress = Progress(cluster, self._exercise, files, InitialState.decode(saved.initial_state))
            self._progress.other_files = self._answer_in_shell
            self._durability = DurabilityCheck(cluster, self._exercise)
            await self._progress.begin({key: GoalHistory(**fields) for key, fields in saved.goals.items()}, unknown)
            self._initial_state = self._progress.initial.encode()

    def save(self) -> SavedExercise:
        """The student's progress, for `begin` after a restart."""
        history = self._progress.history() if self._progress is not None else {}
        goals = {key: each._asdict() for key, each in history.items()}
        tracker = self._progress or self._task_doubts
        unknown = msgspec.to_builtins(tracker.unknown_results()) if tracker is not None else {}
        return SavedExercise(
            self._initial_state, goals, dict(self._handed_in), self._position, self._is_solved, unknown
        )

    def move_to(self, body: dict[str, Any]) -> dict[str, Any]:
        """Stores the student's `Position` in a practice."""
        try:
            self._position = msgspec.convert(body, Position)
        except msgspec.ValidationError as error:
            raise BadRequestError(f"invalid position: {error}") from None
        return {}

    async def sheet(self) -> dict[str, Any]:
        """The student's view: the question, the hints so far, and the result of every goal."""
        exercise = self._exercise
        if isinstance(exercise, Task):
            standing = TaskProgress.of(self._profile)
            assert self._task_doubts is not None, "it has begun"
            goals: Sequence[Result] = self._task_doubts.apply(standing.goals(exercise))
            title = exercise.title
            question = exercise.question(standing.step)
        else:
            assert self._progress is not None, "it has begun"
            assert self._durability is not None, "it has begun"
            goals = await self._durability.confirm(await self._progress.results())
            title = exercise.spec.title
            question = self._text(exercise.spec.question)
        hints = self._hints()
        given = hints_given(self._profile)
        return {
            "began": self._began,
            "title": title,
            "question": question,
            "goals": [goal._asdict() for goal in goals],
            "hints": hints[:given],
            "hintsLeft": len(hints[given:]),
            "solved": all(goal.holds for goal in goals),
            **self._ending(is_done=not any(goal.is_missed for goal in goals)),
        }

    async def page_sheet(self) -> dict[str, Any]:
        """`sheet` for a page, with the rendered Markdown of its texts as `prose`."""
        sheet = await self.sheet()
        if isinstance(self._exercise, Task):
            texts = [sheet["question"], sheet["because"], *sheet["hints"]]
        else:  # The sheet's own texts are for a terminal, where commands need the profile.
            spec = self._exercise.spec
            written = [spec.question, spec.because if sheet["done"] else "", *spec.hints[: len(sheet["hints"])]]
            texts = list(map(self._page_text, written))
        question, because, *hints = map(render, texts)
        goals = [render_inline(goal["say"]) for goal in sheet["goals"]]
        prose: dict[str, Any] = {"question": question, "because": because, "hints": hints, "goals": goals}
        if isinstance(self._exercise, Exercise) and self._exercise.parts:
            prose["parts"] = [self._rendered(part) for part in self._exercise.parts]
            sheet["position"] = msgspec.to_builtins(self._position)
        return sheet | {"prose": prose, "ask": [render_question(each) for each in sheet["ask"]]}

    def _page_text(self, text: str) -> str:
        return with_profile_flag(text, self._profile.name, except_for=PAGE_COMMANDS)

    def _rendered(self, part: Part) -> dict[str, Any]:
        before, after = (render(self._page_text(text)) for text in (part.before, part.after))
        prediction = part.prediction and render_question(part.prediction.as_data())
        return {"title": part.title, "before": before, "prediction": prediction, "after": after}

    def _ending(self, *, is_done: bool) -> dict[str, Any]:
        """The fields that are shown once no goal is missed. It then also marks its step as done."""
        self._is_solved = is_done
        if isinstance(self._exercise, Task):
            return {"done": is_done, "guided": False, "gives": [], "because": "", "ask": []}
        if is_done and not self._is_ticked:
            self._is_ticked = not mark_loaded_step_done(self._profile)  # After an error, the next request tries again.
        spec = self._exercise.spec
        return {
            "done": is_done,
            "guided": spec.guided,
            "gives": list(spec.gives),
            "because": unwrap_paragraphs(spec.because) if is_done else "",
            "ask": [question.as_data() for question in spec.ask if is_done],
        }

    def _text(self, text: str) -> str:
        return unwrap_paragraphs(with_profile_flag(text, self._profile.name))

    def accept_answers_from(self, shell: StudentShell) -> None:
        """Accepts the answer files that are written in the dashboard's shell."""
        self._shell = shell

    def _answer_in_shell(self, path: str) -> str | None:
        with suppress(OSError):
            if self._shell is not None and (text := self._shell.read(path)) != self.given_files().get(path):
                return text
        return self._handed_in.get(path)

    def take_files(self, body: dict[str, Any]) -> dict[str, str | None]:
        """Stores {"files": {PATH: TEXT}} as answers. Returns the provided files, and None for each expected one."""
        if isinstance(self._exercise, Task):
            return {}
        spec = self._exercise.spec
        given = body.get("files")
        asked = [goal.file.path for goal in spec.expect if goal.file]
        self._handed_in |= {path: str(given[path]) for path in asked if isinstance(given, dict) and path in given}
        return {**dict.fromkeys(asked), **spec.gives}

    async def give_hint(self) -> dict[str, Any]:
        """Reveals one more hint, and returns the updated status."""
        give_hint(self._profile, len(self._hints()))
        return await self.sheet()

    def _hints(self) -> list[str]:
        if isinstance(self._exercise, Task):
            steps = self._exercise.open_steps(TaskProgress.of(self._profile).step)
            return [hint for step in steps for hint in step.hints]
        return [self._text(hint) for hint in self._exercise.spec.hints]


def unwrap_paragraphs(text: str) -> str:
    """Joins the lines of each paragraph. Code blocks, lists and tables keep theirs."""
    parts = enumerate(CODE_BLOCK.split(text))
    return "\n\n".join(part if number % 2 else WRAPPED.sub(" ", part.strip()) for number, part in parts).strip()
