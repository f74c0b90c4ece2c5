"""What `kubesim grade` finds in the submissions of a class. No cluster is needed for that."""

import codecs
import os
from collections.abc import Mapping
from io import BytesIO
from itertools import product
from pathlib import Path
from zipfile import ZIP_BZIP2, ZIP_DEFLATED, ZipFile

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.grading.attempts import Solution
from kubesim.grading.submissions.grading import Submission, read_submissions
from kubesim.lessons.exercise import Exercise, exercises, load_exercise
from kubesim.lessons.exercise.files import judge
from kubesim.lessons.exercise.saved_text import NOT_TEXT
from kubesim.lessons.exercise.schema import File, Goal

Files = Mapping[str, bytes]
STORED = Path(__file__).parents[1] / "site" / "browser" / "stored"
DOWNLOAD = (STORED / "wrong-port.tab.json").read_bytes()
SCRIPT = b"kubectl expose deploy api --port=80\n"
MANIFEST = b"apiVersion: v1\nkind: Service\n"
WRONG_PORT = load_exercise(STORED / "wrong-port" / "exercise.yaml")
QUOTA = WRONG_PORT._replace(name="quota")


def zipped(files: Files, method: int = ZIP_DEFLATED) -> bytes:
    content = BytesIO()
    with ZipFile(content, "w", method) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return content.getvalue()


def read(tmp_path: Path, files: Files | bytes, *exercises: Exercise) -> list[Submission]:
    """Reads a directory with these files, or an archive with these bytes."""
    path = tmp_path / "class"
    if isinstance(files, bytes):
        path = tmp_path / "export.zip"
        path.write_bytes(files)
    else:
        for name, content in files.items():
            (path / name).parent.mkdir(parents=True, exist_ok=True)
            (path / name).write_bytes(content)
    return read_submissions(path, exercises or [WRONG_PORT], tmp_path / "scratch").submissions


def work_of(submission: Submission) -> list[bytes]:
    """The content of everything that would be run."""
    names = [name for each in submission.solutions for name in (*each.scripts, *each.manifests)]
    return [path.read_bytes() for path in (*submission.downloads.values(), *map(submission.directory.joinpath, names))]


LAYOUTS: dict[str, Files] = {
    "documented": {"ana/wrong-port/solve.sh": SCRIPT, "bo/wrong-port/a.yaml": MANIFEST},
    "letter case": {"ana/Wrong_Port/SOLVE.SH": SCRIPT, "bo/02 WrongPort/A.YML": MANIFEST},
    "no exercise directory": {"ana/fix.sh": SCRIPT, "bo/homework/k8s/a.json": MANIFEST},
    "a file each": {"ana.sh": SCRIPT, "wrong-port_bo.yaml": MANIFEST},
    "a zip each": {"ana.zip": zipped({"ana/wrong-port/a.sh": SCRIPT}), "bo.ZIP": zipped({"a.yaml": MANIFEST})},
    "wrappers": {"a/b/ana/wrong-port/a.sh": SCRIPT, "a/b/bo/x.zip": zipped({"y.zip": zipped({"a.yml": MANIFEST})})},
    "macOS": {"c/ana/a.sh": SCRIPT, "c/bo/a.yml": MANIFEST, "__MACOSX/c/ana/._a.sh": b"\0", "c/.DS_Store": b"\0"},
    "by exercise": {"wrong-port/ana/a.sh": SCRIPT, "wrong-port/bo/a.yaml": MANIFEST},
    "Moodle": {"ana_12_assignsubmission_file_/a.sh": SCRIPT, "bo_13_assignsubmission_file/a.yaml": MANIFEST},
    "Moodle, flat": {"ana_12_assignsubmission_file_a.sh": SCRIPT, "bo_13_assignsubmission_file_a.yaml": MANIFEST},
    "Canvas": {"ana_12_3456_solve-1.sh": SCRIPT, "bo_LATE_13_3457_my work.zip": zipped({"w/a.yaml": MANIFEST})},
    "Blackboard": {
        "Lab 1_ana_attempt_2025-01-30-10-00-00_solve.sh": b"false",
        "Lab 1_ana_attempt_2025-01-31-10-00-00_solve.sh": SCRIPT,
        "Lab 1_ana_attempt_2025-01-31-10-00-00.txt": b"Name: Ana",
        "Lab 1_bo_Versuch_2025-01-31-10-00-00_a.yaml": MANIFEST,
    },
    "ILIAS": {"Lab/Lab.xlsx": b"PK", "Lab/Abgaben/ana/a.sh": SCRIPT, "Lab/Abgaben/bo/a.yaml": MANIFEST},
    "GitHub Classroom": {
        "wrong-port-submissions/wrong-port-ana/a.sh": SCRIPT,
        "wrong-port-submissions/wrong-port-ana/.git/hooks/pre-push.sample": b"#!/bin/sh",
        "wrong-port-submissions/wrong-port-bo/k8s/a.yaml": MANIFEST,
        "wrong-port-submissions/wrong-port-bo/docs/README.md": b"# Lab",
    },
}


