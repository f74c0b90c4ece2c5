"""Startup, readiness and liveness probes.

A failed readiness probe makes the container unready. A failed liveness or startup probe makes the kubelet kill it.

Reading order:

1. `worker.py`: the loop of one probe. It waits for a period, probes, counts the result, and acts at a threshold.
2. `prober_manager.py` starts and stops the workers, and applies their results to the Pod.
3. `prober.py` runs a probe once, and `results.py` counts consecutive results.

Skip at first: `http_probe.py` (redirects), `messages.py` (the text of events) and `explainer.py` (for `kubesim why`).

Upstream: pkg/kubelet/prober.
"""

from kubesim.kubelet.prober.container_probe import LIVENESS, READINESS, STARTUP
from kubesim.kubelet.prober.explainer import failure_decision
from kubesim.kubelet.prober.messages import STATUS_CODES, failure_message
from kubesim.kubelet.prober.prober import run_http_probe
from kubesim.kubelet.prober.prober_manager import OnChange, ProbeManager
from kubesim.kubelet.prober.results import Result
from kubesim.kubelet.prober.targets import (
    expand_container_command_only_static,
    format_url,
    request_path,
    resolve_container_port,
)
from kubesim.kubelet.prober.worker import ProbeWorker

# The path `kubesim.kubelet.probes` leads to this package, and has to offer these names.
__all__ = [
    "LIVENESS",
    "OnChange",
    "ProbeManager",
    "ProbeWorker",
    "READINESS",
    "Result",
    "STARTUP",
    "STATUS_CODES",
    "expand_container_command_only_static",
    "failure_decision",
    "failure_message",
    "format_url",
    "request_path",
    "resolve_container_port",
    "run_http_probe",
]
