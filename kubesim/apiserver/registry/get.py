"""Handles get and list, including pagination.

A list's resourceVersion decides where it is served from:

- Unset (most recent): the watch cache, after it has caught up with etcd; etcd itself if that takes too long.
- "0" (any): the watch cache as it is.
- N with NotOlderThan: the watch cache, once it has reached N.
- N with Exact, or a later page of a list that started at N: etcd's history, unless N has been compacted.

Left out: upstream omits `retryAfterSeconds` from the error for an exact list at a future revision.
Upstream: GetList in k8s.io/apiserver/pkg/storage/cacher and k8s.io/apiserver/pkg/storage/etcd3.
"""

import asyncio
from collections.abc import Sequence

from kubesim.api.errors import ApiError, BadRequestError, ExpiredError, ServerTimeoutError, invalid, not_found
from kubesim.api.resources import Resource
from kubesim.api.selection import SelectionPredicate
from kubesim.api.stored import Stored
from kubesim.api.validation.field import forbidden, not_supported
from kubesim.api.wire import Options, Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.continue_token import (
    decode_continue,
    encode_continue,
)
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.storage import CorruptObjectError
from kubesim.etcd.errors import CompactedError, FutureRevisionError
from kubesim.sim import next_turn

EXACT = "Exact"
NOT_OLDER_THAN = "NotOlderThan"
MATCH = "resourceVersionMatch"
LIST_OPTIONS = Resource("meta.k8s.io", "v1", "ListOptions", "")
VERSION_MAX = (1 << 64) - 1
VERSION_DIGITS_MAX = 20
PAGE_KEYS_MIN = 100
LATEST = -1  # In a continue token: continue at the latest revision.
FRESHNESS_WAIT_SECONDS = 3.0
TURNS_MAX = 100
CONTINUE_EXPIRED = (
    "The provided continue parameter is too old to display a consistent list result. You can start a new list without "
    "the continue parameter, or use the continue token in this response to retrieve the remainder of the results. "
    "Continuing with the provided token results in an inconsistent list - objects that were created, modified, or "
    "deleted between the time the first chunk was returned and now may show up in the list."
)
LIST_EXPIRED = "The resourceVersion for the provided list is too old."


async def get(registry: Registry, context: RequestContext) -> Response:
    """Reads one object from etcd, or from the watch cache if the request has a resourceVersion."""
    key = registry.key(context)
    if version := context.request.options.resource_version:
        await wait_until_fresh(registry, version)
        stored = registry.cache.state.get(key)
    else:
        stored = await registry.storage.get(key)
    if stored is None:
        raise not_found(registry.resource, context.request.name)
    return Response(200, stored)


async def list_objects(registry: Registry, context: RequestContext) -> Response:
    """Lists the objects that match the selectors, sorted by key."""
    request = context.request
    options = context.request.options
    selection = SelectionPredicate(registry.resource, request.namespace, options, registry.strategy.field_label_error)
    _validate_list_options(options)
    if options.continue_:
        return await _next_page(registry, selection, options)
    version = parse_resource_version(options.resource_version, "invalid resource version: ")
    match = options.resource_version_match
    if version and (match == EXACT or (options.limit > 0 and not match)):
        return await _history_page(registry, selection, options, version, "")
    try:
        await wait_until_fresh(registry, options.resource_version)
    except ServerTimeoutError:
        if options.resource_version:
            raise
        return await _history_page(registry, selection, options, await registry.storage.revision(), "")
    # As upstream, a list with resourceVersion "0" ignores the limit.
    return _cached_page(registry, selection, options.limit if options.resource_version != "0" else 0)


async def wait_until_fresh(registry: Registry, resource_version: str) -> None:
    """Waits until the watch cache has reached `resource_version`, or etcd's current revision if that is empty."""
    cache = registry.cache
    version = parse_resource_version(resource_version)
    if resource_version == "":
        version = await registry.storage.revision()
    if version <= cache.revision:
        return
    try:
        async with asyncio.timeout(FRESHNESS_WAIT_SECONDS):
            await cache.wait_until_fresh(version)
    except TimeoutError:
        if not await _reaches_revision_soon(registry, version):
            raise too_large_resource_version_error(version, cache.revision) from None


async def _reaches_revision_soon(registry: Registry, version: int) -> bool:
    """Whether the cache reaches the revision within a few more iterations of the event loop.

    At 10,000 times real speed, the three-second timeout lasts 0.3 ms, which is less than the loop needs to deliver the
    event. The extra iterations take no virtual time.
    """
    for _ in range(TURNS_MAX):
        if version <= registry.cache.revision:
            return True
        await next_turn()
    return False


