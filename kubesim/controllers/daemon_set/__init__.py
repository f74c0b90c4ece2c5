"""The DaemonSet controller: runs one Pod on every eligible node.

Read `controller.py`, then `nodes.py` (which nodes are eligible) and `plan.py` (which Pods to create and delete).
`history.py` manages the ControllerRevisions.
Upstream: pkg/controller/daemon.
"""

from kubesim.controllers.daemon_set.controller import DaemonSetController

__all__ = ["DaemonSetController"]
