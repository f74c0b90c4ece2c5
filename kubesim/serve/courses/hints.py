"""Counts the hints that a student has used, on the command line and in the dashboard (HOME/PROFILE/hints).

It also adds the profile to the commands that hints and questions mention.
"""

from __future__ import annotations

import re

from kubesim.serve.profiles.profile import DEFAULT_NAME, Profile

PROFILE = "exercise"  # The default profile of `kubesim exercise` and `kubesim course`.
# `simulated` are the commands of a page's shell. A `noun` also occurs in prose, as in "the kubesim shell".
COMMAND = re.compile(
    r"\bkubesim\s+(?:(?P<own>exercise\s+(?:check|hint|solution|reset|question)|course\s+(?:next|open))"
    r"|(?P<simulated>(?:node|component)\s+(?:stop|start|disconnect|reconnect)|compose\s+up|etcd\s+get|why|ssh|pause"
    r"|resume|step|speed|trace-packet|explain-schedule)"
    r"|(?P<noun>clock|ip|logs|service|shell|status|top|tunnel|watch)"
    r"|addons\s+(?:list|enable|disable)|dashboard|image\s+(?:build|load|ls)|node\s+(?:add|crash-runtime|delete|list)"
    r"|proxy\s+(?:rules|services)|registry\s+(?:delete|down|limit|list|private|publish|slow|up))"
    r"(?![\w-]| -p | --profile)"
)


def with_profile_flag(text: str, profile: str, *, is_on_page: bool = False) -> str:
    """Adds `-p PROFILE` to every kubesim command in the text that would otherwise use another cluster.

    The simulated shell of a page always uses the page's cluster, so its commands need no flag there.
    """

    def add_flag(found: re.Match[str]) -> str:
        default = PROFILE if found["own"] else DEFAULT_NAME
        is_prose = found["noun"] and text[: found.start()].rstrip(" ")[-1:].isalpha()
        if profile == default or is_prose or (is_on_page and found["simulated"]):
            return found[0]
        return f"{found[0]} -p {profile}"

    return COMMAND.sub(add_flag, text)


def hints_given(profile: Profile) -> int:
    """The number of hints used; 0 if the file is unreadable."""
    try:
        return max(0, int((profile.folder / "hints").read_text(encoding="utf-8")))
    except (OSError, ValueError):
        return 0


def give_hint(profile: Profile, known: int) -> int:
    """Uses one more of the `known` hints, and returns the new count."""
    given = min(hints_given(profile) + 1, known)
    (profile.folder / "hints").write_text(f"{given}\n", encoding="utf-8")
    return given


def forget_hints(profile: Profile) -> None:
    """Resets the count when the student starts another exercise or step."""
    (profile.folder / "hints").unlink(missing_ok=True)
