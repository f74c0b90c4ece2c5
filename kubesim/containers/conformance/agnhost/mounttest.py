"""`mounttest`: prints file system types, modes, owners and contents, and creates files.

The operations run in a fixed order, regardless of the order of the flags.
"""

from collections.abc import Generator

from kubesim.containers.conformance.agnhost.flags import FALSE, TRUE, Flags
from kubesim.containers.program import OUT, Effect, Program, Sleep, Write
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import input_of

NEW_FILE = b"mount-tester new file\n"
MODES = {"new_file_0644": 0o644, "new_file_0666": 0o666, "new_file_0660": 0o660, "new_file_0777": 0o777}
FLAGS = {
    "fs_type": "", **dict.fromkeys(MODES, ""), "file_mode": "", "file_perm": "", "file_owner": "", "file_content": "",
    "file_content_in_loop": "", "retry_time": "180", "break_on_expected_content": TRUE,
}  # fmt: skip
MAGIC_NUMBERS = {"ext4": "61267", "overlay": "2035054128", "proc": "40864", "sys": "1650812274"}
LOOP_SECONDS = 2.0
Step = Generator[Effect, bytes | None, bool]  # Whether it has succeeded.


def mounttest(shell: Shell, flags: Flags) -> Program:
    """Exits with 1 if any operation failed."""
    good = True
    if path := flags.text("fs_type"):
        kind = shell.files.file_system(path)
        yield _line(f'mount type of "{path}": {MAGIC_NUMBERS.get(kind, kind)}')
    for name, mode in MODES.items():
        if path := flags.text(name):
            good &= yield from _new_file(shell, path, mode)
    for name in ("file_mode", "file_perm", "file_owner"):
        if path := flags.text(name):
            good &= yield from _status(shell, path, name)
    if path := flags.text("file_content"):
        good &= yield from _content(shell, path)
    if path := flags.text("file_content_in_loop"):
        ends = flags.text("break_on_expected_content") != FALSE
        good &= yield from _content_in_loop(shell, path, flags.number("retry_time"), ends=ends)
    return 0 if good else 1


def _line(text: str) -> Write:
    return Write(OUT, f"{text}\n".encode())


def _new_file(shell: Shell, path: str, mode: int) -> Step:
    if problem := shell.files.write(path, NEW_FILE, mode=mode):
        yield _line(f'error writing new file "{path}": open {path}: {problem.lower()}')
        return False
    return (yield from _content(shell, path))


def _status(shell: Shell, path: str, what: str) -> Step:
    found = shell.files.status(path)
    if found is None:
        word = "stat" if what == "file_owner" else "Stat"
        yield _line(f'error from {word}("{path}"): stat {path}: no such file or directory')
        return False
    if what == "file_owner":
        yield _line(f'owner UID of "{path}": {found.user}')
        yield _line(f'owner GID of "{path}": {found.group}')
    elif what == "file_perm":
        yield _line(f'perms of file "{path}": -{_letters(found.mode)}')
    else:
        bits = {"u": 0o4000, "g": 0o2000, "t": 0o1000}
        special = "".join(letter for letter, bit in bits.items() if found.mode & bit)
        kind = ("d" if shell.files.is_directory(path) else "") + special
        yield _line(f'mode of file "{path}": {kind or "-"}{_letters(found.mode)}')
    return True


def _letters(mode: int) -> str:
    """`rwxr-xr-x`"""
    return "".join(letter if mode >> 8 - place & 1 else "-" for place, letter in enumerate("rwxrwxrwx"))


def _content(shell: Shell, path: str) -> Step:
    data, problem = input_of(shell, path)
    if problem:
        yield _line(f'error reading file content for "{path}": open {path}: {problem.lower()}')
        return False
    yield _line(f'content of file "{path}": {data.decode(errors="replace")}')
    return True


def _content_in_loop(shell: Shell, path: str, seconds: int, *, ends: bool) -> Step:
    """Reads a file again and again; `ends`: until it is as this program writes it."""
    problem = ""
    for _ in range(round(seconds / LOOP_SECONDS)):
        data, problem = input_of(shell, path)
        if problem:
            yield _line(f"Error reading file {path}: open {path}: {problem.lower()}, retrying")
        else:
            yield _line(f'content of file "{path}": {data.decode(errors="replace")}')
            if ends and data == NEW_FILE:
                return True
            if ends:
                yield _line(f"Unexpected content. Expected: {NEW_FILE.decode()}. Retrying")
        yield Sleep(LOOP_SECONDS)
    return not problem
