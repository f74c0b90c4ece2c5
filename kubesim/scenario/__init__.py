"""Scenarios: reads a scenario file, runs it on a simulated cluster, narrates the run and checks the expectations."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.library import find_scenario, library

if TYPE_CHECKING:
    from kubesim.scenario.expectations import TrackedExpectation, TrafficExpectation, Verdict
    from kubesim.scenario.load import load_scenario
    from kubesim.scenario.loaded import Loaded
    from kubesim.scenario.result import RunResult
    from kubesim.scenario.runner import run_scenario
    from kubesim.scenario.schema import Scenario
else:
    __getattr__ = by_need(__name__, {
        "expectations": "TrackedExpectation TrafficExpectation Verdict",
        "load": "load_scenario",
        "loaded": "Loaded",
        "result": "RunResult",
        "runner": "run_scenario",
        "schema": "Scenario",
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
