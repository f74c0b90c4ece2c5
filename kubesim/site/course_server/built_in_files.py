"""The slow files that depend only on kubesim, such as a level of a built-in drill. They are kept in the cache."""

from collections.abc import Callable
from concurrent.futures import Executor, Future
from functools import partial
from threading import Lock

from kubesim.serve.disk_cache import CacheEntry


class BuiltInFiles:
    """Creates each file once in `pool`, for any thread."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._lock = Lock()
        self._files: dict[str, Future[bytes]] = {}  # The cache on disk may be unwritable.

    def get(self, name: str, create: Callable[[], bytes]) -> bytes:
        """The content of a file. Raises the error of `create`."""
        with self._lock:
            if name not in self._files:
                entry = CacheEntry("page", bytes, name)
                self._files[name] = load_or_submit(self._pool, entry, partial(entry.load_or_compute, create))
        return self._files[name].result()


def load_or_submit[Value](pool: Executor, entry: CacheEntry[Value], compute: Callable[[], Value]) -> Future[Value]:
    """A stored result is loaded in this thread, so that it does not wait for a busy pool."""
    value = entry.load()
    if value is None:
        return pool.submit(compute)
    loaded: Future[Value] = Future()
    loaded.set_result(value)
    return loaded
