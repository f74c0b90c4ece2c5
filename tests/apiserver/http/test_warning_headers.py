"""The size limit of Warning headers."""

from kubesim.apiserver.http.warning_headers import warning_headers


def lengths(*warnings):
    return [len(header) - len('299 - ""') for header in warning_headers(warnings)]


def test_warnings_are_truncated_only_if_they_exceed_the_limit_together():
    assert lengths("a" * 4000, "a" * 4000, "b" * 96) == [4000, 96]
    assert lengths("a" * 4000, "b" * 97) == [256, 97]


def test_the_warnings_after_the_limit_are_dropped():
    assert lengths(*(f"{number:100}" for number in range(200))) == [100] * 41


def test_warnings_that_are_empty_or_have_control_characters_are_dropped():
    assert lengths("", "a\nb", "a\tb", "valid") == [5]
