"""Sweeps the simulation test of the whole cluster, and lists the decision rules that no run has reached.

    python -m tools.unreached_rules --seeds 200 [OTHER OPTIONS OF kubesim sweep]

The runs must be on this machine and in one sweep, so `--dask` and `--resume` do not work.
"""

import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.history.rule_catalog import all_rules
from tests.recorded_rules import VARIABLE, unrecorded_rules

SWEEP = (sys.executable, "-m", "kubesim.cli.main", "sweep", "tests/cluster/test_simulation.py")
RESULTS = ("--results", ".kubesim/unreached-rules.sweep.jsonl", "--again")


def main(options: Sequence[str]) -> int:
    """Returns the exit code of the sweep."""
    if any(option.startswith(("--dask", "--resume")) for option in options):
        raise SystemExit("--dask and --resume do not work here: only the runs of this machine and this sweep count")
    with TemporaryDirectory() as name:
        code = subprocess.run([*SWEEP, *RESULTS, *options], env={**os.environ, VARIABLE: name}, check=False).returncode
        if any(Path(name).iterdir()):  # There is no list after --help or a usage error.
            print(report(Path(name)))
    return code


def report(directory: Path) -> str:
    """The rules that are in none of the directory's lists, and the number of the others."""
    missing = unrecorded_rules(directory)
    total = len(all_rules())
    lines = [f"  {rule.id:<50} {rule.module}" for rule in missing]
    return "\n".join(["", "Not reached:", *lines, f"The sweep reached {total - len(missing)} of {total} rules."])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
