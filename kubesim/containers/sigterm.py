"""Derives from a container's command how process 1 handles SIGTERM.

The kernel applies no default action to process 1: it ignores a signal without a handler, and is killed with SIGKILL
(exit code 137) after the grace period. Servers and the JVM have a handler; `sleep`, Python, Node.js and a shell
without a trap do not. A shell without a trap execs its last command, and a trap runs only after the current command
has exited. A program in a base image (busybox, python) is assumed to have no handler, and the program of an unknown
image to have one.
Upstream: pid_namespaces(7), `trap` in POSIX.
"""

import re
import shlex
from collections.abc import Mapping, Sequence

import msgspec

from kubesim.containers.behaviour import Behaviour
from kubesim.containers.commands import SHELLS, simple_commands, simple_words, sleep_seconds
from kubesim.containers.environment import File

Words = tuple[str, ...]

HANDLERS = {  # Programs that exit on SIGTERM in any image, and their exit codes.
    "caddy": 0, "catalina.sh": 143, "dumb-init": 143, "gunicorn": 0, "haproxy": 0, "httpd": 0, "java": 143,
    "memcached": 0, "mongod": 0, "mysqld": 0, "nginx": 0, "postgres": 0, "redis-server": 0, "sample-apiserver": 0,
    "stress-ng": 0, "tini": 143, "uvicorn": 0, "valkey-server": 0,
}  # fmt: skip
WITHOUT_HANDLER = re.compile(r"cat|node|perl|php|python[\d.]*|sleep|stress|tail|yes")
LOOP = re.compile(r"\b(?:while|until|for)\b")
SLEEP = re.compile(r"\bsleep\s+([\w.]+)")
TERM = ("TERM", "SIGTERM", "15")
STOP_SECONDS = 0.1


def with_sigterm_handling(words: Words, behaviour: Behaviour, *, is_base: bool) -> Behaviour:
    """Adds the SIGTERM handling of the command `words` to a behaviour. `is_base`: it runs in a base image."""
    if not words or words[0].startswith("-"):  # Options for the image's default program.
        return behaviour
    name = words[0].rsplit("/", 1)[-1]
    if name in SHELLS:
        scripts = [word for word in words[1:] if not word.startswith("-")]
        return _of_script(scripts[0] if scripts else "", behaviour, is_base=is_base)
    if name in ("agnhost", "agnhost-2"):
        seconds, code = _agnhost_stopped(words[1:])
        return msgspec.structs.replace(behaviour, stop_seconds=STOP_SECONDS + seconds, stop_exit_code=code)
    if name in HANDLERS and not (is_base and name == "httpd"):  # busybox httpd has no SIGTERM handler.
        return _ending(behaviour, HANDLERS[name])
    return _ignoring(behaviour) if is_base or WITHOUT_HANDLER.fullmatch(name) else behaviour


def inline_mounted_script(words: Words, mounted: Mapping[str, File]) -> Words:
    """Rewrites a command as `sh -c SCRIPT` if it runs a mounted script that has a SIGTERM trap."""
    paths = (word for word in words if not word.startswith("-") and word.rpartition("/")[2] not in SHELLS)
    file = mounted.get(next(paths, ""))
    if file is None:
        return words
    script = re.sub(r"(?m)^[ \t]*#.*", "", file.data.decode(errors="replace"))
    return ("sh", "-c", script) if re.search(r"(?m)^[ \t]*trap .*(?:TERM| 15)\b", script) else words


def _of_script(script: str, behaviour: Behaviour, *, is_base: bool) -> Behaviour:
    """The SIGTERM handling of a shell script, or of the program that it execs."""
    texts = [text for _, text in simple_commands(script) if text]
    if handlers := trap_handlers(texts, TERM):
        return _trapped(script, handlers[-1], behaviour)
    has_traps = any(text.startswith("trap ") for text in texts)
    if not texts or ((has_traps or LOOP.search(script)) and not texts[-1].startswith("exec ")):
        return _ignoring(behaviour)
    last = simple_words(texts[-1])
    return _ignoring(behaviour) if last[0] in SHELLS else with_sigterm_handling(last, behaviour, is_base=is_base)


def trap_handlers(texts: Sequence[str], signal_names: Words) -> list[str]:
    """The handlers that the commands `texts` register for a signal, in order."""
    traps = [_quoted_words(text) for text in texts if text.startswith("trap ")]
    return [words[1] for words in traps if len(words) > 2 and any(name in signal_names for name in words[2:])]


def trap_body(script: str, handler: str) -> str:
    """The commands of a handler, or of the function that it names."""
    function = re.search(rf"\b{re.escape(handler)}\s*\(\)\s*\{{([^}}]*)\}}", script) if handler.isidentifier() else None
    return function[1] if function else handler


def _quoted_words(text: str) -> list[str]:
    try:
        return shlex.split(text)
    except ValueError:  # An unclosed quote.
        return text.split()


def _trapped(script: str, handler: str, behaviour: Behaviour) -> Behaviour:
    """A shell with a SIGTERM trap. It exits if the handler does, after the current command has finished."""
    body = trap_body(script, handler)
    end = re.search(r"\bexit\b\s*(\d*)", body)
    rest = script.replace(body, "", 1)
    # `wait` is the only command that a signal interrupts.
    waits = re.search(r"\bwait\b", rest)
    loops = LOOP.search(rest)
    pauses, own = ([sleep_seconds((each,)) for each in SLEEP.findall(text)] for text in (rest, body))
    if handler in ("", "-") or not (waits or (loops and None not in pauses)):
        return _ignoring(behaviour)
    code = int(end[1] or 0) % 256 if end is not None else 143
    is_endless = (end is None and loops) or None in own
    late = 0.0 if waits or is_endless else max(filter(None, pauses), default=0.0)
    ending = _ending(behaviour, code, jitter_seconds=late)
    seconds = None if is_endless else (ending.stop_seconds or 0) + sum(filter(None, own))
    return msgspec.structs.replace(ending, stop_seconds=seconds, has_trap=not body.startswith("exit"))


def _ignoring(behaviour: Behaviour) -> Behaviour:
    return msgspec.structs.replace(behaviour, stop_seconds=None)


def _ending(behaviour: Behaviour, code: int, *, jitter_seconds: float = 0.0) -> Behaviour:
    seconds = behaviour.stop_seconds if behaviour.stop_seconds is not None else STOP_SECONDS
    return msgspec.structs.replace(
        behaviour, stop_seconds=seconds, stop_exit_code=code,
        stop_jitter_seconds=behaviour.stop_jitter_seconds + jitter_seconds,
    )  # fmt: skip


def _agnhost_stopped(words: Sequence[str]) -> tuple[float, int]:
    """How many seconds after SIGTERM a subcommand of agnhost exits, and its exit code."""
    verb = words[0] if words else ""
    if verb == "serve-hostname":
        return 60.0, 0  # It waits for its Pod to be deleted.
    if verb != "netexec":
        return 0.0, 2  # The Go runtime handles every signal, so it exits even as process 1.
    delays = [words[place + 1] for place, word in enumerate(words[:-1]) if word == "--delay-shutdown"]
    delays += [word.partition("=")[2] for word in words if word.startswith("--delay-shutdown=")]
    return float(delays[-1]) if delays and delays[-1].isdigit() else 0.0, 0
