"""Unpacks the data directories of earlier releases, which are stored without certificates and logs.

From 0.5.0 on, a placeholder of the same length also replaces each certificate or key in a snapshot or a kubeconfig.
"""

import json
import shlex
import shutil
import sys
from pathlib import Path

STORED = Path(__file__).parent / "golden" / "stored"
STORED_HOME = "/home/student"  # It stands for the user's directory in the stored paths.
STORED_PYTHON = f"{STORED_HOME}/.venv/bin/python"
# The notes about a download of 0.7.0 or earlier. Its digest covers the Kubernetes release, so it always differs.
EARLIER_DOWNLOAD = [
    "recorded by another build of kubesim, so the result comes from replaying its commands",
    "the download is from kubesim 0.7.0 or earlier, for Kubernetes v1.36",
]


def unpack_state(archive: str, directory: Path, user_directory: Path) -> None:
    """Unpacks into `directory`, with paths that lead to `user_directory`, and with profiles that choose free ports."""
    shutil.unpack_archive(STORED / archive, directory, filter="data")
    for pattern in ("**/*.json", "*.txt", "*.sh", "minikube_env/kubeconfig", "minikube_env/*/*"):
        for file in directory.glob(pattern):
            text = file.read_text("utf-8").replace(STORED_PYTHON, shlex.quote(sys.executable))
            file.write_text(text.replace(STORED_HOME, user_directory.as_posix()), "utf-8")
    for file in directory.rglob("profile.json"):
        file.write_text(json.dumps(json.loads(file.read_bytes()) | {"port": 0, "control_port": 0}), "utf-8")
