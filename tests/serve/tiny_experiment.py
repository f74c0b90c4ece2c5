"""An experiment whose three combinations run in a fraction of a second, with an empty cache."""

from pathlib import Path

import pytest

from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.outcomes import Outcome
from kubesim.site.builder.experiments import combinations_of

SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: tiny}
spec:
  title: How many Pods?
  parameters:
    replicas: {title: Replicas, values: [1, 2, 3], default: 1}
  cluster: {nodes: 1}
  until: 5s
  steps:
    - at: 0s
      kubectl: create deployment web --image=nginx --replicas=${replicas}
  experiment:
    measurements:
      - {title: Pods, peak: {get: pods}, atLeast: 3}
    conclusion: It takes **three**.
"""


@pytest.fixture
def tiny(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    path = tmp_path / "tiny" / "scenario.yaml"
    path.parent.mkdir()
    path.write_text(SCENARIO)
    return path


def store_outcome(scenario: Path, key: str, outcome: Outcome) -> None:
    combinations_of(load_scenario(scenario))[key].cache_entry().store(outcome)
