"""What a student waits for before the first verdict."""

import json
import subprocess
import sys

from kubesim.cli.learn.lab_check import PROGRAM_IMPORTS, REPORT_IMPORTS

LATE_MODULES_MAX = 40  # One API class of the official client loads more than 200.
FIRST_STAGE = """
import json, sys
from importlib import import_module
from kubesim.grading.labs import worker

for name in sys.argv[1:]:
    import_module(name)
lab = worker.load_lab("replicaset")
early = set(sys.modules)
result = worker.check_lab(lab, lab.directory / "starter", stages=[1])
print(json.dumps([result.failed_stage.failure.rule, list(early), list(sys.modules.keys() - early)]))
"""


def test_a_prepared_worker_has_loaded_what_a_check_needs_and_no_recorder() -> None:
    command = [sys.executable, "-c", FIRST_STAGE, *PROGRAM_IMPORTS]
    rule, early, late = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    assert rule != "crash"
    assert len(late) <= LATE_MODULES_MAX, sorted(late)
    assert not {*REPORT_IMPORTS, "kubesim.scenario.spec.schema"} & {*early, *late}
