"""What kubesim reads from a pytest item."""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

import pytest

SEED = 7


def cluster_options(item: pytest.Item, drawn: object = MappingProxyType({})) -> dict[str, Any]:
    """The arguments of the closest `cluster` marker, the `drawn` ones of an example, and those of a sweep."""
    from kubesim.testing.sweeps.runs import swept
    from kubesim.testing.test_run.errors import DRAWING_OPTIONS, MistakeError

    marker = item.get_closest_marker("cluster", pytest.mark.cluster.mark)
    if marker.args:
        item.warn(pytest.PytestWarning("@pytest.mark.cluster ignores positional arguments; name them, as in nodes=5"))
    if not isinstance(drawn, Mapping):
        raise MistakeError(f"cluster_options must be a dictionary, not {drawn!r}; draw it as in {DRAWING_OPTIONS}")
    if "races" in drawn:
        raise MistakeError("`races` applies to all examples, so move it from cluster_options to @pytest.mark.cluster")
    return {"seed": SEED, **marker.kwargs, **drawn, **swept()}


def searches_races(item: pytest.Item) -> bool:
    """Whether the closest `cluster` marker lacks `races=False`."""
    return bool(item.get_closest_marker("cluster", pytest.mark.cluster.mark).kwargs.get("races", True))


def names_world(item: pytest.Item) -> bool:
    """Whether a test's fixtures include `cluster` or `sim` of kubesim's plugin, before it runs."""
    return "_kubesim_world" in getattr(item, "fixturenames", ())


def is_given(item: pytest.Item) -> bool:
    """Whether Hypothesis calls this test, with many examples."""
    return hasattr(getattr(item, "obj", None), "hypothesis")
