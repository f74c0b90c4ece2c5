"""A profile: one cluster's directory, with its settings and its stored state.

    HOME/NAME/profile.json   the settings: nodes, port, speed … (`Settings`)
    HOME/NAME/exercise.json  the settings that an exercise starts with
    HOME/NAME/pid            the running service's process id; the service holds a lock on this file
    HOME/NAME/service.log    its log
    HOME/NAME/story.json     the last narrated lines of earlier runs
    HOME/NAME/webhooks.json  the webhooks whose URLs the API server may call on the host's network
    HOME/NAME/browsers.json  the port of the dashboard, and the cookies of the authorized browsers
    HOME/NAME/etcd/          the store: a snapshot and a log, written continuously
    HOME/NAME/state          the store in the format of version 0.1.0, kept until the next clean stop
    HOME/NAME/*.crt, *.key   certificates

The lock shows whether the cluster is running: a PID can be reused, but the operating system releases a lock when its
holder exits. minikube keeps similar profiles under ~/.minikube/profiles.
"""

from __future__ import annotations

import fcntl
import os
import re
import shutil
from contextlib import suppress
from pathlib import Path
from threading import Event
from typing import Any

import msgspec

from kubesim.serve.service.errors import NoProfileError, ServiceError

DEFAULT_NAME = "kubesim"
NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
# Virtual seconds per second.
SPEED_MIN = 0.001
SPEED_MAX = 100_000.0
NEW_ADDONS = ("default-storageclass", "storage-provisioner")  # On in a new cluster, as on minikube and kind.
STEP_SECONDS_MAX = 366 * 24 * 3600
STARTING = b"starting"
ENDING = b"ending"
LOCK_TRIES = 10  # A look at the lock by another command holds it for some microseconds.
LOCK_RETRY_SECONDS = 0.02


class Settings(msgspec.Struct, frozen=True, omit_defaults=False):
    """The configuration of a profile's cluster, which later starts reuse."""

    nodes: tuple[str, ...] = ("node-1", "node-2", "node-3")
    behavior: str = "plausible"
    container_runtime: str = "containerd"  # Of all nodes.
    without: tuple[str, ...] = ()
    scheduler_config: str = ""  # A KubeSchedulerConfiguration file; "" for the defaults.
    scheduler_annotations: bool = False  # Attempts are written on Pods, as kube-scheduler-simulator does.
    speed: float = 1.0
    port: int = 0  # 0: any. Afterwards the one that it was, so that kubeconfigs stay right.
    control_port: int = 0  # Where `kubesim.serve.service.control` answers, also while no apiserver does; 0: at `port`.
    kubeconfig: str = ""
    etcd_port: int = 0  # Where its etcd is served, a port for each member; 0: nowhere.
    etcd_servers: str = ""  # URLs of an etcd that keeps the cluster's objects, with commas; "" for its own.
    etcd_cafile: str = ""  # The authority for its certificate; "" for the system's authorities.
    etcd_certfile: str = ""  # The client certificate for it.
    etcd_keyfile: str = ""
    audit_log: str = ""  # The file to which every request is written; "" for none.
    history_bytes: int = 256 * 10**6
    addons: tuple[str, ...] = ()  # Those that are on.
    etcd_members: int = 1
    apiservers: int = 1
    rate_limits: bool = False  # Whether the controllers and the scheduler have their real client-side rate limits.
    durability: str = "crash"  # What an acknowledged write survives: "crash" (of the process) or "power-loss".
    off: tuple[str, ...] = ()  # Nodes whose machine is switched off.
    machines: dict[str, dict[str, Any]] = {}  # By node: what is not as its name alone would have it.
    registry_changes: tuple[dict[str, Any], ...] = ()  # What was done to image registries, in order.
    strict_images: bool = False  # Whether well-known images have only tags that could exist; so in new profiles.
    lifelike_images: bool = False  # Whether other names are judged, too, and nodes have the images of one's own.
    control_plane_pods: bool = False  # Whether kube-system shows the control plane; so in new profiles.
    scenario: str = ""  # The scenario that the cluster was made for: a name or a path; "" for none.
    exercise: str = ""  # The file of the exercise that the cluster was made for; "" for none.
    exercise_files: str = ""  # The folder in which its student works.
    exercise_scripts: bool = False  # Whether scripts judge it, which the command line runs.
    seed: int = 0  # Chance; 0: another one at every start.
    mqtt: str = ""  # The URL of a broker; "" for none.
    student: str = ""  # The cluster's name there; "" for the profile's.
    mqtt_commands: bool = False  # Whether commands from there are carried out.
    cpus: int = 0  # Of each node; 0 for the default.
    memory: str = ""  # Of each node, as a quantity; "" for the default.

    def size(self) -> dict[str, str]:
        """The configured part of a node's capacity."""
        return {name: amount for name, amount in (("cpu", str(self.cpus or "")), ("memory", self.memory)) if amount}


