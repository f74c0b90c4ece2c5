"""Invariants of a correct cluster. Tests check them on every simulated cluster."""

from kubesim.testing.checks.placement import placement_problems
from kubesim.testing.checks.settled import check_settled
from kubesim.testing.checks.watching import Violation, Watching

__all__ = ["Violation", "Watching", "check_settled", "placement_problems"]
