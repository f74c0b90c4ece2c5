"""The stored form of the files on a node or in a volume."""

import msgspec

from kubesim.containers.environment import File, Folder, large_file, size_of


class SavedFile(msgspec.Struct, frozen=True):
    """A file or a directory. `size` exceeds the length of `data` if only the beginning of the file is kept."""

    data: bytes
    mode: int
    user: int
    group: int
    size: int

    def file(self) -> File:
        """The file as containers see it."""
        file = File(self.data, self.mode, self.user, self.group)
        return file if self.size == len(self.data) else large_file(self.size, file, self.data)


SavedFolder = dict[bytes, SavedFile | None]  # By path, which need not be valid UTF-8. None marks a deleted file.


def save_folder(folder: Folder) -> SavedFolder:
    """Returns a copy of the files that later writes do not change."""
    return {path.encode(errors="surrogatepass"): _save_file(file) for path, file in folder.items()}


def load_folder(saved: SavedFolder) -> Folder:
    """The inverse of `save_folder`."""
    return {path.decode(errors="surrogatepass"): each.file() if each else None for path, each in saved.items()}


def _save_file(file: File | None) -> SavedFile | None:
    return None if file is None else SavedFile(file.data, file.mode, file.user, file.group, size_of(file))