def too_large_resource_version_error(version: int, current: int) -> ServerTimeoutError:
    """The error for a revision in the future."""
    message = f"Timeout: Too large resource version: {version}, current: {current}"
    causes = [{"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}]
    return ServerTimeoutError(message, {"causes": causes, "retryAfterSeconds": 1})


def parse_resource_version(resource_version: str, prefix: str = "") -> int:
    """Parses a resourceVersion. An empty one is 0."""
    if not resource_version:
        return 0
    problem = ""
    if not (resource_version.isascii() and resource_version.isdigit()):
        problem = "invalid syntax"
    elif len(resource_version) > VERSION_DIGITS_MAX or int(resource_version) > VERSION_MAX:
        problem = "value out of range"
    if problem:
        message = f'Invalid value: "{resource_version}": strconv.ParseUint: parsing "{resource_version}": {problem}'
        raise BadRequestError(f"{prefix}resourceVersion: {message}")
    return int(resource_version)


def _validate_list_options(options: Options) -> None:
    match = options.resource_version_match
    version = options.resource_version
    problems = []
    if match and not version:
        problems.append(forbidden(MATCH, f"{MATCH} is forbidden unless resourceVersion is provided"))
    if match and options.continue_:
        problems.append(forbidden(MATCH, f"{MATCH} is forbidden when continue is provided"))
    if match not in ("", EXACT, NOT_OLDER_THAN):
        problems.append(not_supported(MATCH, match, (EXACT, NOT_OLDER_THAN, "")))
    if match == EXACT and version == "0":
        problems.append(forbidden(MATCH, f'{MATCH} "exact" is forbidden for resourceVersion "0"'))
    if options.send_initial_events is not None:
        problems.append(forbidden("sendInitialEvents", "sendInitialEvents is forbidden for list"))
    if problems:
        raise invalid(LIST_OPTIONS, "", problems)
    if options.continue_ and options.resource_version not in ("", "0"):
        raise BadRequestError("specifying resource version is not allowed when using continue")


def _cached_page(registry: Registry, selection: SelectionPredicate, limit: int) -> Response:
    cache = registry.cache
    matches = selection.matches
    items: Sequence[Stored] = ()
    if (key := selection.matches_single()) is None:
        items = cache.candidates(selection.namespace, selection.index_key)
    elif key in cache.state:
        items = [cache.state[key]]
    if matches is not None:
        items = [stored for stored in items if matches(stored.object)]
    if limit <= 0 or len(items) <= limit:
        return Response(200, items=items, revision=cache.revision)
    page = items[:limit]
    remaining = len(items) - limit if matches is None else None
    token = encode_continue(cache.revision, _next_key(page[-1].key, selection.namespace))
    return Response(200, items=page, revision=cache.revision, continue_=token, remaining_item_count=remaining)


async def _next_page(registry: Registry, selection: SelectionPredicate, options: Options) -> Response:
    try:
        version, start = decode_continue(options.continue_)
    except ValueError as error:
        raise BadRequestError(f"invalid continue token: {error}") from None
    if version < 0:  # The client accepts an inconsistent list.
        version = await registry.storage.revision()
    return await _history_page(registry, selection, options, version, start)


async def _history_page(
    registry: Registry, selection: SelectionPredicate, options: Options, version: int, start: str
) -> Response:
    """Reads one page of the list at revision `version` from etcd. Raises ExpiredError if it has been compacted."""
    storage = registry.storage
    matches = selection.matches
    limit = max(0, options.limit)
    items: list[Stored] = []
    page_keys = limit
    if limit and matches is not None:  # The selectors may drop most keys, so read more of them at a time.
        page_keys = max(limit, PAGE_KEYS_MIN)
    while True:
        try:
            response = await storage.page(selection.namespace, start, page_keys, version)
        except CompactedError:
            raise (expired_continue_error(start) if options.continue_ else ExpiredError(LIST_EXPIRED)) from None
        except FutureRevisionError:
            raise too_large_resource_version_error(version, await storage.revision()) from None
        for index, kv in enumerate(response.kvs):
            try:
                stored = storage.to_stored(storage.key_of(kv.key), kv)
            except CorruptObjectError:
                continue  # As in the watch cache.
            if matches is not None and not matches(stored.object):
                continue
            items.append(stored)
            rest = len(response.kvs) - index - 1
            if limit and len(items) == limit and (rest or response.more):
                remaining = response.count - index - 1 if matches is None else None
                token = encode_continue(version, _next_key(stored.key, selection.namespace))
                return Response(200, items=items, revision=version, continue_=token, remaining_item_count=remaining)
        if not response.more:
            return Response(200, items=items, revision=version)
        start = _next_key(storage.key_of(response.kvs[-1].key), selection.namespace)


def expired_continue_error(start: str) -> ApiError:
    """The 410 error for a compacted continue token, with a new token that continues at the latest revision."""
    return ExpiredError(CONTINUE_EXPIRED, continue_=encode_continue(LATEST, start))


def _next_key(key: str, namespace: str) -> str:
    """Returns the smallest key after `key`, relative to the request's namespace."""
    return key[len(namespace) + 1 if namespace else 0 :] + "\0"
