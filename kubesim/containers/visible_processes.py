"""The main processes of the containers in a PID namespace, as `ps` and /proc show them."""

from kubesim.containers.container import Container
from kubesim.containers.entrypoint import main_command
from kubesim.containers.environment import File, ProcessInfo
from kubesim.containers.process_status import process_status, user_of

PAUSE = ProcessInfo(1, "65535", "/pause")
# The number of nginx workers, and the offset of their PIDs from the master's.
WORKERS = 2
WORKER_PIDS = 28
# By image: the user to which the entrypoint script switches if it is started as root.
SERVER_USERS = {"mariadb": "mysql", "mongo": "mongodb", "mysql": "mysql", "postgres": "postgres", "redis": "redis"}
SERVER_USER_ID = 999


def processes_of(container: Container, pid: int, reloads: int, *, is_own: bool) -> list[ProcessInfo]:
    """A container's main process and its workers. The names of users are known only in their own container."""
    text = main_command(container.main, container.image)
    user = _identity(container)[0]
    name = _server_user(container) if is_own else ""
    found = [ProcessInfo(pid, name or str(user or "root"), text)]
    for number in range(WORKERS * text.startswith("nginx: master")):
        worker = pid + WORKER_PIDS + WORKERS * reloads + number
        found.append(ProcessInfo(worker, str(user or ("nginx" if is_own else 101)), "nginx: worker process"))
    return found


def process_files(container: Container, pid: int) -> dict[str, File]:
    """The files in /proc/PID of a container's main process."""
    text = main_command(container.main, container.image)
    name = text.split(" ")[0].rpartition("/")[2].rstrip(":")
    user, group, groups = _identity(container)
    variables = "".join(f"{name}={value}\0" for name, value in (container.environment or {}).items())
    return {
        f"/proc/{pid}/cmdline": File(text.replace(" ", "\0").encode() + b"\0", 0o444),
        f"/proc/{pid}/environ": File(variables.encode(), 0o400, user),
        f"/proc/{pid}/status": process_status(_context(container), name, user, group, groups, pid),
    }


def _context(container: Container) -> dict[str, object]:
    return (container.spec.security_context if container.spec is not None else None) or {}


def _identity(container: Container) -> tuple[int, int, tuple[int, ...]]:
    if _server_user(container):
        return SERVER_USER_ID, SERVER_USER_ID, ()
    return user_of(container.main.known, _context(container))


def _server_user(container: Container) -> str:
    known = container.main.known
    if known is None or not container.main.is_own or user_of(known, _context(container))[0]:
        return ""
    return SERVER_USERS.get(known.name, "")