@pytest.mark.parametrize(
    ("layout", "form"),
    [
        *product(LAYOUTS, ["directory", "zip"]),
        # A lone archive with the two other layouts could just as well be one student's.
        *product(sorted(LAYOUTS.keys() - {"a file each", "by exercise"}), ["zip in a directory"]),
    ],
)
def test_every_layout_gives_the_same_students_and_solutions(layout: str, form: str, tmp_path: Path) -> None:
    files = LAYOUTS[layout]
    forms: dict[str, Files | bytes] = {"directory": files, "zip": zipped(files)}
    found = read(tmp_path, forms.get(form, {"export.zip": zipped(files)}))
    assert [(each.student, work_of(each)) for each in found] == [("ana", [SCRIPT]), ("bo", [MANIFEST])]


def test_a_single_student_is_not_taken_for_a_class(tmp_path: Path) -> None:
    found = read(tmp_path, {"ana/wrong-port/a.sh": SCRIPT, "ana/quota/a.yaml": MANIFEST}, WRONG_PORT, QUOTA)
    assert [(each.student, work_of(each)) for each in found] == [("ana", [SCRIPT]), ("ana", [MANIFEST])]


def test_the_exports_of_several_assignments_make_one_table(tmp_path: Path) -> None:
    """Moodle renumbers the students for each assignment. The export's name includes the assignment's name."""
    files = {
        "K8S-Wrong port-7.zip": zipped({f"{name}_assignsubmission_file_/a.sh": SCRIPT for name in ("ana_1", "bo_2")}),
        **{f"K8S-Quota-8/{name}_assignsubmission_file_/a.yml": MANIFEST for name in ("ana_3", "bo_4")},
    }
    assert [(each.student, work_of(each)) for each in read(tmp_path, files, WRONG_PORT, QUOTA)] == list(
        product(["ana", "bo"], [[SCRIPT], [MANIFEST]])
    )


def test_the_students_of_an_anonymous_canvas_export_are_named_by_their_ids(tmp_path: Path) -> None:
    files = {
        "anon_aB3xZ_8811_solve.sh": SCRIPT,
        "anon_aB3xZ_8812_old.yaml": MANIFEST,
        "anon_23456_8813_a.yaml": MANIFEST,
        "LATE_anon_Qr7Tm_8814_work.zip": zipped({"a.sh": SCRIPT}),
    }
    found = {each.student: work_of(each) for each in read(tmp_path, zipped(files))}
    assert found == {"aB3xZ": [SCRIPT], "23456": [MANIFEST], "Qr7Tm": [SCRIPT]}


def test_students_with_the_same_name_stay_apart_and_accents_survive(tmp_path: Path) -> None:
    """macOS writes decomposed UTF-8 names without setting the UTF-8 flag."""
    names = ("Li_1_assignsubmission_file_", "Li_2_assignsubmission_file_", "ZoeXX_3_assignsubmission_file_")
    archive = zipped({f"{name}/a.sh": SCRIPT for name in names}).replace(b"ZoeXX", "Zoe\u0308".encode())
    assert [each.student for each in read(tmp_path, archive)] == ["Li (1)", "Li (2)", "Zoë"]


@pytest.mark.parametrize(
    "content",
    [
        "echo ä\r\n".encode(),
        "echo ä\r".encode("utf-8-sig"),
        "echo ä\r\n".encode("utf-16"),
        codecs.BOM_UTF16_BE + "echo ä\n".encode("utf-16-be"),
        "echo ä\r\n".encode("cp1252"),
    ],
)
def test_text_is_normalized_to_utf_8_with_line_feeds(content: bytes, tmp_path: Path) -> None:
    assert work_of(read(tmp_path, {"ana/solve.sh": content})[0]) == ["echo ä\n".encode()]


