"""Creates the ReplicaSets of the lab, and waits for their Pods and their status."""

from kubesim.api.resources import PODS, REPLICA_SETS
from kubesim.api.stored import Object
from kubesim.labs import Run

PROGRAM = "my-replicaset"
DEADLINE_SECONDS = 15
RECOVERY_SECONDS = 60  # After 410 Gone, and for a new leader.
# Between two steps, so that a cache that is a few seconds old never justifies a wrong write.
SETTLE_SECONDS = 6
LABELS = {"app": "web"}


async def create_replica_set(
    run: Run, name: str, replicas: int, *, namespace: str = "default", is_healthy: bool = True
) -> None:
    """Creates a ReplicaSet. Its containers ignore SIGTERM, so a deleted Pod is Terminating for 30 seconds."""
    container: Object = {"name": "main", "image": "busybox", "command": ["sleep", "3600"]}
    details = f"replicas {replicas}, selector app=web"
    if not is_healthy:
        container["readinessProbe"] = {"exec": {"command": ["false"]}}
        details += ", a readiness probe that fails"
    run.note(f"creates ReplicaSet {namespace}/{name} ({details})")
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [container]}}
    replica_set = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": template},
    }
    await run.cluster.client.create(REPLICA_SETS, replica_set)


def key_of(obj: Object) -> str:
    """An object's "namespace/name"."""
    return f"{obj['metadata']['namespace']}/{obj['metadata']['name']}"


def controller_of(pod: Object) -> Object | None:
    """The owner reference with `controller: true`."""
    return next((each for each in pod["metadata"].get("ownerReferences", ()) if each.get("controller")), None)


def belongs_to(pod: Object, replica_set: Object) -> bool:
    """Whether the ReplicaSet controls the Pod. Labels decide for a Pod without a controller, as in the first stage."""
    if pod["metadata"]["namespace"] != replica_set["metadata"]["namespace"]:
        return False
    if (controller := controller_of(pod)) is not None:
        return bool(controller["uid"] == replica_set["metadata"]["uid"])
    return bool(replica_set["spec"]["selector"]["matchLabels"].items() <= pod["metadata"].get("labels", {}).items())


def inactive_state(pod: Object) -> str:
    """Why a Pod does not count as a replica, or "" if it does."""
    if "deletionTimestamp" in pod["metadata"]:
        return "Terminating"
    phase = pod["status"]["phase"]
    return phase if phase in ("Succeeded", "Failed") else ""


def pods_of(run: Run, key: str) -> list[Object]:
    """All Pods of a ReplicaSet."""
    replica_set = run.get(REPLICA_SETS, key)
    return [pod for pod in run.objects(PODS) if replica_set is not None and belongs_to(pod, replica_set)]


def active_pods(run: Run, key: str = "default/web") -> list[str]:
    """The names of the Pods that count as replicas."""
    return [pod["metadata"]["name"] for pod in pods_of(run, key) if not inactive_state(pod)]


def describe_pods(run: Run, key: str) -> str:
    """A ReplicaSet's Pods, for a message: `1 (web-a); web-b is Terminating and does not count`."""
    active = active_pods(run, key)
    counted = f"{len(active)} ({', '.join(active)})" if active else "none"
    inactive = [pod for pod in pods_of(run, key) if inactive_state(pod)]
    ignored = [f"{pod['metadata']['name']} is {inactive_state(pod)} and does not count" for pod in inactive]
    return "; ".join([counted, *ignored])


async def expect_pods(
    run: Run, count: int, rule: str = "wrong-pod-count", *, key: str = "default/web", seconds: float = DEADLINE_SECONDS
) -> None:
    """Waits until a ReplicaSet has `count` active Pods, and then for the caches to catch up."""

    def problem() -> str:
        return "" if len(active_pods(run, key)) == count else f"it has {describe_pods(run, key)}"

    await run.within(seconds, rule, f"ReplicaSet {key} has {count} active {'Pod' if count == 1 else 'Pods'}", problem)
    await run.wait(SETTLE_SECONDS)


async def expect_status(run: Run, key: str, replicas: int, ready: int, rule: str = "wrong-status") -> None:
    """Waits until a ReplicaSet's status has these numbers, and its current generation."""

    def problem() -> str:
        replica_set = run.get(REPLICA_SETS, key)
        if replica_set is None:
            return "the ReplicaSet was deleted"
        return status_problem(replica_set, replicas, ready)

    await run.within(DEADLINE_SECONDS, rule, f"the status of ReplicaSet {key} describes its Pods", problem)


def status_problem(replica_set: Object, replicas: int, ready: int) -> str:
    """The fields of a ReplicaSet's status that differ from these numbers and its generation, or ""."""
    expected = {
        "replicas": replicas,
        "readyReplicas": ready,
        "availableReplicas": ready,
        "observedGeneration": replica_set["metadata"]["generation"],
    }
    actual = {field: replica_set["status"].get(field, 0) for field in expected}
    wrong = [field for field in expected if actual[field] != expected[field]]
    return ", and ".join(f"status.{field} is {actual[field]} instead of {expected[field]}" for field in wrong)
