"""Checks that the test suite makes a component record each built-in rule.

The suite is several runs of pytest, so each process lists its rules in the directory `$RECORDED_RULES`. After the last
run, `python -m tests.recorded_rules` names the rules that are in no list. `make release-check` does both.
"""

import os
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import NamedTemporaryFile

import pytest

from kubesim.history.rule_catalog import all_rules
from kubesim.sim import Rule
from kubesim.sim.decision_log import DecisionLog

VARIABLE = "RECORDED_RULES"


@pytest.fixture(scope="session", autouse=True)
def _list_recorded_rules() -> Iterator[None]:
    directory = os.environ.get(VARIABLE)
    if directory is None:
        yield
        return
    identifiers = set()
    record = DecisionLog.record

    def record_and_list(log, by, subject, decision):
        identifiers.add(decision.rule.id)
        return record(log, by, subject, decision)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(DecisionLog, "record", record_and_list)
        yield
    Path(directory).mkdir(parents=True, exist_ok=True)
    with NamedTemporaryFile("w", encoding="utf-8", dir=directory, delete=False) as file:
        file.write("\n".join(identifiers))


def unrecorded_rules(directory: Path) -> list[Rule]:
    """The built-in rules that are in none of the directory's lists."""
    recorded = {identifier for path in directory.iterdir() for identifier in path.read_text(encoding="utf-8").split()}
    return [rule for rule in all_rules() if rule.id not in recorded]


def main() -> int:
    rules = all_rules()
    missing = unrecorded_rules(Path(os.environ[VARIABLE]))
    for rule in missing:
        print(f"no test records the rule {rule.id} of {rule.module}")
    print(f"the tests record {len(rules) - len(missing)} of {len(rules)} rules")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
