"""Stores the data on the shared file system and on network disks when a cluster stops, and loads it at the next start.

Only a cluster with the addon shared-storage does this. What is on a node's own disk is never stored.
"""

from __future__ import annotations

from pathlib import Path

import msgspec

from kubesim.containers.environment import File, large_file, size_of
from kubesim.runtime import Disks
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import write_atomically


class SavedFile(msgspec.Struct, frozen=True):
    """A file in a volume. `size` exceeds the length of `data` if only the beginning of the file is kept."""

    data: bytes
    mode: int
    user: int
    group: int
    size: int

    def file(self) -> File:
        """The file as containers see it."""
        file = File(self.data, self.mode, self.user, self.group)
        return file if self.size == len(self.data) else large_file(self.size, file, self.data)


def save_volumes(path: Path, disks: Disks) -> None:
    """Writes all disks to a file. Raises OSError."""
    saved = {
        disk: {
            name.encode(errors="surrogatepass"): SavedFile(file.data, file.mode, file.user, file.group, size_of(file))
            for name, file in folder.items()
            if file is not None
        }
        for disk, folder in disks.items()
    }
    write_atomically(path, msgspec.msgpack.encode(saved))


def load_volumes(path: Path) -> Disks:
    """Reads the disks that `save_volumes` wrote; there are none if the file does not exist."""
    try:
        saved = msgspec.msgpack.decode(path.read_bytes(), type=dict[str, dict[bytes, SavedFile]])
    except FileNotFoundError:
        return {}
    except (OSError, msgspec.MsgspecError) as error:
        raise ServiceError(f"{path} cannot be read ({error}); remove it to start with empty volumes") from None
    return {
        disk: {name.decode(errors="surrogatepass"): each.file() for name, each in folder.items()}
        for disk, folder in saved.items()
    }
