"""The flags that applied at a time of a run, for the code that explains or draws it."""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from kubesim.flags.extra_config import ExtraConfig, FlagError
from kubesim.sim.trace import FlagChange

META_KEY = "extraConfig"  # In the first line of a recording. Without it, the run had the default flags.


def flags_at(changes: Sequence[FlagChange], time_ns: int) -> ExtraConfig:
    """The flags at a virtual time. `changes` are in chronological order."""
    return _parsed(next((each.flags for each in reversed(changes) if each.time_ns <= time_ns), ()))


def recorded_flags(rows: Iterable[Mapping[str, Any]]) -> list[FlagChange]:
    """The flags of a recording."""
    flags = next((row["meta"].get(META_KEY) for row in rows if "meta" in row), None)
    if not isinstance(flags, dict):
        return []
    return [FlagChange(0, tuple((key, str(text)) for key, text in flags.items()))]


@lru_cache(maxsize=64)
def _parsed(flags: tuple[tuple[str, str], ...]) -> ExtraConfig:
    try:
        return ExtraConfig(dict(flags))
    except FlagError:  # A recorded real cluster can have a value that is not simulated.
        return ExtraConfig()
