"""The agnhost subcommands that print something and exit."""

from hashlib import sha256

from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import klog, seconds_of
from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.shell.shell import Shell

LOGS_GENERATOR = {"log-lines-total": "0", "run-duration": ""}
LETTERS = {"t": "log-lines-total", "d": "run-duration"}
METHODS = ("GET", "POST", "PUT")
NAMESPACES = ("kube-system", "default", "ns")


def dns_suffix(shell: Shell, _: Flags) -> Program:
    """The domains in which names are searched."""
    return (yield from _from_resolver(shell, "search"))


def dns_server_list(shell: Shell, _: Flags) -> Program:
    """The first DNS server."""
    return (yield from _from_resolver(shell, "nameserver"))


def _from_resolver(shell: Shell, word: str) -> Program:
    lines = (shell.files.read("/etc/resolv.conf") or b"").decode().splitlines()
    found = next((line.split(" ")[1:] for line in lines if line.startswith(word)), None)
    if found is None:
        yield Write(ERR, b"panic: Could not find DNS search list!\n")
        return 2
    yield Write(OUT, f"{','.join(found)}\n".encode())
    return 0


def etc_hosts(shell: Shell, _: Flags) -> Program:
    """The file /etc/hosts."""
    yield Write(OUT, (shell.files.read("/etc/hosts") or b"") + b"\n")
    return 0


def no_new_privileges(shell: Shell, _: Flags) -> Program:
    """The user that it runs as."""
    yield Write(OUT, f"Effective uid: {shell.environment.user_id}\n".encode())
    return 0


def logs_generator(shell: Shell, flags: Flags) -> Program:
    """Prints a number of lines in the style of an API server log, spread evenly over a duration."""
    total = flags.number("log-lines-total")
    seconds = seconds_of(flags.text("run-duration"))
    if total <= 0 or not seconds:
        words = f"Invalid total number of lines: {total}" if total <= 0 else "Invalid duration: 0s"
        yield klog(shell, "logs_generator.go:62", words, "F")
        return 255
    for number in range(total):
        drawn = sha256(f"{shell.environment.hostname}/{number}".encode()).digest()
        path = f"/api/v1/namespaces/{NAMESPACES[drawn[0] % 3]}/pods/{drawn[2:4].hex()}"
        line = f"{number} {METHODS[drawn[1] % 3]} {path} {200 + drawn[5] % 400}"
        yield klog(shell, "logs_generator.go:76", line)
        yield Sleep(seconds / total)
    return 0
