"""Checks a wheel with all extras and the newest allowed versions: `python -m tools.wheel_check [WHEEL]`.

The default is the wheel of this checkout, which is what `make test-wheel` checks. `WHEEL_PYTHON` names another
Python to install it with.
"""

import os
import sys
import tempfile
import tomllib
from pathlib import Path

from tools.installation import ROOT, FailedError, build_wheel, create_environment, install
from tools.wheel_check.runner import check_installation


def main(arguments: list[str]) -> int:
    """Prints the result of the checks; 1 if one fails."""
    with tempfile.TemporaryDirectory(prefix="kubesim-wheel-") as directory:
        try:
            wheel = Path(arguments[0]).absolute() if arguments else build_wheel(Path(directory))
            environment = create_environment(Path(os.environ.get("WHEEL_PYTHON", sys.executable)), Path(directory))
            # Without --upgrade, uv resolves with its cached copy of the index, which lacks the latest releases.
            install(environment, "--upgrade", f"{wheel}[{','.join(extras_for_users())}]")
            print(check_installation(environment), end="")
        except FailedError as error:
            print(error, file=sys.stderr)
            return 1
    return 0


def extras_for_users() -> list[str]:
    """Without `dev`, whose packages would limit the versions of the others and hide a missing dependency."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return [extra for extra in project["optional-dependencies"] if extra != "dev"]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
