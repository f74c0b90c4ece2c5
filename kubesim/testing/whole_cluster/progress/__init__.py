"""The properties that a cluster must reach once only a minority is broken. Each function yields what is missing."""

from collections.abc import Callable, Iterator

from kubesim.testing.whole_cluster.progress import nodes, pods, policies, workloads
from kubesim.testing.whole_cluster.progress.situation import Situation

PROPERTIES: dict[str, Callable[[Situation], Iterator[str]]] = {
    "A node's status shows whether it works": nodes.conditions,
    "A node runs the containers that the API shows": nodes.containers,
    "A Pod that fits is scheduled": pods.scheduling,
    "A Pod leaves a node whose taints it does not tolerate": pods.evictions,
    "A scheduled Pod runs as its spec says": pods.execution,
    "A deletion finishes": pods.deletions,
    "A ReplicaSet has its replicas": workloads.replica_sets,
    "A Deployment finishes its rollout": workloads.deployments,
    "A StatefulSet finishes its rollout": workloads.stateful_sets,
    "A DaemonSet has a Pod on each of its nodes": workloads.daemon_sets,
    "A Job finishes": workloads.jobs,
    "A CronJob tracks its Jobs": workloads.cron_jobs,
    "Disks follow their Pods": nodes.volumes,
    "A PodDisruptionBudget counts its Pods": policies.budgets,
    "A ResourceQuota counts its Pods": policies.quotas,
    "A HorizontalPodAutoscaler keeps its bounds": policies.autoscalers,
    "A Service's endpoints are its ready Pods": policies.endpoints,
}
