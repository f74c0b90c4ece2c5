"""Prepares a submission for each student and exercise, and grades it.

A submission may offer several solutions, such as two browser downloads, or a script and manifests. Each is tried on a
new cluster until one solves the exercise, and the best result counts.
"""

import errno
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from kubesim.grading.attempts import Grade, GradingAttempt, Solution, grade, grade_goals, not_graded
from kubesim.grading.submissions.downloads import is_download, replay_download
from kubesim.grading.submissions.entries import DiskEntry, Entry, Ignored, SubmittedFile, UnreadableError
from kubesim.grading.submissions.exercises import Assigned, assign_files, unnamed_solutions, without_unnamed_scripts
from kubesim.grading.submissions.names import ExerciseNames
from kubesim.grading.submissions.origins import DownloadMatcher
from kubesim.grading.submissions.solutions import SCRIPT, given_contents, plan_solutions, rival_answers, unedited
from kubesim.grading.submissions.students import Roster, read_student
from kubesim.lessons.exercise import Exercise, Task
from kubesim.lessons.exercise.library import exercises as library_exercises
from kubesim.lessons.exercise.results import is_missed
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile

SCRIPT_SECONDS = 60
REPLAY_SECONDS = 600
DOWNLOADS_MAX = 10
TRIALS_MAX = 6  # For one student and exercise.


class Submission(NamedTuple):
    """What one student has submitted for one exercise. `directory` has a copy of the files that are graded."""

    student: str
    exercise: Exercise | Task
    directory: Path
    downloads: dict[str, Path]  # By the path in the submission.
    solutions: list[Solution]
    script_origins: list[str]
    ignored: list[Ignored]
    trials: Sequence[Trial] = ()  # If the student has submitted nothing for this exercise by its name.


class Trial(NamedTuple):
    """Files whose paths name no exercise, prepared as a submission for one."""

    paths: list[str]
    submission: Submission
    unedited: Submission | None  # If some are copies of the teacher's files: the same without the student's edits.


class Submissions(NamedTuple):
    """A class. `ignored` has the files that belong to no student."""

    submissions: list[Submission]
    ignored: list[Ignored]


def read_submissions(
    path: Path,
    exercises: Sequence[Exercise | Task],
    scratch: Path,
    *,
    is_one_student: bool = False,
    courses: Mapping[str, str] | None = None,
    allow_scripts: bool = False,
) -> Submissions:
    """Reads a directory or a zip archive, and copies what is graded into `scratch`.

    `courses` has the name of the teacher's course for each exercise that is graded as one of its steps.
    """
    downloads = DownloadMatcher(exercises, courses or {})
    names = [each.name for each in exercises]
    known = ExerciseNames([*names, *library_exercises()])
    root: Entry
    if is_one_student:
        students = read_student(path)
        root = next(iter(students.values())).parts[0].entry
        ignored = []
    else:
        root = DiskEntry(path, set(), is_root=True)
        try:
            roster = Roster(root, ExerciseNames(names), known)
        except UnreadableError as error:
            raise ServiceError(f"{path}: {error}") from None
        students = roster.students
        ignored = roster.ignored
    given = [content for each in exercises for content in given_contents(each)]
    submissions: list[Submission] = []
    for name, student in sorted(students.items()):
        assigned = assign_files(student, names, known, downloads)
        if not allow_scripts:
            assigned = without_unnamed_scripts(assigned, exercises)
        for exercise in exercises:
            directory = scratch / str(len(submissions))
            submission = prepare(name, exercise, assigned.files[exercise.name], directory)
            submission.ignored.extend(assigned.ignored)
            if not (submission.solutions or submission.downloads):
                submission = submission._replace(trials=prepare_trials(submission, assigned, given, directory))
            submissions.append(submission)
    return Submissions(submissions, [*ignored, *root.skipped_metadata()])


def prepare(student: str, exercise: Exercise | Task, files: Sequence[SubmittedFile], scratch: Path) -> Submission:
    """Decides what to run, and writes the files for it."""
    downloads = [file for file in files if isinstance(exercise, Exercise) and is_download(file.path.name, file.content)]
    plan = plan_solutions(exercise, [file for file in files if file not in downloads])
    ignored = [*plan.ignored, *write_files(plan.files, scratch / "files")]
    ignored += [Ignored(str(file.path), f"more than {DOWNLOADS_MAX} downloads") for file in downloads[DOWNLOADS_MAX:]]
    copies = {}
    for number, file in enumerate(downloads[:DOWNLOADS_MAX]):
        copy = scratch / f"{number}.tab.json"
        copy.write_bytes(file.content)
        copies[str(file.path)] = copy
    return Submission(student, exercise, scratch / "files", copies, plan.solutions, plan.script_origins, ignored)


