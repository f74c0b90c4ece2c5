"""Where the built-in libraries are: scenarios/ in a checkout, and kubesim/_scenarios in a wheel."""

from __future__ import annotations

from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]


def library_folder(name: str = "scenarios") -> Path:
    """The directory of a built-in library: scenarios, exercises or courses."""
    installed = PACKAGE / f"_{name}"
    return installed if installed.is_dir() else PACKAGE.parent / name
