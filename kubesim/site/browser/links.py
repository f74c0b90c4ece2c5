"""Share links: a directory's text files as compressed JSON in the URL fragment, which is never sent to a server.

Paths are relative to the directory above. For a step of a course, a link also has the course's files that it reads.
"""

import re
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

import msgspec

from kubesim.api.consent import CALLS_URL, READS_OUTSIDE, RUNS_PYTHON, Consent, is_inside
from kubesim.lessons.course.catalog import FILE as COURSE_FILE
from kubesim.lessons.course.shared_files import shared_files
from kubesim.lessons.course.versions import TEMPORARY_FILE
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.site.browser.journal import OpeningError

MAIN_FILES = ("exercise.yaml", "scenario.yaml")
# The teacher's answers with their backups, and students' downloads, which a browser may number: "web.tab (1).json".
PRIVATE_FILE = re.compile(r"answers( .*)?\.md(\..*)?|narration\.txt|.*\.tab([ (_-].*)?\.json", re.IGNORECASE)
BYTES_MAX = 1 << 20
DAMAGED = "this link is truncated or corrupted; ask for it again and copy all of it"
PATH = re.compile(r"[^./\\:\0][^/\\:\0]*(/[^./\\:\0][^/\\:\0]*)*")  # No hidden or `..` parts.


def pack_directory(folder: Path) -> str:
    """Encodes a directory as the text for a link."""
    folder = folder.resolve()
    main = next((folder / name for name in MAIN_FILES if (folder / name).is_file()), None)
    return _pack(folder, _read_files(_public_files(folder), folder.parent), main)


def pack_step(file: Path) -> str:
    """Encodes the directory of a course's step, without a second step that it may contain."""
    folder = file.parent.resolve()
    files = _read_files(_public_files(folder), folder.parent)
    others = set(MAIN_FILES) - {file.name}
    own = {name: text for name, text in files.items() if name.partition("/")[2] not in others}
    return _pack(folder, own, folder / file.name)


def files_id(text: str) -> str:
    """A hash of the files of a link, which does not depend on the name of their directory; "" without a link."""
    if not text:
        return ""
    packed = files_of(text)
    directories = [name.partition("/")[0] for name in packed if name.partition("/")[2] in MAIN_FILES]
    prefix = f"{min(directories, default='')}/"
    files = {name.removeprefix(prefix) if name.startswith(prefix) else f"../{name}": packed[name] for name in packed}
    return sha256(msgspec.json.encode(files, order="sorted")).hexdigest()[:16]


def binary_files(folder: Path) -> list[Path]:
    """The files of a directory that are left out because they are not UTF-8 text."""
    return [path for path in _public_files(folder.resolve()) if _text_of(path) is None]


def _public_files(folder: Path) -> Iterator[Path]:
    for path in sorted(folder.rglob("*")):
        if not _is_public(path, folder.parent):
            continue
        if not path.resolve().is_relative_to(folder):
            raise OpeningError(f"{path} points outside the directory; replace it with a copy")
        yield path


def _is_public(path: Path, root: Path) -> bool:
    name = path.relative_to(root).as_posix()
    is_temporary = TEMPORARY_FILE.fullmatch(path.name) or "__pycache__" in name
    return not is_temporary and not PRIVATE_FILE.fullmatch(path.name) and bool(PATH.fullmatch(name)) and path.is_file()


def _public_shared_files(main: Path) -> Iterator[Path]:
    """Outside a course, the directory above a step may have any of the user's files, so none of them is public."""
    course = main.parent.parent
    for path in shared_files(main).values() if (course / COURSE_FILE).is_file() else ():
        if path.name not in MAIN_FILES and _is_public(path, course) and _is_public(path.resolve(), course):
            yield path


def _text_of(path: Path) -> str | None:
    try:
        return path.read_text("utf-8")
    except UnicodeDecodeError:
        return None
    except OSError as error:
        raise OpeningError(f"{path} cannot be read ({error.strerror})") from None


def _read_files(paths: Iterable[Path], root: Path) -> dict[str, str]:
    return {path.relative_to(root).as_posix(): text for path in paths if (text := _text_of(path)) is not None}


def _pack(folder: Path, files: Mapping[str, str], main: Path | None) -> str:
    """Encodes the files of a directory, and those that its `main` file shares with the other steps of a course."""
    shared = {} if main is None else _read_files(_public_shared_files(main), folder.parent)
    if len(content := msgspec.json.encode({**files, **shared})) > BYTES_MAX:
        raise OpeningError(f"{folder} contains {len(content) / BYTES_MAX:.1f} MB; the limit is 1 MB")
    return urlsafe_b64encode(zlib.compress(content, 9)).decode().rstrip("=")


def files_of(text: str) -> dict[str, str]:
    """The files of a link, by path."""
    try:
        reader = zlib.decompressobj()
        content = reader.decompress(urlsafe_b64decode(text + "=="), BYTES_MAX)
        files = msgspec.json.decode(content, type=dict[str, str])
    except ValueError, zlib.error, msgspec.MsgspecError:
        raise OpeningError(DAMAGED) from None
    if not reader.eof or not all(map(PATH.fullmatch, files)):
        raise OpeningError(DAMAGED)
    return files


def unpack(text: str, place: Path) -> Path:
    """Extracts a link's directory into `place`, and returns its scenario or exercise file. Rejects Python code."""
    files = files_of(text)
    try:
        for name, written in files.items():
            (place / name).parent.mkdir(parents=True, exist_ok=True)
            (place / name).write_bytes(written.encode())
    except ValueError, OSError:
        raise OpeningError(DAMAGED) from None
    main = next((path for name in MAIN_FILES for path in sorted(place.glob(f"*/{name}"))), None)
    if main is None:
        raise OpeningError(f"the directory contains no {' or '.join(MAIN_FILES)}")
    if code := [name for name in files if name.endswith(".py")]:
        refuse(RUNS_PYTHON, code[0])
    load = load_exercise if main.name == "exercise.yaml" else load_scenario
    with suppress(ScenarioError):  # It is reported when the cluster is created.
        load(main, consent=published_consent(main))
    return main


def published_consent(file: Path, otherwise: Callable[[str, str], None] | None = None) -> Consent:
    """For a step of a course, or an unpacked link: it may also read files in the directory above, with `..`."""

    def ask(action: str, subject: str) -> None:
        path = file.parent / subject
        is_shared = subject.startswith("..") and is_inside(path, file.parent.parent) and path.exists()
        if action != READS_OUTSIDE or not is_shared:
            (otherwise or refuse)(action, subject)

    return Consent(file.parent, ask)


def refuse(action: str, subject: str) -> None:
    """A link or a published course may not run Python, call a URL or read other files."""
    if action == RUNS_PYTHON:
        raise OpeningError(
            f"it contains Python code ({subject}), which the browser version does not run; use `kubesim run`"
        )
    if action == CALLS_URL:
        raise OpeningError(f"it calls {subject}, which the browser version cannot reach; use `kubesim run`")
    raise OpeningError(
        f"it reads {subject}, which is outside its directory and is no published file of its course; "
        "copy the file into that directory"
    )
