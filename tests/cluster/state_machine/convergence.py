"""Checks that the actual state of a repaired cluster matches its desired state. Each check yields the violations."""

from kubesim.api import resources
from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of

WORKLOADS = (resources.DEPLOYMENTS, resources.REPLICA_SETS, resources.STATEFUL_SETS, resources.DAEMON_SETS)


def violations(cluster):
    checks = (
        deletions, generations, pods, replica_counts, stateful_sets, deployments, daemon_sets, jobs, budgets, quotas,
        volumes,
    )  # fmt: skip
    return [violation for check in checks for violation in check(cluster)]


def objects(cluster, *kinds):
    return [stored.object for kind in kinds for stored in cluster.all(kind) if stored.namespace in ("default", "")]


def title(obj):
    return f"{obj['kind']} {obj['metadata']['name']}"


def active_pods(cluster):
    return [pod for pod in objects(cluster, resources.PODS) if pod["status"]["phase"] not in ("Succeeded", "Failed")]


def owned_by(owner, candidates):
    return [each for each in candidates if (controller_of(each) or {}).get("uid") == owner["metadata"]["uid"]]


def is_ready(pod):
    return condition(pod, "Ready").get("status") == "True"


def counts_differ(obj, desired, *fields):
    for field in fields:
        if obj["status"].get(field, 0) != desired:
            yield f"{title(obj)} has {field} {obj['status'].get(field, 0)} instead of {desired}"


def deletions(cluster):
    for obj in objects(cluster, *WORKLOADS, resources.PODS, resources.JOBS, resources.VOLUME_ATTACHMENTS):
        if "deletionTimestamp" in obj["metadata"]:
            yield f"{title(obj)} is still terminating, with the finalizers {obj['metadata'].get('finalizers')}"


def generations(cluster):
    for obj in objects(cluster, *WORKLOADS):
        if obj["status"].get("observedGeneration") != obj["metadata"]["generation"]:
            yield f"the generation of {title(obj)} has not been observed"


def pods(cluster):
    active = active_pods(cluster)
    yield from (f"{title(pod)} is not Ready" for pod in active if not is_ready(pod))
    for pod in objects(cluster, resources.PODS):
        if pod["metadata"].get("finalizers"):
            yield f"{title(pod)} still has a finalizer"
    addresses = [pod["status"]["podIP"] for pod in active if "podIP" in pod["status"]]
    if len(set(addresses)) < len(addresses):
        yield f"two Pods have the same IP address: {addresses}"
    bound = {(stored.object["spec"].get("nodeName"), stored.uid) for stored in cluster.all(resources.PODS)}
    for node, runtime in cluster.runtimes.items():
        if any(list(runtime.pod_status(uid).running()) and (node, uid) not in bound for uid in runtime.pods()):
            yield f"{node} runs a container of a deleted Pod"


def replica_counts(cluster):
    for obj in objects(cluster, resources.REPLICA_SETS, resources.STATEFUL_SETS):
        desired = obj["spec"]["replicas"]
        if (actual := len(owned_by(obj, active_pods(cluster)))) != desired:
            yield f"{title(obj)} has {actual} Pods instead of {desired}"
        yield from counts_differ(obj, desired, "replicas", "availableReplicas")


def stateful_sets(cluster):
    for obj in objects(cluster, resources.STATEFUL_SETS):
        start = obj["spec"].get("ordinals", {}).get("start", 0)
        names = {f"{obj['metadata']['name']}-{start + index}" for index in range(obj["spec"]["replicas"])}
        for pod in owned_by(obj, active_pods(cluster)):
            if pod["metadata"]["name"] not in names:
                yield f"{title(pod)} is outside the ordinals of its StatefulSet"
            if pod["metadata"]["labels"]["controller-revision-hash"] != obj["status"]["updateRevision"]:
                yield f"{title(pod)} has an old revision"


def deployments(cluster):
    for obj in objects(cluster, resources.DEPLOYMENTS):
        yield from counts_differ(obj, obj["spec"]["replicas"], "replicas", "updatedReplicas", "availableReplicas")
        if len(owned_by(obj, objects(cluster, resources.REPLICA_SETS))) > obj["spec"]["revisionHistoryLimit"] + 1:
            yield f"{title(obj)} keeps more ReplicaSets than its revisionHistoryLimit"


def daemon_sets(cluster):
    for obj in objects(cluster, resources.DAEMON_SETS):
        selector = obj["spec"]["template"]["spec"].get("nodeSelector", {})
        nodes = [node["metadata"] for node in objects(cluster, resources.NODES)]
        desired = sorted(node["name"] for node in nodes if selector.items() <= node["labels"].items())
        actual = sorted(pod["spec"].get("nodeName", "") for pod in owned_by(obj, active_pods(cluster)))
        if actual != desired:
            yield f"{title(obj)} runs on {actual} instead of {desired}"
        yield from counts_differ(obj, len(desired), "updatedNumberScheduled", "numberAvailable")


def jobs(cluster):
    for obj in objects(cluster, resources.JOBS):
        ends = [name for name in ("Complete", "Failed") if condition(obj, name).get("status") == "True"]
        if len(ends) != 1:
            yield f"{title(obj)} has the terminal conditions {ends}"
        yield from counts_differ(obj, 0, "active", "terminating")
        if "Complete" in ends and obj["status"].get("succeeded", 0) < obj["spec"]["completions"]:
            yield f"{title(obj)} is Complete with too few completions"


def budgets(cluster):
    for obj in objects(cluster, resources.POD_DISRUPTION_BUDGETS):
        if condition(obj, "DisruptionAllowed").get("reason") == "SyncFailed":
            continue
        selected = obj["spec"]["selector"]["matchLabels"].items()
        healthy = [pod for pod in active_pods(cluster) if selected <= pod["metadata"].get("labels", {}).items()]
        yield from counts_differ(obj, sum(map(is_ready, healthy)), "currentHealthy")
        if obj["status"].get("disruptedPods"):
            yield f"{title(obj)} still lists disrupted Pods"


def quotas(cluster):
    for obj in objects(cluster, resources.RESOURCE_QUOTAS):
        if int(obj["status"]["used"]["pods"]) != len(active_pods(cluster)):
            yield f"{title(obj)} counts {obj['status']['used']['pods']} Pods instead of {len(active_pods(cluster))}"


def volumes(cluster):
    specs = [pod["spec"] for pod in active_pods(cluster)]
    users = sum(any("persistentVolumeClaim" in volume for volume in spec.get("volumes", ())) for spec in specs)
    if (attachments := len(objects(cluster, resources.VOLUME_ATTACHMENTS))) != users:
        yield f"there are {attachments} VolumeAttachments for {users} Pods with a PVC"
    for obj in objects(cluster, resources.PERSISTENT_VOLUMES):
        if obj["status"]["phase"] != "Bound":
            yield f"{title(obj)} is {obj['status']['phase']}"
