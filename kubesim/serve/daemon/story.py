"""Stores the last narrated lines of a profile's cluster in a small file.

`stop` discards etcd's history, but a class needs the narration again after a break.
"""

from typing import TypeGuard

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.history.narration.formats import date, time_of_day
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.stored_past import StoredHistory
from kubesim.serve.profiles.profile import Profile, write_atomically
from kubesim.sim.blocking_work import off_loop

LINES_MAX = 200
CHANGES_MAX = 3000
FIELDS = ("text", "actor", "because")


async def save_story(profile: Profile, cluster: SimCluster) -> None:
    """Adds the last lines of this run."""
    past = StoredHistory(cluster, changes_max=CHANGES_MAX)
    lines = await off_loop(
        lambda: narrate_moments(past, time_of_day(past.began_unix_ns), flag_changes=past.flag_changes)
    )
    told = [
        {"date": date(past.began_unix_ns, line.seconds), **{field: getattr(line, field) for field in FIELDS}}
        for line in lines
        if line.seconds >= cluster.booted_ns / 1e9
    ]
    write_atomically(profile.story_file, json_codec.dumps([*earlier_story(profile), *told][-LINES_MAX:]))


def earlier_story(profile: Profile) -> list[Object]:
    """The lines of the runs before this one; none if the file is not there, or damaged."""
    try:
        lines = json_codec.loads(profile.story_file.read_bytes())
    except OSError, json_codec.JSONDecodeError:
        return []
    return [line for line in lines if is_line(line)] if isinstance(lines, list) else []


def is_line(line: object) -> TypeGuard[Object]:
    """Whether a value has all fields of a narrated line."""
    return isinstance(line, dict) and all(isinstance(line.get(field), str) for field in ("date", *FIELDS))
