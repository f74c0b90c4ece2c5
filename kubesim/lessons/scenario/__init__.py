"""Scenarios: reads a scenario file, runs it on a simulated cluster, narrates the run and checks the expectations."""

from kubesim.history.narration.events import Line
from kubesim.history.narration.narrator import Narrator
from kubesim.lessons.scenario.expectations import TrackedExpectation, TrafficExpectation, Verdict
from kubesim.lessons.scenario.library import find_scenario, library, load_library
from kubesim.lessons.scenario.load import Loaded, ScenarioError, load_scenario
from kubesim.lessons.scenario.runner import run_scenario
from kubesim.lessons.scenario.schema import Scenario
from kubesim.lessons.scenario.staged_run import RunResult

__all__ = [
    "TrafficExpectation",
    "TrackedExpectation",
    "Line",
    "Loaded",
    "Narrator",
    "RunResult",
    "Scenario",
    "ScenarioError",
    "Verdict",
    "find_scenario",
    "library",
    "load_library",
    "load_scenario",
    "run_scenario",
]
