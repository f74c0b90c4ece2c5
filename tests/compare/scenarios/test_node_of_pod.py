"""A comparison whose fault stops the node of a Pod. A simulated run with another seed replaces the real cluster."""

import json

import pytest

from kubesim.compare.scenarios.recorded_placement import bindings_before
from kubesim.compare.scenarios.recordings import run_directories, save_recording
from kubesim.compare.scenarios.simulating import compare_with_simulation, simulate, simulate_like
from kubesim.history.compare.pair import Rules
from kubesim.history.recording import decode_lines
from kubesim.scenario import load_scenario
from kubesim.scenario.loading.outline import Outline

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: tiers}
spec:
  title: Tiers
  until: 30s
  steps:
    - kubectl:
        - create deployment web --image=nginx:1.27 --replicas=2
        - create deployment api --image=nginx:1.27
        - create deployment db --image=nginx:1.27 --replicas=2
    - {at: 5s, kubectl: set image deployment/web nginx=nginx:1.28}
    - {at: 20s, fault: {crash: node of deployment/db}}
"""


@pytest.fixture
def loaded(tmp_path):
    (tmp_path / "scenario.yaml").write_text(SCENARIO)
    return load_scenario(tmp_path / "scenario.yaml")


def real_rows(loaded, seed):
    rows = list(decode_lines(simulate(loaded, seed, Outline()).splitlines()))
    rows[0]["meta"]["replay"] = {}
    return rows


@pytest.mark.parametrize("real_seed", [11, 12, 13])
def test_every_seed_loses_the_same_pods_as_the_real_run(loaded, real_seed):
    real = real_rows(loaded, real_seed)
    rows = list(decode_lines(simulate_like(real, loaded, 1, Outline()).splitlines()))
    assert bindings_before(rows, 2) == bindings_before(real, 2)
    assert [row["step"].get("fault") for row in rows if "step" in row] == [
        row["step"].get("fault") for row in real if "step" in row
    ]


def test_a_repeated_real_run_gets_simulated_runs_with_its_own_placement(loaded, tmp_path):
    real, simulated = run_directories(tmp_path)
    runs = [real_rows(loaded, seed) for seed in (11, 12)]
    for number, rows in enumerate(runs, 1):
        save_recording(real / f"{number}.jsonl.gz", "\n".join(map(json.dumps, rows)).encode())
        save_recording(simulated / f"{number}.jsonl.gz", simulate_like(runs[0], loaded, number, Outline()))
    report = compare_with_simulation(loaded, real, simulated, Rules())
    first, second = (bindings_before(rows, 2) for rows in runs)
    assert first != second
    assert [bindings_before(run.rows, 2) for run in report.b[:2]] == [first, second]
