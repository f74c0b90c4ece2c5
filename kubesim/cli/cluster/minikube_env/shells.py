"""The statements with which each shell sets variables and marks its prompt.

Each line is a complete statement, because PowerShell's Invoke-Expression runs a pipe line by line. For the other shells
it ends with a semicolon, because `eval $(…)` without quotes joins the lines.

In fish and PowerShell, the prompt is a function that other programs wrap too, such as a virtual environment. Ours is
therefore never removed: it shows the mark only while the variables are set.
"""

import re
import shlex
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from kubesim.cli.shared.output import MINIKUBE_ENV

PROMPT = "(minikube=kubesim) "


@dataclass(frozen=True)
class Shell:
    """The syntax of one shell."""

    usage: str  # How the user applies the output of {command}.
    quote: Callable[[str], str]
    export: str  # Sets {name} to {value}.
    unset: str  # Removes {name}, if it exists.
    mark_prompt: str
    restore_prompt: str = ""  # It has no effect on a prompt without the mark.

    def script(self, changes: Mapping[str, str | None], *, marks_prompt: bool) -> str:
        """The statements that make these changes."""
        lines = [
            self.unset.format(name=name) if value is None else self.export.format(name=name, value=self.quote(value))
            for name, value in changes.items()
        ]
        return "\n".join(filter(None, [*lines, self.restore_prompt, self.mark_prompt if marks_prompt else ""]))


def quote_for_fish(text: str) -> str:
    """A string literal of fish."""
    return "'" + re.sub(r"[\\']", r"\\\g<0>", text) + "'"


def quote_for_powershell(text: str) -> str:
    """A string literal of PowerShell in ASCII, because it decodes a program's output with the console's code page."""
    return '"' + re.sub(r'[^ -~]|["$`]', lambda found: _as_utf16_characters(found[0]), text) + '"'


def _as_utf16_characters(character: str) -> str:
    units = character.encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
    return "".join(f"$([char]0x{unit})" for unit in units)


POSIX = Shell(
    usage='eval "$({command})"',
    quote=shlex.quote,
    export="export {name}={value};",
    unset="unset {name};",
    mark_prompt=f"PS1='{PROMPT}'${{PS1-}};",
    restore_prompt=f"case ${{PS1-}} in *'{PROMPT}'*) PS1=${{PS1%%'{PROMPT}'*}}${{PS1#*'{PROMPT}'}};; esac;",
)
FISH = Shell(
    usage="{command} | source",
    quote=quote_for_fish,
    export="set -gx {name} {value};",
    unset="set -eg {name};",
    mark_prompt=f"if functions -q fish_prompt; and not string match -q -- '*{PROMPT}*' (fish_prompt); "
    "set -l inner _kubesim_prompt_(random 1 999999999); functions -c fish_prompt $inner; "
    f"function fish_prompt -V inner; set -l code $status; set -q {MINIKUBE_ENV}; and printf '{PROMPT}'; "
    'echo "exit $code" | source; $inner; end; end;',
)
POWERSHELL = Shell(
    usage="{command} | Invoke-Expression",
    quote=quote_for_powershell,
    export="$Env:{name} = {value}",
    unset="$Env:{name} = $null",
    mark_prompt=f"if (-not \"$(prompt 6>$null)\".Contains('{PROMPT}')) {{ & {{ $inner = $function:prompt; "
    f"$function:global:prompt = {{ $text = & $inner; if ($Env:{MINIKUBE_ENV}) {{ '{PROMPT}' + $text }} "
    "else { $text } }.GetNewClosure() } }",
)
SHELLS = {"bash": POSIX, "zsh": POSIX, "sh": POSIX, "fish": FISH, "powershell": POWERSHELL, "pwsh": POWERSHELL}
OTHER_NAMES = {"ash": "sh", "dash": "sh", "ksh": "sh"}
