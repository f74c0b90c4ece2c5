"""Share links: a directory's text files as compressed JSON in the URL fragment, which is never sent to a server."""

from __future__ import annotations

import re
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

import msgspec

from kubesim.api.consent import CALLS_URL, RUNS_PYTHON, Consent
from kubesim.lessons.course.versions import TEMPORARY_FILE
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.scenario import ScenarioError, load_scenario
from kubesim.serve.browser.journal import OpeningError

MAIN_FILES = ("exercise.yaml", "scenario.yaml")
# The teacher's answers with their backups, and students' downloads, which a browser may number: "web.tab (1).json".
PRIVATE_FILE = re.compile(r"answers( .*)?\.md(\..*)?|narration\.txt|.*\.tab([ (_-].*)?\.json", re.IGNORECASE)
BYTES_MAX = 1 << 20
DAMAGED = "this link is truncated or corrupted; ask for it again and copy all of it"
PATH = re.compile(r"[^./\\:\0][^/\\:\0]*(/[^./\\:\0][^/\\:\0]*)+")  # Inside a directory; no hidden or `..` parts.


def pack_directory(folder: Path) -> str:
    """Encodes a directory as the text for a link."""
    return _pack(_read_directory(folder))


def pack_step(file: Path) -> str:
    """Encodes the directory of a course's step, without a second step that it may contain."""
    files = _read_directory(file.parent)
    others = set(MAIN_FILES) - {file.name}
    return _pack({name: text for name, text in files.items() if name.partition("/")[2] not in others})


def files_id(text: str) -> str:
    """A hash of the files of a link, which does not depend on the name of their directory; "" without a link."""
    if not text:
        return ""
    files = {name.partition("/")[2]: content for name, content in files_of(text).items()}
    return sha256(msgspec.json.encode(files, order="sorted")).hexdigest()[:16]


def binary_files(folder: Path) -> list[Path]:
    """The files of a directory that are left out because they are not UTF-8 text."""
    return [path for path in _public_files(folder.resolve()) if _text_of(path) is None]


def _public_files(folder: Path) -> Iterator[Path]:
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder.parent).as_posix()
        is_temporary = TEMPORARY_FILE.fullmatch(path.name) or "__pycache__" in name
        if is_temporary or PRIVATE_FILE.fullmatch(path.name) or not PATH.fullmatch(name) or not path.is_file():
            continue
        if not path.resolve().is_relative_to(folder):
            raise OpeningError(f"{path} points outside the directory; replace it with a copy")
        yield path


def _text_of(path: Path) -> str | None:
    try:
        return path.read_text("utf-8")
    except UnicodeDecodeError:
        return None
    except OSError as error:
        raise OpeningError(f"{path} cannot be read ({error.strerror})") from None


def _read_directory(folder: Path) -> dict[str, str]:
    files = {}
    folder = folder.resolve()
    for path in _public_files(folder):
        if (text := _text_of(path)) is not None:
            files[path.relative_to(folder.parent).as_posix()] = text
    if len(content := msgspec.json.encode(files)) > BYTES_MAX:
        raise OpeningError(f"{folder} contains {len(content) / BYTES_MAX:.1f} MB; the limit is 1 MB")
    return files


def _pack(files: dict[str, str]) -> str:
    return urlsafe_b64encode(zlib.compress(msgspec.json.encode(files), 9)).decode().rstrip("=")


def files_of(text: str) -> dict[str, str]:
    """The files of a link, by path."""
    try:
        reader = zlib.decompressobj()
        content = reader.decompress(urlsafe_b64decode(text + "=="), BYTES_MAX)
        files = msgspec.json.decode(content, type=dict[str, str])
    except (ValueError, zlib.error, msgspec.MsgspecError):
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
    except (ValueError, OSError):
        raise OpeningError(DAMAGED) from None
    main = next((path for name in MAIN_FILES for path in sorted(place.glob(f"*/{name}"))), None)
    if main is None:
        raise OpeningError(f"the directory contains no {' or '.join(MAIN_FILES)}")
    if code := [name for name in files if name.endswith(".py")]:
        refuse(RUNS_PYTHON, code[0])
    load = load_exercise if main.name == "exercise.yaml" else load_scenario
    with suppress(ScenarioError):  # It is reported when the cluster is created.
        load(main, consent=Consent(main.parent, refuse))
    return main


def refuse(action: str, subject: str) -> None:
    """A link or a published course may not run Python, call a URL or read other files."""
    if action == RUNS_PYTHON:
        raise OpeningError(
            f"it contains Python code ({subject}), which the browser version does not run; use `kubesim run`"
        )
    if action == CALLS_URL:
        raise OpeningError(f"it calls {subject}, which the browser version cannot reach; use `kubesim run`")
    raise OpeningError(f"it reads {subject}, which is outside its directory; copy the file into it")
