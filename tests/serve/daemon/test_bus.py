"""Commands over the bus: who may give them."""

from __future__ import annotations

import pytest

from kubesim.serve.daemon.bus import is_same


@pytest.mark.parametrize(
    ("given", "token", "is_right"),
    [("sesame", "sesame", True), ("", "sesame", False), ("sésame", "sesame", False), ("sésame", "sésame", True)],
)
def test_a_token_may_have_any_letters(given: str, token: str, is_right: bool) -> None:
    """Teaches: a wrong token is answered like any other mistake, also one in another alphabet."""
    assert is_same(given, token) is is_right
