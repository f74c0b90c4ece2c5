"""Counts the hints that a student has used, on the command line and in the dashboard (HOME/PROFILE/hints)."""

from kubesim.serve.profiles.profile import Profile

PROFILE = "exercise"  # The default profile of `kubesim exercise` and `kubesim course`.


def hints_given(profile: Profile) -> int:
    """The number of hints used; 0 if the file is unreadable."""
    try:
        return max(0, int((profile.folder / "hints").read_text(encoding="utf-8")))
    except OSError, ValueError:
        return 0


def give_hint(profile: Profile, known: int) -> int:
    """Uses one more of the `known` hints, and returns the new count."""
    given = min(hints_given(profile) + 1, known)
    (profile.folder / "hints").write_text(f"{given}\n", encoding="utf-8")
    return given


def forget_hints(profile: Profile) -> None:
    """Resets the count when the student starts another exercise or step."""
    (profile.folder / "hints").unlink(missing_ok=True)
