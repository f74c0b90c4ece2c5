"""The StatefulSet controller: Pods with stable names and storage, created and updated in order.

Read `controller.py`, then `sync.py`, which has the ordering rules. `pods.py` builds a Pod's identity, `claims.py`
manages its PersistentVolumeClaims, and `status.py` calculates the status. `pod_index.py` lets a sync skip the
Pods that need nothing.
Upstream: pkg/controller/statefulset.
"""

from kubesim.controllers.stateful_set.controller import StatefulSetController

__all__ = ["StatefulSetController"]
