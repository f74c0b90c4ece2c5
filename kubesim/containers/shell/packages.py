"""The package managers apt-get, apk and yum, which install a package's programs after a short delay.

Any package name is accepted. It installs a program of the same name unless `PROGRAMS_OF` lists others.
"""

from collections.abc import Sequence

from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import Tool, options_of
from kubesim.containers.shell.unlisted import UPGRADE_LESSON, is_node

UPDATE_SECONDS = 2.0
INSTALL_SECONDS = 3.0
DEBIAN = "Hit:1 http://deb.debian.org/debian bookworm InRelease\n"
UBUNTU = "Hit:1 http://archive.ubuntu.com/ubuntu noble InRelease\n"
ALPINE = "fetch https://dl-cdn.alpinelinux.org/alpine/v3.22/main/x86_64/APKINDEX.tar.gz\n"
VERBS = ("add", "install", "update", "clean", "upgrade")  # There is nothing to clean or upgrade.
APT_OPTIONS = "allow-change-held-packages assume-yes no-install-recommends quiet yes"
NODE_SOFTWARE = ("containerd", "cri-", "docker", "kube")
PROGRAMS_OF = {  # By a part of a package's name.
    "apache2-utils": "ab htpasswd", "bind": "dig host nslookup", "busybox-extras": "httpd telnet",
    "dnsutils": "dig host nslookup", "gettext": "envsubst", "iproute": "ip ss", "iputils": "ping tracepath",
    "mariadb": "mariadb mariadb-admin mysql mysqladmin", "mysql": "mysql mysqladmin",
    "net-tools": "arp ifconfig netstat route", "netcat": "nc netcat", "pip": "pip pip3",
    "postgresql": "pg_isready psql", "procps": "free kill pgrep pkill ps sysctl top uptime watch", "psmisc": "killall",
    "redis": "redis-cli redis-server",
}  # fmt: skip


def apt_get(shell: Shell, words: Sequence[str]) -> Program:
    """Simulates `update` and `install -y NAME`."""
    verb, names = _arguments(shell, words, "qyf", APT_OPTIONS)
    if verb == "update":
        yield Sleep(UPDATE_SECONDS)
        known = shell.environment.known
        yield Write(OUT, f"{UBUNTU if known and known.name == 'ubuntu' else DEBIAN}Reading package lists...\n".encode())
    elif shell.environment.user_id:
        yield Write(OUT, b"E: Could not open lock file /var/lib/dpkg/lock-frontend - open (13: Permission denied)\n")
        return 100
    elif verb == "install":
        yield Sleep(INSTALL_SECONDS)
        _install(shell, names)
        new = f"The following NEW packages will be installed:\n  {' '.join(names)}\n"
        done = "".join(f"Setting up {name} ...\n" for name in names)
        yield Write(OUT, f"Reading package lists...\nBuilding dependency tree...\n{new}{done}".encode())
    return 0


def apk(shell: Shell, words: Sequence[str]) -> Program:
    """Simulates `update` and `add NAME`."""
    verb, names = _arguments(shell, words, "Uqu", "no-cache quiet update update-cache")
    if shell.environment.user_id:
        yield Write(OUT, b"ERROR: Unable to lock database: Permission denied\n")
        return 99
    if verb in ("add", "update"):
        yield Sleep(UPDATE_SECONDS)
        _install(shell, names)
        done = [f"({number}/{len(names)}) Installing {name}\n" for number, name in enumerate(names, 1)]
        yield Write(OUT, f"{ALPINE}{''.join(done)}OK: {8 + len(names)} MiB in {16 + len(names)} packages\n".encode())
    return 0


def yum(shell: Shell, words: Sequence[str]) -> Program:
    """Simulates `install -y NAME`."""
    verb, names = _arguments(shell, words, "qy", "assumeyes nodocs quiet")
    if shell.environment.user_id:
        yield Write(ERR, b"Error: This command has to be run with superuser privileges.\n")
        return 1
    if verb == "install":
        yield Sleep(INSTALL_SECONDS)
        _install(shell, names)
        yield Write(OUT, f"Installed:\n  {' '.join(names)}\n\nComplete!\n".encode())
    return 0


def _arguments(shell: Shell, words: Sequence[str], letters: str, names: str) -> tuple[str, list[str]]:
    """The subcommand and the packages."""
    verb, *packages = options_of(words, letters, names).words or ["without a subcommand"]
    if verb not in VERBS:
        raise NotSimulatedError(verb)
    if is_node(shell.environment) and any(name.startswith(NODE_SOFTWARE) for name in packages):
        raise NotSimulatedError("changing the Kubernetes software of a node", UPGRADE_LESSON)
    return verb, packages


def _install(shell: Shell, packages: Sequence[str]) -> None:
    """Installs each program as an empty executable file (see `find` in `programs.py`)."""
    for package in packages:
        names = next((names for part, names in PROGRAMS_OF.items() if part in package), package.partition("=")[0])
        for name in names.split():
            for folder in ("/bin", "/usr/bin"):
                shell.files.write(f"{folder}/{name}", b"", mode=0o755)


def _of(base: str, name: str, tool: Tool) -> Tool:
    """Restricts a program to images that are built on `base`, or whose base is unknown."""

    def run(shell: Shell, words: Sequence[str]) -> Program:
        known = shell.environment.known
        if known is None or known.base == base:
            return (yield from tool(shell, words))
        yield Write(ERR, f"{shell.name}: {name}: not found\n".encode())
        return 127

    return run


PACKAGES: dict[str, Tool] = {
    "apk": _of("alpine", "apk", apk),
    "apt": _of("debian", "apt", apt_get),
    "apt-get": _of("debian", "apt-get", apt_get),
    **{name: _of("redhat", name, yum) for name in ("dnf", "microdnf", "yum")},
}
