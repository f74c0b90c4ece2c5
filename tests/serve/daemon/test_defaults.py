"""How the settings of a profile and those of its scenario reach the cluster and a saved scenario."""

import pytest

from kubesim.api import go_yaml
from kubesim.cli.cluster.start import scenario_settings, start
from kubesim.serve.profiles.profile import Settings
from tests.serve.daemon.service import serve

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: small}
spec: {title: Small, cluster: {nodes: 1, %s}, steps: [{at: 0s, kubectl: get pods}], until: 1s}
"""
CLAIM = """kubectl apply -f - >/dev/null <<END
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
END
sleep 20; kubectl get pvc data -o jsonpath='{.status.phase}'"""


def scenario_with(fields, directory):
    (directory / "scenario.yaml").write_text(SCENARIO % fields)
    return str(directory / "scenario.yaml")


@pytest.mark.parametrize(
    ("in_profile", "in_scenario", "is_on"),
    [(True, None, True), (False, None, False), (False, "", False), (True, "false", False), (False, "true", True)],
)
def test_a_field_of_the_scenario_overrides_the_profile(in_profile, in_scenario, is_on, profile, tmp_path):
    fields = in_scenario and f"rateLimits: {in_scenario}, strictImages: {in_scenario}"
    scenario = "" if fields is None else scenario_with(fields, tmp_path)
    profile.save(Settings(nodes=("node-1",), scenario=scenario, rate_limits=in_profile, strict_images=in_profile))

    async def work(running):
        saved = go_yaml.load((await running.ask("POST scenario"))["files"]["scenario.yaml"])["spec"]["cluster"]
        on_cluster = [running.cluster.rate_limits, not running.cluster.registries.has("nginx:1.161")]
        return [*on_cluster, saved.get("rateLimits", True), saved.get("strictImages", True)]

    assert serve(profile, work) == [is_on] * 4


def test_an_option_of_start_overrides_the_scenario(profile, tmp_path):
    arguments = ["--no-rate-limits", "--scenario", scenario_with("rateLimits: true", tmp_path)]
    options = start.make_context("start", arguments).params
    assert scenario_settings(profile, options)["scenario_overrides"] == ("cluster.rateLimits=false",)


@pytest.mark.parametrize(
    ("fields", "before", "phase"),
    [
        ("", "true", "Bound"),
        ("", "kubectl delete sc standard", "Pending"),
        ("defaultStorage: false", "true", "Pending"),
    ],
)
def test_a_restart_keeps_the_storage_as_it_was(fields, before, phase, profile, tmp_path):
    profile.save(Settings(nodes=("node-1",), scenario=scenario_with(fields, tmp_path)))
    serve(profile, lambda running: running.type(before))
    assert serve(profile, lambda running: running.type(CLAIM)) == phase


def test_a_saved_scenario_does_not_list_the_default_storage_beside_an_enabled_addon(profile, tmp_path):
    profile.save(Settings(nodes=("node-1",), scenario=scenario_with("", tmp_path)))

    async def work(running):
        await running.ask("POST addons/metallb/enable")
        return go_yaml.load((await running.ask("POST scenario"))["files"]["scenario.yaml"])["spec"]["cluster"]

    assert serve(profile, work) == {"nodes": 1, "addons": ["metallb"]}
