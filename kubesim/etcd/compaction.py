"""Compaction: discards history. After a compaction at revision N, only N and later revisions can be read.

etcd compacts on request. A real API server requests it every five minutes, so a watch can resume from at least that far
back. By default kubesim does not compact, so that every past revision can be inspected.

The revision log lists the keys that changed since the last compaction, so the cost depends on the number of changes and
not on the number of keys. Upstream scans the whole index in the background ("scheduled compaction"). Here the work is
complete when the call returns.

Upstream: server/storage/mvcc/kvstore_compaction.go.
"""

from kubesim.etcd.messages import KeyValue
from kubesim.etcd.revision_log import RevisionLog
from kubesim.etcd.tree_index import TreeIndex


def compact(index: TreeIndex, log: RevisionLog, revision: int) -> None:
    """Removes every value that was overwritten at or before `revision` from the index and the log.

    The log keeps `revision` itself, because a watch may still start there.
    """
    changed = {kv.key: None for main in range(log.first, revision + 1) for kv in log.at(main)}
    index.compact(changed, revision)
    log.compact(revision)


def thin(index: TreeIndex, log: RevisionLog, prefix: bytes, first: int, revision: int) -> list[KeyValue]:
    """Removes and returns the values under `prefix` that were overwritten between `first` and `revision`.

    etcd has no such operation. It limits the memory used by frequently written keys, such as node heartbeats.
    """
    changes = (kv for main in range(max(first, log.first), revision + 1) for kv in log.at(main))
    keys = dict.fromkeys(kv.key for kv in changes if kv.key.startswith(prefix))
    removed = [kv for key in keys for kv in index.thin(key, revision)]
    for kv in removed:
        if kv.mod_revision >= log.first:
            log.remove(kv)
    return removed
