"""What a user would look up in a failing container: its open ports, the end of its log, and the files that it wrote.

Replies and the kubelet's decisions record these facts for `kubesim why`. Upstream has no counterpart.
"""

from collections.abc import Iterable, Sequence

from kubesim.api.traffic import TCP
from kubesim.containers.container import Container
from kubesim.containers.listening import declared_ports, listener_of, listens_at, numbers_in
from kubesim.containers.prediction import COMMON, POD_DETAILS
from kubesim.containers.running_container import ANY, RunningContainer

ON_LOOPBACK = " (only at 127.0.0.1)"
TAIL_LINES = 12
LINE_LENGTH_MAX = 240
FILES_MAX = 4
SECRET_LENGTH_MIN = 4
# Files in these directories are not expected to last.
SCRATCH = ("/dev/", "/etc/", "/proc/", "/run/", "/sys/", "/tmp/", "/usr/bin/", "/var/cache/", "/var/log/", "/var/run/")


def open_ports(containers: Iterable[RunningContainer], protocol: str = TCP) -> list[str]:
    """The ports on which the containers of a Pod listen: `80`, `8000 (only at 127.0.0.1)`."""
    found = {
        port: inside.binds_to_loopback(port, protocol)
        for inside in containers
        for port in _candidate_ports(inside)
        if inside.listens(port, protocol)
    }
    return [f"{port}{ON_LOOPBACK * found[port]}" for port in sorted(found)]


def _candidate_ports(inside: RunningContainer) -> set[int]:
    container = inside.container
    listener = listener_of(container.main)
    ports = inside.bound_ports()
    if listener is not None and container.spec is not None:
        known = listener.known or container.main.known
        values = [each.value or "" for each in container.spec.env if "PORT" in each.name]
        ports |= {*ANY, 8000, *numbers_in((*listener.words, *values)), *(known.ports if known else ())}
        ports |= {port for port, _ in declared_ports(container.spec)}
    return ports


def is_about_to_listen(container: Container, port: int, now_ns: int) -> bool:
    """Whether a port is closed only because the container's program has not finished starting."""
    is_starting = (now_ns - container.started_ns) / 1e9 < container.behaviour.ready_after_seconds
    return is_starting and listens_at(container, port)


def describe_ports(ports: Sequence[str]) -> str:
    """`port 80`, `ports 80, 443`."""
    return f"port{'s' * (len(ports) > 1)} {', '.join(ports)}"


def needs_pod_details(container: Container) -> bool:
    """Whether its script may use volumes or details of its Pod, so that running it without them would differ."""
    spec = container.spec
    if spec is None or container.main.is_own or container.behaviour.log:
        return False
    text = " ".join((*container.main.words, spec.working_dir))
    # Without a configured behaviour, a script that uses a volume runs live, so its log is already complete.
    uses_volume = not container.explains_empty_log and any(each.mount_path in text for each in spec.volume_mounts)
    return uses_volume or POD_DETAILS.search(text) is not None


def log_tail(inside: RunningContainer) -> tuple[str, ...]:
    """The last lines that the program wrote, after kubesim's last notice; nothing if the log is slow to compute."""
    log = inside.log(inside.bare)
    text = b"".join(entry.data for entry in log.entries.tail(2 * TAIL_LINES)).decode(errors="replace")
    for secret in _secret_values(inside.container):  # Recordings contain decisions, but no Secrets.
        text = text.replace(secret, "***")
    lines = [line.rstrip()[:LINE_LENGTH_MAX] for line in text.split("\n") if line.strip()]
    notices = [line for line in lines if line.startswith("kubesim:")]
    own = [line for line in lines if not line.startswith("kubesim:")]
    return () if log.is_behind else (*notices[-1:], *own[-TAIL_LINES:])


def _secret_values(container: Container) -> list[str]:
    """The values of the variables that come from a Secret, or may do so with `envFrom`."""
    assert container.spec is not None, "a started container has a specification"
    is_secret = {each.name: "secretKeyRef" in (each.value_from or ()) for each in container.spec.env}
    has_more = any(each.secret_ref for each in container.spec.env_from)
    return [
        value
        for name, value in (container.environment or {}).items()
        if len(value) >= SECRET_LENGTH_MIN and is_secret.get(name, has_more and name not in COMMON)
    ]


def unsaved_files(inside: RunningContainer) -> list[str]:
    """Some of the files in the container's writable layer, without temporary ones."""
    return [path for path in inside.files.layer_files() if not path.startswith(SCRATCH)][:FILES_MAX]
