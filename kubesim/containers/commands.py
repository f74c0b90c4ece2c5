"""Recognizes container commands that need no shell interpreter: `sleep 5`, `false`, `tail -f`.

Scripts and other programs are run ahead of time (`prediction.py`); `sigterm.py` decides how they handle SIGTERM.
This module also parses the arguments of the load generators that lessons use: `stress --vm 1 --vm-bytes 250M`
(polinux/stress, stress-ng) and `-cpus 2 -mem-total 250Mi` (vish/stress).
"""

import re
import shlex
from functools import lru_cache

import msgspec

from kubesim.containers.behaviour import Behaviour, Usage

SHELLS = ("sh", "bash", "ash", "dash", "zsh")
INSTANT = ("echo", "env", "hostname", "printenv", "pwd", "sync", "true", "uname")
NETWORK_TOOLS = (
    "argocd", "curl", "dig", "kube-webhook-certgen", "mysql", "mysqladmin", "nc", "nslookup", "pg_isready", "psql",
    "redis-cli", "wget",
)  # fmt: skip
ASKED_ONLY = ("-v", "-V", "-t", "-T", "-s", "-h", "--version", "--help", "-version", "version")  # No server is started.
NETWORK_WORD = re.compile(rf"(?:^|[\s;&|(`!])(?:{'|'.join(NETWORK_TOOLS)})\s")
ENDLESS = re.compile(r"inf(inity)?", re.IGNORECASE)  # Arguments of `sleep` that keep a container running.
ENDLESS_SECONDS = 1e9  # About 32 years.
UNITS = {"": 1.0, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
STRESS_NAMES = ("stress", "stress-ng")
STRESS_UNITS = {"": 1, "b": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}
STRESS_HANGING_MILLI = 50  # A worker that sleeps between its allocations.
STRESS_OWN_BYTES = 1 << 20
KEY_SECONDS = 3.0  # For one RSA key of 4096 bits.
STRESS_FILL_SECONDS = 0.5  # The time until all its memory is in use.


class CommandOutcome(msgspec.Struct, frozen=True):
    """When a command exits (None: never), and its exit code."""

    seconds: float | None
    code: int = 0


@lru_cache(maxsize=1024)
def uses_network(words: tuple[str, ...]) -> bool:
    """Whether a simulated command uses the network, so that its result depends on when it runs."""
    if not words:
        return False
    name = words[0].rsplit("/", 1)[-1]
    return name in NETWORK_TOOLS or (name in SHELLS and bool(NETWORK_WORD.search(" ".join(words[1:]))))


@lru_cache(maxsize=1024)
def simple_outcome(words: tuple[str, ...]) -> CommandOutcome | None:
    """The outcome of a command that is not a script; None if it has to be interpreted."""
    name = words[0].rsplit("/", 1)[-1]
    rest = words[1:]
    if name == "sleep" and rest and all(parse_interval(word) is not None or ENDLESS.fullmatch(word) for word in rest):
        return CommandOutcome(sleep_seconds(rest))
    if name == "false":
        return CommandOutcome(0.0, 1)
    if name in STRESS_NAMES or (name == "tail" and rest in (("-f", "/dev/null"), ("-F", "/dev/null"))):
        return CommandOutcome(None)
    return CommandOutcome(0.0) if name in INSTANT and not (name == "env" and rest) else None


def simple_commands(script: str) -> list[tuple[str, str]]:
    """Splits a script into simple commands, each with the preceding operator; quoted text is not split."""
    commands = [(";", "")]
    for piece in re.findall(r"""'[^']*'|"[^"]*"|&&|\|\||[;\n]|[^;&|\n'"]+|.""", script):
        if piece in (";", "&&", "||", "\n"):
            commands.append((piece, ""))
        else:
            joint, text = commands[-1]
            commands[-1] = (joint, text + piece)
    return [(joint, text.strip()) for joint, text in commands]


def simple_words(text: str) -> tuple[str, ...]:
    """The words of one command, up to its first pipe, redirection or `&`; `exec` and assignments are skipped."""
    try:
        words = shlex.split(re.split(r"[|<>&]", text)[0], comments=True)
    except ValueError:  # An unclosed quote.
        words = text.split()
    while words and (words[0] == "exec" or re.fullmatch(r"\w+=.*", words[0])):
        words = words[1:]
    return tuple(words) or (":",)


def sleep_seconds(rest: tuple[str, ...]) -> float | None:
    """Parses the argument of `sleep`: `5`, `1m`, `0.5`; None for `infinity` or decades."""
    total = 0.0
    for word in rest:
        seconds = parse_interval(word)
        if seconds is None:
            return None
        total += seconds
    return total if total < ENDLESS_SECONDS else None


def with_stress(image: str, words: tuple[str, ...], behaviour: Behaviour) -> Behaviour:
    """Applies the load that the arguments request if the container runs stress; otherwise returns `behaviour`."""
    if not words or not (words[0].rsplit("/", 1)[-1] in STRESS_NAMES or image in STRESS_NAMES):
        return behaviour
    options = stress_options(words)
    cores = float(options.get("cpu", options.get("c", options.get("cpus", "0"))) or 0)
    workers = int(options.get("vm", options.get("m", "0")) or 0)
    total = size_of(options.get("mem-total", "0")) + workers * size_of(options.get("vm-bytes", "256M"))
    timeout = sleep_seconds((options.get("timeout", options.get("t", "")),))
    cpu_milli = round(1000 * cores) + workers * (STRESS_HANGING_MILLI if "vm-hang" in options else 1000)
    return msgspec.structs.replace(
        behaviour,
        start_error="",
        run_seconds=timeout,
        cpu_milli=cpu_milli,
        memory_bytes=STRESS_OWN_BYTES,
        usage=(Usage(STRESS_FILL_SECONDS, cpu_milli, STRESS_OWN_BYTES + total, ramp=True),) if total else (),
    )


def with_keygen(image: str, words: tuple[str, ...], behaviour: Behaviour) -> Behaviour:
    """Applies kuard's batch mode, `--keygen-exit-on-complete`, in which it generates keys and exits.

    Returns `behaviour` unchanged for other programs.
    """
    if not image.startswith("kuard") or "--keygen-exit-on-complete" not in words:
        return behaviour
    options = stress_options(words)
    keys = options.get("keygen-num-to-gen", "0")
    code = options.get("keygen-exit-code", "0")
    seconds = KEY_SECONDS * max(1, int(keys) if keys.isdecimal() else 1)
    exit_code = int(code) % 256 if code.isdecimal() else 0
    return msgspec.structs.replace(behaviour, run_seconds=seconds, exit_code=exit_code)


def stress_options(words: tuple[str, ...]) -> dict[str, str]:
    """Parses options such as `--vm 1`, `--vm-bytes=250M` and `-cpus 2` into values by name, without dashes."""
    found: dict[str, str] = {}
    rest = list(words)
    while rest:
        word = rest.pop(0)
        if word.startswith("-"):
            name, equals, value = word.lstrip("-").partition("=")
            if not equals and rest and not rest[0].startswith("-"):
                value = rest.pop(0)
            found[name] = value
    return {name: value if re.match(r"[\d.]", value) else "0" for name, value in found.items()}


def size_of(text: str) -> int:
    """Converts `250M`, `150Mi` or `1g` to bytes. stress uses binary units."""
    match = re.fullmatch(r"([\d.]+)([bkmg]?)i?b?", text.lower())
    return round(float(match[1]) * STRESS_UNITS[match[2]]) if match else 0


def parse_interval(text: str) -> float | None:
    """Parses a time as `sleep`, `timeout` and `stress` do: `5`, `1m`, `0.5s` or `1e3`. None if it is invalid."""
    match = re.fullmatch(r"((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?)([smhd]?)", text)
    return float(match[1]) * UNITS[match[2]] if match else None
