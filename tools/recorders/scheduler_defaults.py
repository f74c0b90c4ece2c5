"""Records the default configuration and plugins of kube-scheduler, which exits before it connects to an API server."""

import json
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from kubesim.api import go_yaml
from tools.kubernetes_programs import find_program
from tools.real_control_plane import free_port
from tools.recorders.golden import GOLDEN, write_json

RUN_SECONDS_MAX = 120
PLUGINS_LOGGED = re.compile(r'"the scheduler starts to work with those plugins" Plugins=(.*)')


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
    """The plugins by extension point, with the field names of a configuration file. `multiPoint` is expanded."""
    logged = PLUGINS_LOGGED.search(log)
    if logged is None:
        raise SystemExit(f"kube-scheduler has not logged its plugins:\n{log[-1000:]}")
    plugins = {}
    for point, plugin_set in json.loads(logged[1]).items():
        if enabled := plugin_set["Enabled"]:
            name = point[0].lower() + point[1:]
            plugins[name] = [{"name": each["Name"], "weight": each["Weight"]} for each in enabled]
    return plugins
