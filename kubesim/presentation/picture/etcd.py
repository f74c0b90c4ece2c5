"""The inside of etcd: its keys, what the last revisions changed, and the members of a Raft cluster."""

from itertools import islice
from typing import override

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, DELETED
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import ETCD
from kubesim.presentation.picture.component import ComponentBuilder, Step
from kubesim.presentation.picture.field_changes import field_changes
from kubesim.presentation.picture.raft_steps import RaftSteps, cluster_status
from kubesim.sim import DecisionRecord, Record

MEMBERS = "etcd_members"
SAVED = "etcd_saved"
RESTORED = "etcd_restored"
REVISIONS_MAX = 6
CHANGES_MAX = 2
LOG_FIELDS = ("commit", "last", "newest")  # They change with every write, so they have a separate entry.
LEFT_OUT = ("Lease",)  # Heartbeats would push all other revisions out of the list.


class EtcdBuilder(ComponentBuilder):
    """Builds the entries for `view_etcd.js`.

    A key prefix, such as `/registry/pods/`, has its number of keys. `0` to `5` are the last revisions, in a ring.
    `members`, `logs`, `status` and `revision` exist only if etcd has several members.
    """

    name = ETCD
    events = (MEMBERS, SAVED, RESTORED)

    def __init__(self) -> None:
        super().__init__()
        self._keys: dict[str, set[str]] = {}  # By prefix.
        self._backups: dict[int, dict[str, set[str]]] = {}  # The keys in each snapshot, by its revision.
        self._revisions: dict[str, Object] = {}
        self._count = 0  # The number of revisions that have been listed.
        self._revision = 0
        self._raft = RaftSteps()

    @override
    def on_write(self, write: Write) -> None:
        change = write.change
        if change.kind in LEFT_OUT:
            return
        prefix = _prefix_of(change.resource)
        keys = self._keys.setdefault(prefix, set())
        if change.verb == DELETED:
            keys.discard(change.new.key)
        else:
            keys.add(change.new.key)
        self.put(prefix, len(keys) or None)
        if change.initial or change.revision <= self._revision:
            return  # After a restore, a new list reports differences that are not revisions.
        self._revision = change.revision
        row: Object = {"n": self._count, "key": prefix + change.new.key, "by": write.origin.by}
        if write.origin.by:  # Recordings of real clusters have no revisions.
            row["revision"] = change.revision
        row["verb"] = {ADDED: "create", DELETED: "delete"}.get(change.verb, "update")
        if row["verb"] == "update" and change.old is not None:
            changes = list(islice(field_changes(change.old.object, change.object), CHANGES_MAX + 1))
            row["changes"] = changes[:CHANGES_MAX] + ["…"] * len(changes[CHANGES_MAX:])
        self._put_revision(str(self._count % REVISIONS_MAX), row)
        self._count += 1

    @override
    def on_decision(self, record: DecisionRecord) -> None:
        if record.subject.startswith("Member ") and (step := self._raft.of_decision(record)):
            self.add_step(step)

    @override
    def on_record(self, record: Record) -> None:
        if record.event == MEMBERS:
            self._show_members(record)
        elif record.event == SAVED:
            revision = record.fields["revision"]
            self._backups[revision] = {prefix: set(keys) for prefix, keys in self._keys.items()}
            self.put("backup", f"snapshot saved at revision {revision}")
            why = "The snapshot contains every key as it is at this revision. Later writes are not in it."
            self.add_step(Step(ETCD, f"A snapshot of etcd is saved at revision {revision}", why))
        else:
            self._restore(record.fields["revision"], record.fields["before"], record.fields["bump"])

    def _put_revision(self, slot: str, row: Object) -> None:
        self._revisions[slot] = row
        self.put(slot, row)

    def _show_members(self, record: Record) -> None:
        members = record.fields["members"]
        if step := self._raft.of_members(members, record.time_ns / 1e9):
            self.add_step(step)
        elif record.fields["is_transient"]:
            return
        shown = []
        for member in members:
            entry = {key: value for key, value in member.items() if key not in (*LOG_FIELDS, "revision")}
            if "timeout" in member:
                entry["due"] = round(record.time_ns / 1e9 + record.fields["seconds_left"][member["name"]], 3)
            shown.append(entry)
        self.put("members", shown)
        self.put("logs", [[member[key] for key in LOG_FIELDS] for member in members])
        self.put("status", cluster_status(members))
        if revision := max(member.get("revision", 0) for member in members):
            self.put("revision", revision)

    def _restore(self, revision: int, before: int, bump: int) -> None:
        saved = revision - bump
        if saved in self._backups:
            for prefix in self._keys:
                self._keys[prefix] = set(self._backups[saved].get(prefix, ()))
                self.put(prefix, len(self._keys[prefix]) or None)
        for slot, row in list(self._revisions.items()):
            if row.get("revision", 0) > saved:
                self._put_revision(slot, row | {"isLost": True})
        self._revision = revision
        self._raft = RaftSteps()
        self.put("backup", f"restored: revision {before} → {revision}")
        why = f"The revision goes back from {before}. A watch that has seen a later revision misses the next writes."
        if bump:
            why = (
                f"The revision is bumped to {revision}, and older ones count as compacted, so every watch must relist."
            )
        self.add_step(Step(ETCD, f"etcd is restored from the snapshot of revision {saved}", why))


def _prefix_of(resource: Resource) -> str:
    from kubesim.apiserver.storage import etcd_prefix  # Slow to import, and `kubesim top` does not need it.

    return etcd_prefix(resource)
