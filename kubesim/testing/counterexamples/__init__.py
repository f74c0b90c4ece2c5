"""Saves the shrunk failure of a Hypothesis test as a scenario, or else as a recording (ADR 56).

Only Hypothesis' final run of a failing example is recorded, so a search neither imports nor pays for the rest.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kubesim.testing.clusters import TestedCluster
    from kubesim.testing.counterexamples.saving import FinalRun


def record_if_final(cluster: TestedCluster) -> FinalRun | None:
    """Starts recording a booted cluster if Hypothesis would report a failure of the current example."""
    if "hypothesis" not in sys.modules:
        return None
    from hypothesis.control import current_build_context, currently_in_test_context

    from kubesim.testing.sweep_runs import is_sweep_worker

    if not currently_in_test_context() or not current_build_context().is_final or is_sweep_worker():
        return None
    from kubesim.testing.counterexamples.saving import FinalRun

    return FinalRun(cluster, current_build_context().wrapped_test)
