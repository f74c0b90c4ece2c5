"""The counts beside a Job in the cluster figure and the kubelet figure."""

import pytest

from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.lessons import final_state, rows_of

JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: a}
spec:
  completions: 4
  parallelism: 2
  backoffLimit: 1
  completionMode: MODE
  template:
    spec:
      restartPolicy: Never
      containers: [{name: a, image: busybox, command: [sh, -c, sleep 2; exit CODE]}]
"""
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: x}
spec:
  title: x
  cluster: {nodes: 1}
  until: 30s
  steps:
    - kubectl: apply -f job.yaml
      stops:
        - {see: job.outcome.RULE, title: Card, say: x}
        - {figure: kubelet, show: [job/a], title: Decision, say: x}
        - {see: condition_changed job, title: First status update, say: x}
        - {after: 1s, title: Final status, say: x}
"""


@pytest.mark.parametrize(
    ("mode", "code", "rule", "detail", "fact"),
    [
        ("NonIndexed", "0", "completions-reached", "4 of 4 succeeded", "completed: 4 of 4"),
        ("Indexed", "0", "completions-reached", "4 of 4 succeeded", "completed: 4 of 4"),
        ("NonIndexed", "1", "backoff-limit", "2 of 2 tries failed", "failed Pods: 2"),
    ],
)
def test_a_job_counts_each_pod_once_before_and_after_its_status_is_updated(tmp_path, mode, code, rule, detail, fact):
    (tmp_path / "job.yaml").write_text(JOB.replace("MODE", mode).replace("CODE", code))
    (tmp_path / "scenario.yaml").write_text(SCENARIO.replace("RULE", rule))
    (card, *stops), warnings = stops_of(rows_of(tmp_path / "scenario.yaml"))
    assert not warnings
    assert fact in [f"{each.label}: {each.value}" for each in final_state(card).objects[0].facts]
    assert [final_state(stop).groups[0].lanes[0].detail for stop in stops] == [detail] * 3
