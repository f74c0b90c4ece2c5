"""The reasons why a volume cannot be set up yet. The volume manager retries after each of them.

Upstream returns plain errors from pkg/volume and pkg/kubelet/volumemanager.
"""

from collections.abc import Callable, Sequence

from kubesim.sim import Decision


class MountError(Exception):
    """A volume cannot be set up now."""

    def __init__(
        self,
        message: str,
        sources: Sequence[str] = (),
        *,
        step: str = "SetUp",
        volume: str = "",
        explain: Callable[..., Decision] | None = None,
    ) -> None:
        super().__init__(message)
        self.explain = explain  # Replaces the general rules for a failed mount.
        self.step = step
        self.volume = volume  # The name of the PersistentVolume, if there is one.
        self.sources = sources  # The objects that are missing or lack a key, such as `ConfigMap default/web`.


class ClaimError(Exception):
    """The PersistentVolumeClaim is missing, not bound or of the wrong `volumeMode`: mounting is not tried."""

    def __init__(self, message: str, *, is_bound: bool = False) -> None:
        super().__init__(message)
        self.is_bound = is_bound


class WaitsForAttachError(Exception):
    """The volume is not attached to this node yet."""
