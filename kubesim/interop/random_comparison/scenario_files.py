"""Writes a case as a scenario. With a difference, the scenario expects what the real cluster did."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path

from kubesim.api.stored import Object
from kubesim.history.scenario_writer import files_of, scenario_named, write_files
from kubesim.interop.random_comparison.case import Case, manifests_of
from kubesim.interop.random_comparison.prediction import Difference, StepResult
from kubesim.interop.random_comparison.running import QUIET_SECONDS
from kubesim.interop.random_comparison.state import checks_of


def write_case(case: Case, nodes: Sequence[Object], folder: Path) -> Path:
    """Writes the commands and manifests of a case, and returns the path of scenario.yaml."""
    steps = [{"after": "1s", "kubectl": line} for line in case.steps]
    return _write(case, nodes, folder, "random", {"title": "A random scenario", "until": "1h", "steps": steps})


def write_difference(
    case: Case, nodes: Sequence[Object], folder: Path, real: Sequence[StepResult], simulated: Sequence[StepResult],
    differences: Sequence[Difference],
) -> Path:  # fmt: skip
    """Writes a scenario that passes on the real cluster and fails in kubesim. Each step has time to settle on both."""
    steps = []
    seconds = 0
    for line, theirs, ours in zip(case.steps, real, simulated, strict=True):
        step = {"at": f"{seconds}s", "kubectl": line}
        if theirs.error:
            step["refused"] = theirs.error.splitlines()[-1].rpartition(": ")[2]  # Without the generated names.
        steps.append(step)
        seconds += math.ceil(max(theirs.seconds, ours.seconds) + QUIET_SECONDS)
    expect = [
        {"inTheEnd": check, "say": f"the {difference.subject} is the same as on the real cluster"}
        for difference in differences
        if difference.fact is not None
        for check in checks_of(difference.fact, difference.real)
    ]
    about = "After the last step:\n\n" + "".join(f"- {difference.text}\n" for difference in differences)
    spec = {"title": "A difference between kubesim and a real cluster", "about": about, "until": f"{seconds}s"}
    return _write(case, nodes, folder, folder.name, {**spec, "steps": steps, "expect": expect})


def _write(case: Case, nodes: Sequence[Object], folder: Path, name: str, spec: Object) -> Path:
    scenario = scenario_named(name, {"title": "", "replayable": True, "cluster": {"nodes": list(nodes)}} | spec)
    manifests = {workload.file: manifests_of(workload) for workload in case.workloads}
    return write_files(files_of(scenario, manifests), folder)
