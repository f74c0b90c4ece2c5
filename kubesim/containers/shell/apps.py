"""Programs that come with well-known images: `nginx -t`, `node --version` and database clients.

A program exists in the images that ship it and in unknown images.
"""

import re
from collections.abc import Sequence
from pkgutil import resolve_name

from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.nginx import MAIN_CONFIG, Nginx
from kubesim.containers.nginx_config import ConfigurationError
from kubesim.containers.nginx_startup import start_nginx
from kubesim.containers.program import ERR, OUT, Program, Signal, Write
from kubesim.containers.python.command import NAMES as PYTHONS
from kubesim.containers.python.command import is_runnable, python
from kubesim.containers.python.pip import pip
from kubesim.containers.shell.arithmetic import arithmetic
from kubesim.containers.shell.builtins import SIGNALS
from kubesim.containers.shell.clients import CLIENTS
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import Result, Tool, ToolError, now, options_of, plain

PI = re.compile(r"(?:-[lw]+ )*-Mbignum=bpi (?:-[lw]+ )*-[lw]*e \s*print bpi\((\d{1,6})\)[;\s]*")
PI_DIGITS_MAX = 4000
PRINT = re.compile(r"""\s*console\.log\((?:'([^']*)'|"([^"]*)"|process\.env\.(\w+)|(\d+(?: *[-+*] *\d+)*))\)[;\s]*""")
SCRIPT_LENGTH_MAX = 4096  # The limit for JavaScript source.
NGINX_SIGNALS = {"reload": "HUP", "reopen": "USR1", "quit": "QUIT", "stop": "TERM"}


def version_in(shell: Shell, image: str) -> str:
    """A program's version: from the container's tag if it runs the program's `image`, else the latest."""
    own = shell.environment.known
    known = own if own is not None and own.version and image in ("", own.name, own.serves) else known_image(image)
    return known.version if known is not None else ""


def nginx(shell: Shell, words: Sequence[str]) -> Program:
    """-v; -t and -T check the configuration; -s sends a signal to the server."""
    options = options_of(words, "qtTvs:")
    if not options.pairs:
        raise NotSimulatedError("starting a server from `kubectl exec`", "Start it in the container's command.")
    if "v" in options:
        yield Write(ERR, f"nginx version: nginx/{version_in(shell, 'nginx')}\n".encode())
        return 0
    try:
        server = Nginx(shell.files)
        if problem := (yield from start_nginx(server, shell.files, shell.environment)):
            raise ConfigurationError(problem)
    except ConfigurationError as error:
        yield Write(ERR, f"nginx: [emerg] {error}\nnginx: configuration file {MAIN_CONFIG} test failed\n".encode())
        return 1
    if "s" in options:
        if options.get("s") not in NGINX_SIGNALS:
            raise ToolError(f'invalid option: "-s {options.get("s")}"')
        yield Write(ERR, f"{now(shell):%Y/%m/%d %H:%M:%S} [notice] 30#30: signal process started\n".encode())
        yield Signal(SIGNALS[NGINX_SIGNALS[options.get("s")]], pid=0)
        return 0
    said = (
        f"nginx: the configuration file {MAIN_CONFIG} syntax is ok\n"
        f"nginx: configuration file {MAIN_CONFIG} test is successful\n"
    )
    yield Write(ERR, said.encode())
    for path, text in server.texts.items() if "T" in options else ():
        yield Write(OUT, f"# configuration file {path}:\n{text}\n".encode())
    return 0


def is_simulated_script(known: KnownImage | None, words: Sequence[str]) -> bool:
    """Whether a command is one of the scripts that can be simulated."""
    name = words[0].rpartition("/")[2]
    if name == "perl":
        return PI.fullmatch(" ".join(words[1:])) is not None
    if name in PYTHONS:
        return is_runnable(known, words[1:])
    return name == "node" and "-e" in words[1:2] and not re.search(r"listen|setInterval|setTimeout|while", words[-1])


def perl(shell: Shell, words: Sequence[str]) -> Result:
    """Simulates `print bpi(2000)` from the Job in the Kubernetes documentation."""
    if match := PI.fullmatch(" ".join(words)):
        digits = int(match[1])
        if digits > PI_DIGITS_MAX:
            raise NotSimulatedError(f"computing more than {PI_DIGITS_MAX} digits of pi")
        shell.work.add(digits * digits // 1000)
        return Result(f"{pi(digits)}\n")
    raise NotSimulatedError("this Perl program")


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
    if list(words) in (["-v"], ["--version"]):
        return Result(f"v{version_in(shell, 'node')}\n")
    script = words[1] if len(words) == 2 and words[0] == "-e" else ""
    if not script or len(script) > SCRIPT_LENGTH_MAX or PRINT.sub("", script):
        raise NotSimulatedError("this JavaScript program")
    lines = [
        arithmetic(term, shell.lookup, shell.assign)
        if term
        else shell.variables.get(name, "undefined")
        if name
        else one or two
        for one, two, name, term in PRINT.findall(script)
    ]
    return Result("".join(f"{line}\n" for line in lines))


APPS: dict[str, Tool] = {
    **CLIENTS,
    **dict.fromkeys(PYTHONS, python),
    "nginx": nginx,
    "node": plain(node),
    "perl": plain(perl),
    "pip": pip,
    "pip3": pip,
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
