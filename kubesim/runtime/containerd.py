"""A simulated containerd, the runtime of most clusters.

Shims own the containers, so they keep running while the daemon restarts. Images have fully qualified names, and
their size is that of the compressed layers. A program that cannot start is detected when the task starts: the
container terminates with exit code 128 and reason StartError.

The configuration matches minikube and kind, where `discard_unpacked_layers` makes the CRI plugin pull images, with
the error "failed to resolve reference". With containerd's defaults, the transfer service pulls and reports "failed
to resolve image".
Upstream: containerd's internal/cri/server, core/remotes/docker.
"""

from kubesim.api.image_names import DEFAULT_REGISTRY, normalised, repository_of, split_image
from kubesim.containers.running_container import ExecError
from kubesim.containers.start_errors import INIT_KILLED, runc_message
from kubesim.runtime.cri import Container, ContainerState, CriError, Image
from kubesim.runtime.layers import Manifest, library_manifest
from kubesim.runtime.registry import Refusal, address_of, host_of
from kubesim.runtime.simulated_runtime import SimulatedRuntime

START_ERROR = 128
NEVER = "1970-01-01T00:00:00Z"
LIMIT_WORDS = (
    "toomanyrequests: You have reached your unauthenticated pull rate limit. https://www.docker.com/increase-rate-limit"
)


class Containerd(SimulatedRuntime):
    """A simulated containerd 2."""

    name = "containerd"
    version = "containerd://2.2.1"
    socket = "/run/containerd/containerd.sock"
    handlers = ("runc",)
    pause_image = "registry.k8s.io/pause:3.10.2"

    def describe(self, manifest: Manifest) -> Image:
        """Reports the image with fully qualified names and its compressed size."""
        ref = f"{repository_of(manifest.name)}@{manifest.digest}"
        return Image(manifest.name, ref, manifest.size_bytes, names_of(ref, manifest.name))

    def pull_error(self, image: str, refusal: Refusal) -> CriError:
        """Wraps a registry error in the message of each layer of the call."""
        name = normalised(image)
        code = "NotFound" if refusal.kind in ("no-tag", "no-repository") else "Unknown"
        words = root_cause(image, refusal)
        if code == "NotFound" and split_image(image)[0] == DEFAULT_REGISTRY and refusal.kind == "no-repository":
            code = "Unknown"  # Docker Hub does not say whether a repository exists.
        step = words if refusal.kind == "limit" else f'failed to resolve reference "{name}": {words}'
        return CriError(code, f'failed to pull and unpack image "{name}": {step}')

    def check_small_sandbox(self, sandbox_id: str) -> None:
        """Fails because `pause`, the first process in the Pod's cgroup, is killed. The Pod stays ContainerCreating."""
        if not self.is_hollow:
            raise CriError("Unknown", f'failed to start sandbox "{sandbox_id}": {task_error(INIT_KILLED)}')

    def not_started(self, container: Container, why: str) -> CriError:
        """Task creation fails, and the container terminates without running."""
        words = task_error(why)
        clock = self._sim.clock
        container.state = ContainerState.EXITED
        container.exit_code = START_ERROR
        container.reason = "StartError"
        container.message = words
        container.started_at = NEVER
        container.started_ns = clock.now_ns()
        container.finished_at = clock.timestamp()
        container.finished_ns = clock.now_ns()
        return CriError("Unknown", words)

    def exec_error(self, word: str, why: str, number: str) -> ExecError:
        """containerd fails the exec call itself instead of returning an exit code."""
        return ExecError(
            f'failed to exec in container: failed to start exec "{number}": OCI runtime exec failed: exec failed: '
            f'unable to start container process: exec: "{word}": {why}'
        )


def task_error(why: str) -> str:
    """Wraps an error of runc in containerd's message."""
    return (
        "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create "
        f"failed: {runc_message(why)}"
    )


def names_of(ref: str, name: str) -> tuple[str, ...]:
    """The names under which a Node lists an image: its digest, and its tag if it was pulled by tag."""
    return (ref,) if "@" in name else (ref, name)


def root_cause(image: str, refusal: Refusal) -> str:
    """The innermost message of a pull error."""
    registry, repository, tag = split_image(image)
    reference = tag[1:]
    url = f"https://{host_of(registry)}/v2/{repository}/manifests/{reference}"
    denied = "pull access denied, repository does not exist or may require authorization"
    if refusal.kind == "no-repository" and registry == DEFAULT_REGISTRY:
        return f"{denied}: server message: insufficient_scope: authorization failed"
    if refusal.kind in ("no-tag", "no-repository"):
        return f"{normalised(image)}: not found"
    if refusal.kind == "denied":
        hub = "server message: insufficient_scope: authorization failed"
        return f"{denied}: {hub if registry == DEFAULT_REGISTRY else 'authorization failed: no basic auth credentials'}"
    if refusal.kind == "unauthorized":
        return f"unexpected status from HEAD request to {url}: 401 Unauthorized"
    if refusal.kind == "limit":
        digest = library_manifest(image).digest
        place = f"https://{host_of(registry)}/v2/{repository}/manifests/{digest}"
        return (
            f"failed to copy: httpReadSeeker: failed open: unexpected status from GET request to {place}: "
            f"429 Too Many Requests\n{LIMIT_WORDS}"
        )
    if refusal.kind == "unavailable":
        return f"unexpected status from HEAD request to {url}: 503 Service Unavailable"
    return f'failed to do request: Head "{url}": {dial_error(registry, refusal.kind)}'


def dial_error(registry: str, kind: str) -> str:
    """Go's error for an unreachable host."""
    if kind == "no-such-host":
        return f"dial tcp: lookup {host_of(registry).partition(':')[0]} on 192.168.49.1:53: no such host"
    problem = "i/o timeout" if kind == "timeout" else "connect: connection refused"
    return f"dial tcp {address_of(registry)}: {problem}"
