"""Tracks which of a Service's Pods are ready endpoints, and turns that into a decision. No I/O."""

from collections.abc import Mapping
from difflib import SequenceMatcher

from kubesim.api.services import is_endpoint_ready
from kubesim.api.views import Pod, Service
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.endpoints import rules
from kubesim.controllers.endpoints.pod_endpoint import PodEndpoint, find_port
from kubesim.controllers.pods import is_pod_terminal
from kubesim.sim import Decision


class SelectedPods:
    """The keys of the Pods that a Service selects, by their state."""

    def __init__(self) -> None:
        self._ready: dict[str, None] = {}
        self._unready: dict[str, None] = {}
        self._finished: dict[str, None] = {}
        self._missing_ports: dict[str, str] = {}  # Pod key → a named targetPort that the Pod does not declare.

    def __len__(self) -> int:
        return len(self._ready) + len(self._unready) + len(self._finished)

    def remove(self, key: str) -> None:
        """Forgets a Pod."""
        for keys in (self._ready, self._unready, self._finished, self._missing_ports):
            keys.pop(key, None)

    def add(self, key: str, pod: Pod, service: Service, endpoints: list[PodEndpoint]) -> None:
        """Adds a selected Pod with the endpoints that were calculated for it."""
        if not endpoints:
            keys = self._finished if is_pod_terminal(pod) else self._unready
            keys[key] = None
            return
        keys = self._ready if is_endpoint_ready(endpoints[0].endpoint) else self._unready
        keys[key] = None
        if len(endpoints[0].group.ports) < len(service.spec.ports):
            missing = next(port for port in service.spec.ports if find_port(pod, port) is None)
            self._missing_ports[key] = str(missing.target_port)

    def decide(self, selector: Mapping[str, str]) -> Decision:
        """Returns the state of the endpoints of a Service that selects at least one Pod."""
        ready = len(self._ready)
        if self._missing_ports:
            ports = list(self._missing_ports.values())
            return rules.PORT_MISSING(port=ports[0], pods=ports.count(ports[0]))
        if ready and not self._unready:
            return rules.ALL_READY(ready=ready, selector=format_labels(selector))
        waits_for = blocker_names(f"Pod {key}" for key in self._unready)
        if ready:
            return rules.SOME_READY(ready=ready, pods=ready + len(self._unready), waits_for=waits_for)
        return rules.NONE_READY(pods=len(self), waits_for=waits_for)


class UnmatchedSelector:
    """A selector that matches no Pod, and the most similar labels seen so far, which reveal a typo."""

    def __init__(self, selector: Mapping[str, str]) -> None:
        self._selector = selector
        self._text = format_labels(selector)
        self._closest = ""
        self._similarities = {"": 0.0}

    def observe(self, labels: Mapping[str, str]) -> bool:
        """Compares a Pod's labels with the selector. Returns whether they are the closest so far, but no match."""
        text = format_labels({key: labels[key] for key in self._selector if key in labels})
        if text in self._similarities or text == self._text:
            return False
        self._similarities[text] = SequenceMatcher(None, text, self._text).ratio()
        if self._similarities[text] <= self._similarities[self._closest]:
            return False
        self._closest = text
        return True

    def decide(self) -> Decision:
        """Returns the decision that the Service has no endpoints."""
        if self._closest:
            return rules.SIMILAR_PODS(selector=self._text, closest=self._closest)
        return rules.NO_PODS(selector=self._text)


def format_labels(labels: Mapping[str, str]) -> str:
    """Returns `app=web,tier=front`."""
    return ",".join(f"{key}={value}" for key, value in labels.items())
