"""Downloads and saved browser sessions of another build of kubesim. Commit 5b634c66 saved the files in stored/."""

import gzip
import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.grading.journal_replay import OTHER_BUILD, decode_journal, replay
from kubesim.lessons.course import read_course
from kubesim.site.browser.generated_values import GeneratedValues
from kubesim.site.browser.links import pack_directory
from tests.cli.learn.test_exercise_solutions import SUCCEEDED, UNKNOWN, exercise
from tests.site.browser.page import Page
from tests.stored import EARLIER_DOWNLOAD

Visit = Callable[..., Page]
STORED = Path(__file__).parent / "stored"
EXERCISE = STORED / "wrong-port"
DOWNLOAD = STORED / "wrong-port.tab.json"


def call(*arguments: object) -> tuple[int, str]:
    result = CliRunner().invoke(kubesim, list(map(str, arguments)), standalone_mode=False, catch_exceptions=False)
    return result.return_value, result.stdout


def edited_exercise(tmp_path: Path, old: str, new: str) -> Path:
    file = shutil.copytree(EXERCISE, tmp_path / "edited") / "exercise.yaml"
    file.write_text(file.read_text().replace(old, new))
    return file


def test_a_download_of_an_older_build_is_solved_and_not_reported_as_edited(tmp_path: Path) -> None:
    renamed = shutil.copy(DOWNLOAD, tmp_path / "ana.json")
    code, said = call("run", renamed, "--shared", EXERCISE, "--quiet")
    assert (code, "Solved" in said, "edited" in said) == (0, True, False)


def test_a_saved_session_of_an_older_build_reopens_and_its_download_is_graded(visit: Visit) -> None:
    page = visit(kept=gzip.decompress((STORED / "wrong-port.kept.gz").read_bytes()))
    assert page.type("kubectl get configmap mine -o name; cat note") == "configmap/mine\nhi"
    page.type("kubectl delete service api; kubectl expose deployment api --port=80")
    replayed = replay(decode_journal(page.ask("journal").encode(), ""), EXERCISE / "exercise.yaml")
    assert replayed.sheet["solved"]
    assert replayed.notes() == EARLIER_DOWNLOAD


def test_pod_names_and_edited_manifests_are_adapted_to_the_replay(visit: Visit, tmp_path: Path) -> None:
    """A different seed simulates another build, which generates different names, UIDs and cluster IPs."""
    page = visit(shared=pack_directory(EXERCISE))
    first, second = page.type("kubectl get pods -l app=api -o name").split()
    page.type(f"kubectl label {first}x\x7f tier=back")
    page.type(f"kubectl label pod {second.removeprefix('pod/')[:-2]}\t tier=back")
    page.ask("keys", text="kubectl edit service api\r")
    page.ask("edited", text=page.all("edit")[0]["text"].replace("app: apl", "tier: back"))
    page.type("kubectl get service api -o yaml > api.yaml")
    page.ask("write", path="api.yaml", text=page.ask("read", path="api.yaml").replace("Port: 8080", "Port: 80"))
    page.type("kubectl replace -f api.yaml")
    journal = decode_journal(page.ask("journal").encode(), "")
    journal.segments[0].build = "another"
    replayed = replay(journal, edited_exercise(tmp_path, "spec:\n", "spec:\n  seed: 2\n"))
    assert replayed.sheet["solved"], replayed.terminal
    assert (replayed.notes()[0], len(set(replayed.replaced_names.values()))) == (OTHER_BUILD, 2)


