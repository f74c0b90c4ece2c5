"""An ordinary property finds a race, names the late watch, and saves a scenario that replays it."""

from pathlib import Path

import pytest

from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from tests.tiers import full_cases

pytest_plugins = ["pytester"]

HERE = Path(__file__).parent
SENTENCES = {
    "deletion_cost": "controller-manager saw changes to Pods 0.01 s late",
    "network_policy": "network-policy/node-? saw changes to * late",
    "config_map": "kubelet/node-1 saw changes to ConfigMaps 1 s late",
    "own_controller": "pool saw changes to Pods 0.1 s late",
    "Cordon": "scheduler had not yet seen a change to Nodes",
}
CASES = [(name, seed) for name in SENTENCES for seed in range(3)]


def run_belief(pytester, name, *options, edit=("", "")):
    pytester.makepyfile(test_shop=(HERE / "false_beliefs.py").read_text(encoding="utf-8").replace(*edit))
    return pytester.runpytest_subprocess(
        "-p", "no:asyncio", "-p", "no:schemathesis", "--tb=short", "-k", name, *options
    )


@pytest.mark.parametrize(("name", "seed"), full_cases("searches", CASES, in_ci=[("deletion_cost", 0), ("Cordon", 0)]))
def test_a_false_belief_is_refuted_by_one_late_watch(pytester, name, seed):
    result = run_belief(pytester, name, f"--hypothesis-seed={seed}")
    lines = ["*This example fails in a race:", f"*  {SENTENCES[name]}", "*Everything else took no time*"]
    result.stdout.fnmatch_lines(lines, consecutive=True)
    (saved,) = pytester.path.glob(".kubesim/*/*")
    if name != "own_controller":  # No scenario can run it.
        assert run(lambda: run_scenario(load_scenario(saved / "scenario.yaml"), lambda _: None)).has_failed


@pytest.mark.parametrize(
    ("name", "edit"),
    [
        ("deletion_cost", ("@given", "@__import__('pytest').mark.cluster(races=False)\n@given")),
        ("Cordon", ('{"nodes": 1}', '{"nodes": 1, "races": False}')),
    ],
)
def test_races_false_turns_the_search_off(pytester, name, edit):
    run_belief(pytester, name, "--hypothesis-seed=0", edit=edit).assert_outcomes(passed=1)


def test_an_invariant_that_holds_when_the_cluster_has_caught_up_is_no_race(pytester):
    result = run_belief(pytester, "Impatient", "--hypothesis-seed=0")
    result.stdout.fnmatch_lines(["*This example fails with a delay:", "*the wait may be too short."])
