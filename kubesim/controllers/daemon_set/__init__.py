"""The DaemonSet controller: runs one Pod on every eligible node.

Read `controller.py`, then `nodes.py` (which nodes are eligible) and `plan.py` (which Pods to create and delete).
`history.py` manages the ControllerRevisions, and `node_index.py` lets a sync skip the nodes that need nothing.
Upstream: pkg/controller/daemon.
"""

from kubesim.controllers.daemon_set.controller import DaemonSetController

__all__ = ["DaemonSetController"]
