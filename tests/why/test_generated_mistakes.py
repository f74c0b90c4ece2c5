"""Generated applications with one planted mistake. A seed selects the mistake, so consecutive seeds cover them all."""

import pytest

from kubesim.cluster import SimCluster
from tests.seeding import seeds
from tests.why.generated.judge import Judge
from tests.why.generated.mistakes import MISTAKES, Case

SEEDS = seeds(len(MISTAKES))


@pytest.mark.property
@pytest.mark.parametrize("seed", SEEDS)
async def test_every_path_names_the_planted_mistake_and_a_healthy_application_has_no_problem(seed):
    case = Case(seed)
    async with SimCluster(case.app.nodes, seed=seed) as cluster:
        assert await Judge(case, cluster).play() == [], case.name
