"""Verifying tokens with a public key."""

from pathlib import Path

import pytest

from kubesim.api.tokens import is_signed_with, make_token, parse_token
from kubesim.serve.daemon.signing import RsaSigner


@pytest.fixture(scope="module")
def signers(tmp_path_factory: pytest.TempPathFactory) -> tuple[RsaSigner, RsaSigner]:
    folder: Path = tmp_path_factory.mktemp("keys")
    return RsaSigner(folder / "ours"), RsaSigner(folder / "theirs")


def test_a_published_key_verifies_a_token(signers: tuple[RsaSigner, RsaSigner]) -> None:
    ours, theirs = signers
    token = parse_token(make_token(ours, {"sub": "me"}))
    assert token is not None
    assert is_signed_with(token, ours.public_keys()[0])
    assert not is_signed_with(token, theirs.public_keys()[0])
    assert not is_signed_with(token._replace(message=b"another"), ours.public_keys()[0])


def test_a_key_that_is_not_rsa_verifies_nothing(signers: tuple[RsaSigner, RsaSigner]) -> None:
    token = parse_token(make_token(signers[0], {}))
    assert token is not None
    assert not is_signed_with(token, {"kty": "EC"})
