from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.quantity import (
    BINARY_SI,
    DECIMAL_EXPONENT,
    DECIMAL_SI,
    FORMAT_WRONG,
    MAXIMUM,
    NANO,
    SUFFIX_WRONG,
    Amount,
    canonical,
    canonical_resource,
    format_amount,
    format_quantity,
    milli,
    parse,
    value,
)


@pytest.mark.parametrize(
    ("text", "thousandths", "whole"),
    [
        ("0", 0, 0), ("1", 1000, 1), ("250m", 250, 1), ("1.5", 1500, 2), ("1Ki", 1024_000, 1024), ("1k", 10**6, 1000),
        ("1e3", 10**6, 1000), ("12E", 12 * 10**21, 12 * 10**18), ("1n", 1, 1), (".5", 500, 1), ("2.", 2000, 2),
        ("-250m", -250, -1), ("+3", 3000, 3), ("0.5Gi", 2**29 * 1000, 2**29), (4, 4000, 4), (0.25, 250, 1),
        ("1E-2", 10, 1), ("0Mi", 0, 0),
    ],
)  # fmt: skip
def test_a_quantity_is_rounded_away_from_zero_to_milli_or_whole_units(text, thousandths, whole):
    assert milli(text) == thousandths
    assert value(text) == whole


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("1000m", "1"), ("0.5", "500m"), ("1500m", "1500m"), ("1024Mi", "1Gi"), ("1.5Gi", "1536Mi"), ("1000", "1k"),
        ("0.1Ki", "102400m"), ("512", "512"), ("0.5Ki", "512"), ("1e3", "1e3"), ("12e6", "12e6"), ("0.000001m", "1n"),
        ("2000000Ki", "2000000Ki"), ("1025", "1025"), ("1000Mi", "1000Mi"), ("0Gi", "0"), (1000, "1k"), (0.1, "100m"),
    ],
)  # fmt: skip
def test_the_canonical_form_has_no_fraction_and_the_largest_unit(text, expected):
    assert canonical(text) == expected


def test_resource_quantities_are_rounded_up_to_milli_units():
    assert canonical_resource("100u") == "1m"
    assert canonical("100u") == "100u"
    assert canonical_resource("1.0001") == "1001m"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", FORMAT_WRONG), ("abc", FORMAT_WRONG), ("1 Gi", FORMAT_WRONG), ("1Gi1Gi", FORMAT_WRONG),
        ("1KI", FORMAT_WRONG), ("1mm", SUFFIX_WRONG), ("1i", SUFFIX_WRONG), ("1e", SUFFIX_WRONG),
        ("1e1000", SUFFIX_WRONG), ("1.2.3", FORMAT_WRONG),
    ],
)  # fmt: skip
def test_an_invalid_quantity_is_rejected_with_the_upstream_message(text, message):
    with pytest.raises(ValueError) as caught:
        milli(text)
    assert str(caught.value) == message


def test_binary_quantities_are_capped_at_the_int64_maximum():
    assert parse("100Ei").nano == MAXIMUM
    assert parse("1Ei").nano == 2**60 * NANO


def test_a_quantity_is_formatted_as_binary_decimal_or_exponent():
    assert format_quantity(1_500) == "1500m"
    assert format_quantity(2**30 * 1000, BINARY_SI) == "1Gi"
    assert format_quantity(2**30 * 1000, DECIMAL_SI) == "1073741824"
    assert format_quantity(3_000_000, DECIMAL_EXPONENT) == "3e3"
    assert format_quantity(-2_000) == "-2"


SUFFIXES = ("", "n", "u", "m", "k", "M", "G", "T", "P", "Ki", "Mi", "Gi", "Ti", "Pi", "e3", "E-3", "e-9", "e0")
quantities = st.builds(
    lambda sign, whole, fraction, suffix: f"{sign}{whole}{fraction}{suffix}",
    st.sampled_from(("", "-")),
    st.integers(0, 10**6),
    st.one_of(st.just(""), st.integers(0, 999).map(lambda number: f".{number:03}")),
    st.sampled_from(SUFFIXES),
)


@given(quantities)
def test_canonicalising_twice_changes_nothing(text):
    assert canonical(canonical(text)) == canonical(text)


@given(quantities)
def test_the_canonical_form_is_the_same_amount(text):
    assert parse(canonical(text)).nano == parse(text).nano


@given(quantities)
def test_milli_value_and_value_round_away_from_zero(text):
    exact = Fraction(parse(text).nano, NANO)
    for counted, scale in ((milli(text), 1000), (value(text), 1)):
        assert abs(Fraction(counted, scale)) >= abs(exact)
        assert abs(Fraction(counted, scale) - exact) < Fraction(1, scale)


@given(st.integers(-(10**21), 10**21), st.sampled_from((DECIMAL_SI, BINARY_SI, DECIMAL_EXPONENT)))
def test_every_amount_reads_back_from_its_text(nano, format_):
    assert parse(format_amount(Amount(nano, format_))).nano == nano
