"""The fields with which a real container runs `program.py`."""

from importlib import resources

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.in_pod.program import SETTINGS

IMAGE = "python:3.15-alpine"
NON_ROOT_UID = 65534  # The user `nobody`.
# With -I, Python ignores the variables of a user's container, such as PYTHONPATH.
COMMAND = ["/usr/local/bin/python", "-I", "-c", resources.files().joinpath("program.py").read_text("utf-8")]


def settings_variable(settings: Object) -> Object:
    """The entry of `env` with the program's settings. The kubelet would expand `$(NAME)` in its value."""
    return {"name": SETTINGS, "value": json_codec.dumps(settings).decode().replace("$", r"\u0024")}


def target_settings(host: str, port: int, path: str, *, header: str, tls: bool = False) -> Object:
    """Where the program sends a request. `header` is the value of `Host`."""
    return {"host": host, "port": port, "path": path, "header": header, "tls": tls}
