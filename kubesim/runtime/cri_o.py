"""A simulated CRI-O, whose version follows the Kubernetes version.

Each container has a monitor (conmon) that outlives the daemon. CRI-O uses crun, which detects a missing program
during creation, so such a container is never created and does not enter CrashLoopBackOff.
Upstream: github.com/cri-o/cri-o, github.com/containers/image, github.com/containers/crun.
"""

from kubesim import KUBERNETES_MINOR
from kubesim.api.image_names import DEFAULT_REGISTRY, familiar, repository_of, split_image
from kubesim.containers.running_container import ExecError
from kubesim.runtime.containerd import LIMIT_WORDS, dial_error, names_of
from kubesim.runtime.cri import REGISTRY_UNAVAILABLE, Container, CriError, Image
from kubesim.runtime.disk import UNPACKED
from kubesim.runtime.layers import Manifest
from kubesim.runtime.registry import Refusal, host_of
from kubesim.runtime.simulated_runtime import SimulatedRuntime

EXEC_FAILED = 255
UNREACHED = ("refused", "timeout", "no-such-host")


class CriO(SimulatedRuntime):
    """A simulated CRI-O, whose minor version is that of Kubernetes."""

    name = "cri-o"
    version = f"cri-o://1.{KUBERNETES_MINOR}.0"
    socket = "/var/run/crio/crio.sock"
    handlers = ("crun", "runc")
    pause_image = "registry.k8s.io/pause:3.10.2"

    def describe(self, manifest: Manifest) -> Image:
        """Reports the image with fully qualified names and its unpacked size."""
        ref = f"{repository_of(manifest.name)}@{manifest.digest}"
        return Image(manifest.name, ref, round(manifest.size_bytes * UNPACKED), names_of(ref, manifest.name))

    def pull_error(self, image: str, refusal: Refusal) -> CriError:
        """Reports CRI-O's errors for a pull as an image and as an artifact.

        An unreachable registry causes only the first error.
        """
        words = root_cause(image, refusal)
        as_image = f"initializing source docker://{familiar(image)}: {words}"
        if refusal.kind in UNREACHED:
            unavailable = f"{REGISTRY_UNAVAILABLE}: " if refusal.kind == "refused" else ""
            return CriError("Unknown", f"{unavailable}unable to pull image: {as_image}")
        return CriError(
            "Unknown",
            f"unable to pull image or OCI artifact: pull image err: {as_image}; "
            f"artifact err: get manifest: build image source: {words}",
        )

    def check_created(self, start_error: str) -> None:
        """Fails if the program cannot start, because crun looks it up before it creates the container."""
        if start_error:
            raise CriError("Unknown", f"container create failed: {crun_message(start_error)}")

    def not_started(self, container: Container, why: str) -> CriError:
        """Never called, because such a container is not created."""
        return CriError("Unknown", f"container {container.id} was not created: {why}")

    def exec_error(self, word: str, why: str, _number: str) -> ExecError:
        """crun's error message and exit code."""
        words = crun_message(f'exec: "{word}": {why}')
        return ExecError(words, output=f"{words}\n", code=EXEC_FAILED)


def crun_message(error: str) -> str:
    """Translates runc's `exec: "x": executable file not found in $PATH` into crun's message."""
    if error.startswith('exec: "') and "not found in $PATH" in error:
        word = error.split('"')[1]
        return f"executable file `{word}` not found in $PATH: No such file or directory"
    if error.startswith('exec: "') and "no such file" in error:
        word = error.split('"')[1]
        return f"executable file `{word}` not found: No such file or directory"
    return error


def root_cause(image: str, refusal: Refusal) -> str:
    """The error message of the containers/image library."""
    registry, _, tag = split_image(image)
    reading = f"reading manifest {tag[1:]} in {repository_of(image)}"
    host = host_of(registry)
    no_access = "requested access to the resource is denied"
    if refusal.kind == "no-tag":
        return f"{reading}: manifest unknown"
    if refusal.kind == "no-repository":
        return f"{reading}: {no_access if registry == DEFAULT_REGISTRY else 'name unknown'}"
    if refusal.kind == "denied":
        return f"{reading}: {no_access if registry == DEFAULT_REGISTRY else 'authentication required'}"
    if refusal.kind == "unauthorized":
        return "unable to retrieve auth token: invalid username/password: unauthorized: incorrect username or password"
    if refusal.kind == "limit":
        return f"{reading}: {LIMIT_WORDS}"
    if refusal.kind == "unavailable":
        return f"pinging container registry {host}: received unexpected HTTP status: 503 Service Unavailable"
    return f'pinging container registry {host}: Get "https://{host}/v2/": {dial_error(registry, refusal.kind)}'
