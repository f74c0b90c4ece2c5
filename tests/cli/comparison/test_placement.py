"""The placement of Pods on real clusters with three nodes, beside kubesim with and without a fault in its scoring."""

import json
import shutil
from pathlib import Path

import pytest

from kubesim.compare.scenarios.recordings import compared
from kubesim.compare.scenarios.simulating import compare_with_simulation
from kubesim.history.compare.pair import Rules
from kubesim.scenario import load_scenario
from tests.cli.comparison.planting import result, returns

RECORDED = Path(__file__).parents[2] / "golden" / "recorded-scenarios"
BESIDE_THE_CACHE = "Pods in the same kubernetes.io/hostname as Pod/cache"


def weights(change):
    """Changes the signed weight of each preferred term of Pod affinity and anti-affinity."""
    target = "scheduler.plugins.inter_pod_affinity.InterPodAffinity.weighted_terms"
    return result(target, lambda terms: [(term, change(weight)) for term, weight in terms])


def compare(name, simulated):
    return compare_with_simulation(
        load_scenario(RECORDED / name / "scenario.yaml"), RECORDED / name, simulated, Rules()
    )


def test_every_output_says_which_placement_was_compared(call, tmp_path):
    lesson = ("compare", "scenario", "preferred-affinity", "--recorded")
    done = call(*lesson, "--report", str(tmp_path / "report.html"), "--keep", str(tmp_path / "kept"))
    assert done.code == 0
    for output in (" ".join(done.out.split()), (tmp_path / "report.html").read_text("utf-8")):
        assert "and the placement of Deployment/web in steps 1, 2 and 3." in output
        assert "Not compared: other placement, and the order of Pods." in output
    again = call("compare", str(tmp_path / "kept/real"), str(tmp_path / "kept/simulated"), "--output", "json")
    assert json.loads(again.out)["placements"] == {"Deployment/web": [1, 2, 3]}


@pytest.mark.parametrize(
    ("plant", "step", "real", "simulated"),
    [
        pytest.param(weights(lambda weight: min(weight, 0)), 2, "2 of 3", "1 of 3", id="affinity-is-ignored"),
        pytest.param(weights(abs), 2, "2 of 3", "3 of 3", id="anti-affinity-attracts"),
        pytest.param(weights(lambda weight: max(weight, 0)), 2, "2 of 3", "3 of 3", id="anti-affinity-is-ignored"),
    ],
)
def test_a_fault_in_the_scoring_of_pod_affinity_is_reported(call, monkeypatch, plant, step, real, simulated):
    plant(monkeypatch)
    done = call("compare", "scenario", "preferred-affinity", "--recorded", "--output", "json")
    found = [(each["step"], each["what"], each["a"], each["b"]) for each in json.loads(done.out)["differences"]]
    assert done.code == 1
    assert (step, BESIDE_THE_CACHE, real, simulated) in found


@pytest.mark.parametrize(
    ("name", "placements"),
    [
        ("prefers-ssd", {"Deployment/web": (1,)}),
        ("spread-needs-zones", {"Deployment/relaxed": (0,), "Deployment/strict": (1, 2)}),
    ],
)
def test_node_affinity_and_spread_constraints_agree(tmp_path, name, placements):
    report = compare(name, tmp_path)
    assert (report.status, report.placements) == ("agrees", placements)


def test_a_fault_in_the_scoring_of_node_affinity_is_reported(tmp_path, monkeypatch):
    returns("scheduler.plugins.node_affinity.NodeAffinity.score", 0)(monkeypatch)
    report = compare("prefers-ssd", tmp_path)
    assert [item.finding.what for item in report.differences] == ["Pods on nodes with disk in (ssd)"]


def test_a_placement_that_the_system_pods_decide_is_not_compared(tmp_path):
    """The real scheduler avoids the node of the control plane, which empty nodes do not show."""
    report = compare("loose-spread", tmp_path)
    assert (report.status, report.placements) == ("agrees", {"Deployment/web": ()})

    on_empty_nodes = compared((str(RECORDED / "loose-spread"),), (str(tmp_path / "[0-9]*"),), Rules())
    assert [(item.finding.expected, item.finding.found) for item in on_empty_nodes.differences] == [
        ("2 + 1", "1 + 1 + 1")
    ]
    assert "The real nodes also ran other Pods" in on_empty_nodes.basis


def test_a_placement_is_not_compared_if_the_runs_with_other_pods_cannot_reach_it(tmp_path):
    copy = shutil.copytree(RECORDED / "loose-spread", tmp_path / "drained")
    file = copy / "scenario.yaml"
    file.write_text(file.read_text().replace("apply -f web.yaml", "[drain node-1, uncordon node-1, apply -f web.yaml]"))
    report = compare_with_simulation(load_scenario(file), copy, tmp_path, Rules())
    assert report.placements == {"Deployment/web": ()}
