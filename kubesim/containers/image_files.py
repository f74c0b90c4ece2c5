"""The files of an image that users typically inspect: directories, web pages and configuration."""

import posixpath
from collections.abc import Mapping
from functools import lru_cache

from kubesim.containers.environment import DIRECTORY, File
from kubesim.containers.known_images import KnownImage

CERTIFICATE = b"-----BEGIN CERTIFICATE-----\na2N1YmVzaW0=\n-----END CERTIFICATE-----\n"
KEY = b"-----BEGIN PRIVATE KEY-----\na2N1YmVzaW0=\n-----END PRIVATE KEY-----\n"
PICTURE = b"\xff\xd8\xff\xe0\x00\x10JFIF\x00\xff\xd9"
FOLDERS = (
    "/bin", "/dev", "/dev/shm", "/etc", "/home", "/lib", "/mnt", "/opt", "/proc", "/root", "/run", "/sbin", "/srv",
    "/sys", "/tmp", "/usr", "/usr/bin", "/usr/lib", "/usr/local", "/usr/local/bin", "/usr/sbin", "/usr/share", "/var",
    "/var/cache", "/var/lib", "/var/log", "/var/run", "/var/tmp",
)  # fmt: skip
MODES = {"/dev/shm": 0o1777, "/root": 0o700, "/tmp": 0o1777, "/var/tmp": 0o1777}
SETTINGS = {
    "fs.file-max": "9223372036854775807", "kernel.pid_max": "4194304", "kernel.shm_rmid_forced": "0",
    "net.core.somaxconn": "4096", "net.ipv4.ip_forward": "1", "net.ipv4.ip_local_port_range": "32768\t60999",
    "net.ipv4.ip_unprivileged_port_start": "0", "vm.max_map_count": "65530", "vm.swappiness": "60",
}  # fmt: skip
OS_RELEASES = {
    "": b'NAME="Linux"\nID=linux\n',
    "alpine": b'NAME="Alpine Linux"\nID=alpine\nVERSION_ID=3.22.2\nPRETTY_NAME="Alpine Linux v3.22"\n',
    "debian": b'PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"\nNAME="Debian GNU/Linux"\nVERSION_ID="12"\nID=debian\n',
    "ubuntu": b'PRETTY_NAME="Ubuntu {version}"\nNAME="Ubuntu"\nVERSION_ID="{version}"\nID=ubuntu\nID_LIKE=debian\n',
}
# Files that are specific to one image. Programs are empty files.
TEST_SERVER = {
    "/agnhost": b"",
    "/agnhost-2": b"",
    "/localhost.crt": CERTIFICATE,
    "/localhost.key": KEY,
    "/uploads/": b"",
}
USERS = "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/home:/bin/false\n"
GROUPS = "root:x:0:\nnobody:x:65534:\n"
# By image: the additional lines of /etc/passwd and /etc/group.
OWN_ACCOUNTS = {
    "agnhost": (
        "user-defined-in-image:x:1000:1000::/home/user-defined-in-image:/bin/sh\n",
        "user-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n",
    ),
    "node": ("node:x:1000:1000::/home/node:/bin/bash\n", "node:x:1000:\n"),
}
OWN_FILES = {
    "agnhost": TEST_SERVER,
    "httpd": {"/usr/local/apache2/htdocs/index.html": b"<html><body><h1>It works!</h1></body></html>\n"},
    "kitten": {**TEST_SERVER, "/kitten.jpg": PICTURE, "/data.json": b'{\n  "image": "kitten.jpg"\n}\n'},
    "nautilus": {**TEST_SERVER, "/nautilus.jpg": PICTURE, "/data.json": b'{\n  "image": "nautilus.jpg"\n}\n'},
}


def with_directories(files: Mapping[str, File]) -> dict[str, File]:
    """Adds the parent directories of the files."""
    found = dict(files)
    for path in files:
        while (path := posixpath.dirname(path.rstrip("/"))) not in ("/", ""):
            if f"{path}/" in found:
                break
            found[f"{path}/"] = DIRECTORY
    return found


@lru_cache(maxsize=256)
def files_of(known: KnownImage | None) -> Mapping[str, File]:
    """The files of an image by path; `known` is None for an unknown image."""
    files = {f"{path}/": File(mode=MODES.get(path, DIRECTORY.mode)) for path in FOLDERS}
    users, groups = _accounts(known)
    release = OS_RELEASES[""]
    if known is not None:
        release = OS_RELEASES.get(known.name, OS_RELEASES.get(known.base, release))
        release = release.replace(b"{version}", known.version.encode())
        if known.name == "node":
            files["/home/node/"] = DIRECTORY._replace(user=1000, group=1000)
        if known.working_dir != "/":
            files.setdefault(f"{known.working_dir.rstrip('/')}/", DIRECTORY._replace(user=known.user_id))
        files |= {path: _file(path, data) for path, data in _own_files(known).items()}
        files |= {path: _file(path, text.encode()) for path, text in known.files}
    files |= {
        **{f"/proc/sys/{name.replace('.', '/')}": File(f"{value}\n".encode()) for name, value in SETTINGS.items()},
        "/etc/group": File(groups.encode()),
        "/etc/os-release": File(release),
        "/etc/passwd": File(users.encode()),
    }
    return with_directories(files)


@lru_cache(maxsize=256)
def groups_of(known: KnownImage | None, user_id: int) -> tuple[int, tuple[int, ...]]:
    """A user's primary and supplementary groups according to the image. A user that it lacks is in the group 0."""
    users, groups = ([line.split(":") for line in text.splitlines()] for text in _accounts(known))
    for name, _, number, primary, *_ in users:
        if int(number) == user_id:
            return int(primary), tuple(int(group) for _, _, group, members in groups if name in members.split(","))
    return 0, ()


def _accounts(known: KnownImage | None) -> tuple[str, str]:
    """The content of /etc/passwd and /etc/group."""
    if known is None:
        return USERS, GROUPS
    users, groups = OWN_ACCOUNTS.get(known.name, ("", ""))
    name = known.user.partition(":")[0]
    if name.isidentifier() and f"{name}:" not in USERS:
        users += f"{name}:x:{known.user_id}:{known.user_id}::/home/{name}:/bin/sh\n"
        groups += f"{name}:x:{known.user_id}:\n"
    return USERS + users, GROUPS + groups


def _file(path: str, data: bytes) -> File:
    """Creates an image file: a directory if the path ends with a slash, an executable if it is empty."""
    return DIRECTORY if path.endswith("/") else File(data, 0o644 if data else 0o755)


def _own_files(known: KnownImage) -> Mapping[str, bytes]:
    """The files that are specific to this image."""
    if known.serves == "nginx":
        from kubesim.containers.nginx import files_of_image

        return files_of_image(known.ports[0] if known.ports else 80)
    return OWN_FILES.get(known.name, {})
