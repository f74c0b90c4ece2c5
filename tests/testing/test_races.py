"""The lines of the guide's section on races refute a property that passes without them."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from kubesim.lessons.scenario import load_scenario
from tests.tiers import full_cases

GUIDE = Path(__file__).parents[2] / "docs/testing.md"
MANIFESTS = Path(__file__).parent / "manifests/shop.yaml"
TEST = '''\
from hypothesis import given, settings
from hypothesis import strategies as st


@settings(max_examples=15)
@given(replicas=st.integers(2, 3), releases=st.integers(0, 2), DRAW)
async def test_api_is_spread(cluster, replicas, releases, delay):
    """No two replicas of our api share a node."""
    INJECT
    await cluster.kubectl("apply -f shop.yaml")
    await cluster.kubectl(f"scale deployment/api --replicas={replicas}")
    await cluster.run_for(15)
    for version in range(releases):
        await cluster.kubectl(f"set env deployment/api VERSION={version}")
        await cluster.run_for(25)
    nodes = sorted(pod.object["spec"]["nodeName"] for pod in cluster.pods(owner="api"))
    assert len(set(nodes)) == len(nodes), f"api runs on {nodes}"
'''


@pytest.mark.parametrize("seed", full_cases("searches", range(5), in_ci=[0]))
def test_a_drawn_delay_finds_the_race_of_a_rollout_with_preferred_anti_affinity(seed, tmp_path):
    section = GUIDE.read_text(encoding="utf-8").partition("## Races")[2]
    draw, inject = re.search(r"@given\((.*)\)\n.*\n    (.*)", section).groups()
    (tmp_path / "test_shop.py").write_text(TEST.replace("DRAW", draw).replace("INJECT", inject), encoding="utf-8")
    (tmp_path / "shop.yaml").write_bytes(MANIFESTS.read_bytes())
    command = [sys.executable, "-m", "pytest", "-q", "--tb=short", f"--hypothesis-seed={seed}"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert "AssertionError: api runs on" in done.stdout
    spec = load_scenario(tmp_path / ".kubesim/test_shop/api-is-spread/scenario.yaml").scenario.spec
    assert (spec.steps[0].fault.late_events, spec.steps[0].fault.seconds) == ("scheduler", 5)
    api = spec.counterexample.state["Deployment/api"]
    assert api["desired"] == api["updated"] == api["ready"] == api["pods"], "the rollout has finished"
