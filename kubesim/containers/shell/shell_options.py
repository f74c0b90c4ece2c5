"""The options of a shell, as `set` and the shell's command line give them."""

from collections import deque
from collections.abc import Sequence

from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.expand import Variables

NAMES = {"errexit": "e", "nounset": "u", "xtrace": "x"}
SIMULATED = ("e", "u", "x", "pipefail")
# These only affect line editing, job control, startup files, or traps that are not simulated either.
HARMLESS = (
    "E", "T", "h", "l", "m", "emacs", "errtrace", "functrace", "hashall", "history", "monitor", "posix", "vi",
    "--login", "--noprofile", "--norc", "--posix",
)  # fmt: skip
OPTIONS_MAX = 100


def set_options(shell: Variables, words: Sequence[str], own: str = "") -> tuple[str, list[str]]:
    """Applies the leading options. Returns those of the letters `own` that were given, and the other words."""
    rest = deque(words)
    given = ""
    for _ in range(OPTIONS_MAX):
        if not rest or rest[0][:1] not in ("-", "+") or len(rest[0]) == 1:
            break
        word = rest.popleft()
        if word == "--":
            break
        if word.startswith("--") and word not in HARMLESS:
            raise NotSimulatedError(f"the option {word}")
        for name in [word] if word.startswith("--") else dict.fromkeys(word[1:]):
            if name in own:
                given += name
            elif name != "o":
                _set(shell, word[0], name)
            elif rest:
                _set(shell, word[0], rest.popleft())
            else:
                raise NotSimulatedError("listing the options")
    return given, list(rest)


def _set(shell: Variables, sign: str, name: str) -> None:
    name = NAMES.get(name, name)
    if sign == "+":
        shell.options.pop(name, None)
    elif name in SIMULATED:
        shell.options[name] = None
    elif name in ("n", "noexec"):
        raise NotSimulatedError("the option -n")
    elif name not in HARMLESS:
        shell.notice(f"{shell.name}: the option {name if len(name) > 1 else '-' + name}", "it has no effect")
