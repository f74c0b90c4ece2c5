"""The option for real rate limits, from a profile or a scenario to the cluster."""

import msgspec
import pytest

from kubesim.api.resources import PODS
from kubesim.serve.control.saved_scenario import section_of
from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Settings

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: limited}
spec:
  title: Rate limits
  cluster: {nodes: 1, rateLimits: true}
  steps: [{at: 0s, kubectl: get pods}]
  until: 1s
"""


@pytest.mark.parametrize("source", ["profile", "scenario", "profile without the field"])
async def test_rate_limits_reach_the_cluster_and_a_saved_scenario(source, profile, tmp_path):
    """With rate limits a controller creates only its burst of 30 Pods at once."""
    file = tmp_path / "scenario.yaml"
    file.write_text(SCENARIO)
    fields = {"profile": {"rate_limits": True}, "scenario": {"scenario": str(file)}}.get(source, {})
    settings = msgspec.convert({"nodes": ["node-1"], **fields}, Settings)
    description = Description(settings, profile)
    async with description.cluster(seed=1) as cluster:
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=40")
        await cluster.run_for(0.01)
        assert cluster.count(PODS) == (30 if fields else 40)
    section, _ = section_of(settings, description.scenario)
    assert section.get("rateLimits", False) == bool(fields)
