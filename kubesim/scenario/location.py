"""Where the built-in libraries are: scenarios/ in a checkout, and kubesim/_scenarios in a wheel."""

import re
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]
IN_A_WHEEL = re.compile(r".*[\\/]kubesim[\\/]_(?P<library>scenarios|exercises|courses)[\\/](?P<file>.+)")
IN_A_CLONE = re.compile(r".*[\\/](?P<library>scenarios|exercises|courses)[\\/](?P<file>.+)")


def library_folder(name: str = "scenarios") -> Path:
    """The directory of a built-in library: scenarios, exercises or courses."""
    installed = PACKAGE / f"_{name}"
    return installed if installed.is_dir() else PACKAGE.parent / name


def in_this_installation(path: str) -> str:
    """Finds a built-in file by its path in another installation, or in a clone that has moved. Other paths stay."""
    found = IN_A_WHEEL.fullmatch(path) or (None if Path(path).exists() else IN_A_CLONE.fullmatch(path))
    if found is None:
        return path
    file = library_folder(found["library"]) / found["file"]
    return str(file) if file.is_file() else path
