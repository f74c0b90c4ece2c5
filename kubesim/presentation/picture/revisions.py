"""The revision of the Pod template from which each Pod was created."""

from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object
from kubesim.history.narration.events import name_of
from kubesim.presentation.picture.entries import owner_of, short

REVISION_KINDS = ("ReplicaSet", "ControllerRevision")


class Revisions:
    """Follows ReplicaSets and ControllerRevisions. A rollback gives one of them a new number, and so its Pods."""

    def __init__(self) -> None:
        self._numbers: dict[str, int] = {}
        self._pods: dict[str, dict[str, None]] = {}  # The Pods of each revision, as an ordered set.
        self._revision_of: dict[str, str] = {}

    def update(self, key: str, obj: Object | None) -> list[str]:
        """Processes a change to a ReplicaSet or a ControllerRevision. Returns the Pods that it affects."""
        before = self._numbers.pop(key, None)
        if obj is None:
            return []
        self._numbers[key] = revision_number(obj)
        return [] if self._numbers[key] == before else list(self._pods.get(key, ()))

    def track_pod(self, key: str, pod: Object | None) -> int:
        """Processes a change to a Pod, and returns the number of its revision; 0 if it has none."""
        if (before := self._revision_of.pop(key, None)) is not None:
            del self._pods[before][key]
            if not self._pods[before]:
                del self._pods[before]
        if pod is None:
            return 0
        revision = self._revision_of[key] = revision_key(pod)
        self._pods.setdefault(revision, {})[key] = None
        return self._numbers.get(revision, 0)


def revision_number(obj: Object) -> int:
    """The number of a ControllerRevision, or of a Deployment's ReplicaSet; otherwise 0."""
    text = str(obj.get("revision") or (obj["metadata"].get("annotations") or {}).get(DEPLOYMENT_REVISION, ""))
    return int(text) if text.isascii() and text.isdecimal() and len(text) < 10 else 0


def revision_key(pod: Object) -> str:
    """The key of the object that stores a Pod's template."""
    owner = owner_of(pod)
    label = (pod["metadata"].get("labels") or {}).get("controller-revision-hash")
    if label is None:
        return owner
    name = f"{short(owner)}-{label}" if owner.startswith("DaemonSet ") else label
    return name_of("ControllerRevision", name, pod["metadata"].get("namespace", ""))
