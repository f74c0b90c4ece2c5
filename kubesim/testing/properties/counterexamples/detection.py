"""Detects Hypothesis' final run of a failing example. Only that is recorded, so a search is no slower."""

import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kubesim.testing.properties.counterexamples.saving import FinalRun
    from kubesim.testing.test_run.cluster import TestedCluster


def record_if_final(cluster: TestedCluster) -> FinalRun | None:
    """Starts recording a booted cluster if Hypothesis would report a failure of the current example."""
    if "hypothesis" not in sys.modules:
        return None
    from hypothesis import currently_in_test_context

    from kubesim.private_names.hypothesis import final_test
    from kubesim.testing.sweeps.runs import is_sweep_worker

    if not currently_in_test_context() or is_sweep_worker() or (test := final_test()) is None:
        return None
    from kubesim.testing.properties.counterexamples.saving import FinalRun

    return FinalRun(cluster, test)
