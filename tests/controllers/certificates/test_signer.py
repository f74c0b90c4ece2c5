"""The lifetime of the certificates that the built-in signers issue."""

import pytest

from kubesim.controllers.certificates.signer import duration_seconds

YEAR = 365 * 24 * 3600


@pytest.mark.parametrize(("requested", "signed"), [(None, YEAR), (3600, 3600), (10 * YEAR, YEAR)])
def test_expiration_seconds_is_capped_at_the_cluster_signing_duration(requested: int | None, signed: int) -> None:
    assert duration_seconds(requested) == signed
