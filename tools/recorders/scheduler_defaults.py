"""Records tests/golden/scheduler-defaults.json.gz: the default configuration and plugins of a real kube-scheduler.

    python -m tools.recorders.scheduler_defaults DIRECTORY

DIRECTORY contains the program `kube-scheduler`. It exits before it connects to an API server.
"""

from __future__ import annotations

import argparse
import gzip
import json
import subprocess
import tempfile
import textwrap
from itertools import takewhile
from pathlib import Path
from typing import Any

from kubesim.api import go_yaml
from tools.real_control_plane import free_port

RECORDING = Path(__file__).parents[2] / "tests" / "golden" / "scheduler-defaults.json.gz"
RUN_SECONDS_MAX = 120
CONFIGURATION_LOGGED = '"Using component config"'


def record(programs: Path) -> dict[str, Any]:
    """The configuration that the scheduler writes, and the enabled plugins that it logs for each extension point."""
    with tempfile.TemporaryDirectory() as directory:
        written = Path(directory) / "configuration.yaml"
        command = [
            str(programs / "kube-scheduler"),
            f"--master=https://127.0.0.1:{free_port()}",
            "--secure-port=0",
            f"--write-config-to={written}",
            "-v=2",
        ]
        result = subprocess.run(command, capture_output=True, text=True, timeout=RUN_SECONDS_MAX, check=False)
        if result.returncode:
            raise SystemExit(f"kube-scheduler has failed:\n{result.stderr[-1000:]}")
        configuration = go_yaml.load(written.read_bytes())
    return {"configuration": configuration, "plugins": logged_plugins(result.stderr)}


def logged_plugins(log: str) -> dict[str, Any]:
    """The plugins by extension point. Only the logged configuration has `multiPoint` expanded."""
    _, found, rest = log.partition(CONFIGURATION_LOGGED)
    if not found:
        raise SystemExit(f"kube-scheduler has not logged {CONFIGURATION_LOGGED}")
    lines = takewhile(lambda line: line.startswith("\t"), rest.splitlines()[1:])
    (profile,) = go_yaml.load(textwrap.dedent("\n".join(lines)))["profiles"]
    return {point: plugins["enabled"] for point, plugins in profile["plugins"].items() if plugins.get("enabled")}


def main() -> None:
    """Replaces the recording."""
    parser = argparse.ArgumentParser(description="Records the defaults of a real kube-scheduler.")
    parser.add_argument("programs", type=Path, help="a directory of Kubernetes programs")
    programs = parser.parse_args().programs
    if not (programs / "kube-scheduler").is_file():
        parser.error(f"{programs} does not contain kube-scheduler")
    RECORDING.write_bytes(gzip.compress(json.dumps(record(programs)).encode(), mtime=0))


if __name__ == "__main__":
    main()
