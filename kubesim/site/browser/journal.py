"""The stored state of the browser version: how the cluster started, and every input with its virtual time.

A run depends on nothing else (`kubesim.sim.turns`). A reload replays the journal and gets the same cluster, including
logs, history and running commands; so does a teacher's `kubesim run`. If the replay would take too long, or a newer
kubesim reaches a different state, the cluster restarts from a snapshot and the journal begins a new segment.
"""

from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.etcd.snapshot import StoreState
from kubesim.origin import Origin, unstated_origin
from kubesim.serve.checkpoint.state import Checkpoint, SavedExercise
from kubesim.serve.profiles.profile import Settings
from kubesim.sim.idle import Skip

COMMAND = "browser version"


class OpeningError(Exception):
    """A link or a journal cannot be opened; the message says why."""


class Start(msgspec.Struct, frozen=True):
    """The initial cluster that a link requests. Without `step` and `shared`, it has three empty nodes."""

    step: str = ""  # A step in the library or in `course`: "lesson/node-failure".
    shared: str = ""  # A teacher's directory, as encoded by `links.pack_directory`.
    seconds: float = 0  # For a lesson: the time in its recording at which the user took over.
    ends_lesson: bool = msgspec.field(default=False, name="endsLesson")  # Whether its steps end at that time.
    settings: tuple[str, ...] = ()  # Of an experiment, with its case: "grace=20s", "case=power".
    # The name of a teacher's course. `shared` then has the files of a step that is not built in, except in a download.
    course: str = ""


class Input(msgspec.Struct, frozen=True, array_like=True):
    """One request of the page that may change the run."""

    time_ns: int
    path: str
    body: Object


class Attempt(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result of one run of a `kubesim` command: a control API request (method, path, body), or its output."""

    request: tuple[str, str, Object] | None = None
    out: str = ""
    err: str = ""
    code: int = 0


class Segment(msgspec.Struct):
    """One run of the cluster, from boot to `end_ns`. `digest` is the SHA-256 of etcd's content at that time."""

    inputs: list[Input] = []
    attempts: list[Attempt] = []
    end_ns: int = 0
    digest: str = ""
    build: str = ""  # The `build_id` of the kubesim that computed the digest. Older journals have none.
    origin: Origin = unstated_origin(COMMAND)  # Of that kubesim.
    skips: list[Skip] = []  # The idle time that steps have skipped.
    files: str = ""  # The `files_id` of a course's step, unless it is built in.
    has_kube_proxy: bool = False  # Whether a sandbox is created with that DaemonSet. Older journals replay without it.
    has_earlier_defaults: bool = True  # Older journals lack this field, and replay with `EARLIER_DEFAULTS`.


class Journal(msgspec.Struct, frozen=True):
    """The JSON file that "Download" saves. It contains no cluster state: a replay recreates every snapshot."""

    format: Literal[1]
    start: Start
    segments: list[Segment] = msgspec.field(name="legs")  # The key in stored journals.

    def starting_with(self, **fields: str) -> Journal:
        """The same segments, with these fields of `start` replaced."""
        return Journal(self.format, msgspec.structs.replace(self.start, **fields), self.segments)


class Snapshot(msgspec.Struct, frozen=True):
    """The state from which a cluster restarts."""

    etcd: StoreState
    unix_ns: int
    settings: Settings
    shell: Object  # The student's files and history.
    hints: int
    is_paused: bool
    checkpoint: Checkpoint | None = None
    initial_state: bytes = b""  # Release 0.3.0 stored this part of the checkpoint, and earlier releases none.
    terminal: str = ""  # The shell's output so far, if it comes from a replay.

    def to_checkpoint(self) -> Checkpoint:
        """The state outside etcd, as far as it was stored."""
        return self.checkpoint or Checkpoint(exercise=SavedExercise(self.initial_state))


class StoredState(msgspec.Struct, frozen=True):
    """What the browser stores, as MessagePack: the journal, and the snapshots at both ends of its last segment."""

    journal: Journal
    first: Snapshot | None
    last: Snapshot
