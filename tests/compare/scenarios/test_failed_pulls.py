"""A comparison with a real cluster that could not pull an image. A simulated run replaces that cluster."""

from pathlib import Path

import pytest

from kubesim.api import json_codec
from kubesim.compare.scenarios.errors import NoRegistryError
from kubesim.compare.scenarios.recordings import SUFFIX, run_directories, save_recording
from kubesim.compare.scenarios.simulating import compare_with_simulation, predict, simulate
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.runs import Report
from kubesim.scenario import Loaded, load_scenario
from kubesim.scenario.loading.outline import Outline

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: pull}
spec:
  title: A pull
  cluster: {nodes: 1}
  until: 30s
  steps: [{kubectl: create deployment web --image=IMAGE}]
"""
DOUBT = "Only the real cluster failed to pull"


def scenario(directory: Path, image: str, *overrides: str) -> Loaded:
    (directory / "scenario.yaml").write_text(SCENARIO.replace("IMAGE", image))
    return load_scenario(directory / "scenario.yaml", overrides)


def deleted(image: str) -> str:
    return f'cluster.registries=[{{delete: "{image}"}}]'


def compare(directory: Path, image: str, on_real: str = "") -> Report:
    real, simulated = run_directories(directory)
    stand_in = scenario(directory, image, on_real or deleted(image))
    first, _, rest = simulate(stand_in, 99, Outline()).partition(b"\n")
    row = json_codec.loads(first)
    row["meta"] |= {"seed": -1, "replay": {"cluster": "minikube"}}
    save_recording(real / f"1{SUFFIX}", json_codec.dumps(row) + b"\n" + rest)
    return compare_with_simulation(scenario(directory, image), real, simulated, Rules())


def test_both_sides_fail_to_pull_a_missing_tag(tmp_path: Path) -> None:
    report = compare(tmp_path, "nginx:1.161")
    assert report.status == "agrees"
    assert DOUBT not in report.basis


@pytest.mark.parametrize("image", ["registry.example.com/app:1", "my-app:1.0"])
def test_an_image_that_only_kubesim_has_is_named_as_a_possible_cause(tmp_path: Path, image: str) -> None:
    report = compare(tmp_path, image)
    assert report.status == "differs"
    assert f"{DOUBT} {image}," in report.basis


def test_the_prediction_has_only_those_missing_tags_that_the_real_nodes_have_pulled(tmp_path: Path) -> None:
    """Otherwise each step of the replay would wait for Pods that never start."""
    loaded = scenario(tmp_path, "nginx:1.161")
    failed, pulled = (
        predict(loaded, {"nodes": [{"name": "node-1", "images": each}]}) for each in ([], ["nginx:1.161"])
    )
    assert failed[-1] == predict(scenario(tmp_path, "nginx:1.161", deleted("nginx:1.161")), {})[-1]
    assert failed[-1] != pulled[-1]


def test_a_registry_that_refuses_during_the_run_gives_no_verdict(tmp_path: Path) -> None:
    with pytest.raises(NoRegistryError, match="toomanyrequests"):
        compare(tmp_path, "nginx", "cluster.registries=[{limit: docker.io, pulls: 0}]")
