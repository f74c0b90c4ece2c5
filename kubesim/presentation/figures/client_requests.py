"""The panel `requests` of the whole-cluster figure: which Pods have answered the latest requests of each client."""

from collections import deque
from typing import Any

from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.sim import Record

CLIENTS_MAX = 2
RESULTS_MAX = 10


class Result(View, frozen=True):
    """The outcome of a request, with the Pod that has responded, if any."""

    letter: str = ""
    colour: int = 0
    failure: str = ""


class Client(View, frozen=True):
    """A sender with its destination, and its latest results from the oldest to the newest."""

    route: str
    results: list[Result]
    failure: str  # The latest among the results.


class ClientRequests:
    """Follows the requests of a scenario's `traffic` and `packet` steps."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._results: dict[str, deque[Result]] = {}  # By route, in the order of their first requests.
        self._latest: dict[str, None] = {}  # The routes, in the order of their latest requests.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        record = moment.source
        if not (isinstance(record, Record) and record.event == CLIENT_REQUEST):
            return
        fields = record.fields
        route = f"{fields['client']} → {fields['to']}"
        if fields.get("number") == 1:
            self._results.pop(route, None)
        result = Result(
            self._cluster.letter_of(fields["pod"]), self._cluster.colour_of(fields["pod"]), fields["failure"]
        )
        self._results.setdefault(route, deque(maxlen=RESULTS_MAX)).append(result)
        self._latest.pop(route, None)
        self._latest[route] = None

    def clients(self) -> list[Client]:
        """Returns the clients that have sent requests most recently."""
        shown = list(self._latest)[-CLIENTS_MAX:]
        return [
            Client(route, list(results), next((each.failure for each in reversed(results) if each.failure), ""))
            for route, results in self._results.items()
            if route in shown
        ]

    def values(self) -> dict[str, Any]:
        """Returns counts of the results that are drawn, for a stop's sentences."""
        results = [result for client in self.clients() for result in client.results]
        return {"requests": len(results), "failed_requests": sum(bool(each.failure) for each in results)}

    def describe(self) -> list[str]:
        """Returns the text alternative."""
        return [
            f"{client.route}: {sum(not each.failure for each in client.results)} of the last {len(client.results)} "
            f"requests have succeeded{f' ({client.failure})' if client.failure else ''}."
            for client in self.clients()
        ]
