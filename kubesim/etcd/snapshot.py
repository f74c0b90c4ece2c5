"""Snapshots of the store: every current key with its revisions and version, and the leases.

A snapshot has no history. The restored store behaves as if it had been compacted at that revision. A watch that does
not start after it is canceled, so its client lists again. `kubesim.etcd.storage` keeps snapshots on disk. This module
also reads the older format 1, which is a single file without a WAL.

Upstream: etcdutl snapshot save and restore, which copy the whole database.
"""

from collections.abc import Iterable
from typing import NamedTuple

import msgspec

from kubesim.etcd.auth import AuthState
from kubesim.etcd.key_index import KeyIndex
from kubesim.etcd.messages import KeyValue
from kubesim.etcd.state_machine import StateMachine

FORMAT = 1


class Snapshot(msgspec.Struct, frozen=True):
    """The content of a format 1 file. `unix_ns` is the time of the snapshot on the cluster's clock."""

    format: int
    unix_ns: int
    revision: int
    leases: tuple[tuple[int, int], ...]  # (id, seconds left)
    kvs: tuple[KeyValue, ...]


class StoreState(NamedTuple):
    """An in-memory snapshot, such as a leader sends to a follower."""

    revision: int
    compacted_revision: int
    leases: tuple[tuple[int, int, int], ...]  # (id, seconds left, time to live)
    kvs: tuple[KeyValue, ...]
    auth: AuthState


class SnapshotError(ValueError):
    """The data is not a snapshot, or was written by an incompatible version of kubesim."""


def load(content: bytes) -> Snapshot:
    """Decodes a format 1 file."""
    try:
        snapshot = msgspec.msgpack.decode(content, type=Snapshot)
    except msgspec.MsgspecError as error:
        raise SnapshotError(str(error)) from None
    if snapshot.format != FORMAT:
        raise SnapshotError(f"format {snapshot.format}")
    return snapshot


def restore(machine: StateMachine, snapshot: Snapshot) -> None:
    """Loads a format 1 snapshot into an empty state machine."""
    leases = ((lease, seconds, seconds) for lease, seconds in snapshot.leases)
    install(machine, snapshot.revision, leases, snapshot.kvs)


def state_of(machine: StateMachine) -> StoreState:
    """Returns an immutable snapshot of the current state."""
    store = machine.store
    leases = tuple(machine.lessor.remaining())
    return StoreState(store.revision, store.compacted_revision, leases, store.current_kvs(), machine.auth)


def install(
    machine: StateMachine, revision: int, leases: Iterable[tuple[int, int, int]], kvs: Iterable[KeyValue]
) -> None:
    """Loads keys and leases into an empty state machine. Each lease is (ID, seconds left, TTL)."""
    store = machine.store
    assert not store._index.latest, "only an empty store can be restored"
    for lease, seconds_left, ttl_seconds in leases:
        machine.lessor.restore(lease, seconds_left, ttl_seconds)
    index = store._index
    for kv in kvs:  # Already sorted by key, as the index requires.
        index.latest[kv.key] = kv
        index._existing.append(kv.key)
        index._histories[kv.key] = KeyIndex(kv)
        if kv.lease in store.leases:
            store.leases[kv.lease][kv.key] = None
    store.revision = store.compacted_revision = revision
    store._log.first = revision + 1
