"""The properties of every write, which also hold during faults. Each function yields the violations by one write.

A component decides from its cache, so a write is wrong only if no state that the cache can have shown justifies it.
Controllers count their own requests. If a response is lost they can miscount, also in real Kubernetes, so limits on the
number of Pods are checked only if `Write.is_reliable`.
"""

from collections.abc import Callable, Iterator

from kubesim.testing.whole_cluster.safety import deletions, kubelets, objects, replicas, rollouts, scheduling
from kubesim.testing.whole_cluster.store_history import Write

PROPERTIES: dict[str, Callable[[Write], Iterator[str]]] = {
    "The API server maintains an object's metadata": objects.metadata,
    "A request changes only its subresource": objects.subresources,
    "An address or a disk is assigned only once": objects.assignments,
    "A ResourceQuota is never exceeded": objects.quotas,
    "A ready endpoint is a ready Pod of its Service": objects.endpoints,
    "A binding satisfies the Pod's constraints": scheduling.bindings,
    "The scheduler retries a Pod as soon as it fits": scheduling.retries,
    "Only a Pod with a higher priority preempts": scheduling.preemptions,
    "A ReplicaSet creates and deletes only the difference": replicas.replica_sets,
    "A Pod is available only after minReadySeconds": replicas.availability,
    "A Job keeps its limits": replicas.jobs,
    "A CronJob keeps its concurrencyPolicy": replicas.cron_jobs,
    "A Deployment's rollout keeps its limits": rollouts.deployments,
    "A DaemonSet's rollout keeps its limits": rollouts.daemon_sets,
    "A StatefulSet's Pods keep their identity and order": rollouts.stateful_sets,
    "An eviction keeps the PodDisruptionBudget": deletions.evictions,
    "A PodDisruptionBudget counts only ready Pods": deletions.budgets,
    "A Pod stays for as long as it tolerates its node's taints": deletions.taint_evictions,
    "Only garbage is collected": deletions.garbage,
    "A volume is protected while it is in use": deletions.volumes,
    "A healthy node stays Ready": kubelets.healthy_nodes,
    "A kubelet admits a Pod that fits": kubelets.admission,
    "A Pod's lifecycle only moves forward": kubelets.lifecycle,
    "A container restarts only for a reason": kubelets.restarts,
    "A container is ready only if its probes succeed": kubelets.readiness,
    "A Pod terminates gracefully": kubelets.termination,
}
