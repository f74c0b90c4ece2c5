"""Derives from a container's command how process 1 handles the SIGINT that Ctrl-C sends in `kubectl attach`.

As with SIGTERM (`sigterm.py`), process 1 ignores the signal unless it has a handler. A shell that runs a script has
one, and so does Python. Busybox ash and bash exec the last command of a script; Debian's dash does not.
Upstream: pid_namespaces(7), ISIG in termios(3).
"""

import re
from typing import NamedTuple

from kubesim.containers.commands import SHELLS, simple_commands, simple_words
from kubesim.containers.container import Container
from kubesim.containers.sigterm import LOOP, Words, trap_body, trap_handlers
from kubesim.containers.terminal import INTERRUPTED

INT = ("INT", "SIGINT", "2")
EXIT_SUCCESSFULLY = ("ping", "top")
TERMINATED = 143


class SigintHandling(NamedTuple):
    """What process 1 does when it receives SIGINT."""

    exits: bool
    code: int = INTERRUPTED
    has_trap: bool = False  # The trap runs first, and its exit code replaces `code`.


def sigint_handling(container: Container, *, is_process_1: bool) -> SigintHandling:
    """How the main process handles SIGINT. In a shared process namespace it is not process 1, and needs no handler."""
    main = container.main
    behaviour = container.behaviour
    is_debian = main.known is not None and main.known.base == "debian"
    words: Words = () if main.is_own else main.words
    while _name(words) in SHELLS:
        script = next((word for word in words[1:] if not word.startswith("-")), "")
        texts = [text for _, text in simple_commands(script) if text]
        if handlers := [each for each in trap_handlers(texts, INT)[-1:] if each != "-"]:
            return SigintHandling(bool(re.search(r"\bexit\b", trap_body(script, handlers[0]))), has_trap=True)
        is_dash = _name(words) == "dash" or (_name(words) == "sh" and is_debian)
        has_script = any(re.fullmatch(r"-[a-z]*c[a-z]*", word) for word in words[1:]) and bool(texts)
        if not has_script or not _execs_last_command(script, texts, is_dash=is_dash):
            return SigintHandling(exits=True)
        words = simple_words(texts[-1])
    if _name(words) in EXIT_SUCCESSFULLY:
        return SigintHandling(exits=True, code=0)
    if behaviour.stop_seconds is not None and behaviour.stop_exit_code != TERMINATED:
        return SigintHandling(exits=True, code=behaviour.stop_exit_code)
    has_handler = behaviour.stop_seconds is not None or _name(words).startswith("python")
    return SigintHandling(exits=has_handler or not is_process_1)


def _name(words: Words) -> str:
    return words[0].rpartition("/")[2] if words else ""


def _execs_last_command(script: str, texts: list[str], *, is_dash: bool) -> bool:
    """Whether the last of a script's commands, `texts`, is assumed to have replaced the shell."""
    if texts[-1].startswith("exec "):
        return True
    if is_dash or LOOP.search(script) or re.search(r"\||&$|^wait\b|\bwait$", texts[-1]):
        return False
    return not any(text.startswith(("trap ", "sleep ")) for text in texts[:-1])
