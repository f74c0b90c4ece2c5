"""The hooks for pre-commit, which passes the changed files. They need no shell, because Windows has no `sh`.

python -m kubesim.cli.pre_commit scenario|exercise [--strict] [--allow-scripts] FILE…
"""

import os
import subprocess
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

COMMANDS = {"scenario": ("run", "--quiet", "--no-ask"), "exercise": ("exercise", "test")}
OPTIONS = ("--strict", "--allow-scripts")
NO_VERDICT = 2


def check_files(kind: str, files: Sequence[str]) -> int:
    """Checks the lessons or exercises of the files until one fails. Its exit code outranks a missing verdict."""
    result = 0
    options = [each for each in files if each in OPTIONS]  # pre-commit passes the hook's `args` first.
    for step in affected_steps(kind, [Path(each) for each in files if each not in options]):
        path = os.path.join(os.curdir, step)  # Otherwise a name that starts with a dash would be an option.
        if code := subprocess.call([sys.executable, "-P", "-m", "kubesim.cli.main", *COMMANDS[kind], *options, path]):
            print(f"{step} did not pass (exit code {code})", file=sys.stderr)
            if code != NO_VERDICT:
                return code
            result = code
    return result


def affected_steps(kind: str, changed: Sequence[Path]) -> list[Path]:
    """The scenario or exercise files that the changed files belong to, and those that share one of them."""
    name = f"{kind}.yaml"
    own = {file if _is_step(file, kind) else _nearest(file, name) for file in changed}
    directories = {directory for file in changed for directory in file.parents}
    neighbors = {step for directory in directories for step in directory.glob(f"*/{name}")}
    return sorted(filter(None, own | _sharing(neighbors - own, changed)))


def _nearest(file: Path, name: str) -> Path | None:
    """Another program's file of that name owns no files. An invalid file of kubesim does, so that the hook fails."""
    steps = (step for directory in file.parents if (step := directory / name).is_file())
    return next((step for step in steps if step == file or b"kubesim.dev/" in step.read_bytes()), None)


def _is_step(file: Path, kind: str) -> bool:
    """Whether a file is a scenario or an exercise itself, whatever its name."""
    from yaml import YAMLError

    from kubesim.api import go_yaml

    with suppress(OSError, ValueError, YAMLError):
        if file.suffix in (".yaml", ".yml") and "kubesim.dev/" in (text := file.read_text("utf-8-sig")):
            return any(isinstance(each, dict) and each.get("kind") == kind.title() for each in go_yaml.load_all(text))
    return False


def _sharing(steps: Iterable[Path], changed: Sequence[Path]) -> set[Path]:
    """The steps that read one of the files from outside their own directories."""
    from kubesim.lessons.course.shared_files import shared_files

    resolved = {file.resolve() for file in changed}
    return {step for step in steps if any(each.resolve() in resolved for each in shared_files(step).values())}


if __name__ == "__main__":
    sys.exit(check_files(sys.argv[1], sys.argv[2:]))
