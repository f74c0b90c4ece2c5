"""The advice on installing an extra."""

import re
import sys
import tomllib
from pathlib import Path

import pytest

from kubesim.extras import EXTRAS, install_advice

FROM_UV = "home = /usr\nuv = 0.9.0\n"


def test_the_advice_names_the_requirements_of_the_project() -> None:
    project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())["project"]
    for extra, requirements in EXTRAS.items():
        assert list(requirements) == project["optional-dependencies"][extra]


@pytest.mark.parametrize(
    ("directory", "files", "instruction"),
    [
        ("venv", {"pyvenv.cfg": "home = /usr\n"}, 'run `"/my env/python" -m pip install "textual>=8.2"`'),
        (
            "venvs/kubesim",
            {"pipx_metadata.json": "{}", "pyvenv.cfg": FROM_UV},
            'run `pipx inject kubesim "textual>=8.2"`',
        ),
        ("tools/kubesim", {"pyvenv.cfg": FROM_UV}, 'run `uv pip install --python "/my env/python" "textual>=8.2"`'),
        ("archive-v0/a1", {"pyvenv.cfg": FROM_UV}, 'add `--with "textual>=8.2"` after `uvx` or `uv run`'),
    ],
)
def test_the_advice_uses_the_tool_that_installed_kubesim(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, directory: str, files: dict[str, str], instruction: str
) -> None:
    """The `pip` on the PATH does not install into the environments of pipx and uv."""
    (tmp_path / directory).mkdir(parents=True)
    for name, text in files.items():
        (tmp_path / directory / name).write_text(text)
    monkeypatch.setattr(sys, "prefix", str(tmp_path / directory))
    monkeypatch.setattr(sys, "executable", "/my env/python")
    assert install_advice("tui") == f"the `tui` extra; {instruction}"


def test_no_page_installs_the_name_kubesim_from_an_index() -> None:
    """Anyone can publish a package with that name."""
    root = Path(__file__).parents[1]
    from_index = re.compile(r"""\b(install|uvx|uv add|pipx run) ['"]?kubesim(\[\S*\])?['"]?(`|$|==)""", re.MULTILINE)
    pages = [
        *root.glob("*.md"),
        *(path for name in ("docs", "examples", "labs") for path in root.glob(f"{name}/**/*.md")),
    ]
    assert [page for page in pages if from_index.search(page.read_text())] == []
