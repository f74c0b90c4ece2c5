"""The controller for ReplicationControllers, the predecessor of ReplicaSets.

It reuses the ReplicaSet controller, as upstream does. There are two differences: the selector is a plain map of labels,
and the status does not count terminating Pods.

Left out: upstream syncs a ReplicationController even from a cache that is older than its own last write. Here it waits
for the cache, like a ReplicaSet.
Upstream: pkg/controller/replication.
"""

from kubesim.api.resources import REPLICATION_CONTROLLERS
from kubesim.api.stored import Stored
from kubesim.api.views import LabelSelector, PodTemplateSpec, ReplicaSetSpec, ReplicationController, deref
from kubesim.controllers.replica_set import ReplicaSetController


class ReplicationControllerController(ReplicaSetController):
    """Reconciles ReplicationControllers."""

    name = "replicationcontroller-controller"
    service_account = "replication-controller"
    event_source = "replication-controller"
    resource = REPLICATION_CONTROLLERS
    counts_terminating = False

    def spec_of(self, owner: Stored) -> ReplicaSetSpec:
        """Converts the spec of a ReplicationController to that of a ReplicaSet."""
        spec = owner.view(ReplicationController).spec
        selector = LabelSelector(match_labels=spec.selector)
        template = deref(spec.template, PodTemplateSpec())
        return ReplicaSetSpec(
            min_ready_seconds=spec.min_ready_seconds, replicas=spec.replicas, selector=selector, template=template
        )
