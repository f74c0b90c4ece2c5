"""Commands over the bus: who may give them."""

import pytest

from kubesim.serve.daemon.bus import is_same


@pytest.mark.parametrize(
    ("given", "token", "is_right"),
    [("sesame", "sesame", True), ("", "sesame", False), ("sésame", "sesame", False), ("sésame", "sésame", True)],
)
def test_tokens_with_non_ascii_characters_can_be_compared(given: str, token: str, is_right: bool) -> None:
    assert is_same(given, token) is is_right
