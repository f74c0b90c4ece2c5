"""What depends on a behavior that the real cluster lacks is not comparable. A simulated run replaces that cluster."""

import pytest

from kubesim.api import json_codec
from kubesim.cli.comparison.lessons import exit_code
from kubesim.compare.scenarios.recordings import SUFFIX, compared, run_directories, save_recording
from kubesim.compare.scenarios.simulating import compare_with_simulation, simulate
from kubesim.history.compare.lesson_results import LessonResult, is_success, verdict_of
from kubesim.history.compare.pair import Rules
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.outline import Outline

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: tiers}
spec:
  title: Tiers
  cluster: {nodes: 1}
  until: 60s
  steps:
    - kubectl: run job --image=example.com/job:1 --restart=Never OPTIONS
    - {at: 1s, kubectl: 'create deployment web --image=nginx:1.27 --replicas=2'}
  expect:
    - {eventually: {get: pod/job, where: {status.phase: Succeeded}}, say: the job ends}
    - {eventually: {get: deployment/web, where: {status.readyReplicas: 2}}, say: two replicas are ready}
"""
DESCRIBED = 'cluster.images={"example.com/job:1": {runsFor: 10s}}'
ANNOTATED = r"--annotations=kubesim.dev/behavior={\"runsFor\":10}"
STAND_IN = 'replay.standIns={"example.com/job:1": {image: "busybox:1.36", command: [sleep, "10"]}}'


def scenario(directory, *overrides, options=""):
    (directory / "scenario.yaml").write_text(SCENARIO.replace("OPTIONS", options))
    return load_scenario(directory / "scenario.yaml", overrides)


def compare(directory, on_real, in_kubesim, undescribed=()):
    real, simulated = run_directories(directory)
    first, _, rest = simulate(on_real, 99, Outline(), undescribed=undescribed).partition(b"\n")
    row = json_codec.loads(first)
    row["meta"].pop("withoutBehaviors", None)
    row["meta"] |= {"seed": -1, "replay": {"cluster": "minikube"}}
    save_recording(real / f"1{SUFFIX}", json_codec.dumps(row) + b"\n" + rest)
    return compare_with_simulation(in_kubesim, real, simulated, Rules())


def statuses(report):
    return [report.status, *(row.status for row in report.expectations)]


def test_only_what_depends_on_the_behavior_of_an_image_is_not_comparable(tmp_path) -> None:
    report = compare(tmp_path, scenario(tmp_path), scenario(tmp_path, DESCRIBED))
    assert statuses(report) == ["not comparable", "not comparable", "agrees"]
    assert "only kubesim gives example.com/job:1" in report.expectations[0].remark
    assert "Compared: 1 expectation" in report.basis
    again = compared((str(tmp_path / "real"),), (str(tmp_path / "simulated"),), Rules())
    assert statuses(again) == statuses(report)


def test_an_annotation_is_a_described_behavior_too(tmp_path) -> None:
    annotated = scenario(tmp_path, options=ANNOTATED)
    report = compare(tmp_path, annotated, annotated, undescribed=["example.com/job:1"])
    assert statuses(report) == ["not comparable", "not comparable", "agrees"]


def test_not_comparable_is_no_agreement(tmp_path) -> None:
    result = LessonResult("tiers", compare(tmp_path, scenario(tmp_path), scenario(tmp_path, DESCRIBED)))
    assert "agree" not in result.report.headline
    assert not is_success([result])
    assert verdict_of([result]) == "No lesson could be compared. Not comparable: 1."
    assert exit_code([result]) == exit_code([result, LessonResult("other", skipped="too few nodes")]) == 2
    assert exit_code([result, LessonResult("other", problem="aborted")]) == 1


def test_a_difference_that_does_not_depend_on_the_behavior_still_counts(tmp_path) -> None:
    report = compare(
        tmp_path, scenario(tmp_path, 'cluster.registries=[{delete: "nginx:1.27"}]'), scenario(tmp_path, DESCRIBED)
    )
    assert statuses(report) == ["differs", "not comparable", "differs"]


@pytest.mark.parametrize(("on_real", "status"), [((DESCRIBED,), "agrees"), ((), "differs")])
def test_a_stand_in_must_behave_as_described(tmp_path, on_real, status) -> None:
    report = compare(tmp_path, scenario(tmp_path, *on_real), scenario(tmp_path, DESCRIBED, STAND_IN))
    assert statuses(report) == [status, status, "agrees"]
