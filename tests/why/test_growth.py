"""A report explains all objects of a stop, so an answer must not read all objects again."""

from io import BytesIO
from pathlib import Path

from kubesim.api.resources import DEPLOYMENTS, PODS, REPLICA_SETS, SERVICES
from kubesim.history.recording import decode_lines
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.why import RecordingHistory, why
from tests.counting import counting_calls

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: many}
spec:
  title: Many workloads
  cluster: {nodes: 2}
  until: 30s
  steps:
"""
WORKLOAD = """\
    - kubectl: create deployment w{number} --image=nginx --replicas=2
    - kubectl: expose deployment w{number} --port=80
"""
DRAIN = "    - {at: 20s, kubectl: drain node-2 --ignore-daemonsets}\n"


def calls_per_answer(file: Path, workloads: int) -> dict[str, float]:
    file.write_text(SCENARIO + "".join(WORKLOAD.format(number=number) for number in range(workloads)) + DRAIN)
    recording = BytesIO()
    run(lambda: run_scenario(load_scenario(file), lambda _: None, trace_to=recording))
    past = RecordingHistory(decode_lines(recording.getvalue().splitlines()))
    calls = {}
    for resource in (PODS, REPLICA_SETS, DEPLOYMENTS, SERVICES):
        keys = past.keys(resource.kind, "default/w")
        with counting_calls() as counter:
            assert all(why(past, resource, key) for key in keys)
        calls[resource.kind] = counter.calls / len(keys)
    return calls


def test_an_answer_takes_no_more_work_among_many_workloads(tmp_path: Path) -> None:
    few = calls_per_answer(tmp_path / "few.yaml", 3)
    many = calls_per_answer(tmp_path / "many.yaml", 15)
    assert {kind: (few[kind], many[kind]) for kind in few if many[kind] > 1.1 * few[kind]} == {}
