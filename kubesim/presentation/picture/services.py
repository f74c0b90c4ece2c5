"""The entries of the node view for kube-proxy's rules.

    proxy          present if the history has kube-proxy's rules
    rules/KEY      a Service in the table that all connected nodes share
    proxy/NODE     the table of a node that receives no updates, compared with the shared one
    cut/NODE       present while a node's kube-proxy is partitioned from the API server

`kubesim/proxy/reporter.py` emits the records.
"""

from collections.abc import Callable
from itertools import chain
from typing import Any

from kubesim.api.stored import Object
from kubesim.api.traffic import REPORTED_SERVICES_MAX
from kubesim.history.recording.outages import is_cut
from kubesim.sim.outages import OutageChange, Outages


class ProxyEntries:
    """Maintains the entries about kube-proxy through `put`."""

    def __init__(self, put: Callable[[str, Any], None]) -> None:
        self._put = put
        self._outages = Outages()
        self._shared: dict[str, Object] = {}
        self._frozen: dict[str, tuple[float, Object]] = {}  # By node: since when, and its Services.

    def on_rules(self, fields: Object, seconds: float) -> None:
        """Handles a PROXY_RULES record."""
        self._put("proxy", True)
        services = fields["services"]
        if node := fields.get("node"):
            self._freeze(node, services, seconds)
            return
        if fields.get("complete"):
            services = dict.fromkeys(self._shared) | services
            for node in list(self._frozen):
                self._freeze(node, None, seconds)
        for key, service in services.items():
            self._shared.pop(key, None)
            if service is not None:
                self._shared[key] = service
            self._put(f"rules/{key}", service and service_entry(key, service, service))
        for node in self._frozen:
            self._compare(node)

    def on_outages(self, change: OutageChange) -> None:
        """Notes a partition between a kube-proxy and the API server, which has no effect until a Service changes."""
        self._outages.apply(change)
        for end in chain(*change.cut, *change.restored):
            program, _, node = end.partition("/")
            if program == "kube-proxy":
                self._put(f"cut/{node}", is_cut(self._outages, end, "apiserver") or None)

    def _freeze(self, node: str, services: Object | None, seconds: float) -> None:
        if services is None:
            self._frozen.pop(node, None)
            self._put(f"proxy/{node}", None)
            self._put(f"cut/{node}", None)
        else:
            self._frozen[node] = (seconds, services)
            self._compare(node)

    def _compare(self, node: str) -> None:
        since, services = self._frozen[node]
        entries = [service_entry(key, service, self._shared.get(key)) for key, service in services.items()]
        lacks_one = len(services) < min(len(self._shared), REPORTED_SERVICES_MAX)
        is_stale = lacks_one or any(service != self._shared.get(key) for key, service in services.items())
        self._put(f"proxy/{node}", {"since": since, "services": entries, "isStale": is_stale})


def service_entry(key: str, service: Object, current: Object | None) -> Object:
    """A Service as one node has programmed it. An endpoint is stale if the `current` rules certainly lack it."""
    known = [] if current is None else current["endpoints"]
    is_complete = current is None or current["count"] == len(known)
    endpoints = [
        {"ip": ip, "pod": pod} | ({"isStale": True} if is_complete and [ip, pod] not in known else {})
        for ip, pod in service["endpoints"]
    ]
    return service | {"key": f"Service {key}", "endpoints": endpoints}
