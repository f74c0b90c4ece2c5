"""The systemd journal of a node: the kubelet's log, and when it was started and stopped.

The kubelet logs the events that it reports, even if the API server is unreachable. Its other log lines are not
simulated.
"""

from collections import deque

from kubesim.api.klog import event_line
from kubesim.api.stored import Object
from kubesim.sim import Clock
from kubesim.sim.clock import date_of

ENTRIES_MAX = 1000
UNIT = "kubelet.service - kubelet: The Kubernetes Node Agent"
KUBELET_PID = 702


class Journal:
    """The latest entries of the node `host`, and when its kubelet last started or stopped."""

    def __init__(self, clock: Clock, host: str) -> None:
        self._clock = clock
        self._host = host
        self._entries: deque[tuple[int, Object | str]] = deque(maxlen=ENTRIES_MAX)
        self.count = 0  # The total number of entries, including dropped ones.
        self.is_active = False
        self.since_ns = clock.unix_ns()

    def log(self, event: Object) -> None:
        """Logs an event that the kubelet reports."""
        self._add(self._clock.unix_ns(), event)

    def complain(self, text: str) -> None:
        """Logs a kubelet error that is not an event."""
        self._add(self._clock.unix_ns(), f"kubelet[{KUBELET_PID}]: {text}")

    def switch(self, *, is_active: bool) -> None:
        """Records that the kubelet was started or stopped."""
        self.is_active, self.since_ns = is_active, self._clock.unix_ns()
        self._add(self.since_ns, f"systemd[1]: {'Started' if is_active else 'Stopped'} {UNIT}.")

    def lines(self, after: int = 0) -> list[str]:
        """The entries as journalctl prints them, oldest first, skipping the first `after` entries ever logged."""
        first = self.count - len(self._entries)
        return [self._line(*entry) for number, entry in enumerate(self._entries, first) if number >= after]

    def _add(self, unix_ns: int, entry: Object | str) -> None:
        self._entries.append((unix_ns, entry))
        self.count += 1

    def _line(self, unix_ns: int, entry: Object | str) -> str:
        date = f"{date_of(unix_ns):%b %d %H:%M:%S} {self._host}"
        if isinstance(entry, str):
            return f"{date} {entry}\n"
        return f"{date} kubelet[{KUBELET_PID}]: {event_line(entry, unix_ns, KUBELET_PID)}"
