"""Programs that come with well-known images: `nginx -t`, `node --version` and database clients.

A program exists in the images that ship it and in unknown images. It reports the version of the image's tag.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pkgutil import resolve_name

from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.nginx import MAIN_CONFIG, Nginx
from kubesim.containers.nginx_config import ConfigurationError
from kubesim.containers.program import ERR, OUT, Program, Signal, Write
from kubesim.containers.python.command import NAMES as PYTHONS
from kubesim.containers.python.command import is_runnable, pip, python
from kubesim.containers.shell.arithmetic import arithmetic
from kubesim.containers.shell.builtins import SIGNALS
from kubesim.containers.shell.clients import CLIENTS
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import Result, Tool, now, plain

VERSION_OPTIONS = ("-v", "-V", "--version", "-version", "version")
PI = re.compile(r"\bbpi\((\d{1,6})\)")
PI_DIGITS_MAX = 4000
PRINT = re.compile(r"""\s*console\.log\((?:'([^']*)'|"([^"]*)"|process\.env\.(\w+)|(\d+(?: *[-+*] *\d+)*))\)[;\s]*""")
SCRIPT_LENGTH_MAX = 4096  # The limit for JavaScript source.
NGINX_SIGNALS = {"reload": "HUP", "quit": "QUIT", "stop": "TERM"}


def version_in(shell: Shell, image: str) -> str:
    """A program's version: from the container's tag if it runs the program's `image`, else the latest."""
    own = shell.environment.known
    known = own if own is not None and own.version and image in ("", own.name, own.serves) else known_image(image)
    return known.version if known is not None else ""


def version(text: str, image: str = "", otherwise: str = "") -> Tool:
    """A program that only prints its version, which replaces {} in `text`; other arguments print `otherwise`."""

    def run(shell: Shell, words: Sequence[str]) -> Result:
        is_asked = any(word in VERSION_OPTIONS for word in words)
        return Result(f"{text.format(version_in(shell, image))}\n" if is_asked else otherwise)

    return plain(run)


def nginx(shell: Shell, words: Sequence[str]) -> Program:
    """-v; -t and -T check the configuration; -s sends a signal to the server."""
    if not {"-t", "-T", "-s"} & set(words):
        yield Write(ERR, f"nginx version: nginx/{version_in(shell, 'nginx')}\n".encode())
        return 0
    try:
        read = Nginx(shell.files).texts
    except ConfigurationError as error:
        yield Write(ERR, f"nginx: [emerg] {error}\nnginx: configuration file {MAIN_CONFIG} test failed\n".encode())
        return 1
    if "-s" in words:
        yield Write(ERR, f"{now(shell):%Y/%m/%d %H:%M:%S} [notice] 30#30: signal process started\n".encode())
        yield Signal(SIGNALS[NGINX_SIGNALS.get(_value(words, "-s"), "USR1")], pid=0)
        return 0
    said = (
        f"nginx: the configuration file {MAIN_CONFIG} syntax is ok\n"
        f"nginx: configuration file {MAIN_CONFIG} test is successful\n"
    )
    yield Write(ERR, said.encode())
    for path, text in read.items() if "-T" in words else ():
        yield Write(OUT, f"# configuration file {path}:\n{text}\n".encode())
    return 0


def is_simulated_script(known: KnownImage | None, words: Sequence[str]) -> bool:
    """Whether a command is one of the scripts that can be simulated."""
    name = words[0].rpartition("/")[2]
    if name == "perl":
        return PI.search(" ".join(words)) is not None
    if name in PYTHONS:
        return is_runnable(known, words[1:])
    return name == "node" and "-e" in words[1:2] and not re.search(r"listen|setInterval|setTimeout|while", words[-1])