@pytest.mark.parametrize(
    "content", ["echo".encode("utf-16-le"), "echo".encode("utf-32"), "echo".encode("utf-16")[:-1], b"\x89PNG\0"]
)
def test_a_script_that_is_not_text_is_reported_and_a_binary_file_is_kept(content: bytes, tmp_path: Path) -> None:
    files = {"ana/solve.sh": b"cat logo.png", "ana/logo.png": content, "ben/solve.sh": content}
    ana, ben = read(tmp_path, files)
    assert ((ana.directory / "logo.png").read_bytes(), ana.ignored) == (content, [])
    assert (ben.solutions, [each.reason for each in ben.ignored]) == ([], [NOT_TEXT])


@pytest.mark.parametrize("name", ["ANSWER.TXT", "answer.txt.txt", "answer-1.txt", "answer (2).txt", "out/answer.txt"])
def test_a_file_that_a_goal_reads_is_found_under_another_spelling(name: str, tmp_path: Path) -> None:
    """Notepad, browsers and Canvas rename files."""
    goal = Goal(say="Answer", file=File(path="answer.txt", contains=["4"]))
    exercise = WRONG_PORT._replace(spec=WRONG_PORT.spec.model_copy(update={"expect": [goal]}))
    (found,) = read(tmp_path, {f"ana/wrong-port/{name}": b"4"}, exercise)
    assert ((found.directory / "answer.txt").read_text(), found.solutions, found.ignored) == ("4", [Solution()], [])


def test_an_answer_that_is_not_text_reaches_its_goal_which_says_so(tmp_path: Path) -> None:
    goal = Goal(say="Answer", file=File(path="answer.txt", contains=["4"]))
    exercise = WRONG_PORT._replace(spec=WRONG_PORT.spec.model_copy(update={"expect": [goal]}))
    (found,) = read(tmp_path, {"ana/solve.sh": SCRIPT, "ana/answer.txt": "4".encode("utf-32")}, exercise)
    assert judge(goal.file, found.directory, {}) == (False, f"answer.txt is {NOT_TEXT}")


def test_a_second_copy_of_an_answer_is_reported_with_the_copy_that_was_read(tmp_path: Path) -> None:
    goal = Goal(say="Answer", file=File(path="answer.txt", contains=["4"]))
    exercise = WRONG_PORT._replace(spec=WRONG_PORT.spec.model_copy(update={"expect": [goal]}))
    (found,) = read(tmp_path, {"ana/answer.txt": b"3", "ana/answer (1).txt": b"4"}, exercise)
    assert found.ignored == [("answer (1).txt", "answer.txt was read instead")]


def test_a_file_counts_for_the_exercise_of_its_name_if_that_has_no_other(tmp_path: Path) -> None:
    files = {"ana/quota/wrong-port.yaml": MANIFEST, "bo/quota/wrong-port.yaml": MANIFEST, "bo/wrong-port/a.sh": SCRIPT}
    found = read(tmp_path, files, WRONG_PORT, QUOTA)
    assert [work_of(each) for each in found] == [[MANIFEST], [MANIFEST], [SCRIPT], [MANIFEST]]


