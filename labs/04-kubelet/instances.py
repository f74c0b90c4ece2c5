"""The actual state of a Pod: the container instances that the student's kubelet has started for it."""

from kubesim.api.image_names import normalised
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.labs import Run
from kubesim.runtime.cri import Container, ContainerState

BACK_OFF_SECONDS = 10
BACK_OFF_SECONDS_MAX = 300


def remember(run: Run, container: Container) -> None:
    """Keeps the record of an instance, because the kubelet may remove it from the runtime."""
    known = run.state.setdefault("instances", {}).setdefault((container.pod_uid, container.name), {})
    known[container.id] = container


def instances_of(run: Run, pod: Object, name: str) -> list[Container]:
    """The instances of a container that have started, oldest first."""
    known = run.state.get("instances", {}).get((pod["metadata"]["uid"], name), {})
    return [each for each in known.values() if each.state is not ContainerState.CREATED]


def container_names(pod: Object) -> list[str]:
    """The names of the containers in a Pod's spec."""
    return [container["name"] for container in pod["spec"]["containers"]]


def is_running(instances: list[Container]) -> bool:
    """Whether the latest instance is running."""
    return bool(instances) and instances[-1].state is ContainerState.RUNNING


def is_finished(pod: Object, instances: list[Container]) -> bool:
    """Whether a container has exited, and the Pod's restart policy does not restart it."""
    if not instances or is_running(instances):
        return False
    policy = pod["spec"]["restartPolicy"]
    return policy == "Never" or (policy == "OnFailure" and instances[-1].exit_code == 0)


def phase_of(run: Run, pod: Object) -> str:
    """The phase that the kubelet has to report."""
    containers = [instances_of(run, pod, name) for name in container_names(pod)]
    if not all(containers):
        return "Pending"
    if not all(is_finished(pod, instances) for instances in containers):
        return "Running"
    return "Failed" if any(instances[-1].exit_code for instances in containers) else "Succeeded"


def back_off_seconds(restart: int) -> int:
    """The delay before a restart. The first restart has the number 1."""
    return 0 if restart == 1 else min(BACK_OFF_SECONDS << (restart - 2), BACK_OFF_SECONDS_MAX)


def back_off_left(run: Run, instances: list[Container]) -> float:
    """The seconds until the latest instance, which has exited, may be restarted. It is negative after that time."""
    waited = (run.cluster.sim.clock.now_ns() - instances[-1].finished_ns) / 1e9
    return back_off_seconds(len(instances)) - waited


def is_same_image(run: Run, node: str, image: str, other: str) -> bool:
    """Whether two names or references stand for the same image."""
    found = run.cluster.runtimes[node].image_status(other)
    return normalised(image) == normalised(other) or (found is not None and image == found.ref)


def label_of(pod: Object) -> str:
    """The name of a Pod in a message. It includes any namespace other than `default`."""
    return key_of(pod).removeprefix("default/")


def key_of(pod: Object) -> str:
    """NAMESPACE/NAME."""
    return f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"


def pod_with_uid(run: Run, uid: str) -> Object | None:
    """The Pod, unless it has been removed from the API server."""
    return next((pod for pod in run.objects(PODS) if pod["metadata"]["uid"] == uid), None)
