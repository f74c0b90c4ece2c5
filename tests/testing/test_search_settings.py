"""The settings of Hypothesis for tests with a cluster."""

import pytest
from hypothesis import Phase, settings

from kubesim.testing.search_settings import settings_for_clusters


@pytest.mark.parametrize(
    ("own", "phases"),
    [
        ({"max_examples": 3}, set(Phase) - {Phase.explain}),
        ({"phases": list(Phase)}, set(Phase)),
        ({"phases": [Phase.generate, Phase.explain]}, {Phase.generate, Phase.explain}),
        ({"phases": [Phase.generate]}, {Phase.generate}),
    ],
)
def test_the_phase_explain_runs_only_if_it_is_listed(own, phases):
    inherited = settings(settings(settings.get_profile("default"), **own), print_blob=True)
    assert set(settings_for_clusters(inherited).phases) == phases