class Profile:
    """One named cluster in a data directory."""

    def __init__(self, home: Path, name: str = DEFAULT_NAME) -> None:
        if not NAME.fullmatch(name):
            raise ServiceError(
                f'"{name}" is not a valid profile name: use at most 63 lowercase letters, digits and "-", '
                "beginning and ending with a letter or digit"
            )
        self.name = name
        self.home = home
        self.folder = home / name
        self.settings_file = self.folder / "profile.json"
        self.exercise_file = self.folder / "exercise.json"
        self.pid_file = self.folder / "pid"
        self.log_file = self.folder / "service.log"
        self.state_file = self.folder / "state"
        self.story_file = self.folder / "story.json"
        self.browsers_file = self.folder / "browsers.json"
        self.webhooks_file = self.folder / "webhooks.json"
        self.etcd_folder = self.folder / "etcd"

    def exists(self) -> bool:
        """Whether it was started before, and not deleted since."""
        return self.settings_file.is_file()

    def has_state(self) -> bool:
        """Whether the profile has a stored cluster that a start would restore."""
        return self.state_file.exists() or any(self.etcd_folder.glob("*"))

    def settings(self) -> Settings:
        """The settings, or the defaults for a new profile."""
        try:
            return msgspec.json.decode(self.settings_file.read_bytes(), type=Settings)
        except FileNotFoundError:
            return Settings()
        except (OSError, msgspec.MsgspecError) as error:
            raise ServiceError(
                f"{self.settings_file} cannot be read ({error}); `kubesim delete -p {self.name}` removes the profile"
            ) from None

    def readable_settings(self) -> Settings:
        """The settings; the defaults if they cannot be read, for commands that only list or remove."""
        try:
            return self.settings()
        except ServiceError:
            return Settings()

    def save(self, settings: Settings) -> None:
        """Keeps the settings."""
        self.make_folder()
        write_atomically(self.settings_file, msgspec.json.format(msgspec.json.encode(settings)) + b"\n")

    def save_exercise(self, settings: Settings) -> None:
        """Keeps the settings with which an exercise begins. A student stays in the classroom of the one before."""
        if not settings.student and self.exists() and (last := self.settings()).student:
            settings = msgspec.structs.replace(settings, mqtt=last.mqtt, student=last.student)
        self.make_folder()
        write_atomically(self.exercise_file, msgspec.json.encode(settings))

    def begin_exercise(self) -> None:
        """Forgets the cluster, and returns to those settings. Port and certificates stay as they are."""
        shutil.rmtree(self.etcd_folder, ignore_errors=True)
        self.state_file.unlink(missing_ok=True)
        self.story_file.unlink(missing_ok=True)
        first = msgspec.json.decode(self.exercise_file.read_bytes(), type=Settings)
        self.save(msgspec.structs.replace(first, port=self.settings().port))

    def make_folder(self) -> None:
        """Creates the directory, accessible only to its owner because it contains keys."""
        try:
            self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        except OSError as error:
            raise ServiceError(
                f"the directory {self.folder} cannot be created ({error.strerror}); choose another with --data-dir"
            ) from None

    def remove(self) -> None:
        """Removes the directory and its contents."""
        shutil.rmtree(self.folder, ignore_errors=True)

    def pid(self) -> int | None:
        """The PID of the running background process, or None. Cleans up after one that crashed."""
        try:
            descriptor = os.open(self.pid_file, os.O_RDWR)
        except OSError:
            return None
        try:
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return int((os.read(descriptor, 32).split() or [b"0"])[0])
        else:
            self.pid_file.unlink(missing_ok=True)
            return None
        finally:
            os.close(descriptor)

    def mark_ending(self, pid: int = 0) -> None:
        """Notes beside the process id that the service is ending or restarting."""
        with suppress(OSError):  # Only a concurrent `start` reads this: a failure does no harm.
            overwrite(self.pid_file, b"%d %s\n" % (pid or os.getpid(), ENDING))

    def mark_running(self) -> None:
        """Removes that note: the process serves."""
        overwrite(self.pid_file, b"%d\n" % os.getpid())

    def is_starting(self) -> bool:
        """Whether another command has begun to start the service, which does not serve yet."""
        with suppress(OSError):
            pid = self.pid()
            return pid == 0 or (pid is not None and STARTING in self.pid_file.read_bytes())
        return False

    def is_ending(self) -> bool:
        """Whether the running service is ending or restarting."""
        try:
            return ENDING in self.pid_file.read_bytes()
        except OSError:
            return False

    def lock(self) -> int | None:
        """Takes the lock: the file descriptor that holds it, for this process and its children.

        None if a service has it.
        """
        self.make_folder()
        for _ in range(LOCK_TRIES):
            descriptor = os.open(self.pid_file, os.O_RDWR | os.O_CREAT, 0o600)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                os.close(descriptor)
                Event().wait(LOCK_RETRY_SECONDS)
                continue
            if is_file(descriptor, self.pid_file):
                return descriptor
            os.close(descriptor)  # The file was removed between our opening and locking it.
        return None


