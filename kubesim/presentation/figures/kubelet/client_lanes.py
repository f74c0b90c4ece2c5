"""The group of the clients: when the requests of a scenario's `traffic` have succeeded, and when they have failed."""

from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.kubelet.container_history import change, close
from kubesim.presentation.figures.kubelet.views import DIGITS, Group, Lane, Span
from kubesim.sim import Record

REQUESTS = "requests"
CLIENTS_MAX = 2
PAUSE_SECONDS = 10  # A client without a result for longer has stopped sending.


class ClientLanes:
    """Follows the first clients of a run."""

    def __init__(self) -> None:
        self._spans: dict[str, list[Span]] = {}
        self._latest: dict[str, float] = {}

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        now = round(moment.seconds, DIGITS)
        for client, latest in self._latest.items():
            if now - latest > PAUSE_SECONDS:
                close(self._spans[client], latest)
        record = moment.source
        if not (isinstance(record, Record) and record.event == CLIENT_REQUEST):
            return
        client = f"{record.fields['client']} → {record.fields['to']}"
        if client in self._spans or len(self._spans) < CLIENTS_MAX:
            span = Span("failed", now, label="fail") if record.fields["failure"] else Span("good", now, label="succeed")
            change(self._spans.setdefault(client, []), span)
            self._latest[client] = now

    def groups(self) -> list[Group]:
        """Returns the group, once a client has a result."""
        lanes = [Lane(f"client {name}", REQUESTS, detail=name, spans=list(each)) for name, each in self._spans.items()]
        return [Group(REQUESTS, "Requests of clients", lanes)] if lanes else []
