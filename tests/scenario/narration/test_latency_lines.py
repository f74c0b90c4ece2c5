"""The narration of `lateEvents` with `only`."""

import pytest

from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording.moments import recorded


@pytest.mark.parametrize(
    ("fault", "text"),
    [
        ({"only": "networkpolicies", "seconds": 1.5}, "operator receives watch events for NetworkPolicies 1.5 s late"),
        ({"only": "widgets", "seconds": 0.01}, "operator receives watch events for widgets 0.01 s late"),
        ({"only": "pods"}, "operator receives watch events for Pods on time again"),
        ({"only": "writes", "seconds": 0.05}, "each write of operator takes 0.05 s"),
        ({"only": "writes"}, "each write of operator is on time again"),
    ],
)
def test_an_exact_latency_is_narrated_in_words(fault, text):
    (line,) = narrate_moments(recorded([{"t": 0, "step": {"fault": {"lateEvents": "operator", **fault}}}]))
    assert (line.text, line.verb, line.target, line.only) == (text, "lag", "operator", fault["only"])
