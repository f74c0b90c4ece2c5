"""Files whose paths name no exercise. In these tests, a file solves the exercises that its text names."""

import pytest

from kubesim.grading.attempts import Grade
from kubesim.grading.jobs import student_jobs
from kubesim.grading.submissions import grading
from kubesim.grading.submissions.exercises import UNNAMED_SCRIPT
from kubesim.grading.submissions.trials import UNSOLVED
from kubesim.lessons.exercise.schema import File, Goal
from tests.grading.test_reading import MANIFEST, WRONG_PORT, read

EXERCISES = [WRONG_PORT._replace(name=name) for name in ("alpha", "beta", "gamma")]


@pytest.fixture
def grades(tmp_path, monkeypatch):
    def grade(_profile, attempt):
        text = "".join((attempt.handed_in / name).read_text("utf-8") for name in attempt.solution.files)
        if "crash" in text:
            raise RuntimeError(text)
        name = attempt.exercise.name
        is_solved = name in text or (f"first-{name[0]}" in text and f"second-{name[0]}" in text)
        goals = [{"holds": is_solved} for _ in attempt.exercise.spec.expect]
        return Grade(attempt.student, name, 1, 1, is_solved, 2 if is_solved else 1, 2, 0, goals)

    def run(files):
        submitted = {f"ana/{name}": MANIFEST + f"# {text}".encode() for name, text in files.items()}
        return [job.grade(None) for job in student_jobs(read(tmp_path, submitted, *EXERCISES), None)]

    monkeypatch.setattr(grading, "grade", grade)
    return run


@pytest.mark.parametrize(
    ("files", "points"),
    [
        ({"pdb.yaml": "beta"}, [0, 2, 0]),
        ({"one.yaml": "gamma", "two.yaml": "alpha"}, [2, 0, 2]),
        ({"one.yaml": "first-b", "two.yaml": "second-b"}, [0, 2, 0]),
        ({"pdb.yaml": "alpha beta"}, [2, 0, 0]),
        ({"pdb.yaml": "alpha beta", "copy.yaml": "alpha beta"}, [2, 0, 0]),
        ({"alpha.yaml": "alpha beta", "copy.yaml": "alpha beta"}, [2, 0, 0]),
        ({"alpha.yaml": "half", "pdb.yaml": "alpha"}, [1, 0, 0]),
    ],
)
def test_a_file_counts_for_one_exercise_without_a_submission(grades, files, points):
    assert [each.points for each in grades(files)] == points


def test_only_a_file_that_solves_nothing_is_reported_as_ignored(grades):
    results = grades({"pdb.yaml": "beta", "other.yaml": "half"})
    assert [each.ignored for each in results] == [[{"path": "other.yaml", "reason": UNSOLVED}]] * 3
    assert "graded pdb.yaml" in results[1].notes[-1]


def test_an_internal_error_in_a_trial_costs_no_other_exercise_its_points(tmp_path, grades):
    files = {"ana/alpha.yaml": MANIFEST + b"# alpha", "ana/pdb.yaml": MANIFEST + b"# crash"}
    named, tried, _ = student_jobs(read(tmp_path, files, *EXERCISES), None)
    assert named.grade(None).solved
    with pytest.raises(RuntimeError):
        tried.grade(None)


@pytest.mark.parametrize("name", ["solve.sh", "notes.txt"])
def test_a_stray_script_needs_no_consent_and_is_tried_only_with_it(tmp_path, name):
    submissions = read(tmp_path, {f"ana/{name}": b"kubectl get pods", "ana/pdb.yaml": MANIFEST}, *EXERCISES)
    assert not any(job.scripts for job in student_jobs(submissions, None))
    assert [trial.paths for trial in submissions[0].trials] == [["pdb.yaml"]]
    assert (name, UNNAMED_SCRIPT) in submissions[0].ignored
    allowed = grading.read_submissions(tmp_path / "class", EXERCISES, tmp_path / "allowed", allow_scripts=True)
    assert [name] in [trial.paths for trial in allowed.submissions[0].trials]


@pytest.mark.parametrize(
    ("edit", "points"), [("", [0, 0, 0]), ("# half", [0, 0, 0]), ("# alpha", [2, 0, 0]), ("# gamma", [0, 0, 2])]
)
def test_a_copy_of_the_teachers_manifest_counts_only_for_what_its_edits_solve(grades, monkeypatch, edit, points):
    original = "beta\n# one\n# two\n# three\n"
    monkeypatch.setattr(grading, "given_contents", lambda _: [MANIFEST + f"# {original}".encode()])
    assert [each.points for each in grades({"mine.yaml": original + edit})] == points


@pytest.mark.parametrize(
    ("answers", "tried"),
    [
        ({"answer.txt": b"4"}, [["answer.txt"]]),
        ({"answer.txt": b"3", "answer (1).txt": b"4"}, []),
        ({"1/answer.txt": b"3", "2/answer.txt": b"4"}, []),
        ({"three.sh": b"echo 3 > answer.txt", "four.sh": b"echo 4 > answer.txt"}, []),
        ({"four.sh": b"echo 4 > answer.txt"}, [["four.sh"]]),
        ({"answer.txt": b"4", "other.sh": b"kubectl delete pod web"}, [["answer.txt"]]),
        ({"answer.txt": b"3", "four.sh": b"echo 4 > answer.txt"}, [["answer.txt"]]),
        (
            {"a/answer.txt": b"4", "b/answer.txt": b"4\r\n"},
            [["a/answer.txt"], ["b/answer.txt"], ["a/answer.txt", "b/answer.txt"]],
        ),
    ],
)
def test_a_student_gets_no_second_guess_at_an_answer(tmp_path, answers, tried):
    goal = Goal(say="Answer", file=File(path="answer.txt", contains=["4"]))
    asking = [each._replace(spec=each.spec.model_copy(update={"expect": [goal]})) for each in EXERCISES]
    read(tmp_path, {f"{who}/{name}": text for who in ("ana", "bob") for name, text in answers.items()}, *asking)
    allowed = grading.read_submissions(tmp_path / "class", asking, tmp_path / "allowed", allow_scripts=True)
    assert [trial.paths for trial in allowed.submissions[0].trials] == tried
