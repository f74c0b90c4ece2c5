"""A controller whose syncs fail, compared with a recording of a real v1.34.3 control plane."""

from pathlib import Path

from kubesim.compare.scenarios.recordings import compared
from kubesim.compare.scenarios.simulating import simulate_beside
from kubesim.history.compare.pair import Rules
from kubesim.scenario import load_scenario

SCALING = Path(__file__).parents[1] / "golden" / "real-runs" / "scaling-into-a-quota"


def test_a_replica_set_beyond_its_quota_does_not_report_availability_after_min_ready_seconds(tmp_path):
    """The time of the retry that reports it is not compared: it varies between real runs."""
    simulate_beside(load_scenario(SCALING / "scenario.yaml"), SCALING / "real", tmp_path)
    report = compared((str(SCALING / "real"),), (str(tmp_path),), Rules())
    assert [(row.a.is_met, row.b.is_met, row.status) for row in report.expectations] == [(True, True, "agrees")] * 5
