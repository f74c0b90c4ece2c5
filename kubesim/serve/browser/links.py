"""A teacher's folder in a link: its text files as compressed JSON, behind `#`, which no server is sent."""

from __future__ import annotations

import re
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from contextlib import suppress
from pathlib import Path

import msgspec

from kubesim.api.consent import RUNS_PYTHON, Consent
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.scenario import ScenarioError, load_scenario
from kubesim.serve.browser.journal import OpeningError

MAIN_FILES = ("exercise.yaml", "scenario.yaml")
FOR_THE_TEACHER = ("answers.md", "narration.txt")
BYTES_MAX = 1 << 20
DAMAGED = "this link is cut off or changed; ask for it again, and copy all of it"
PATH = re.compile(r"[^./\\:\0][^/\\:\0]*(/[^./\\:\0][^/\\:\0]*)+")  # In a folder; no part is hidden or leads up.


def packed(folder: Path) -> str:
    """The text for a link."""
    files, folder = {}, folder.resolve()
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder.parent).as_posix()
        is_meant = PATH.fullmatch(name) and path.name not in FOR_THE_TEACHER and not name.endswith(".tab.json")
        if not is_meant or not path.is_file() or "__pycache__" in name:
            continue
        if not path.resolve().is_relative_to(folder):
            raise OpeningError(f"{path} leads out of the folder; put a copy there")
        try:
            files[name] = path.read_text("utf-8")
        except (OSError, ValueError):
            raise OpeningError(f"{path} cannot be read as text, and a link carries only text; move it away") from None
    if len(content := msgspec.json.encode(files)) > BYTES_MAX:
        raise OpeningError(f"{folder} holds {len(content) / BYTES_MAX:.1f} MB; a link carries at most 1")
    return urlsafe_b64encode(zlib.compress(content, 9)).decode().rstrip("=")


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
    """Writes the folder of a link into `place`; the result is its scenario or exercise. Refuses Python."""
    files = files_of(text)
    try:
        for name, written in files.items():
            (place / name).parent.mkdir(parents=True, exist_ok=True)
            (place / name).write_text(written, "utf-8")
    except (ValueError, OSError):
        raise OpeningError(DAMAGED) from None
    main = next((path for name in MAIN_FILES for path in sorted(place.glob(f"*/{name}"))), None)
    if main is None:
        raise OpeningError(f"the folder holds no {' or '.join(MAIN_FILES)}")
    if code := [name for name in files if name.endswith(".py")]:
        refuse(RUNS_PYTHON, code[0])
    load = load_exercise if main.name == "exercise.yaml" else load_scenario
    with suppress(ScenarioError):  # It is reported when the cluster is created.
        load(main, consent=Consent(main.parent, refuse))
    return main


def refuse(action: str, subject: str) -> None:
    """A link may neither run Python nor read other files."""
    if action == RUNS_PYTHON:
        raise OpeningError(f"it brings Python of its own ({subject}), which a link may not; `kubesim run` plays it")
    raise OpeningError(f"it reads {subject}, which is outside of its folder; put a copy into the folder")