def prepare_trials(empty: Submission, assigned: Assigned, given: Sequence[bytes], scratch: Path) -> list[Trial]:
    """Prepares those sets of the student's unnamed files that can be graded in an exercise."""
    originals = [*given_contents(empty.exercise), *given]  # Of equally similar files, the first one counts.
    guesses = rival_answers(empty.exercise, assigned.unnamed)
    candidates = assigned._replace(unnamed=[file for file in assigned.unnamed if file not in guesses])
    trials = []
    for number, files in enumerate(unnamed_solutions(candidates)):
        submission = prepare(empty.student, empty.exercise, files, scratch / f"trial-{number}")
        if not (submission.solutions or submission.downloads):
            continue
        control = None
        if any(unedited(file, originals) for file in files):
            restored = [unedited(file, originals) or file for file in files]
            control = prepare(empty.student, empty.exercise, restored, scratch / f"unedited-{number}")
        trials.append(Trial([str(file.path) for file in files], submission, control))
    return trials[: TRIALS_MAX - 1] + trials[TRIALS_MAX - 1 :][-1:]  # The last one has all files.


def write_files(files: Mapping[str, bytes], directory: Path) -> list[Ignored]:
    """Returns the files that could not be written, such as one with the name of a directory."""
    directory.mkdir(parents=True)
    failed = []
    for name, content in files.items():
        path = directory / name
        try:
            if not path.resolve().is_relative_to(directory.resolve()):  # On Windows, `C:` and `NUL` lead elsewhere.
                raise OSError(errno.EINVAL, "invalid file name")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            path.chmod(0o700)  # Archives do not keep the permission to run a script.
        except OSError as error:
            failed.append(Ignored(name, f"cannot be written: {error.strerror}"))
    return failed


def grade_submission(submission: Submission, seconds_max: float | None, profile: Profile) -> Grade:
    """The best grade of its solutions, with the files that were ignored."""
    grades: dict[str, Grade] = {}
    for name, result in grade_solutions(submission, seconds_max, profile):
        grades[name] = result
        if result.solved:
            break
    ignored = submission.ignored
    if not grades:
        problem = "none of the submitted files can be graded" if ignored else "nothing was submitted"
        best = not_graded(GradingAttempt(submission.student, submission.exercise), problem)
    else:
        chosen = max(grades, key=lambda name: (grades[name].solved, grades[name].points, grades[name].undecided))
        best = grades[chosen]
        others = unused_files(submission, chosen)
        ignored = [*ignored, *(Ignored(name, f"{chosen or 'the answer'} was graded instead") for name in others)]
    return best._replace(ignored=[each._asdict() for each in ignored])


def unused_files(submission: Submission, chosen: str) -> list[str]:
    """The files that belong only to other solutions than the chosen one."""
    files = {name: [name] for name in submission.downloads} | {each.name: each.files for each in submission.solutions}
    return list(dict.fromkeys(path for paths in files.values() for path in paths if path not in files[chosen]))


def grade_solutions(submission: Submission, seconds_max: float | None, profile: Profile) -> Iterator[tuple[str, Grade]]:
    """Grades the solutions one at a time, and yields each one's name and grade."""
    attempt = GradingAttempt(submission.student, submission.exercise, submission.directory)
    for name, download in submission.downloads.items():
        yield name, grade_download(attempt, name, download, seconds_max or REPLAY_SECONDS)
    for solution in submission.solutions:
        limited = attempt._replace(solution=solution, seconds_max=seconds_max or SCRIPT_SECONDS)
        result = grade(profile, limited)
        notes = [] if any(solution.scripts) else notes_without_script(submission, result)
        yield solution.name, result._replace(notes=notes)


def notes_without_script(submission: Submission, result: Grade) -> list[str]:
    """Explains the goals that files alone can miss although the student has solved the exercise."""
    exercise = submission.exercise
    if result.solved or not isinstance(exercise, Exercise):
        return []
    missed = (goal for goal, each in zip(exercise.spec.expect, result.goals, strict=True) if is_missed(each))
    answers = dict.fromkeys(goal.file.path for goal in missed if goal.file and goal.file.values)
    notes = [
        f"{path} was compared with a new cluster, whose generated names, addresses and Pod placement differ from the "
        f"student's; if the answer depends on them, ask for a {SCRIPT} or a browser download"
        for path in answers
        if (submission.directory / path).exists()
    ]
    if any(submission.directory.rglob("kustomization.y*ml")):
        notes.append(f"a kustomization is not applied without a script; ask for a {SCRIPT} or a browser download")
    return notes


def grade_download(attempt: GradingAttempt, name: str, download: Path, seconds_max: float) -> Grade:
    """Replays the student's inputs on the teacher's exercise, with the exercise's seed as in the browser."""
    exercise = attempt.exercise
    assert isinstance(exercise, Exercise), "the browser version has no exercises in other formats"
    try:
        outcome = replay_download(download, exercise.start.path.absolute(), seconds_max)
    except ServiceError as error:
        return not_graded(attempt, f"{name}: {error}")
    result = grade_goals(attempt, outcome.goals, [], outcome.seconds)
    return result._replace(seed=exercise.spec.seed, notes=[f"{name}: {note}" for note in outcome.notes])
