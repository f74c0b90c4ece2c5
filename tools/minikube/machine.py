"""The machine on which minikube runs: Debian with systemd, in namespaces below those of tools/own_node.sh.

It shares that script's network namespace, which has no link to the host. Everything that it writes is in memory.
"""

import shlex
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

STATE = Path("/var/lib/machine")  # tools/own_node.sh has mounted an empty tmpfs on /var/lib.
HOME = STATE / "home"
PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/opt/kubernetes:/opt/conda/bin"
ENVIRONMENT = ("HOME=/root", "LANG=C.UTF-8", f"PATH={PATH}")
BOOT_SECONDS_MAX = 120


class BootError(Exception):
    """systemd did not start."""


@dataclass(frozen=True)
class Machine:
    """A running machine. It stops when the command of tools/own_node.sh exits."""

    init_pid: int

    def command(self, *arguments: str) -> list[str]:
        """The command line that runs a program on the machine."""
        return ["nsenter", "--all", f"--target={self.init_pid}", "env", "-i", *ENVIRONMENT, *arguments]

    def run(self, *arguments: str) -> None:
        """Runs a program on the machine, and raises CalledProcessError if it fails."""
        if exit_code := subprocess.run(self.command(*arguments), stdin=subprocess.DEVNULL).returncode:
            raise subprocess.CalledProcessError(exit_code, arguments)

    def export(self, program: str, directory: Path) -> None:
        """Writes a script to a directory of the host that runs one of the machine's programs."""
        script = directory / program
        script.write_text(f'#!/bin/sh\nexec {shlex.join(self.command(program))} "$@"\n')
        script.chmod(0o755)


def boot(debian: Path, conda: Path, kubernetes: Path, images: Path) -> Machine:
    """Boots the machine, and waits until systemd accepts commands."""
    HOME.mkdir(parents=True)
    script = Path(__file__).with_name("boot.sh")
    unshare = subprocess.Popen(
        ["unshare", "--mount", "--uts", "--pid", "--fork", script, STATE, debian, conda, kubernetes, images],
        stdin=subprocess.DEVNULL,
        start_new_session=True,  # systemd would take Ctrl-C as a request to reboot.
    )
    deadline = time.monotonic() + BOOT_SECONDS_MAX
    while unshare.poll() is None and time.monotonic() < deadline:
        for pid in Path(f"/proc/{unshare.pid}/task/{unshare.pid}/children").read_text().split():
            if Path(f"/proc/{pid}/root/run/dbus/system_bus_socket").exists():
                return Machine(int(pid))
        time.sleep(0.2)
    raise BootError("systemd did not start on the machine")
