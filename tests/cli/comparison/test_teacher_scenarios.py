"""Scenarios without `timing` agree with their real recordings, and differ once kubesim has a planted fault."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.simulating import compare_with_simulation
from kubesim.controllers.taint_eviction import TaintEvictionController
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.runs import Report
from kubesim.scenario import load_scenario
from tests.cli.comparison.planting import GRACE, flag, result, returns, value

RECORDED = Path(__file__).parents[2] / "golden" / "recorded-scenarios"


def probing_later(probes):
    return [
        replace(each, spec=replace(each.spec, initial_delay_seconds=each.spec.initial_delay_seconds + 5))
        for each in probes
    ]


# The scenario's fault, and words of the expectation that must be reported.
FAULTS = {
    "job-parallelism": (
        result("controllers.ttl_after_finished.TTLAfterFinishedController._seconds_left", lambda s: s and s - 10),
        "the TTL controller deletes the Job",
    ),
    "min-ready-seconds": (
        result("controllers.replica_cache.Replica.seconds_until_available", lambda s: None if s is None else s - 4),
        "the last old Pod is deleted",
    ),
    "statefulset-ordered-scaling": (returns("kubelet.container.container_killer.pre_stop_of", None), "two Pods remain"),
    "drain-with-pdb": (result("kubelet.prober.prober_manager.probes_of", probing_later), "node-1 is empty"),
    "kubelet-outage-recovery": (flag(GRACE, "60s"), "marked as not ready"),
    "statefulset-force-delete": (
        result("controllers.taint_eviction.get_min_toleration_seconds", lambda s: s and s + 10),
        "evicted after its toleration",
    ),
}


def compared(name: str, simulated: Path) -> Report:
    simulated.mkdir()
    return compare_with_simulation(
        load_scenario(RECORDED / name / "scenario.yaml"), RECORDED / name, simulated, Rules()
    )


@pytest.mark.parametrize("name", FAULTS)
def test_a_scenario_differs_only_with_its_fault(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    plant, words = FAULTS[name]
    correct = compared(name, tmp_path / "correct")
    assert (correct.status, correct.unchecked) == ("agrees", [])
    plant(monkeypatch)
    faulty = compared(name, tmp_path / "faulty")
    assert faulty.status == "differs"
    assert [row.status for row in faulty.expectations or () if words in row.text] == ["differs"]


def test_a_loop_differs_only_if_it_ends_on_one_side(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    correct = compared("taint-loop", tmp_path / "correct")
    assert (correct.status, correct.looping) == ("agrees", ("Deployment/web",))
    process = TaintEvictionController._process_pod_on_node

    def process_for_80_seconds(self, *arguments):
        if self.sim.clock.now() < 80:
            process(self, *arguments)

    value("controllers.taint_eviction.TaintEvictionController._process_pod_on_node", process_for_80_seconds)(
        monkeypatch
    )
    faulty = compared("taint-loop", tmp_path / "faulty")
    (pods,) = (item.finding for item in faulty.differences if item.finding.what == "Pods created during the run")
    assert int(pods.found) < int(pods.expected) < 2 * int(pods.found)
