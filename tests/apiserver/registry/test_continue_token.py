"""Continue tokens."""

import pytest

from kubesim.apiserver.registry.continue_token import decode_continue, encode_continue


def test_a_token_encodes_where_the_next_page_begins() -> None:
    assert decode_continue(encode_continue(7, "web\0")) == (7, "web\0")


@pytest.mark.parametrize(
    ("token", "words"),
    [
        ("bogus", "continue key is not valid: illegal base64 data at input byte 4"),
        ("a b", "continue key is not valid: illegal base64 data at input byte 1"),
        ("abcd", "continue key is not valid: invalid character 'i' looking for beginning of value"),
        ("zzz", "continue key is not valid: invalid character '\u00cf' looking for beginning of value"),
        ("e30", 'continue key is not valid: server does not recognize this encoded version '),
        (encode_continue(0, "x"), "continue key is not valid: incorrect encoded start resourceVersion "
                                 "(version meta.k8s.io/v1)"),
        (encode_continue(5, ""), "continue key is not valid: encoded start key empty (version meta.k8s.io/v1)"),
    ],
)  # fmt: skip
def test_an_invalid_token_is_rejected(token: str, words: str) -> None:
    with pytest.raises(ValueError) as refusal:
        decode_continue(token)
    assert str(refusal.value) == words
