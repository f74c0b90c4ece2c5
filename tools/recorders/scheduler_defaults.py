"""Records the default configuration and plugins of kube-scheduler, which exits before it connects to an API server."""

from __future__ import annotations

import subprocess
import tempfile
import textwrap
from itertools import takewhile
from pathlib import Path
from typing import Any

from kubesim.api import go_yaml
from tools.kubernetes_programs import find_program
from tools.real_control_plane import free_port
from tools.recorders.golden import GOLDEN, write_json

RUN_SECONDS_MAX = 120
CONFIGURATION_LOGGED = '"Using component config"'


def record() -> None:
    """The default configuration of the scheduler, and its plugins."""
    with tempfile.TemporaryDirectory() as directory:
        written = Path(directory) / "configuration.yaml"
        command = [
            find_program("kube-scheduler"),
            f"--master=https://127.0.0.1:{free_port()}",
            "--secure-port=0",
            f"--write-config-to={written}",
            "-v=2",
        ]
        result = subprocess.run(command, capture_output=True, text=True, timeout=RUN_SECONDS_MAX, check=False)
        if result.returncode:
            raise SystemExit(f"kube-scheduler has failed:\n{result.stderr[-1000:]}")
        configuration = go_yaml.load(written.read_bytes())
    defaults = {"configuration": configuration, "plugins": logged_plugins(result.stderr)}
    write_json(GOLDEN / "scheduler-defaults.json.gz", defaults)


def logged_plugins(log: str) -> dict[str, Any]:
    """The plugins by extension point. Only the logged configuration has `multiPoint` expanded."""
    _, found, rest = log.partition(CONFIGURATION_LOGGED)
    if not found:
        raise SystemExit(f"kube-scheduler has not logged {CONFIGURATION_LOGGED}")
    lines = takewhile(lambda line: line.startswith("\t"), rest.splitlines()[1:])
    (profile,) = go_yaml.load(textwrap.dedent("\n".join(lines)))["profiles"]
    return {point: plugins["enabled"] for point, plugins in profile["plugins"].items() if plugins.get("enabled")}
