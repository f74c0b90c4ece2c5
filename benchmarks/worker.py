"""Runs one of this checkout's benchmarks in a separate process, with the kubesim of any checkout."""

import json
import os
import signal
import subprocess
import sys
import sysconfig
from importlib import import_module

from benchmarks.catalog import BENCHMARKS, DEFAULT
from benchmarks.checkouts import ROOT, Checkout
from benchmarks.measure import Figure

TIMEOUT_SECONDS = 600  # For a default benchmark, so that one that hangs does not block the others.


class BenchmarkError(Exception):
    """A benchmark's process has failed."""


def compile_bytecode(checkout: Checkout) -> None:
    """Without bytecode, every import would be measured with its compilation. uv does not compile the dependencies."""
    directories = [str(checkout.directory / "kubesim"), sysconfig.get_path("purelib")]
    subprocess.run([sys.executable, "-m", "compileall", "-qq", "-j0", *directories], capture_output=True, check=False)


def run_benchmark(name: str, checkout: Checkout, cpu: int | None = None) -> list[Figure]:
    """The figures of one run. With `cpu`, the calling thread and the benchmark's processes use only that CPU."""
    if cpu is not None:
        os.sched_setaffinity(0, {cpu})
    environment = {**os.environ, "PYTHONPATH": str(checkout.directory), "PYTHONHASHSEED": "0"}
    if not (checkout.directory / "kubesim/private_names/hypothesis_plugin.py").exists():
        environment["HYPOTHESIS_NO_PLUGINS"] = "1"  # The installed entry point names that module.
    command = [sys.executable, "-m", "benchmarks.worker", name, str(checkout.directory)]
    child = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    if child.returncode:
        raise BenchmarkError(f"{name} failed with {checkout.label}:\n{child.stderr}")
    return [Figure(*fields) for fields in json.loads(child.stdout.splitlines()[-1])]


def main(name: str, directory: str) -> None:
    """The separate process: prints the figures as JSON."""
    if name in DEFAULT:
        # An exception, so that the benchmark still stops the processes that it has started.
        signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"timed out after {TIMEOUT_SECONDS} s; is the machine busy?"))
        signal.alarm(TIMEOUT_SECONDS)
    sys.path.insert(0, directory)
    os.chdir(directory)  # `python -m kubesim…` in a benchmark must find the same version.
    module = import_module(f"benchmarks.{BENCHMARKS[name]}")
    print(json.dumps(getattr(module, name.replace("-", "_"))()))


if __name__ == "__main__":
    main(*sys.argv[1:])
