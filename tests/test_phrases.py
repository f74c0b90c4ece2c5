"""Counts, lists and durations in words."""

import pytest

from kubesim.phrases import format_duration, join_names


@pytest.mark.parametrize(
    ("count", "text"), [(0, ""), (1, "a"), (2, "a and b"), (4, "a, b, c and d"), (5, "a, b, c and 2 more")]
)
def test_long_lists_of_names_are_shortened(count, text):
    assert join_names("abcde"[:count]) == text


def test_a_list_without_a_limit_has_every_name():
    assert join_names(range(5), word="or", limit=None) == "0, 1, 2, 3 or 4"


@pytest.mark.parametrize(
    ("seconds", "expected"),
    [(0, "0 s"), (0.005, "5 ms"), (59.6, "1 min"), (90, "1 min 30 s"), (7512, "2 h 5 min"), (3 * 86400 + 60, "3 d")],
)
def test_a_duration_has_at_most_two_units(seconds, expected):
    assert format_duration(seconds) == expected