def all_profiles(home: Path) -> list[Profile]:
    """The profiles in a data directory, by name."""
    names = sorted(path.parent.name for path in home.glob("*/profile.json"))
    return [Profile(home, name) for name in names if NAME.fullmatch(name)]


def existing_profile(home: Path, name: str) -> Profile:
    """The profile of that name; ServiceError if there is none."""
    profile = Profile(home, name)
    if not profile.exists():
        known = ", ".join(other.name for other in all_profiles(home))
        hint = f"available: {known}" if known else "`kubesim start` creates one"
        raise NoProfileError(f'there is no profile "{name}"; {hint}')
    return profile


def write_pid(descriptor: int, pid: int, note: bytes = b"") -> None:
    """Writes the process id of the lock's holder."""
    os.ftruncate(descriptor, 0)
    os.pwrite(descriptor, b"%d %s\n" % (pid, note), 0)


def overwrite(path: Path, content: bytes) -> None:
    """Changes a file in its place; a reader sees the old or the new content, never an empty file."""
    with path.open("r+b", buffering=0) as file:
        file.write(content)
        file.truncate()


def is_file(descriptor: int, path: Path) -> bool:
    """Whether an open file is still the one at `path`."""
    try:
        return os.path.samestat(os.fstat(descriptor), path.stat())
    except FileNotFoundError:
        return False


def write_atomically(path: Path, content: bytes, mode: int = 0o600) -> None:
    """Replaces a file as a whole: a reader sees the old or the new one, never a half."""
    temporary = path.with_name(f".{path.name}.{os.getpid()}")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode)
    try:
        with os.fdopen(descriptor, "wb") as file:
            os.fchmod(file.fileno(), mode)
            file.write(content)
        temporary.replace(path)
    except OSError:
        temporary.unlink(missing_ok=True)
        raise
