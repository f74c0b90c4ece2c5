"""Labs: a student's program replaces a component of the cluster, and is checked stage by stage in virtual time.

The names here are what a lab's `lab.py` uses; see docs/writing-labs.md. `checker.py` runs a lab.
"""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.labs.definition import CriCall, FaultSearch, Lab, Stage, StudentProgram, Write
    from kubesim.labs.errors import RuleViolationError
    from kubesim.labs.library import load_lab
    from kubesim.labs.run import Run, current_run
    from kubesim.labs.workloads import Step, Workload
else:
    __getattr__ = by_need(__name__, {
        "definition": "CriCall FaultSearch Lab Stage StudentProgram Write",
        "errors": "RuleViolationError",
        "library": "load_lab",
        "run": "Run current_run",
        "workloads": "Step Workload",
    })  # fmt: skip

__all__ = [
    "CriCall",
    "FaultSearch",
    "Lab",
    "RuleViolationError",
    "Run",
    "Stage",
    "Step",
    "StudentProgram",
    "Workload",
    "Write",
    "current_run",
    "load_lab",
]
