"""The advice on installing an extra."""

from __future__ import annotations

import tomllib
from pathlib import Path

from kubesim.extras import EXTRAS, install_advice


def test_the_advice_names_the_requirements_of_the_project() -> None:
    """Teaches: the advice installs the same versions as the extra."""
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())["project"]
    for extra, requirements in EXTRAS.items():
        assert list(requirements) == project["optional-dependencies"][extra]


def test_the_advice_can_be_pasted_into_a_shell() -> None:
    """Teaches: an unquoted `>` would redirect pip's output to a file."""
    assert "`pip install 'grpclib>=0.4.9' 'protobuf>=6.30,<8'`" in install_advice("etcd")