@pytest.mark.parametrize(
    ("files", "solutions", "ignored"),
    [
        ({"solve.sh": SCRIPT, "old.sh": b"x", "a.yaml": MANIFEST}, ["solve.sh"], ["a.yaml", "old.sh"]),
        ({"a.sh": SCRIPT, "b.sh": b"true"}, [], ["a.sh", "b.sh"]),
        ({"main.sh": b"./lib.sh", "lib.sh": b"kubectl apply -f a.yaml", "a.yaml": MANIFEST}, ["main.sh", "a.yaml"], []),
        ({"run": b"#!/bin/sh", "notes.pdf": b"%PDF\0"}, ["run"], ["notes.pdf"]),
        ({"fix.sh": b"# fix.sh", "z/fix.sh": b"# fix.sh"}, ["fix.sh"], ["fix.sh"]),
        ({"routing.table.json": MANIFEST}, ["routing.table.json"], []),
        ({"a/b.yml": MANIFEST, "a.zip": zipped({"b.yml": b"kind: Pod"})}, ["b.yml"], ["a/b.yml"]),
        ({"b/c.yml": MANIFEST, "a.yml": WRONG_PORT.manifests()["start.yaml"].encode()}, ["a.yml, b/c.yml"], []),
        ({"a.yml": b"kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4", "k8s/b.yml": MANIFEST}, ["b.yml"], ["a.yml"]),
        ({"commands.txt": SCRIPT}, ["commands.txt"], []),
        ({"a.yml": MANIFEST, "ns.yml": b"kind: Namespace", "old/b.yml": MANIFEST}, ["ns.yml, a.yml"], ["old/b.yml"]),
        ({"a.yml": MANIFEST, "start.yaml": WRONG_PORT.manifests()["start.yaml"].encode()}, ["start.yaml, a.yml"], []),
        ({"exercise.yaml": b"kind: Exercise", "package.json": b"{}"}, [], ["exercise.yaml", "package.json"]),
    ],
)
def test_each_file_is_used_or_reported_as_skipped(
    files: Files, solutions: list[str], ignored: list[str], tmp_path: Path
) -> None:
    (found,) = read(tmp_path, {f"ana/wrong-port/{name}": content for name, content in files.items()})
    assert [each.name for each in found.solutions] == solutions
    assert sorted(each.path.removeprefix("wrong-port/") for each in found.ignored) == ignored


def test_a_script_finds_its_files_in_any_letter_case(tmp_path: Path) -> None:
    (found,) = read(tmp_path, {"ana/solve.sh": b"kubectl apply -f k8s/svc.yaml", "ana/K8s/Svc.yaml": MANIFEST})
    assert ((found.directory / "k8s" / "svc.yaml").read_bytes(), found.ignored) == (MANIFEST, [])


def test_a_download_belongs_to_the_exercise_that_it_was_saved_from(tmp_path: Path) -> None:
    files = {"ana/quota/work.txt": DOWNLOAD, "bo.txt": DOWNLOAD, "x.tab.json": DOWNLOAD, "x.tab (1).json": DOWNLOAD}
    found = read(tmp_path, files, WRONG_PORT, QUOTA)
    assert [(each.student, each.exercise.name) for each in found if each.downloads] == [
        (name, "wrong-port") for name in ("ana", "bo", "x", "x.tab (1).json")
    ]


def test_what_cannot_be_read_is_reported_and_the_rest_is_graded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.grading.submissions.entries.FILE_BYTES_MAX", 10_000)
    nested = zipped({"a.sh": SCRIPT})
    for _ in range(20):
        nested = zipped({"z.zip": nested})
    (tmp_path / "class" / "ana").mkdir(parents=True)
    (tmp_path / "secret.yaml").write_bytes(MANIFEST)
    (tmp_path / "class" / "ana" / "link.yaml").symlink_to(tmp_path / "secret.yaml")
    os.mkfifo(tmp_path / "class" / "ana" / "pipe.yaml")
    files = {
        "ana/solve.sh": SCRIPT,
        "ana/a.zip": zipped({"../../../up.sh": SCRIPT, "large.yaml": b" " * 10**6}),
        "ana/b.zip": zipped({"a.yaml": MANIFEST}, ZIP_BZIP2),
        "ana/c.zip": nested,
        "bo.zip": zipped({"solve.sh": SCRIPT})[:-30],
    }
    ana, bo = read(tmp_path, files)
    assert work_of(ana) == [SCRIPT]
    assert [each.reason for each in (*ana.ignored, *bo.ignored)] == [
        "a link that leads out of the submission",
        "not a regular file",
        "its path leads out of the archive",
        "exceeds the size limit",
        "unsupported compression method; extract the archive first",
        "nested too deeply",
        "not a valid zip archive",
    ]


BULK = [f"m{number}.py" for number in range(30)]
BESIDE_THE_SOLUTION = [
    [f".venv/lib/{name}" for name in BULK],
    [f"node_modules/{name}" for name in BULK],
    [f"{directory}/{name}" for directory in (".git/objects", "__MACOSX") for name in BULK],
    ["env/pyvenv.cfg", "env/bin/pip", *(f"env/lib/{name}" for name in BULK)],
    ["pyvenv.cfg", "Scripts/pip", *(f"Lib/{name}" for name in BULK)],
    ["env/conda-meta/history", *(f"env/{name}" for name in BULK)],
]


