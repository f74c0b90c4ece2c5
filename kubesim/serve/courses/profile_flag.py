"""Adds the profile to the commands that hints and questions mention.

`default_profiles.json` has each command that takes `--profile`, with its default. `make reference` generates it,
because importing all commands would take longer than printing a hint.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from functools import cache
from pathlib import Path

import msgspec

DEFAULT_PROFILES = Path(__file__).with_name("default_profiles.json")
ARTICLE = re.compile(r"\b(?:a|the|this|your) +\Z", re.IGNORECASE)  # "The kubesim shell" is no command.


def with_profile_flag(text: str, profile: str, *, except_for: Collection[str] = ()) -> str:
    """Adds `-p PROFILE` to every kubesim command in the text that would otherwise use another cluster."""
    defaults = default_profiles()
    names = "|".join(name.replace(" ", r"\s+") for name in defaults)

    def add_flag(found: re.Match[str]) -> str:
        command = " ".join(found[1].split())
        if profile == defaults[command] or command in except_for or ARTICLE.search(text, 0, found.start()):
            return found[0]
        return f"{found[0]} -p {profile}"

    return re.sub(rf"\bkubesim\s+({names})(?![\w-]| -p | --profile)", add_flag, text)


@cache
def default_profiles() -> dict[str, str]:
    """The profile that each command uses without `--profile`."""
    return msgspec.json.decode(DEFAULT_PROFILES.read_bytes(), type=dict[str, str])
