"""Compares two recordings, or two sets of them."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.history.compare.timelines import Comparison, Difference, Verdict, compare_timelines
else:
    __getattr__ = by_need(__name__, {"timelines": "Comparison Difference Verdict compare_timelines"})

__all__ = ["Comparison", "Difference", "Verdict", "compare_timelines"]
