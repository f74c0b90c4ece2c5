"""Marks the changes to Pods whose narration lines the tab "History" of a workload shows.

The marks are on the changes, because a line about several Pods has its turn before most of its changes.
"""

from collections import defaultdict, deque
from collections.abc import Iterator
from itertools import count

from kubesim.api.meta import controller_of
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.narration.events import name_of
from kubesim.history.narration.meaning import facts_of_change
from kubesim.history.narration.pod_disruptions import START_STEPS, PodDisruptions
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write

DELETED_OWNERS_MAX = 1000  # They are remembered, because their Pods are deleted after them.


class DisruptionMarker:
    """Follows the Pods of all workloads."""

    def __init__(self) -> None:
        numbers = count(1)
        self._disruptions = defaultdict[str, PodDisruptions](lambda: PodDisruptions(numbers))  # By the workload's UID.
        self._controllers: dict[str, Object] = {}  # By the UID of a controlled object, such as a ReplicaSet.
        self._deleted = deque[str]()

    def marks(self, write: Write) -> list[Object]:
        """Processes the next change. For the fields of a mark, see `DisruptionMark` in web/page/details/types.js."""
        change = write.change
        if change.kind != "Pod":
            self._track_owner(change)
            return []
        workloads = [] if change.initial else list(self._workloads_of(change.object))
        if not workloads:
            return []
        marks = []
        for fact in facts_of_change(change):
            for workload in workloads:
                if selected := self._disruptions[workload["uid"]].select(write, fact):
                    key = name_of(workload["kind"], workload["name"], change.new.namespace)
                    mark = {"workload": key, "type": fact.what.value, "isStart": fact.what in START_STEPS}
                    marks.append(mark | selected._asdict())
        return marks

    def _workloads_of(self, pod: Object) -> Iterator[Object]:
        """The references to a Pod's controller and to that one's controller. A static Pod has no workload."""
        controller = controller_of(pod)
        if controller is not None and controller["kind"] != "Node":
            yield controller
            if controller["uid"] in self._controllers:
                yield self._controllers[controller["uid"]]

    def _track_owner(self, change: Change) -> None:
        uid = change.new.uid
        if controller := controller_of(change.object):
            self._controllers[uid] = controller
        else:
            self._controllers.pop(uid, None)
        if change.verb == DELETED and (controller or uid in self._disruptions):
            self._deleted.append(uid)
            if len(self._deleted) > DELETED_OWNERS_MAX:
                oldest = self._deleted.popleft()
                self._controllers.pop(oldest, None)
                self._disruptions.pop(oldest, None)
