"""The simulation test of the whole cluster. CONTRIBUTING.md shows how to run it at length."""

import pytest

from kubesim.testing import WholeClusterMachine
from tests.seeding import seeds


@pytest.mark.property
@pytest.mark.timeout(900)  # Shrinking a failure takes up to five minutes.
def test_a_random_cluster_is_safe_and_makes_progress():
    WholeClusterMachine.run_seeds(seeds(23))
