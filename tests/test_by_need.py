"""Names that a package imports lazily."""

from __future__ import annotations

import re

import pytest

from kubesim.by_need import TableByNeed, compile_by_need
from kubesim.containers import shell
from kubesim.containers.shell import programs


def test_a_lazy_name_resolves_to_the_object_in_its_module() -> None:
    assert [getattr(shell, name) for name in shell.__all__] == [getattr(programs, name) for name in shell.__all__]


def test_an_unknown_name_raises_attribute_error() -> None:
    """`hasattr` and `from package import module` rely on the AttributeError."""
    with pytest.raises(AttributeError, match=r"module 'kubesim\.containers\.shell' has no attribute 'nothing'"):
        _ = shell.nothing


def test_a_table_imports_only_the_value_that_is_looked_up() -> None:
    table = TableByNeed[object]({"found": "kubesim.by_need:TableByNeed", "lost": "kubesim.missing:Name"})
    assert (list(table), "lost" in table, table.get("other")) == (["found", "lost"], True, None)
    assert table["found"] is TableByNeed
    with pytest.raises(ModuleNotFoundError):
        table["lost"]


def test_a_pattern_is_compiled_at_its_first_use() -> None:
    assert compile_by_need("a+", re.IGNORECASE).findall("aA-a") == ["aA", "a"]
    invalid = compile_by_need("(")
    with pytest.raises(re.error):
        invalid.match("")
