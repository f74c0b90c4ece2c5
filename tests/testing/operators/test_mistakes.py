"""`explore="all"` finds the bugs of operators that pass ordinary tests, and passes their fixed versions."""

import re
from pathlib import Path
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.testing import crd, simulate
from tests.seeding import SEED, scaled
from tests.testing.operators import mistakes
from tests.testing.operators.sites import DEFINITION

pytestmark = [pytest.mark.timeout(600), pytest.mark.full("searches")]

SITE = crd(DEFINITION)
RUNS = 150
STEPS_MAX = 6

SAID = {
    mistakes.NumbersFromMemory: r"Site default/\w+: status.port is \d+ instead of \d+",
    mistakes.RemembersNames: r"there are 0 instead of 1",
    mistakes.IgnoresLosses: (
        r"Service default/blog-admin: there are 0 instead of 1\nwith deletion of the object created by write \d+"
    ),
    mistakes.RetriesAtOnce: r"retries without backoff: 600 failures at the same instant",
    mistakes.WritesWhatItRead: r"lost update: writes-what-it-read overwrites another client's change",
    mistakes.NeverStepsDown: r"never-steps-down writes \(.*\) although never-steps-down-2 has taken over the Lease",
    mistakes.CountsEvents: r"ConfigMap default/total: data.sites is \d instead of \d",
    mistakes.DeletesOnlyOnce: r"Site default/\w+ was deleted but still exists",
}


async def nothing(cluster: SimCluster) -> None:
    """The usual life of two Sites."""


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("operator", SAID, ids=lambda operator: operator.__name__)
def test_a_bug_is_found_and_reported_in_a_few_steps(operator: Any) -> None:
    with pytest.raises(AssertionError) as caught:
        simulate(operator=operator, explore="all", runs=RUNS, kinds=[SITE], findings=1)(nothing)()
    said = str(caught.value)
    assert re.search(SAID[operator], said), said
    assert len(re.findall(r"^  \d+\. ", said, re.MULTILINE)) <= STEPS_MAX, said


@pytest.mark.property
@pytest.mark.parametrize("operator", mistakes.TWINS.values(), ids=lambda operator: operator.__name__)
def test_a_fixed_operator_passes(operator: Any) -> None:
    simulate(operator=operator, explore="all", runs=scaled(12), kinds=[SITE], seed=7 + SEED)(nothing)()
