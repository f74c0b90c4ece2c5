"""Tries kubesim on every Python that is installed here: `make pythons`, or `python -m tools.pythons [PYTHON ...]`.

Takes each CPython from 3.14 on that is in the PATH (`python3.15`) or in pyenv's folder. For each it makes a clean
environment, installs the wheel and its dependencies, runs every lesson of the library, and starts a cluster that
kubectl asks for its nodes. The traces of all must be equal, to the byte. Once more it does so with the lowest versions
of the direct dependencies that pyproject.toml allows, and there it also runs the checks of `make test-wheel`. The
versions come from requirements/.

Each environment runs its lessons in one process, with its own hash seed and its own order of lessons. So the traces
also differ if a run depends on the order of a set, or on an earlier run.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from tools.installation import ROOT, SECONDS_MAX, FailedError, build_wheel, create_environment, install, run
from tools.wheel_check.runner import check_installation

RUN, LOWEST = ROOT / "requirements/run.txt", ROOT / "requirements/lowest.txt"
OLDEST, NEWEST = (3, 14), (3, 15)
VERSION = "import sys; print(sys.implementation.name, *sys.version_info[:3])"
RUN_LESSONS = """
import os, random
from kubesim.cli.main import kubesim
from kubesim.scenario import library
names = list(library())
random.Random(os.environ["PYTHONHASHSEED"]).shuffle(names)
for name in names:
    code = kubesim.main(["run", name, "--quiet", "--trace", f"{name}.jsonl"], standalone_mode=False)
    assert not code, f"an expectation of {name} failed"
"""
TRACE_BYTES_MIN = 10_000


class Trial(NamedTuple):
    """One environment: which Python, and which versions of the dependencies."""

    name: str
    python: Path
    requirements: Path


def main(arguments: list[str]) -> int:
    """Runs all trials and prints a line for each; 1 if one fails."""
    pythons = {version: path for path in map(Path, arguments) or () if (version := version_of(path))} or installed()
    if not pythons:
        print(
            "there is no Python 3.14 or 3.15 here; name one: python -m tools.pythons /path/to/python", file=sys.stderr
        )
        return 2
    trials = [Trial(f"Python {dotted(version)}", path, RUN) for version, path in sorted(pythons.items())]
    trials.append(Trial(f"{trials[0].name}, lowest versions", trials[0].python, LOWEST))
    reference: tuple[str, dict[str, str]] | None = None  # The first trial that ran, and its traces.
    failed = 0
    with tempfile.TemporaryDirectory(prefix="kubesim-pythons-") as folder, ThreadPoolExecutor(os.cpu_count()) as pool:
        wheel = build_wheel(Path(folder))
        results = [
            pool.submit(attempt, each, wheel, Path(folder, str(seed)), seed) for seed, each in enumerate(trials, 1)
        ]
        for trial, result in zip(trials, results, strict=True):
            try:
                traces = result.result()
                reference = reference or (trial.name, traces)
                if different := sorted({name for name, _ in traces.items() ^ reference[1].items()}):
                    raise FailedError(f"its traces of {', '.join(different)} are not those of {reference[0]}")
                print(f"ok      {trial.name}: {len(traces)} traces", flush=True)
            except FailedError as error:
                failed += 1
                print(f"FAILED  {trial.name} ({trial.python}): {error}", flush=True)
    print(f"{len(trials) - failed} passed, {failed} failed")
    return 1 if failed else 0


def installed() -> dict[tuple[int, ...], Path]:
    """The Pythons of this machine by version: one path for each."""
    found: dict[tuple[int, ...], Path] = {}
    for path in candidates():
        version = version_of(path)
        if version is not None:
            found.setdefault(version, path)
    return found


def candidates() -> Iterator[Path]:
    """Where a Python may be."""
    names = [f"python3.{minor}" for minor in range(OLDEST[1], NEWEST[1] + 1)]
    for folder in os.environ.get("PATH", "").split(os.pathsep):
        yield from (Path(folder) / name for name in names)
    versions = Path(os.environ.get("PYENV_ROOT") or Path.home() / ".pyenv") / "versions"
    yield from sorted(versions.glob("3.*/bin/python"))


def version_of(python: Path) -> tuple[int, ...] | None:
    """The version of an interpreter that answers and that kubesim supports; pyenv's shims often do not answer."""
    if not python.is_file():
        return None
    done = subprocess.run([python, "-c", VERSION], capture_output=True, text=True, timeout=SECONDS_MAX)
    name, *numbers = done.stdout.split() or [""]
    version = tuple(map(int, numbers))
    return version if done.returncode == 0 and name == "cpython" and OLDEST <= version[:2] <= NEWEST else None


def dotted(version: tuple[int, ...]) -> str:
    """3.15.1 of (3, 15, 1)."""
    return ".".join(map(str, version))


def attempt(trial: Trial, wheel: Path, home: Path, hash_seed: int) -> dict[str, str]:
    """Installs, serves a cluster and runs the lessons; the result is the hash of each one's trace."""
    home.mkdir()
    environment = create_environment(trial.python, home)
    python, kubesim = environment / "bin/python", environment / "bin/kubesim"
    install(environment, "--no-deps", "-r", trial.requirements)
    install(environment, "--no-deps", wheel)
    if trial.requirements == LOWEST:
        check_installation(environment)
    serve(kubesim, home)
    variables = {**os.environ, "PYTHONHASHSEED": str(hash_seed), "KUBESIM_HOME": str(home / "profiles")}
    run(python, "-c", RUN_LESSONS, cwd=home, environment=variables)
    traces = {path.stem: path.read_bytes() for path in home.glob("*.jsonl")}
    if min(map(len, traces.values()), default=0) < TRACE_BYTES_MIN:
        raise FailedError("a trace is missing or nearly empty")
    return {name: sha256(trace).hexdigest() for name, trace in traces.items()}


def serve(kubesim: Path, home: Path) -> None:
    """Starts a cluster and asks it with kubectl, if there is one."""
    environment = {**os.environ, "KUBESIM_HOME": str(home / "profiles"), "KUBECONFIG": str(home / "kubeconfig")}
    run(kubesim, "start", cwd=home, environment=environment)
    try:
        if shutil.which("kubectl") is None:
            raise FailedError("there is no kubectl in the PATH to ask the cluster with")
        nodes = json.loads(run("kubectl", "get", "nodes", "--output=json", cwd=home, environment=environment))["items"]
        ready = [node for node in nodes for each in node["status"]["conditions"] if condition_holds(each)]
        if len(ready) != 3:
            raise FailedError(f"{len(ready)} of 3 nodes are Ready")
        run("kubectl", "create", "deployment", "web", "--image=nginx", cwd=home, environment=environment)
        run("kubectl", "rollout", "status", "deployment/web", "--timeout=60s", cwd=home, environment=environment)
    finally:
        run(kubesim, "delete", cwd=home, environment=environment)


def condition_holds(condition: dict[str, str]) -> bool:
    """True for Ready=True."""
    return (condition["type"], condition["status"]) == ("Ready", "True")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