def test_environments_and_dependencies_do_not_count_towards_the_limits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.grading.submissions.entries.STUDENT_ENTRIES_MAX", 20)
    monkeypatch.setattr("kubesim.grading.submissions.entries.FILE_BYTES_MAX", 1000)  # Less than each archive.
    files = {}
    for number, names in enumerate(BESIDE_THE_SOLUTION):
        project = {**dict.fromkeys(names, b"#!/bin/sh"), "work/fix.sh": SCRIPT}
        files |= {f"directory-{number}/{name}": content for name, content in project.items()}
        files[f"archive-{number}.zip"] = zipped(project)
    assert [(work_of(each), each.ignored) for each in read(tmp_path, files)] == [([SCRIPT], [])] * 12


def test_a_large_directory_is_read_last_and_its_unread_files_are_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.grading.submissions.entries.STUDENT_ENTRIES_MAX", 20)
    files = {**{f"ana/data/{name}": b"" for name in BULK}, "ana/wrong-port/a.yaml": MANIFEST, "bo/a.sh": SCRIPT}
    ana, _ = read(tmp_path, files)
    assert work_of(ana) == [MANIFEST]
    assert ana.ignored[-2:] == [
        ("data/m5.py", "the submission has more than 20 files"),
        ("data", "4 more of its entries were not read: the submission has more than 20 files"),
    ]


PARTS = ["..", "", "a", "A", "wrong-port", "solve.sh", "a.yaml", "..zip", "x" * 300, "C:\\", "a_1_234_..", "\n"]


@settings(max_examples=60, deadline=None)
@given(st.lists(st.lists(st.sampled_from(PARTS), min_size=1, max_size=4).map("/".join), unique=True, max_size=6))
def test_no_file_name_in_an_archive_prevents_grading_the_other_students(
    tmp_path_factory: pytest.TempPathFactory, names: list[str]
) -> None:
    directory = tmp_path_factory.mktemp("names")
    archive = zipped(dict.fromkeys(filter(None, names), SCRIPT + MANIFEST))
    found = read(directory, {"ana/solve.sh": SCRIPT, "bo.zip": archive})
    assert [work_of(each) for each in found if each.student == "ana"] == [[SCRIPT]]
    assert sorted(path.name for path in directory.iterdir()) == ["class", "scratch"]


@pytest.mark.parametrize("group", ["team_a", "team_1", "the_2_of_us"])
def test_the_name_of_a_canvas_group_can_have_underscores(tmp_path: Path, group: str) -> None:
    files = {f"{group}_1234_56789_a.yaml": MANIFEST, f"{group}_LATE_1234_56790_b_1_2025_c.yaml": MANIFEST}
    assert [each.student for each in read(tmp_path, zipped(files))] == [group]


def test_a_year_in_a_file_name_is_not_a_canvas_id(tmp_path: Path) -> None:
    assert len(read(tmp_path, zipped({f"lab_a_1_2025_{name}.sh": SCRIPT for name in ("ana", "bo")}))) == 2


@pytest.mark.parametrize(
    "files",
    [
        {"ana/wrong-port.sh": SCRIPT, "ana/another.sh": b"false"},
        {"ana/fix.sh": SCRIPT, "ana/over-the-quota.yaml": MANIFEST},
        {"ana_wrong-port.zip": zipped({"a.sh": SCRIPT}), "ana_over-the-quota.zip": zipped({"solve.sh": b"false"})},
    ],
)
def test_one_exercise_is_graded_without_the_solutions_of_others(files: Files, tmp_path: Path) -> None:
    assert list(map(work_of, read(tmp_path, files))) == [[SCRIPT]]


def test_a_manifest_stays_in_its_assignment_if_it_has_the_name_of_another_exercise(tmp_path: Path) -> None:
    files = {"wrong-port/ana/quota.yaml": MANIFEST, "wrong-port/bo/a.yaml": MANIFEST}
    assert list(map(work_of, read(tmp_path, files, WRONG_PORT, QUOTA)[::2])) == [[MANIFEST], [MANIFEST]]


def test_a_file_does_not_replace_a_given_one_of_the_same_name_in_another_directory(tmp_path: Path) -> None:
    files = {
        "ana/gallery/production/kustomization.yaml": b"production",
        "ana/solve.sh": b"cat gallery/base/kustomization.yaml",
        "bo/base/kustomization.yaml": b"base",
        "bo/production/kustomization.yaml": b"production",
    }
    found = read(tmp_path, files, load_exercise(exercises()["overlay-for-production"]))
    assert [{path.parent.name: path.read_text() for path in each.directory.glob("gallery/*/*")} for each in found] == [
        {"production": "production"},
        {"base": "base", "production": "production"},
    ]


