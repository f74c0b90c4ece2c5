"""The Deployment of the node-failure lesson, and the steps from its desired state to ready Pods."""

from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.api.stored import Object
from kubesim.labs import RuleViolationError, Run, Write

REPLICAS = 6
DEADLINE_SECONDS = 30
TOLERATION_SECONDS = 20
UNREACHABLE = "node.kubernetes.io/unreachable"
TOLERATION = {"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": TOLERATION_SECONDS}


def scheduler_name(run: Run) -> str:
    """The `schedulerName` that the student's scheduler is responsible for."""
    return run.settings["schedulerName"] or "my-scheduler"


def template_spec(run: Run) -> Object:
    """The spec of the Deployment's Pods."""
    container = {"name": "nginx", "image": "nginx:1.27", "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}}}
    return {
        "schedulerName": scheduler_name(run),
        "containers": [container],
        "tolerations": [TOLERATION],
        "terminationGracePeriodSeconds": 20,
    }


async def create_deployment(run: Run, replicas: int = REPLICAS) -> None:
    """Creates the Deployment web."""
    run.note(f"creates Deployment web with {replicas} replicas")
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": template_spec(run)}
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template},
    }
    await run.cluster.client.create(DEPLOYMENTS, deployment)


def pod_has_whole_spec(run: Run, write: Write) -> None:
    """The other components read fields of the template that the ReplicaSet lab does not use."""
    if (write.resource, write.verb, write.subresource) != (PODS, "create", "") or write.after is None:
        return
    spec = write.after["spec"]
    if missing := [field for field, value in template_spec(run).items() if not contains(spec.get(field), value)]:
        message = f"You created Pod {write.name}, but it differs from its template in: {', '.join(missing)}."
        raise RuleViolationError("incomplete-spec", message)


def contains(stored: object, given: object) -> bool:
    """Whether a stored value has all that was given. Defaults and admission plugins add more."""
    if isinstance(given, dict):
        return isinstance(stored, dict) and all(contains(stored.get(key), value) for key, value in given.items())
    if isinstance(given, list):
        return isinstance(stored, list) and all(any(contains(each, item) for each in stored) for item in given)
    return stored == given


def active_pods(run: Run, node: str = "") -> list[Object]:
    """The Pods that are not being deleted, in the whole cluster or on one node."""
    pods = [pod for pod in run.objects(PODS) if "deletionTimestamp" not in pod["metadata"]]
    return [pod for pod in pods if not node or pod["spec"].get("nodeName") == node]


def is_ready(pod_or_node: Object) -> bool:
    """Whether the Ready condition is True."""
    conditions = pod_or_node["status"].get("conditions", ())
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)


def names_of(objects: list[Object]) -> str:
    """The names, for a message."""
    return ", ".join(each["metadata"]["name"] for each in objects)


async def expect_created(run: Run, replicas: int = REPLICAS) -> None:
    """Waits for the ReplicaSet controller."""

    def problem() -> str:
        count = len(active_pods(run))
        return "" if count == replicas else f"there are {count}"

    expected = f"the ReplicaSet controller keeps {replicas} Pods that are not Terminating"
    await run.within(DEADLINE_SECONDS, "pods-not-created", expected, problem)


async def expect_available(run: Run, replicas: int = REPLICAS) -> None:
    """Waits for each component in turn, so that a missed deadline names the one that is responsible."""

    def unbound() -> str:
        pods = [pod for pod in active_pods(run) if "nodeName" not in pod["spec"]]
        return f"these have no node: {names_of(pods)}" if pods else ""

    def not_ready() -> str:
        pods = [pod for pod in active_pods(run) if not is_ready(pod)]
        return f"these are not Ready: {names_of(pods)}" if pods else ""

    def unreported() -> str:
        count = run.objects(DEPLOYMENTS)[0]["status"].get("readyReplicas", 0)
        return "" if count == replicas else f"the Deployment shows {count}"

    await expect_created(run, replicas)
    await run.within(DEADLINE_SECONDS, "pods-not-bound", "the scheduler binds every Pod", unbound)
    await run.within(DEADLINE_SECONDS, "pods-not-ready", "the kubelets run every Pod and report it Ready", not_ready)
    expected = f"the ReplicaSet controller reports {replicas} ready replicas"
    await run.within(DEADLINE_SECONDS, "replicas-not-reported", expected, unreported)


def expect_spread(run: Run) -> None:
    """Every node must have a Pod."""
    counts = {node.name: len(active_pods(run, node.name)) for node in run.cluster.nodes}
    if not all(counts.values()):
        shown = ", ".join(f"{count} on {name}" for name, count in counts.items())
        raise RuleViolationError("not-spread", f"Your scheduler left a healthy node empty. The Pods are: {shown}.")
