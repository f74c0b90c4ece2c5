"""Sorting and filtering of ranges, as in `etcdctl get --sort-by` and `--order`.

The API server never uses these options, so they are kept out of the store's main path. As upstream, the keys are read,
filtered by revision, sorted and truncated to the limit. `count` is the number of keys before filtering.

Upstream: server/etcdserver/txn/range.go.
"""

from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from kubesim.etcd.messages import KeyValue, RangeOptions, RangeRequest, RangeResponse, SortOrder, SortTarget

PROPERTIES: dict[SortTarget, Callable[[KeyValue], Any]] = {
    SortTarget.KEY: lambda kv: kv.key,
    SortTarget.VERSION: lambda kv: kv.version,
    SortTarget.CREATE: lambda kv: kv.create_revision,
    SortTarget.MOD: lambda kv: kv.mod_revision,
    SortTarget.VALUE: lambda kv: kv.value,
}


def range_with_options(request: RangeRequest, read: Callable[[RangeRequest], RangeResponse]) -> RangeResponse:
    """Serves a range request with options, using `read` to serve one without."""
    options = request.options
    limit = request.limit
    assert options is not None, "the store serves requests without options itself"
    reads_all = limit <= 0 or replace(options, sort_target=SortTarget.KEY) != RangeOptions()
    response = read(replace(request, options=None, keys_only=False, limit=0 if reads_all else limit + 1))
    kvs = [kv for kv in response.kvs if matches_revision_filters(kv, options)]
    kvs.sort(key=PROPERTIES[options.sort_target], reverse=options.sort_order is SortOrder.DESCEND)
    more = 0 < limit < len(kvs)
    kvs = kvs[:limit] if more else kvs
    if request.keys_only:
        kvs = [replace(kv, value=b"") for kv in kvs]
    return replace(response, kvs=tuple(kvs), more=more)


def matches_revision_filters(kv: KeyValue, options: RangeOptions) -> bool:
    """Whether the key's create and mod revisions are within the bounds."""
    max_mod_revision = options.max_mod_revision or kv.mod_revision
    max_create_revision = options.max_create_revision or kv.create_revision
    return (
        options.min_mod_revision <= kv.mod_revision <= max_mod_revision
        and options.min_create_revision <= kv.create_revision <= max_create_revision
    )