def test_names_are_adapted_to_another_template_hash(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    """Release 0.3.0 computed another hash for a template with a quantity such as 128Mi."""
    with monkeypatch.context() as patched:
        patched.setattr("kubesim.controllers.deployment.revision.compute_hash", lambda *_: "bcdf456789")
        page = visit(shared=pack_directory(EXERCISE))
    first, second = page.type("kubectl get pods -l app=api -o name").split()
    page.type(f"kubectl label {second} a=1")
    page.type(f"kubectl label pod api-bc\t{first[-5:-1]}\tb=1")
    page.type("kubectl label replicaset/api-b\tc=1")
    terminal = replay(decode_journal(page.ask("journal").encode(), "")).terminal
    labeled = re.findall(r"/api-\w+-?(\w*) labeled", terminal)
    assert labeled == [second[-5:], first[-5:], ""], terminal


def test_a_mistyped_pod_name_is_not_corrected(visit: Visit) -> None:
    page = visit(shared=pack_directory(EXERCISE))
    page.type("kubectl delete pod api-bbbbbbbbbb-bbbbb --wait=false")
    replayed = replay(decode_journal(page.ask("journal").encode(), ""))
    assert (replayed.is_same, replayed.replaced_names) == (True, {})


def test_a_restart_from_a_snapshot_keeps_lost_and_reached_goals(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    """A reload must not undo downtime, or turn a fix into a goal that held from the start."""
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    first = visit(shared=pack_directory(EXERCISE))
    first.type("kubectl scale deployment api --replicas=0; sleep 5; kubectl scale deployment api --replicas=2")
    first.type("kubectl set selector service api app=api; sleep 20")
    goals = replay(decode_journal(visit(kept=first.tab.kept()).ask("journal").encode(), "")).sheet["goals"]
    assert [(each["holds"], each["given"], each["lost"]) for each in goals] == [
        (True, False, False),
        (False, False, False),
        (False, True, True),
    ]


def test_a_class_of_downloads_is_graded_by_the_teachers_goals(tmp_path: Path) -> None:
    exercise = edited_exercise(tmp_path, 'to: "http://api"', 'to: "http://api:81"')
    (students := tmp_path / "class").mkdir()
    (students / "ana_12_3456_wrong-port.tab-1.json").write_text(DOWNLOAD.read_text(), "utf-16")
    (students / "bo_13_3457_wrong-port.tab.json").write_text(DOWNLOAD.read_text()[:-50])
    code, said = call("grade", exercise, "--students", students, "-o", "json")
    ana, bo = map(json.loads, said.splitlines())
    assert (code, ana["student"], ana["points"], ana["possible"], ana["problem"]) == (1, "ana", 2, 4, "")
    assert (bo["points"], 'is not a file saved by "Download"' in bo["problem"]) == (0, True)


def test_a_download_must_pass_the_durability_check(visit: Visit, tmp_path: Path) -> None:
    page = visit(shared=pack_directory(EXERCISE))
    page.type("kubectl label pods -l app=api tier=back; kubectl delete service api")
    page.type("kubectl expose deployment api --port=80 --selector=tier=back")
    journal = decode_journal(page.ask("journal").encode(), "")
    assert replay(journal).sheet["solved"]
    durable = edited_exercise(tmp_path, "spec:\n", "spec:\n  checkDurability: true\n")
    assert replay(journal, durable).sheet["goals"][0]["temporary"]


def test_grading_a_course_covers_its_exercises_and_practices(visit: Visit, tmp_path: Path) -> None:
    steps = [step for step in read_course("first-class").steps if not step.startswith("lesson/")]
    practice = next(step for step in steps if step.startswith("practice/"))
    (students := tmp_path / "class").mkdir()
    (students / "ana.tab.json").write_text(visit(practice).ask("journal"))
    grades = map(json.loads, call("grade", "first-class", "--students", students, "-o", "json")[1].splitlines())
    assert {each["exercise"]: each["problem"] for each in grades} == {
        step.partition("/")[2]: "" if step == practice else "nothing was submitted" for step in steps
    }


def test_names_and_addresses_that_the_student_chose_are_not_adapted(visit: Visit) -> None:
    """All letters of "https" are in the alphabet of generated names."""
    cluster = visit(shared=pack_directory(EXERCISE)).tab.running.cluster
    values = GeneratedValues()
    values.follow(cluster)
    adapted = [values.in_argument("api-https", cluster), values.in_manifest("clusterIP: 10.96.0.9", "clusterIP: 10.9")]
    assert adapted == ["api-https", "clusterIP: 10.96.0.9"]


def test_an_undecided_goal_finishes_the_step_and_its_download_has_no_verdict(visit: Visit, tmp_path: Path) -> None:
    directory = tmp_path / "mine"
    directory.mkdir()
    exercise(directory, SUCCEEDED)
    page = visit(shared=pack_directory(directory))
    page.type(f"kubectl {UNKNOWN}; sleep 60")
    sheet = page.ask("do/exercise")
    assert (sheet["solved"], sheet["done"], sheet["goals"][0]["undecided"]) == (False, True, True)
    (tmp_path / "ana.json").write_text(page.ask("journal"))
    code, said = call("run", tmp_path / "ana.json", "--shared", directory, "--quiet")
    assert (code, "? It succeeded (undecided: " in said, "No verdict;" in said) == (2, True, True)
