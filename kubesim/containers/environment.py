"""The environment of a process in a container: variables, files, user and DNS configuration."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from kubesim.containers.capabilities import DEFAULT_CAPABILITIES
from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.program import Program


class File(NamedTuple):
    """A file with its content, mode and owner. The path of a directory ends with a slash."""

    data: bytes = b""
    mode: int = 0o644
    user: int = 0
    group: int = 0


class GeneratedFile(File):
    """A file whose content is generated on every read, such as a growing log."""

    make: Callable[[], bytes] | None = None  # None after the file has been overwritten.

    @property
    def data(self) -> bytes:
        """The current content."""
        return self.make() if self.make is not None else self[0]


def generated_file(make: Callable[[], bytes]) -> GeneratedFile:
    """Creates a file whose content is the result of `make`."""
    file = GeneratedFile()
    file.make = make
    return file


class LargeFile(File):
    """A file of which only the size and the beginning are stored, such as the output of `dd if=/dev/zero`."""

    size: int = 0


def large_file(size: int, like: File, beginning: bytes) -> LargeFile:
    """Creates a file of the given size, with the mode and owner of another file."""
    file = LargeFile(beginning, like.mode, like.user, like.group)
    file.size = size
    return file


def size_of(file: File) -> int:
    """The size of a file in bytes."""
    return file.size if isinstance(file, LargeFile) else len(file.data)


class Resolver(NamedTuple):
    """The content of /etc/resolv.conf. The default search path is that of the Pod's namespace."""

    servers: tuple[str, ...] = ("10.96.0.10",)
    searches: tuple[str, ...] | None = None
    options: tuple[str, ...] = ("ndots:5",)


class ProcessInfo(NamedTuple):
    """A process that no exec session started: process 1 of a container, or one of its workers."""

    pid: int
    user: str
    text: str


def expand_variables(text: str, values: Mapping[str, str]) -> str:
    """Replaces `$NAME` and `${NAME}` for the variables that are set."""
    return VARIABLE.sub(lambda match: values.get(match[1] or match[2], match[0]), text)


VARIABLE = re.compile(r"\$\{(\w+)\}|\$([A-Za-z_]\w*)")
LINK = 0o120777  # The mode of a symbolic link, whose content is its target.
CLUSTER_FIRST = Resolver()
DIRECTORY = File(mode=0o755)
Programs = Mapping[str, Callable[[Any, Sequence[str]], Program]]
Folder = dict[str, File | None]  # The changes to a file system, by path; None marks a deleted file.


class ContainerEnvironment(msgspec.Struct):
    """The environment of a process, which the kubelet builds from the Pod, its ConfigMaps and Secrets."""

    hostname: str = ""
    pod_ip: str = ""
    variables: dict[str, str] = {}
    files: dict[str, File] = {}  # The content of volumes, by absolute path.
    mounts: tuple[str, ...] = ()  # The mount paths of all volumes, including empty ones.
    file_systems: dict[str, str] = {}  # For mounts that are not on the node's disk.
    is_changing: bool = True  # Whether the content of volumes may change later.
    read_only: tuple[str, ...] = ()  # The read-only mount paths; "/" is the root file system.
    working_dir: str = "/"
    user_id: int = 0
    group_id: int = 0
    groups: tuple[int, ...] = ()  # Supplementary groups.
    capabilities: frozenset[str] = DEFAULT_CAPABILITIES  # The bounding set.
    host_network: bool = False  # Whether it shares the node's addresses, including 127.0.0.1.
    is_net_admin: bool = False  # Whether it may change the network configuration (NET_ADMIN).
    is_privileged: bool = False
    may_become_root: bool = True  # Whether setuid programs work (`allowPrivilegeEscalation`).
    main_command: str = ""  # The command line of process 1, for `ps`.
    explains_empty_log: bool = False  # Whether to log a notice if a script's last program is not simulated.
    namespace: str = ""  # The Pod's namespace.
    image: str = ""
    domain: str = ""  # The domain of its fully qualified hostname, if it has one.
    host_aliases: tuple[tuple[str, ...], ...] = ()  # Extra lines of /etc/hosts: an address and its names.
    resolver: Resolver = CLUSTER_FIRST
    # The programs that exist only on a node, by path, wherever the node's root file system is mounted.
    programs: Programs = {}
    row: KnownImage | None = None  # The configuration of its image, which may be a custom image.
    sizes: dict[str, int] = {}  # The capacity in bytes of each tmpfs mount.
    target_ports: tuple[int, ...] = ()  # The target ports of the Services that select its Pod.
    running: Callable[[], Sequence[ProcessInfo]] = tuple  # The visible processes of this container and others.
    received_sigterm: Callable[[], bool] = bool  # Whether the container is being stopped.
    # Called with each command that starts a program, its directory, and whether it is the last one of its script.
    on_program: Callable[[tuple[str, ...], str, bool], None] = lambda _words, _directory, _is_last: None

    @property
    def known(self) -> KnownImage | None:
        """The image's row in the table of well-known images."""
        return self.row or known_image(self.image)

    def has_capability(self, name: str) -> bool:
        """Whether a capability is effective. Users other than root have none."""
        return self.user_id == 0 and name in self.capabilities

    @property
    def asks_cluster(self) -> bool:
        """Whether DNS queries are sent to kube-dns."""
        return any(server in CLUSTER_FIRST.servers for server in self.resolver.servers)

    @property
    def searches(self) -> tuple[str, ...]:
        """The search path of /etc/resolv.conf."""
        if self.resolver.searches is not None:
            return self.resolver.searches
        return (f"{self.namespace or 'default'}.svc.cluster.local", "svc.cluster.local", "cluster.local")

    @property
    def dots(self) -> int:
        """`ndots`: a name with at least this many dots is first tried without the search path."""
        values = (option.removeprefix("ndots:") for option in self.resolver.options if option.startswith("ndots:"))
        return next((int(value) for value in values if value.isdecimal()), 1)
