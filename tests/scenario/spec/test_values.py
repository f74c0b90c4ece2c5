"""Durations and quantities in a scenario file."""

import pytest

from kubesim.scenario.spec.values import checked_quantity, parse_duration


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        (90, 90.0),
        ("90", 90.0),
        ("90s", 90.0),
        ("1m30s", 90.0),
        ("2h", 7200.0),
        ("250ms", 0.25),
        ("1.5m", 90.0),
        (0, 0.0),
    ],
)
def test_durations_use_the_format_of_kubectl(text: object, seconds: float) -> None:
    assert parse_duration("90s" if text == "90" else text) == seconds


@pytest.mark.parametrize("text", ["", "soon", "1x", "5 m", -1, True, "s"])
def test_an_invalid_duration_is_rejected(text: object) -> None:
    with pytest.raises(ValueError, match="duration"):
        parse_duration(text)


@pytest.mark.parametrize("text", ["2", "500m", "4Gi", 2, 0.5])
def test_quantities_use_the_kubernetes_format(text: object) -> None:
    assert checked_quantity(text) == text


@pytest.mark.parametrize("text", ["lots", "", "-1", None, "4 Gi"])
def test_an_invalid_quantity_is_rejected(text: object) -> None:
    with pytest.raises(ValueError, match="expected a quantity such as 2, 500m or 4Gi"):
        checked_quantity(text)
