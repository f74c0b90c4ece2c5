"""The origin of a file that kubesim writes in order to run it again: the command, and the releases.

A stored run always replays under today's Kubernetes. Its origin explains a result that differs.
"""

import msgspec

from kubesim import KUBERNETES_MINOR, __version__

KUBERNETES_RELEASE = f"v1.{KUBERNETES_MINOR}"
# The releases of every file that does not state them.
UNSTATED_KUBESIM = "0.7.0 or earlier"
UNSTATED_KUBERNETES = "v1.36"


class Origin(msgspec.Struct, frozen=True):
    """`command` has no arguments, because they can contain paths and secrets."""

    command: str
    kubesim: str
    kubernetes: str

    def as_object(self) -> dict[str, str]:
        """The field `origin` of a file."""
        return msgspec.structs.asdict(self)

    def other_release(self) -> str:
        """Names the releases of kubesim and Kubernetes. Empty if both are the current ones."""
        if (self.kubesim, self.kubernetes) == (__version__, KUBERNETES_RELEASE):
            return ""
        return f"kubesim {self.kubesim}, for Kubernetes {self.kubernetes}"

    def explain_difference(self) -> str:
        """Two sentences for a replay whose result differs. Empty if the file is from the current releases."""
        if not (release := self.other_release()):
            return ""
        is_same_kubernetes = self.kubernetes == KUBERNETES_RELEASE
        change = f"uses kubesim {__version__}" if is_same_kubernetes else f"follows Kubernetes {KUBERNETES_RELEASE}"
        return f"The file is from {release}. This run {change}, so it may differ."


def current_origin(command: str) -> Origin:
    """The origin of a file that this command writes now."""
    return Origin(command, __version__, KUBERNETES_RELEASE)


def unstated_origin(command: str) -> Origin:
    """The origin of a file that has no such field."""
    return Origin(command, UNSTATED_KUBESIM, UNSTATED_KUBERNETES)
