"""Recognises the files that the browser version saves, and replays them on the teacher's exercise.

A replay runs in a separate process, so that a file that hangs or crashes it costs only its own grade:

    python -m kubesim.grading.submissions.downloads DOWNLOAD EXERCISE_FILE
"""

import re
import subprocess
import sys
from pathlib import Path

import msgspec

from kubesim.api.files import encoding_of
from kubesim.api.stored import Object
from kubesim.grading.submissions.names import DOWNLOAD_SUFFIX
from kubesim.serve.errors import ServiceError
from kubesim.site.browser.journal import OpeningError

JOURNAL_FIELD = re.compile(r'\A\s*\{\s*"format"\s*:\s*\d+\s*,\s*"start"\s*:')
HEAD_BYTES = 400


class Outcome(msgspec.Struct):
    """What the replay's process reports."""

    goals: list[Object] = []
    seconds: float = 0
    notes: list[str] = []
    error: str = ""


def is_download(name: str, content: bytes) -> bool:
    """Recognises it by its content, whatever it was renamed to, and a damaged one by its name."""
    head = content[:HEAD_BYTES].decode(encoding_of(content), "replace")
    return bool(DOWNLOAD_SUFFIX.search(name) or JOURNAL_FIELD.match(head))


def replay_download(download: Path, exercise_file: Path, seconds_max: float) -> Outcome:
    """Replays a download in a subprocess. Raises ServiceError if that fails or exceeds `seconds_max` of real time."""
    command = (sys.executable, "-P", "-m", "kubesim.grading.submissions.downloads", str(download), str(exercise_file))
    try:
        ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=seconds_max, check=False)
    except subprocess.TimeoutExpired:
        raise ServiceError(f"the replay did not end within {seconds_max:g} seconds; --limit allows more") from None
    if ended.returncode:
        last_line = ended.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        raise ServiceError(f"the replay failed with exit code {ended.returncode}: {last_line}")
    outcome = msgspec.json.decode(ended.stdout, type=Outcome)
    if outcome.error:
        raise ServiceError(outcome.error)
    return outcome


def outcome_of(download: Path, exercise_file: Path) -> Outcome:
    """Replays the download in this process."""
    from kubesim.grading.journal_replay import decode_journal, replay  # Only the replay's process needs a cluster.

    try:
        replayed = replay(decode_journal(download.read_bytes(), "the file"), exercise_file)
    except OpeningError as error:
        return Outcome(error=str(error))
    return Outcome(replayed.sheet["goals"], replayed.seconds, replayed.notes())


if __name__ == "__main__":
    sys.stdout.buffer.write(msgspec.json.encode(outcome_of(Path(sys.argv[1]), Path(sys.argv[2]))))
