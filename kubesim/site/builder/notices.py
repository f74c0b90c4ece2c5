"""The license notices of everything that a published site redistributes."""

import json
import re
from importlib import metadata
from pathlib import Path

from kubesim.scenario.location import PACKAGE
from kubesim.serve.pinned_packages import NPM, PYODIDE, PYTHON, WHEELS, Files

LICENSES = Path(__file__).parent / "licenses"  # Pyodide's npm package has no license files.
RUNTIME = {
    "Pyodide": f"{PYODIDE}, source code: https://github.com/pyodide/pyodide",
    "CPython": f"{PYTHON}, as part of Pyodide",
}


def license_notices(packages: dict[str, Files]) -> bytes:
    """One text with the licenses of kubesim, Pyodide, CPython and the given packages."""
    parts = [b"== kubesim", own_text("NOTICE"), own_text("LICENSE")]
    for name, description in RUNTIME.items():
        parts += [f"== {name} {description}".encode(), (LICENSES / f"{name}.txt").read_bytes()]
    for name, package in packages.items():
        manifest = json.loads(package.get("package.json", b"{}"))
        version = (NPM | WHEELS)[name][0]
        parts.append(f"== {name} {version} {manifest.get('license', '')} {manifest.get('homepage', '')}".encode())
        parts += [content for path, content in package.items() if re.search(r"(^|/)(LICENSE|NOTICE)", path)]
    return b"\n\n".join(parts)


def own_text(name: str) -> bytes:
    """A license file of kubesim, from its installed metadata or else from the checkout."""
    installed = metadata.distribution("kubesim").read_text(f"licenses/{name}")
    return installed.encode() if installed else (PACKAGE.parent / name).read_bytes()
