"""Records Kubernetes events about Pods and their containers."""

from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.kubelet.pod_state import PodState


class PodEvents:
    """Records events about Pods, unless it is disabled."""

    def __init__(self, recorder: EventRecorder, *, enabled: bool) -> None:
        self._recorder = recorder
        self._enabled = enabled

    def normal(self, pod: PodState, container: str, reason: str, message: str) -> None:
        """Records a Normal event. If `container` is "", the event is about the whole Pod."""
        self._event(pod, container, NORMAL, reason, message)

    def warning(self, pod: PodState, container: str, reason: str, message: str) -> None:
        """Records a Warning event."""
        self._event(pod, container, WARNING, reason, message)

    def _event(self, pod: PodState, container: str, kind: str, reason: str, message: str) -> None:
        if not self._enabled:
            return
        field_path = ""
        if container:
            kinds = {"initContainers": pod.spec.init_containers, "ephemeralContainers": pod.spec.ephemeral_containers}
            found = [kind for kind, containers in kinds.items() if any(each.name == container for each in containers)]
            field = found[0] if found else "containers"
            field_path = f"spec.{field}{{{container}}}"
        self._recorder.event(pod.stored, kind, reason, message, field_path=field_path)
