"""Adds each attempt to pull an image, mount a volume or resolve an environment to the trace, for the figures.

Upstream has no counterpart.
"""

from typing import Literal

from kubesim.api.dependency_records import DEPENDENCY_READ
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.volume.volume_sources import TOKEN_VOLUME
from kubesim.sim import Trace


def trace_read(
    trace: Trace,
    pod: PodState,
    what: Literal["image", "volume", "environment"],
    part: str,
    result: Literal["started", "done", "failed"],
    **more: object,
) -> None:
    """`part` is the name of the image, the volume or the container."""
    if DEPENDENCY_READ in trace.details and not part.startswith(TOKEN_VOLUME):
        trace.publish(DEPENDENCY_READ, pod=pod.stored.key, uid=pod.uid, what=what, part=part, result=result, **more)
