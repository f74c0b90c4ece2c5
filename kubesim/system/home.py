"""The home directory in which kubectl and minikube keep their files.

Upstream: k8s.io/client-go/util/homedir.
"""

import os
from collections.abc import Mapping
from pathlib import Path

from kubesim.system import IS_WINDOWS


def default_kubeconfig(environment: Mapping[str, str]) -> Path:
    """~/.kube/config, as kubectl finds it."""
    return home_dir(environment) / ".kube" / "config"


def home_dir(environment: Mapping[str, str]) -> Path:
    """$HOME. Windows has three candidates, and prefers one with a kubeconfig, and then one that is writable."""
    home = environment.get("HOME", "")
    if not IS_WINDOWS:
        return Path(home or Path.home())
    user_profile = environment.get("USERPROFILE", "")
    on_drive = ""
    if environment.get("HOMEDRIVE") and environment.get("HOMEPATH"):
        on_drive = environment["HOMEDRIVE"] + environment["HOMEPATH"]
    for path in filter(None, (home, on_drive, user_profile)):
        if os.path.exists(Path(path, ".kube", "config")):
            return Path(path)
    named = [path for path in (home, user_profile, on_drive) if path]
    existing = [path for path in named if os.path.exists(path)]
    writable = [path for path in existing if os.path.isdir(path) and os.access(path, os.W_OK)]
    candidates = writable or existing or named
    return Path(candidates[0]) if candidates else Path.home()
