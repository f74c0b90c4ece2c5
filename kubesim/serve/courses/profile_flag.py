"""Adds the profile to the commands that hints and questions mention.

`default_profiles.json` has each command that takes `--profile`, with its default. `make reference` generates it,
because importing all commands would take longer than printing a hint.
"""

import re
from collections.abc import Collection
from functools import cache
from pathlib import Path

import msgspec

DEFAULT_PROFILES = Path(__file__).with_name("default_profiles.json")
# After another word, these are more often prose, or follow a context named kubesim: "the kubesim shell".
ORDINARY_WORDS = (
    "clock", "delete", "ip", "kubectl", "logs", "service", "shell", "start", "status", "stop", "top", "tunnel", "watch",
)  # fmt: skip
PASS_ARGUMENTS_ON = ("kubectl", "ssh")  # A later -p belongs to the other program.
NEXT_PROFILE = re.compile(r" (?:-p|--profile)\b")
LATER_PROFILE = re.compile(rf"(?:(?!kubectl|kubesim)[^\n`;&|,])*?{NEXT_PROFILE.pattern}")


def with_profile_flag(text: str, profile: str, *, except_for: Collection[str] = ()) -> str:
    """Adds `-p PROFILE` to every kubesim command in the text that would otherwise use another cluster."""
    defaults = default_profiles()
    names = "|".join(name.replace(" ", r"\s+") for name in defaults)

    def add_flag(found: re.Match[str]) -> str:
        command = " ".join(found[1].split())
        is_prose = command in ORDINARY_WORDS and text[: found.start()].rstrip(" ")[-1:].isalpha()
        has_profile = (NEXT_PROFILE if command in PASS_ARGUMENTS_ON else LATER_PROFILE).match(text, found.end())
        if profile == defaults[command] or command in except_for or is_prose or has_profile:
            return found[0]
        return f"{found[0]} -p {profile}"

    return re.sub(rf"(?<![\w/=.-])kubesim\s+({names})(?![\w-])", add_flag, text)


@cache
def default_profiles() -> dict[str, str]:
    """The profile that each command uses without `--profile`."""
    return msgspec.json.decode(DEFAULT_PROFILES.read_bytes(), type=dict[str, str])