def perl(shell: Shell, words: Sequence[str]) -> Result:
    """Simulates `perl`: its version, and `print bpi(2000)` from the Job in the Kubernetes documentation."""
    if match := PI.search(" ".join(words)):
        digits = int(match[1])
        if digits > PI_DIGITS_MAX:
            return Result("", f"kubesim: cannot compute more than {PI_DIGITS_MAX} digits of pi\n", 1)
        shell.work.add(digits * digits // 1000)
        return Result(f"{pi(digits)}\n")
    return Result(f"This is perl 5 (v{version_in(shell, 'perl')}) built for x86_64-linux-gnu\n" * ("-v" in words))


def pi(digits: int) -> str:
    """Computes digits of pi with Machin's formula."""
    one: int = 10 ** (digits + 10)

    def arctangent(inverse: int) -> int:
        term = total = one // inverse
        number = 3
        sign = -1
        while term:
            term //= inverse * inverse
            total += sign * (term // number)
            number = number + 2
            sign = -sign
        return total

    text = str((4 * (4 * arctangent(5) - arctangent(239)) + 5 * 10**10) // 10**11)
    return f"{text[0]}.{text[1:]}"


def node(shell: Shell, words: Sequence[str]) -> Result:
    """Simulates `node`: --version, and -e with `console.log` of strings, variables and arithmetic."""
    script = _value(words, "-e")
    if not script:
        return Result(f"v{version_in(shell, 'node')}\n" if set(words) & set(VERSION_OPTIONS) else "")
    if len(script) > SCRIPT_LENGTH_MAX or PRINT.sub("", script):
        return Result("", "kubesim: this JavaScript program cannot be simulated\n")
    lines = [
        arithmetic(term, shell.lookup, shell.assign)
        if term
        else shell.variables.get(name, "undefined")
        if name
        else one or two
        for one, two, name, term in PRINT.findall(script)
    ]
    return Result("".join(f"{line}\n" for line in lines))


def _value(words: Sequence[str], option: str) -> str:
    """The value of an option, given as the next word or attached to it."""
    for place, word in enumerate(words):
        if word == option:
            return words[place + 1] if place + 1 < len(words) else ""
        if word.startswith(option) and not word.startswith("--"):
            return word[len(option) :]
    return ""


HEALTHY = "127.0.0.1:2379 is healthy: successfully committed proposal: took = 2.1ms\n"
APPS: dict[str, Tool] = {
    **CLIENTS,
    **dict.fromkeys(PYTHONS, python),
    "etcdctl": version("etcdctl version: {}", "etcd", HEALTHY),
    "go": version("go version go{} linux/amd64", "golang"),
    "httpd": version("Server version: Apache/{} (Unix)", "httpd"),
    "java": version('openjdk version "{}"', "eclipse-temurin"),
    "nginx": nginx,
    "node": plain(node),
    "npm": version("11.6.1"),
    "perl": plain(perl),
    "php": version("PHP {} (cli) (NTS)", "php"),
    "pip": pip,
    "pip3": pip,
    "postgres": version("postgres (PostgreSQL) {}", "postgres"),
    "rabbitmq-diagnostics": version("{}", "rabbitmq", "Ping succeeded\n"),
    "rabbitmqctl": version("{}", "rabbitmq", "Ping succeeded\n"),
    "redis-server": version("Redis server v={} sha=00000000:0 malloc=jemalloc-5.3.0 bits=64", "redis"),
    "ruby": version("ruby {} [x86_64-linux]", "ruby"),
}


def conformance_program(place: str) -> Tool:
    """A program from the Kubernetes e2e test images, imported on first use."""
    return lambda shell, words: resolve_name(place)(shell, words)


APPS |= {
    "agnhost": conformance_program("kubesim.containers.conformance.agnhost.subcommands:AGNHOST"),
    "agnhost-2": conformance_program("kubesim.containers.conformance.agnhost.subcommands:AGNHOST_2"),
    "nnp": conformance_program("kubesim.containers.conformance.agnhost.subcommands:nnp"),
    "sample-apiserver": conformance_program("kubesim.containers.conformance.sample_apiserver:sample_apiserver"),
}
