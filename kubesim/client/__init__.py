"""The client library that all components use to talk to the API server. Upstream: k8s.io/client-go.

A controller does not poll. It reads objects from a local cache, which a watch keeps up to date, and reconciles the
objects that changed. Read these files in order:

* client.py: `Client`, with one method per API verb.
* reflector.py: lists a resource, then watches it.
* informer.py: the local cache, which calls event handlers on every change.
* workqueue.py: the keys that wait to be reconciled; rate_limit.py has the backoff for retries.

events.py records Events, and leader_election.py elects one active replica of a component.

Skip the transports at first. They carry a request to the API server over the simulated network (in_process.py,
connection.py, balanced.py) or over real HTTP (http/, kubeconfig/), or delay it and inject faults (throttle.py,
loop_detector.py, gate.py, faulty.py).
"""

from kubesim.client.client import Client, ListResult
from kubesim.client.events import NORMAL, WARNING, EventRecorder
from kubesim.client.faulty import Effect, FaultyTransport, Rule
from kubesim.client.in_process import InProcessTransport, Server
from kubesim.client.informer import Informer, Informers
from kubesim.client.leader_election import LeaderElector
from kubesim.client.rate_limit import (
    BucketRateLimiter,
    ItemExponentialFailureRateLimiter,
    MaxOfRateLimiter,
    RateLimiter,
    default_controller_rate_limiter,
)
from kubesim.client.workqueue import ShutDownError, WorkQueue

__all__ = [
    "BucketRateLimiter",
    "Client",
    "Effect",
    "EventRecorder",
    "FaultyTransport",
    "InProcessTransport",
    "Informer",
    "Informers",
    "ItemExponentialFailureRateLimiter",
    "LeaderElector",
    "ListResult",
    "MaxOfRateLimiter",
    "NORMAL",
    "RateLimiter",
    "Rule",
    "Server",
    "ShutDownError",
    "WARNING",
    "WorkQueue",
    "default_controller_rate_limiter",
]
