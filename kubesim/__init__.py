"""kubesim: an educational Kubernetes control-plane simulator."""

import sys

from kubesim._moved import MovedModules

sys.meta_path.insert(0, MovedModules())

# The release of Kubernetes that is emulated.
KUBERNETES_MINOR = 36
KUBERNETES_VERSION = f"v1.{KUBERNETES_MINOR}.2"
