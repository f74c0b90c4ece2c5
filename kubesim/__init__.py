"""kubesim: an educational Kubernetes control-plane simulator."""

from kubesim import _moved

_moved.install()

# The release of Kubernetes that is emulated.
KUBERNETES_MINOR = 36
KUBERNETES_VERSION = f"v1.{KUBERNETES_MINOR}.2"
