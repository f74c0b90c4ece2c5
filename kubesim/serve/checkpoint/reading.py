"""Reads a profile's checkpoint.

Release 0.3.0 stored only the shared volumes and the initial state of an exercise, in two other files. They are read if
there is no checkpoint.
"""

from contextlib import suppress
from pathlib import Path

import msgspec

from kubesim.serve.checkpoint.files import SavedFolder
from kubesim.serve.checkpoint.state import Checkpoint, SavedExercise
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile


def read_checkpoint(profile: Profile) -> Checkpoint:
    """The profile's last checkpoint. Raises ServiceError if it is corrupted."""
    if (found := _read(profile.checkpoint_file, Checkpoint)) is not None:
        return found
    initial_state = b""
    with suppress(FileNotFoundError):
        initial_state = profile.initial_state_file.read_bytes()
    disks = _read(profile.volumes_file, dict[str, SavedFolder]) or {}
    return Checkpoint(disks=disks, exercise=SavedExercise(initial_state))


def _read[Content](path: Path, kind: type[Content]) -> Content | None:
    try:
        return msgspec.msgpack.decode(path.read_bytes(), type=kind)
    except FileNotFoundError:
        return None
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        raise ServiceError(
            f"{path} cannot be read ({error}); remove it to start with empty volumes and nodes, and the same objects"
        ) from None
