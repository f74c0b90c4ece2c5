"""Chooses the topic of the figure, and the Pods and nodes that it has room for."""

from collections.abc import Sequence

from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, kind_of, node_of
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import CLAIM
from kubesim.presentation.figures.dependencies.views import CONFIGURATION, IMAGES, PERMISSIONS, TOPICS, VOLUMES

NODES_MAX = 3
PODS_MAX = {IMAGES: 5, CONFIGURATION: 3, VOLUMES: 4, PERMISSIONS: 1}
TOPIC_OF_KIND = {
    **dict.fromkeys(("ConfigMap", "Secret"), CONFIGURATION),
    **dict.fromkeys((CLAIM, "PersistentVolume", "VolumeAttachment"), VOLUMES),
    **dict.fromkeys(("ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"), PERMISSIONS),
}


def related(cluster: ClusterState, pods: Sequence[PodHistory], keys: Sequence[str]) -> list[PodHistory]:
    """Returns the Pods that are among some objects, belong to them, or refer to them."""
    wanted = set(keys)
    wanted.update(pod for key in keys if kind_of(key) in WORKLOAD_KINDS for pod in cluster.pods_of(key))
    if not wanted:
        return []
    return [pod for pod in pods if pod.key in wanted or any(each.target in wanted for each in pod.references)]


def choose_topic(pods: Sequence[PodHistory], keys: Sequence[str]) -> str:
    """Returns the topic of the named objects, or else of what is broken, or else of the newest Pod that has any."""
    for key in keys:
        if kind_of(key) in TOPIC_OF_KIND:
            uses = (each.topic for pod in pods for each in pod.references if each.target == key)
            return next(uses, TOPIC_OF_KIND[kind_of(key)])
    used = (topic for pod in reversed(pods) for topic in TOPICS[1:] if pod.has_topic(topic))
    blocked = (pod.blocked_by for pod in reversed(pods))
    return next(filter(None, blocked), "") or next(used, IMAGES)


def choose_pods(pods: Sequence[PodHistory], subjects: Sequence[PodHistory], topic: str) -> list[PodHistory]:
    """Prefers the subjects, then blocked Pods, then new ones. Only a volume can keep a Pod from getting a node."""
    named = {pod.key for pod in subjects}
    chosen: dict[str, str] = {}
    newest_first = reversed(pods)
    for pod in sorted(newest_first, key=lambda each: (each.key not in named, each.blocked_by != topic)):
        node = node_of(pod.object)
        if node:
            has_room = len({*chosen.values(), node} - {""}) <= NODES_MAX
        else:
            has_room = topic == VOLUMES and "" not in chosen.values()
        if has_room:
            chosen[pod.key] = node
        if len(chosen) == PODS_MAX[topic]:
            break
    return [pod for pod in pods if pod.key in chosen]
