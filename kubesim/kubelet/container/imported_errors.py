"""Keeps a container of an imported Pod waiting with the reason that it had in the real cluster.

The copy lacks the cause of such an error, such as the real registry or a missing Secret. A real kubelet has no
counterpart; `kubesim.importing.cluster.failing_pods` writes the annotation.
"""

import msgspec

from kubesim.api.views import Container as ContainerSpec
from kubesim.kubelet.image.images import StartError
from kubesim.kubelet.pod_state import PodState
from kubesim.sim import Effect, Rule

WAITING_ANNOTATION = "kubesim.dev/imported-waiting"  # JSON: a `Waiting` for each name of a container.


class Waiting(msgspec.Struct, frozen=True):
    """The state of a container that could not start with this image."""

    image: str
    reason: str
    message: str = ""


def check_imported_error(pod: PodState, container: ContainerSpec) -> None:
    """Raises the StartError that the container had in the real cluster, unless it has got another image since."""
    annotation = (pod.stored.object["metadata"].get("annotations") or {}).get(WAITING_ANNOTATION)
    if not annotation:
        return
    try:
        waiting = msgspec.json.decode(annotation, type=dict[str, Waiting]).get(container.name)
    except msgspec.MsgspecError:
        return  # A user has overwritten the annotation.
    if waiting is not None and waiting.image == container.image:
        error = f"{waiting.reason}: {waiting.message.rstrip('.')}" if waiting.message else waiting.reason
        raise StartError(waiting.reason, waiting.message, IMPORTED_ERROR(part=container.name, error=error))


IMPORTED_ERROR = Rule(
    "kubelet.container.imported-error",
    Effect.WAITS,
    brief="container {part} could not start in the imported cluster",
    text="Container {part} of Pod {name} cannot start, as in the imported cluster ({error}).",
    remedy="Fix the cause in the real cluster, and import it again. In the copy, you can replace the Pod.",
)
