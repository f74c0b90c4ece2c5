"""Takes the cause from a failure of `survives`, which comes after the repair: the last state does not show it."""

from __future__ import annotations

import re

from kubesim.presentation.stops.counterexample.relevance import Reason

# The first finding in the message of `kubesim.testing.survives`.
FINDING = re.compile(r"  after: .*\n((?:  cause: .*\n)+)(?:  assumed: .*\n)?  change: (.*)")


def reasons_of_finding(claim: str) -> list[Reason]:
    """It is empty for any other failure."""
    if (match := FINDING.search(claim)) is None:
        return []
    text = " ".join(line.removeprefix("  cause: ") for line in match[1].splitlines())
    return [Reason(0, text, (), remedy=f"Change {match[2]}")]
