"""kube-controller-manager: the control loops that reconcile the actual state of the cluster with the desired state.

Each controller watches a few resources through shared informers. An event handler only adds the key of the affected
object to a work queue. A worker takes the key, reads the current objects from the informer caches, compares the actual
state with the spec, and writes the difference to the API server. Controllers never call each other: the Deployment
controller writes ReplicaSets, the ReplicaSet controller writes Pods, and each sees the other's work as watch events.

Most controllers here have two parts: pure functions that decide what to do (often named `plan_...`), and a subclass of
`Controller` that makes the API requests. Its `reconcile` method is upstream's `sync...` function. `ALL_CONTROLLERS` in
`manager.py` lists the controllers that run.

Reading order:

1. `controller.py`: the control loop that all controllers share.
2. `replica_set.py`: the simplest complete controller. Start at `ReplicaSetController.reconcile`.
3. `expectations.py`, `pod_owner.py` and `pod_control.py`: how it copes with a stale cache, and how it writes Pods.
4. `deployment/`: rolling updates on top of ReplicaSets.
5. `node_lifecycle/`, then `taint_eviction.py`: what happens when a node fails.

Skip at first: `replica_cache.py` and `oversized.py`, which only keep large simulations fast and bounded, and
`consistency.py`. The other controllers are independent of each other and can be read in any order.
Upstream: pkg/controller, and cmd/kube-controller-manager/app/controllermanager.go for the list.
"""

from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.manager import ALL_CONTROLLERS, ALLOCATING_CONTROLLERS, ControllerManager

__all__ = ["ALLOCATING_CONTROLLERS", "ALL_CONTROLLERS", "Controller", "ControllerContext", "ControllerManager"]
