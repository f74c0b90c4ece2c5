"""The messages of `kubesim start` about what a restart could not restore, and about what is still stopped."""

from collections.abc import Iterator

from kubesim.cluster import SimCluster
from kubesim.serve.checkpoint.state import Checkpoint
from kubesim.serve.control.components import states
from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import State


def restart_notes(cluster: SimCluster, profile: Profile, described: Description, saved: Checkpoint) -> Iterator[str]:
    """Yields the messages for a cluster that has restarted from `saved`."""
    if not profile.checkpoint_file.exists():
        yield "The last run did not store the files on its nodes, and stored only shared volumes, at a clean stop."
        if described.exercise is not None:
            reset = f"kubesim exercise reset -p {profile.name}"
            yield f"The exercise's faults and the history of its goals are missing too; `{reset}` starts it again."
    elif not saved.is_final or profile.unsaved_file.exists():
        yield "The volumes and the nodes' files are from the last checkpoint; their latest changes may be missing."
    stopped = [each["name"] for each in states(cluster) if each["state"] != State.RUNNING.value]
    if stopped and described.exercise is None:  # In an exercise, finding them may be the task.
        yield f"As before the restart, these components are not running: {', '.join(stopped)}."
