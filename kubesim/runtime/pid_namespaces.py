"""Which containers share a PID namespace: with `shareProcessNamespace`, or with `kubectl debug --target`.

Upstream: pid_namespaces(7), and validateTargetContainer in containerd's internal/cri/server.
Simplified: a container's PIDs can change when another container in the namespace restarts.
"""

from kubesim.api.views.core_container import EphemeralContainer
from kubesim.runtime.cri import Container, ContainerState, CriError, RuntimePod

# The PID ranges of the containers in a shared namespace.
FIRST_SHARED_PID = 20
SHARED_PIDS = 40


def visible_containers(pod: RuntimePod, container: Container) -> dict[int, Container]:
    """The containers whose processes `container` sees, by the PID of their main process."""
    if _shares_processes(pod):
        numbered = enumerate(pod.containers)
        return {FIRST_SHARED_PID + SHARED_PIDS * at: each for at, each in numbered if each in pod.running()}
    target = _target_of(pod, container)
    return {1: container} if target is None else {1: target, SHARED_PIDS: container}


def validate_target_container(pod: RuntimePod, container: Container) -> None:
    """Raises CriError if a debug container targets a container that is no longer running."""
    target = _target_of(pod, container)
    if target is not None and target.state is not ContainerState.RUNNING:
        raise CriError(
            "Unknown",
            f'failed to generate container "{container.id}" spec: invalid target container: '
            f'container "{target.id}" is not running - in state CONTAINER_{target.state.name}',
        )


def killed_with(pod: RuntimePod, container: Container) -> list[Container]:
    """The debug containers that the kernel kills when `container`, process 1 of their namespace, exits."""
    return [each for each in pod.running() if _target_of(pod, each) is container and not _shares_processes(pod)]


def _target_of(pod: RuntimePod, container: Container) -> Container | None:
    spec = container.spec
    return pod.latest(spec.target_container_name) if isinstance(spec, EphemeralContainer) else None


def _shares_processes(pod: RuntimePod) -> bool:
    sandbox = pod.sandbox()
    return sandbox is not None and sandbox.shares_processes
