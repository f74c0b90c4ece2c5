"""Which hosts and processes do not run and which links are cut, now and earlier.

A fault is only a request: starting a node also starts its kubelet, and starting a process on a host without power does
nothing. This log has the results. It is kept beside the trace, so it is neither narrated nor counted as activity.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Literal

import msgspec

from kubesim.sim.network import Network
from kubesim.sim.trace import Trace

CHANGES_MAX = 10_000
REMOVED_MAX = 1000  # Of hosts and processes. An autoscaler never uses a name twice.

# Only a host is `stopping`, while it delays its shutdown. A process is `stopped` as soon as it receives SIGTERM.
RunState = Literal["running", "stopping", "stopped", "removed"]
Ends = tuple[str, str]  # Of a link, sorted: hosts, processes or `*`.


class OutageChange(msgspec.Struct, frozen=True):
    """New states of hosts and processes, and links that were cut or restored. A host stands for its processes."""

    time_ns: int = 0
    after: int = 0  # The last revision that was written before it.
    states: Mapping[str, RunState] = {}
    cut: Sequence[Ends] = ()
    restored: Sequence[Ends] = ()
    replicas: Mapping[str, Sequence[str]] = {}  # The processes behind a load balancer, by its name.


class Outages:
    """The sum of some changes."""

    def __init__(self) -> None:
        self.states: dict[str, RunState] = {}  # All that are not `running`, in the order of their last change.
        self.cut: set[Ends] = set()  # No message gets through, in at least one direction.
        self.replicas: dict[str, Sequence[str]] = {}

    def apply(self, change: OutageChange) -> None:
        """Adds the next change."""
        for name, state in change.states.items():
            self.states.pop(name, None)
            if state != "running":
                self.states[name] = state
        if "removed" in change.states.values():
            removed = [name for name, state in self.states.items() if state == "removed"]
            for name in removed[:-REMOVED_MAX]:
                del self.states[name]
        self.cut.update(change.cut)
        self.cut.difference_update(change.restored)
        self.replicas.update(change.replicas)

    def as_change(self, time_ns: int, after: int = 0) -> OutageChange:
        """Returns the one change that leads from a healthy cluster to this state."""
        return OutageChange(time_ns, after, dict(self.states), sorted(self.cut), replicas=dict(self.replicas))


class OutageLog:
    """Receives the states of hosts and processes from them, and reads those of links from the network."""

    def __init__(self, network: Network, trace: Trace) -> None:
        self.endpoints: dict[str, str] = {}  # By component without a process: the endpoint that shows whether it runs.
        self._network = network
        self._trace = trace
        self._present = Outages()
        self._forgotten = Outages()  # The state before `_changes`.
        self._changes: deque[OutageChange] = deque()
        self._observers: list[Callable[[OutageChange], None]] = []
        network.subscribe(self._read_network)

    def report(self, states: Mapping[str, RunState]) -> None:
        """Records those of the states that are new."""
        known = self._present.states
        if changed := {name: state for name, state in states.items() if state != known.get(name, "running")}:
            self._add(OutageChange(states=changed))

    def report_replicas(self, name: str, processes: Sequence[str]) -> None:
        """Records that a message to `name` can go to any of these processes."""
        self._add(OutageChange(replicas={name: processes}))

    def present(self) -> OutageChange:
        """Returns the present state as one change."""
        return self._present.as_change(self._trace.now_ns(), self._trace.decisions.revision)

    def since(self, time_ns: int) -> list[OutageChange]:
        """Returns the state before a time as one change, followed by all later changes."""
        before = Outages()
        before.apply(self._forgotten.as_change(0))
        later = []
        for change in self._changes:
            if change.time_ns < time_ns:
                before.apply(change)
            else:
                later.append(change)
        return [before.as_change(time_ns), *later]

    def subscribe(self, observer: Callable[[OutageChange], None]) -> Callable[[], None]:
        """Calls `observer` with every later change. Returns a function that unsubscribes."""
        self._observers.append(observer)
        return lambda: self._observers.remove(observer)

    def _read_network(self) -> None:
        for name, endpoint in self.endpoints.items():
            self.report({name: "stopped" if self._network.is_taken_down(endpoint) else "running"})
        cut = {ends_of(*ends) for ends, link in self._network.links().items() if link.is_cut()}
        known = self._present.cut
        if cut != known:
            self._add(OutageChange(cut=sorted(cut - known), restored=sorted(known - cut)))

    def _add(self, change: OutageChange) -> None:
        change = msgspec.structs.replace(change, time_ns=self._trace.now_ns(), after=self._trace.decisions.revision)
        self._present.apply(change)
        self._changes.append(change)
        if len(self._changes) > CHANGES_MAX:
            self._forgotten.apply(self._changes.popleft())
        for observer in tuple(self._observers):
            observer(change)


def ends_of(one: str, other: str) -> Ends:
    """Names a link regardless of its direction."""
    return min(one, other), max(one, other)
