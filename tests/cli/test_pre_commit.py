"""Which lessons and exercises the pre-commit hooks run."""

from pathlib import Path

import pytest

from kubesim.cli.pre_commit import affected_steps, check_files
from kubesim.lessons.exercise.library import exercises

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 10s
  cluster: {nodes: 1}
  steps: [{kubectl: apply -f FILE}]
  expect: [{eventually: {get: pod/web, where: {status.phase: Running}}}]
"""
POD = "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: 'nginx:1.27'}]}}\n"
FILES = {
    "README.md": "",
    "other/README.md": "",
    "other/scenario.yaml": "name: my load test",
    "single.yaml": SCENARIO.replace("FILE", "course/app.yaml"),
    "course/app.yaml": POD,
    "course/common/app.yaml": POD,
    "course/unused.yaml": "{{ kubesim.dev/",
    "course/a/scenario.yaml": SCENARIO.replace("FILE", "manifests/app.yaml"),
    "course/a/manifests/app.yaml": POD,
    "course/b/scenario.yaml": SCENARIO.replace("FILE", "../app.yaml"),
    "course/c/scenario.yaml": SCENARIO.replace("FILE", "../common -f ../a/manifests/app.yaml"),
    "course/d/scenario.yaml": SCENARIO.replace("FILE", "../app.yaml").replace("1}", "1, schedulerConfig: s.yaml}"),
    "course/d/s.yaml": "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, "
    "profiles: [{plugins: {multiPoint: {enabled: [{name: 'mine.py:Mine'}]}}}]}",
    "course/e/exercise.yaml": exercises()["who-eats-the-memory"].read_text("utf-8").replace("start.", "../app."),
}


@pytest.fixture(autouse=True)
def _repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text, "utf-8")


@pytest.mark.parametrize(
    ("kind", "changed", "steps"),
    [
        ("scenario", "README.md other/README.md course/unused.yaml course/e/exercise.yaml", ""),
        ("scenario", "course/a/scenario.yaml", "a"),
        ("scenario", "course/a/scenario.yaml course/a/manifests/app.yaml", "a c"),
        ("scenario", "course/app.yaml", "b d"),
        ("scenario", "course/common/app.yaml", "c"),
        ("exercise", "course/app.yaml course/a/scenario.yaml", "e"),
    ],
)
def test_a_hook_runs_each_step_that_has_or_shares_a_changed_file_once(kind: str, changed: str, steps: str) -> None:
    expected = [Path("course", step, f"{kind}.yaml") for step in steps.split()]
    assert affected_steps(kind, [Path(each) for each in changed.split()]) == expected


def test_a_scenario_with_another_file_name_is_run_itself() -> None:
    assert affected_steps("scenario", [Path("single.yaml")]) == [Path("single.yaml")]


def test_a_step_is_run_if_its_shared_manifest_has_become_invalid() -> None:
    Path("course/common/app.yaml").write_text("{")
    assert affected_steps("scenario", [Path("course/common/app.yaml")]) == [Path("course/c/scenario.yaml")]


def test_a_hook_fails_with_the_message_of_a_broken_lesson(
    capfd: pytest.CaptureFixture[str],
) -> None:
    manifest = Path("course/a/manifests/app.yaml")
    manifest.write_text(POD.replace("1.27", "1.161"))
    assert check_files("scenario", [str(manifest)]) == 1
    out, err = capfd.readouterr()
    assert "pod/web" in out
    assert f"{Path('course/a/scenario.yaml')} did not pass" in err


def test_a_hook_fails_with_the_reason_if_a_lesson_has_no_verdict(capfd: pytest.CaptureFixture[str]) -> None:
    file = Path("course/a/scenario.yaml")
    file.write_text(file.read_text().replace("eventually: {get: pod/web,", "never: {get: pods, selector: app=wbe,"))
    assert check_files("scenario", [str(file)]) == 2
    assert "no verdict" in "".join(capfd.readouterr()).lower()


@pytest.mark.parametrize(("codes", "expected"), [([2, 1], 1), ([2, 0], 2)])
def test_a_missing_verdict_does_not_hide_a_later_failure(monkeypatch, codes: list[int], expected: int) -> None:
    monkeypatch.setattr("kubesim.cli.pre_commit.affected_steps", lambda *_: [Path("a"), Path("b")])
    monkeypatch.setattr("subprocess.call", lambda _: codes.pop(0))
    assert check_files("exercise", []) == expected
