"""Names Pods in the sentences of a stop, where a letter stands for the Pod that has a name at that moment."""

from collections.abc import Sequence

from kubesim.api.stored import Stored
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write


class PodNames:
    """For the stop at the moment `index`. Any other Pod with the same name is quoted, so that it gets no letter."""

    def __init__(self, moments: Sequence[Moment], index: int) -> None:
        self._moments = moments
        self._uids = self._uids_at(index)

    def of(self, stored: Stored) -> str:
        """The name of an object of any kind."""
        is_other = stored.object.get("kind") == "Pod" and self._uids.get(stored.key, stored.uid) != stored.uid
        return f"`{stored.name}`" if is_other else stored.name

    def at(self, key: str, index: int) -> str:
        """The name of the Pod that was `NAMESPACE/NAME` at some moment."""
        name = key.rpartition("/")[2]
        uid = self._uids_at(index).get(key)
        return name if self._uids.get(key, uid) == uid else f"`{name}`"

    def _uids_at(self, index: int) -> dict[str, str]:
        changes = (each.source.change for each in self._moments[: index + 1] if isinstance(each.source, Write))
        return {each.new.key: each.new.uid for each in changes if each.kind == "Pod"}
