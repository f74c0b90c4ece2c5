"""Names that a package imports when they are asked for."""

from __future__ import annotations

import pytest

from kubesim.containers import shell
from kubesim.containers.shell import programs


def test_a_name_is_that_of_its_module() -> None:
    """Teaches: users of the package notice nothing."""
    assert [getattr(shell, name) for name in shell.__all__] == [getattr(programs, name) for name in shell.__all__]


def test_an_unknown_name_fails_as_in_any_module() -> None:
    """Teaches: `hasattr` and `from package import module` rely on the AttributeError."""
    with pytest.raises(AttributeError, match=r"module 'kubesim\.containers\.shell' has no attribute 'nothing'"):
        _ = shell.nothing
