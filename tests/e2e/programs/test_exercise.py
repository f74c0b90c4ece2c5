"""An exercise from the question to the solution, with the unmodified kubectl."""

import json
import shutil
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served
from tests.serve.daemon.test_host_webhooks import webhook

pytestmark = pytest.mark.e2e

FOREIGN = Path(__file__).parents[2] / "lessons" / "exercise" / "foreign"
MENDED = '{"spec":{"selector":{"app":"shop"}}}'


class Student(Served):
    """Somebody who sits before an exercise."""

    def exercise(self, *arguments: str) -> tuple[int, str]:
        done = self.try_(sys.executable, "-m", "kubesim.cli.main", "exercise", *arguments)
        return done.code, done.output

    def start(self, name: str) -> None:
        """An exercise in the format of others."""
        code, told = self.exercise("start", name, "--allow-scripts", "--replace")
        assert code == 0, told
        assert "may not be set up as intended" not in told

    def check(self) -> list[bool]:
        """Which goals hold."""
        _, told = self.exercise("check", "-o", "json")
        return [goal["holds"] for goal in json.loads(told)["goals"]]


@pytest.fixture
def student(tmp_path: Path) -> Iterator[Student]:
    student = Student(tmp_path)
    try:
        yield student
    finally:
        student.try_(sys.executable, "-m", "kubesim.cli.main", "delete", "--all")


def test_a_student_fixes_a_service_and_restarts_the_exercise(student: Student) -> None:
    code, told = student.exercise("start", "service-without-an-answer")
    assert code == 0, told
    assert "All Pods of the shop are Running and Ready" in told
    code, told = student.exercise("check")
    assert code == 1
    assert "✘ The Pod customer gets a response from http://shop (now connection refused)\n✔ Both Pods" in told
    assert [student.exercise("hint")[1].count(". ") >= number for number in (1, 2)] == [True, True]
    assert student.try_("kubectl", "patch", "service", "shop", "-p", MENDED).code == 0
    code, told = student.exercise("check", "--wait", "30", "-o", "json")
    assert (code, json.loads(told)["solved"]) == (0, True)
    assert student.exercise("reset")[0] == 0
    assert student.exercise("check")[0] == 1
    code, told = student.exercise("start", "impatient-probe")
    assert code == 2
    assert '"service-without-an-answer" is in progress, and your changes to its cluster would be lost' in told


@pytest.mark.full("programs")
def test_a_restart_keeps_the_initial_state_that_goals_compare_with(student: Student) -> None:
    main = (sys.executable, "-m", "kubesim.cli.main")
    student.start("over-the-quota")
    student.kubectl("patch", "quota", "team-search", "-n", "team-search", "-p", 'spec: {hard: {pods: "9"}}')
    for command in ("stop", "start"):
        assert student.try_(*main, command, "-p", "exercise").code == 0
    assert "unchanged: resourcequota/team-search differed in spec.hard.pods" in student.exercise("check")[1]


def test_a_stopped_exercise_is_replaced_without_asking_only_if_this_attempt_was_solved(student: Student) -> None:
    stop = (sys.executable, "-m", "kubesim.cli.main", "stop", "-p", "exercise")
    student.start("service-without-an-answer")
    student.kubectl("patch", "service", "shop", "-p", "spec: {selector: {app: shop}}")
    assert student.exercise("check", "--wait", "60")[0] == 0
    student.run(*stop)
    assert student.exercise("start", "service-without-an-answer")[0] == 0
    student.run(*stop)
    code, told = student.exercise("start", "over-the-quota")
    assert (code, "use --replace" in told, "`kubesim start -p exercise` restores it" in told) == (2, True, True)


