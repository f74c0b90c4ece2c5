"""The node lifecycle controller: detects failed nodes by their missing heartbeats, and taints them.

Read `health.py` (when a node is marked Ready=Unknown), `controller.py` (the monitoring loop) and `tainter.py` (the
NoExecute taint). The taint eviction controller takes over from there. `zones.py`, `rate_limited_queue.py` and
`writer.py` can be skipped at first.
Upstream: pkg/controller/nodelifecycle.
"""

from kubesim.controllers.node_lifecycle.controller import NodeLifecycleController

__all__ = ["NodeLifecycleController"]
