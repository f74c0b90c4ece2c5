"""The optional dependencies ("extras"), and the advice on installing one that is missing."""

import re
import sys
from collections.abc import Sequence
from pathlib import Path

# The same requirements as in pyproject.toml.
EXTRAS = {
    "dask": ("distributed>=2026.1",),
    "etcd": ("grpclib>=0.4.9", "protobuf>=6.30,<8"),
    "labs": ("kubernetes>=34", "time-machine>=3"),
    "large": ("numpy>=2.1",),
    "mcp": ("mcp>=2.3,<3",),
    "mqtt": ("aiomqtt>=2.5,<3",),
    "python": ("pydantic-monty>=1.7",),
    "testing": ("hypothesis>=6.187", "pytest>=9", "time-machine>=3"),
    "tui": ("textual>=8.2",),
}
UV_CACHE_DIRECTORIES = ("archive-v", "builds-v", "environments-v")  # Where uv keeps temporary environments.


def install_advice(extra: str) -> str:
    """Names the extra and says how to install it."""
    return f"the `{extra}` extra; {install_instruction(EXTRAS[extra])}"


def install_instruction(requirements: Sequence[str]) -> str:
    """How to add packages to the environment that runs kubesim, with the tool that created it.

    It names the packages and never `kubesim[extra]`, because the name on PyPI does not belong to this project.
    """
    environment = Path(sys.prefix)
    packages = [quoted(each) for each in requirements]
    python = quoted(sys.executable)
    if (environment / "pipx_metadata.json").exists():
        return f"run `pipx inject {quoted(environment.name)} {' '.join(packages)}`"
    if not is_from_uv(environment):
        return f"run `{python} -m pip install {' '.join(packages)}`"
    if environment.parent.name.startswith(UV_CACHE_DIRECTORIES):
        return f"add `{' '.join(f'--with {each}' for each in packages)}` after `uvx` or `uv run`"
    return f"run `uv pip install --python {python} {' '.join(packages)}`"


def is_from_uv(environment: Path) -> bool:
    """Whether uv created a virtual environment, which then has no pip."""
    try:
        return b"\nuv = " in (environment / "pyvenv.cfg").read_bytes()
    except OSError:
        return False


def quoted(word: str) -> str:
    """Adds double quotes if needed. Single quotes do not work in cmd.exe."""
    return word if re.fullmatch(r"[\w./:\\-]+", word) else f'"{word}"'