@pytest.mark.full("programs")
def test_exercises_in_third_party_formats_start_fail_are_solved_and_pass(
    student: Student, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    shutil.copytree(FOREIGN, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    code, told = student.exercise("start", "bakery")
    assert code == 2
    assert "runs scripts on this machine, with your permissions: setup.sh, verify.sh and cleanup.sh" in told
    student.start("bakery")
    assert student.check() == [False, False, False]
    student.kubectl("set", "image", "-n", "bakery", "deployment/oven", "oven=nginx:1.27")
    (tmp_path / "answer.txt").write_text("The tag no-such-oven does not exist.")
    assert student.check() == [True, True, True]

    student.start("small-exam")
    assert (tmp_path / "bakery" / "cleaned-up").exists()
    assert "1 of 5 points" in student.exercise("check")[1]
    student.kubectl("create", "configmap", "opening-hours", "--from-literal=monday=closed")
    student.kubectl("scale", "-n", "museum", "deployment/tickets", "--replicas=3")
    assert "5 of 5 points\nSolved." in student.exercise("check")[1]

    student.start("night-watch")
    assert student.kubectl("get", "configmap", "-n", "tower", "lantern", "-o", "jsonpath={.data.light}") == "on"
    assert student.check() == [False, False, False]
    student.kubectl("run", "guard", "--image=nginx", "-n", "tower")
    assert "The sun rises. Delete the Pod again." in student.exercise("check")[1]
    student.kubectl("delete", "pod", "guard", "-n", "tower")
    assert student.check() == [True, True, True]


@pytest.mark.full("programs")
def test_a_class_and_an_agent_are_graded_on_separate_clusters(student: Student, tmp_path: Path) -> None:
    for name, replicas in (("alice", 3), ("bob", 2)):
        folder = tmp_path / "class" / name / "small-exam"
        folder.mkdir(parents=True)
        (folder / "solve.sh").write_text(
            "kubectl create configmap opening-hours --from-literal=monday=closed\n"
            f"kubectl scale -n museum deployment/tickets --replicas={replicas}\nsleep 100\n"
        )
    command = (sys.executable, "-m", "kubesim.cli.main", "grade", str(FOREIGN / "small-exam"), "-o", "json")
    graded = student.try_(*command, "--students", str(tmp_path / "class"), "--allow-scripts")
    alice, bob = map(json.loads, graded.output.splitlines())
    assert (graded.code, alice["solved"], alice["points"], bob["points"]) == (1, True, 5, 2)
    assert alice["seconds"] > 100
    assert alice["seed"] != bob["seed"]
    agent = f"""sh -c 'grep -q "connection refused" && kubectl patch service shop -p '"'"'{MENDED}'"'"''"""
    graded = student.try_(*command[:4], "service-without-an-answer", "--agent", agent)
    assert (graded.code, "3/3 ✔" in graded.output) == (0, True), graded.output


@pytest.mark.full("programs")
def test_a_grade_explains_what_a_submission_cannot_show(student: Student, tmp_path: Path) -> None:
    files = {
        "disk-that-must-be-changed/machine.txt": "node-9",
        "manifest-for-review/backup.yaml": "{apiVersion: batch/v1beta1, kind: CronJob}",
        "over-the-quota/solve.sh": "kubesim delete -p exercise",
        "overlay-for-production/kustomization.yaml": "resources: []",
        "overlay-for-production/empty.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: empty}}",
    }
    for name, text in files.items():
        (tmp_path / "ana" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "ana" / name).write_text(text)
    names = dict.fromkeys(name.partition("/")[0] for name in files)
    command = (sys.executable, "-m", "kubesim.cli.main", "grade", *names, "--allow-scripts", "-o", "json")
    graded = student.try_(*command, "--submission", str(tmp_path / "ana"), seconds=300)
    answer, manifest, script, overlay = map(json.loads, graded.output.splitlines())
    assert answer["notes"][0].startswith("machine.txt was compared with a new cluster")
    assert manifest["goals"][0]["found"].startswith("apiVersion: batch/v1beta1, ")
    assert script["problem"] == "solve.sh stopped or deleted the cluster before its goals were checked"
    assert overlay["notes"][0].startswith("a kustomization is not applied without a script")


@pytest.mark.full("programs")
def test_an_export_beside_its_backup_is_a_solution_and_a_missing_command_is_reported(
    student: Student, tmp_path: Path
) -> None:
    exported = (
        "apiVersion: v1\nkind: Service\nmetadata: {name: shop, resourceVersion: '7'}\n"
        "spec: {clusterIP: 10.96.7.7, ports: [{port: 80}], selector: {app: shop}}"
    )
    files = {
        "ana/shop.yaml": exported,
        "ana/shop_old.yaml": exported.replace("app: shop", "app: webshop"),
        "bo/solve.sh": "kubctl set selector svc shop app=shop\ntrue\n",
    }
    for name, text in files.items():
        (tmp_path / "class" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "class" / name).write_text(text)
    command = (sys.executable, "-m", "kubesim.cli.main", "grade", "service-without-an-answer", "-o", "json")
    graded = student.try_(*command, "--students", str(tmp_path / "class"), "--allow-scripts")
    ana, bo = map(json.loads, graded.output.splitlines())
    assert ana["solved"]
    assert ana["ignored"] == [{"path": "shop_old.yaml", "reason": "shop.yaml was graded instead"}]
    assert bo["problem"] == "solve.sh: line 1: kubctl: command not found"


@pytest.mark.full("programs")
def test_a_graded_agent_reaches_neither_the_hints_nor_the_host(student: Student, tmp_path: Path) -> None:
    hook, script, seen = (tmp_path / name for name in ("hook.json", "agent.sh", "seen"))
    script.write_text(
        f"exec > {seen} 2>&1\n"
        "echo {} | kubectl create --raw /kubesim/v1/exercise/hint -f -\n"
        f"kubectl create -f {hook}\n"
        "kubectl create configmap a\n"
    )
    with socket.create_server(("127.0.0.1", 0)) as server:
        hook.write_text(json.dumps(webhook(f"https://127.0.0.1:{server.getsockname()[1]}/")))
        command = (sys.executable, "-m", "kubesim.cli.main", "grade", "service-without-an-answer")
        student.try_(*command, "--agent", f"sh {script}")
    assert '(Forbidden): path "/kubesim/v1/exercise/hint"' in seen.read_text()
    assert "an exercise never calls a URL" in seen.read_text()
