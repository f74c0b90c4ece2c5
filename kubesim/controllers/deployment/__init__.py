"""The Deployment controller: rolls out a new Pod template by scaling ReplicaSets up and down.

Read `controller.py` (one sync), `plan.py` (the maxSurge and maxUnavailable arithmetic) and `status.py` (the
conditions). `rollout.py` and `new_replica_set.py` make the API requests, and `revision.py` numbers the revisions. Skip
`go_structs.py`, which only reproduces upstream's template hash, and the deprecated `rollback.py`.
Upstream: pkg/controller/deployment.
"""

from kubesim.controllers.deployment.controller import DeploymentController

__all__ = ["DeploymentController"]
