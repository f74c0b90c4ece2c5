"""Unpacks the data directories of earlier releases, which are stored without certificates and logs.

From 0.5.0 on, a placeholder of the same length also replaces each certificate or key in a snapshot or a kubeconfig.
"""

import json
import os
import shlex
import shutil
import sys
from pathlib import Path

import pytest

STORED = Path(__file__).parent / "golden" / "stored"
STORED_HOME = "/home/student"  # It stands for the user's directory in the stored paths.
STORED_PYTHON = f"{STORED_HOME}/.venv/bin/python"
# The notes about a download of 0.7.0 or earlier. Its digest covers the Kubernetes release, so it always differs.
EARLIER_DOWNLOAD = [
    "recorded by another build of kubesim, so the result comes from replaying its commands",
    "the download is from kubesim 0.7.0 or earlier, for Kubernetes v1.36",
]
RELEASE_0_8 = "kubesim 0.8.0, for Kubernetes v1.37"


def use_later_version(monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes every stored `origin` that of an earlier release. kubesim names only those."""
    monkeypatch.setattr("kubesim.origin.__version__", "99.0.0")


def unpack_state(archive: str, directory: Path, user_directory: Path) -> None:
    """Unpacks into `directory`, with paths that lead to `user_directory`, and with profiles that choose free ports."""
    shutil.unpack_archive(STORED / archive, directory, filter="data")
    for pattern in ("**/*.json", "*.txt", "*.sh", "minikube_env/kubeconfig", "minikube_env/*/*"):
        for file in directory.glob(pattern):
            text = file.read_text("utf-8").replace(STORED_PYTHON, shlex.quote(sys.executable))
            file.write_text(text.replace(STORED_HOME, user_directory.as_posix()), "utf-8")
    for copy in list(directory.glob(f"*/scenario{STORED_HOME}")):  # A profile's copy repeats the original's path.
        os.renames(copy, copy.parents[1].joinpath(*user_directory.parts[1:]))
    for file in directory.rglob("profile.json"):
        file.write_text(json.dumps(json.loads(file.read_bytes()) | {"port": 0, "control_port": 0}), "utf-8")
