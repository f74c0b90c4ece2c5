"""kubesim's data directory and a student's progress."""

import os
from pathlib import Path

CURRENT_COURSE_FILE = "course_directory.txt"


def home_folder(given: Path | None) -> Path:
    """The data directory: the given one, or the XDG state directory."""
    if given is not None:
        return given.expanduser().absolute()
    state = os.environ.get("XDG_STATE_HOME", "")
    base = Path(state) if Path(state).is_absolute() else Path.home() / ".local" / "state"
    return base / "kubesim"


def home_of_environment() -> Path:
    """The data directory for a command that has no --data-dir."""
    home = os.environ.get("KUBESIM_HOME")
    return home_folder(Path(home) if home else None)


def current_course_directory(home: Path) -> Path | None:
    """The directory of the course that the student opened last, if that is a teacher's."""
    try:
        return Path(os.fsdecode((home / CURRENT_COURSE_FILE).read_bytes()))
    except OSError:
        return None


def progress_folder(home: Path, course: str) -> Path:
    """Where the progress in a teacher's course is stored; `course` is "" for the library. No profile's name has a _."""
    return home / "course_progress" / course if course else home


def finished_steps(folder: Path) -> tuple[str, ...]:
    """The steps that were finished as a whole, in a terminal or a cluster. serve/courses/done.py adds the others."""
    return words_in(folder / "done.txt")


def mark_step_done(folder: Path, step: str) -> str:
    """Marks a step as done. Returns the reason if that fails."""
    return append_line(folder / "done.txt", step) if step and step not in finished_steps(folder) else ""


def append_line(path: Path, line: str) -> str:
    """Appends to a file of the progress. Returns the reason of a write error, which must not fail a lesson, or ""."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a+b") as file:  # Several processes may append at once.
            file.seek(max(0, file.tell() - 1))
            is_cut_off = file.read(1) not in (b"", b"\n")  # For example, after the disk was full.
            file.write(b"\n" * is_cut_off + f"{line}\n".encode())
    except OSError as error:
        return error.strerror or str(error)
    return ""


def words_in(path: Path) -> tuple[str, ...]:
    """The words in a small file; empty if it is unreadable."""
    try:
        return tuple(path.read_text(encoding="utf-8", errors="replace").split())
    except OSError:
        return ()
