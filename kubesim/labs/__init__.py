"""Labs: a student's program replaces a component of the cluster, and is checked stage by stage in virtual time.

The names here are what a lab's `lab.py` uses; see docs/writing-labs.md. `checker.py` runs a lab.
"""

from kubesim.labs.definition import CriCall, FaultSearch, Lab, Stage, StudentProgram, Write
from kubesim.labs.errors import RuleViolationError
from kubesim.labs.library import load_lab
from kubesim.labs.run import Run, current_run
from kubesim.labs.workloads import Step, Workload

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
