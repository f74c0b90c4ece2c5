"""What a process in a container finds: variables, files, and who it is."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.program import Program


class File(NamedTuple):
    """A file: its content, the bits of its mode, and its owner. Directories are files whose path ends with a slash."""

    data: bytes = b""
    mode: int = 0o644
    user: int = 0
    group: int = 0


class MadeFile(File):
    """A file whose content is made whenever it is read: a log that grows."""

    make: Callable[[], bytes] | None = None  # None once something else was written to it.

    @property
    def data(self) -> bytes:
        """The content now."""
        return self.make() if self.make is not None else self[0]


def made_file(make: Callable[[], bytes]) -> MadeFile:
    """A file with the content that `make` returns."""
    file = MadeFile()
    file.make = make
    return file


class LargeFile(File):
    """A file of which only the beginning is kept: what `dd if=/dev/zero` writes is the same over and over."""

    size: int = 0


def large_file(size: int, like: File, beginning: bytes) -> LargeFile:
    """A file with so many bytes, with the mode and the owner of another."""
    file = LargeFile(beginning, like.mode, like.user, like.group)
    file.size = size
    return file


def size_of(file: File) -> int:
    """How many bytes it has."""
    return file.size if isinstance(file, LargeFile) else len(file.data)


class Resolver(NamedTuple):
    """What /etc/resolv.conf says; without search path it is that of a Pod's namespace."""

    servers: tuple[str, ...] = ("10.96.0.10",)
    searches: tuple[str, ...] | None = None
    options: tuple[str, ...] = ("ndots:5",)


class Running(NamedTuple):
    """A process that no session has started: the first of a container, or a worker of that one."""

    pid: int
    user: str
    text: str


def substituted(text: str, values: Mapping[str, str]) -> str:
    """`$NAME` and `${NAME}` replaced where there is a value."""
    return VARIABLE.sub(lambda match: values.get(match[1] or match[2], match[0]), text)


VARIABLE = re.compile(r"\$\{(\w+)\}|\$([A-Za-z_]\w*)")
LINK = 0o120777  # The mode of a symbolic link, whose content is its target.
CLUSTER_FIRST = Resolver()
DIRECTORY = File(mode=0o755)
Programs = Mapping[str, Callable[[Any, Sequence[str]], Program]]
Folder = dict[str, File | None]  # What was written to a file system, by path; None: removed.


@dataclass
class ContainerEnvironment:
    """What a process in a container finds: made by the kubelet from the Pod, its ConfigMaps and Secrets."""

    hostname: str = ""
    pod_ip: str = ""
    variables: dict[str, str] = field(default_factory=dict)
    files: dict[str, File] = field(default_factory=dict)  # What volumes show, by absolute path.
    mounts: tuple[str, ...] = ()  # Where volumes are mounted, empty ones too.
    file_systems: dict[str, str] = field(default_factory=dict)  # Of mounts that are no part of the node's disk.
    is_changing: bool = True  # Whether volumes may show something else later.
    read_only: tuple[str, ...] = ()  # Mounts below which nothing can be written; "/" is the image.
    working_dir: str = "/"
    user_id: int = 0
    group_id: int = 0
    groups: tuple[int, ...] = ()  # In which the user is, too.
    host_network: bool = False  # Whether it shares the addresses of its machine, 127.0.0.1 too.
    is_net_admin: bool = False  # Whether it may change the network.
    is_privileged: bool = False
    may_become_root: bool = True  # By a program with the set-user-id bit: `allowPrivilegeEscalation`.
    main_command: str = ""  # Of process 1, for `ps`.
    explains_empty_log: bool = False  # Whether a script's last program says so if it is not simulated.
    namespace: str = ""  # Of the Pod.
    image: str = ""
    domain: str = ""  # Of its full host name, if it has one.
    host_aliases: tuple[tuple[str, ...], ...] = ()  # More lines of /etc/hosts: an address and its names.
    resolver: Resolver = CLUSTER_FIRST
    # By path: the programs that only a machine has, wherever its root is mounted.
    programs: Programs = field(default_factory=dict)
    row: KnownImage | None = None  # Of its image, which may be one that the user has written.
    sizes: dict[str, int] = field(default_factory=dict)  # How many bytes fit into mounts that are in memory.
    target_ports: tuple[int, ...] = ()  # Of the Services that select its Pod.
    running: Callable[[], Sequence[Running]] = tuple  # What it sees of its own container and of others.

    @property
    def known(self) -> KnownImage | None:
        """What is known of its image."""
        return self.row or known_image(self.image)

    @property
    def asks_cluster(self) -> bool:
        """Whether names are looked up at kube-dns."""
        return any(server in CLUSTER_FIRST.servers for server in self.resolver.servers)

    @property
    def searches(self) -> tuple[str, ...]:
        """The search path of /etc/resolv.conf."""
        if self.resolver.searches is not None:
            return self.resolver.searches
        return (f"{self.namespace or 'default'}.svc.cluster.local", "svc.cluster.local", "cluster.local")

    @property
    def dots(self) -> int:
        """`ndots`: a name with as many is tried as it is before the search path."""
        values = (option.removeprefix("ndots:") for option in self.resolver.options if option.startswith("ndots:"))
        return next((int(value) for value in values if value.isdecimal()), 1)
