"""Checks whether this host can run the machine."""

import os
import platform
import shutil
import subprocess
from pathlib import Path

PROGRAMS = {
    "mmdebstrap": "the Debian package mmdebstrap",
    "micromamba": "micromamba, a client for conda-forge",
    "ip": "the Debian package iproute2",
    "unshare": "the Debian package util-linux",
    "nsenter": "the Debian package util-linux",
    "findmnt": "the Debian package util-linux",
}


def problems() -> list[str]:
    """What is missing on this host, and how to provide it."""
    if (platform.system(), platform.machine()) != ("Linux", "x86_64"):
        return ["It needs Linux on x86-64."]
    found = [f"{name} is not in PATH: install {source}." for name, source in PROGRAMS.items() if not shutil.which(name)]
    if not Path("/sys/fs/cgroup/memory/tasks").exists():
        found.append("It needs cgroup v1: use a VM that boots with systemd.unified_cgroup_hierarchy=0.")
    if os.geteuid() != 0:
        found.append("It needs root: run it with sudo.")
    elif shutil.which("unshare") and not _can_create_namespaces():
        found.append("Root may not create namespaces here: use a VM or a privileged container.")
    return found


def _can_create_namespaces() -> bool:
    command = ["unshare", "--net", "--mount", "--cgroup", "--pid", "--fork", "--mount-proc", "true"]
    return subprocess.run(command, capture_output=True).returncode == 0