@pytest.mark.parametrize(
    ("solution", "is_applied"),
    [("get pods", False), ("apply -f ./a.yaml", True), ("apply -f a.yaml --dry-run=server", False)],
)
def test_the_copies_of_a_manifest_that_a_goal_reads_are_applied_only_if_the_solution_applies_it(
    solution: str, is_applied: bool, tmp_path: Path
) -> None:
    fields = {"expect": [Goal(say="File", file=File(path="a.yaml", contains=["v1"]))], "solution": [solution]}
    exercise = WRONG_PORT._replace(spec=WRONG_PORT.spec.model_copy(update=fields))
    (found,) = read(tmp_path, {"ana/a.yaml": MANIFEST, "ana/a (1).yaml": MANIFEST}, exercise)
    assert work_of(found) == ([MANIFEST] * 2 if is_applied else [])


def test_a_file_above_the_directory_of_the_script_is_reported_as_such(tmp_path: Path) -> None:
    files = {"ana/bin/solve.sh": b"kubectl apply -f ../a.yaml", "ana/a.yaml": MANIFEST}
    assert read(tmp_path, files)[0].ignored == [("a.yaml", "outside of the directory in which solve.sh runs")]


def test_a_script_can_apply_a_sibling_directory(tmp_path: Path) -> None:
    files = {"ana/scripts/solve.sh": b"kubectl apply -f k8s/", "ana/k8s/a.yaml": MANIFEST, "bo/solve.sh": SCRIPT}
    assert read(tmp_path, files)[0].ignored == []


def test_a_link_to_another_student_is_not_followed_in_a_nested_class(tmp_path: Path) -> None:
    link = tmp_path / "class" / "wrong-port-submissions" / "bo" / "solve.sh"
    link.parent.mkdir(parents=True)
    link.symlink_to("../ana/solve.sh")
    assert list(map(work_of, read(tmp_path, {"wrong-port-submissions/ana/solve.sh": SCRIPT}))) == [[SCRIPT], []]


def test_a_truncated_download_is_left_for_the_replay_to_report(tmp_path: Path) -> None:
    assert work_of(read(tmp_path, {"ana/a.tab.json": DOWNLOAD[:200]})[0]) == [DOWNLOAD[:200]]


def test_a_script_finds_an_edited_file_that_was_uploaded_without_its_directory(tmp_path: Path) -> None:
    exercise = WRONG_PORT._replace(spec=WRONG_PORT.spec.model_copy(update={"gives": {"web/a.yaml": "broken"}}))
    (found,) = read(tmp_path, {"ana/solve.sh": b"kubectl apply -f web/a.yaml", "ana/a.yaml": MANIFEST}, exercise)
    assert (found.directory / "web/a.yaml").read_bytes() == MANIFEST


def test_an_archive_in_another_format_is_reported_as_such(tmp_path: Path) -> None:
    (tmp_path / "ana.tar.gz").touch()
    (ignored,) = read_submissions(tmp_path, [WRONG_PORT], tmp_path / "scratch").ignored
    assert ignored.reason == "only zip archives are read; extract it first"


@pytest.mark.parametrize("name", ["pod-1.yaml", "pod-1-2.yaml", "pod-1 (1).yaml"])
def test_a_script_finds_the_renamed_copy_of_a_numbered_file(name: str, tmp_path: Path) -> None:
    files = {"ana/solve.sh": b"kubectl apply -f pod-1.yaml", f"ana/{name}": MANIFEST, "ana/pod-0.yaml": b""}
    assert (read(tmp_path, files)[0].directory / "pod-1.yaml").read_bytes() == MANIFEST


def test_a_file_belongs_to_the_exercise_whose_script_names_it(tmp_path: Path) -> None:
    files = {"ana/wrong-port.sh": b"kubectl apply -f ./a.yaml", "ana/a.yaml": MANIFEST, "ana/quota.sh": SCRIPT}
    found = read(tmp_path, files, WRONG_PORT, QUOTA)
    assert [((each.directory / "a.yaml").exists(), each.ignored) for each in found] == [(True, []), (False, [])]
