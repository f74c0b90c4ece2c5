"""Names that a package imports lazily."""

import pytest

from kubesim.containers import shell
from kubesim.containers.shell import programs


def test_a_lazy_name_resolves_to_the_object_in_its_module() -> None:
    assert [getattr(shell, name) for name in shell.__all__] == [getattr(programs, name) for name in shell.__all__]


def test_an_unknown_name_raises_attribute_error() -> None:
    """`hasattr` and `from package import module` rely on the AttributeError."""
    with pytest.raises(AttributeError, match=r"module 'kubesim\.containers\.shell' has no attribute 'nothing'"):
        _ = shell.nothing
