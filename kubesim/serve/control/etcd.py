"""Control API: reads raw keys and values from etcd."""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.etcd import EtcdError, RangeRequest, prefix_end


def stored_keys(cluster: SimCluster, body: Mapping[str, Any]) -> dict[str, Any]:
    """Runs a range request: {"key": …, "prefix": bool, "revision": N, "limit": N, "keys_only": bool}."""
    key = str(body.get("key") or "").encode()
    try:
        request = RangeRequest(
            key or b"\0",
            prefix_end(key) if body.get("prefix") else b"",
            limit=int(body.get("limit") or 0),
            revision=int(body.get("revision") or 0),
            keys_only=bool(body.get("keys_only")),
        )
        found = cluster.etcd.store.range(request)
    except (EtcdError, TypeError, ValueError) as error:
        raise BadRequestError(str(error)) from None
    kvs = [
        {
            "key": kv.key.decode(errors="backslashreplace"),
            "value": kv.value.decode(errors="backslashreplace"),
            "create_revision": kv.create_revision,
            "mod_revision": kv.mod_revision,
            "version": kv.version,
            "lease": kv.lease,
        }
        for kv in found.kvs
    ]
    return {"revision": found.revision, "count": found.count, "kvs": kvs}
