"""Scenarios: reads a scenario file, runs it on a simulated cluster, narrates the run and checks the expectations."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.library import find_scenario, library

if TYPE_CHECKING:
    from kubesim.scenario.judging.expectations import TrackedExpectation, TrafficExpectation, Verdict
    from kubesim.scenario.loading.load import load_scenario
    from kubesim.scenario.loading.loaded import Loaded
    from kubesim.scenario.running.result import RunResult
    from kubesim.scenario.running.runner import run_scenario
    from kubesim.scenario.spec.schema import Scenario
else:
    __getattr__ = by_need(__name__, {
        "judging.expectations": "TrackedExpectation TrafficExpectation Verdict",
        "loading.load": "load_scenario",
        "loading.loaded": "Loaded",
        "running.result": "RunResult",
        "running.runner": "run_scenario",
        "spec.schema": "Scenario",
    })  # fmt: skip

__all__ = [
    "TrafficExpectation",
    "TrackedExpectation",
    "Loaded",
    "RunResult",
    "Scenario",
    "ScenarioError",
    "Verdict",
    "find_scenario",
    "library",
    "load_scenario",
    "run_scenario",
]
