"""The stored state of the browser version: how the cluster started, and every input with its virtual time.

A run depends on nothing else (`kubesim.sim.turns`). A reload replays the journal and gets the same cluster, including
logs, history and running commands; so does a teacher's `kubesim run`. If the replay would take too long, or a newer
kubesim reaches a different state, the cluster restarts from a snapshot and the journal begins a new leg.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.etcd.snapshot import StoreState
from kubesim.serve.service.profile import Settings


class OpeningError(Exception):
    """A link or a journal cannot be opened; the message says why."""


class Start(msgspec.Struct, frozen=True):
    """What a link asks for. With neither `step` nor `shared` it is three empty nodes."""

    step: str = ""  # Of the library: "lesson/node-failure".
    shared: str = ""  # A teacher's folder, as `links.packed` writes it.
    seconds: float = 0  # Of a lesson: the moment at which its film was taken over.


class Input(msgspec.Struct, frozen=True, array_like=True):
    """One request of the page that may change the run."""

    time_ns: int
    path: str
    body: Object


class Attempt(msgspec.Struct, frozen=True, omit_defaults=True):
    """How far a `kubesim` command came: to a request (method, path, body) of the control endpoint, or to its end."""

    request: tuple[str, str, Object] | None = None
    out: str = ""
    err: str = ""
    code: int = 0


class Leg(msgspec.Struct):
    """One run of the cluster, from a boot to `end_ns`. `digest` is the SHA-256 of what etcd holds then."""

    inputs: list[Input] = []
    attempts: list[Attempt] = []
    end_ns: int = 0
    digest: str = ""
    build: str = ""  # The `build_id` of the kubesim that computed the digest. Older journals have none.


class Journal(msgspec.Struct, frozen=True):
    """What "Download" saves, as JSON. It holds no state: a replay makes every snapshot anew."""

    format: Literal[1]
    start: Start
    legs: list[Leg]


class Snapshot(msgspec.Struct, frozen=True):
    """What a cluster restarts from."""

    etcd: StoreState
    unix_ns: int
    settings: Settings
    shell: Object  # The student's files and history.
    hints: int
    is_paused: bool


class StoredState(msgspec.Struct, frozen=True):
    """What the browser stores, as MessagePack: the journal, and the snapshots at both ends of its last leg."""

    journal: Journal
    first: Snapshot | None
    last: Snapshot
