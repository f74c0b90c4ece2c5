"""The `/version` endpoint, which `kubectl version` prints.

Upstream: k8s.io/component-base/version.
"""

import platform

from kubesim import KUBERNETES_MINOR, KUBERNETES_VERSION
from kubesim.api.stored import Object

MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


def version_info() -> Object:
    """Returns the document at `/version`."""
    return {
        "major": "1",
        "minor": str(KUBERNETES_MINOR),
        "emulationMajor": "1",
        "emulationMinor": str(KUBERNETES_MINOR),
        "minCompatibilityMajor": "1",
        "minCompatibilityMinor": str(KUBERNETES_MINOR - 1),
        "gitVersion": KUBERNETES_VERSION,
        "gitCommit": "kubesim",
        "gitTreeState": "clean",
        "buildDate": "1970-01-01T00:00:00Z",
        "goVersion": "none",
        "compiler": "none",
        "platform": f"{platform.system().lower()}/{MACHINES.get(platform.machine(), platform.machine())}",
    }
