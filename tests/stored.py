"""Unpacks the data directories of earlier releases, which are stored without certificates and logs.

In those of 0.5.0, a placeholder of the same length also replaces each certificate in etcd's snapshot.
"""

from __future__ import annotations

import json
import shutil
from pathlib import Path

STORED = Path(__file__).parent / "golden" / "stored"
STORED_HOME = "/home/student"  # It stands for the user's directory in the stored paths.


def unpack_state(archive: str, directory: Path, user_directory: Path) -> None:
    """Unpacks into `directory`, with paths that lead to `user_directory`, and with profiles that choose free ports."""
    shutil.unpack_archive(STORED / archive, directory, filter="data")
    for file in (*directory.rglob("*.json"), *directory.glob("*.txt")):
        file.write_text(file.read_text("utf-8").replace(STORED_HOME, user_directory.as_posix()), "utf-8")
    for file in directory.rglob("profile.json"):
        file.write_text(json.dumps(json.loads(file.read_bytes()) | {"port": 0, "control_port": 0}), "utf-8")
